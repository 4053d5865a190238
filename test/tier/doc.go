// Package tier tests the second tier with one real broker group in virtual time, on a simulated network, simulated
// disks and an object store in memory.
//
// # What it is not
//
// It contacts no S3 server; test/cluster does.
//
// # Flow
//
//	group_test.go     starts, crashes, replaces and restores members, and lets virtual time pass
//	messages_test.go  sends and pulls, and checks that every acknowledged message is readable
//	upload_test.go    turning the tier on, uploads under faults, and the local log
//	cleanup_test.go   retention classes, deletion, orphans and damaged objects
//	fencing_test.go   restored and recovered copies of the broker group, and a changed bucket
//	stalls_test.go    messages that cannot be read, and the reads of others
//	history_test.go   seeded histories of writes, reads and faults; -histories and -seed choose them
//	model_test.go     the log without limits with which history_reads_test.go compares every answer
//	cost_test.go      what reads of the log pay for the archive
//	size_test.go      the size of the bucket after two days; a campaign stage
package tier
