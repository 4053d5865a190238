// Package light tests light queues and lite topics on real broker groups in virtual time, on a simulated network and
// simulated disks.
//
// # What it is not
//
// It does not run stock clients; test/compat does that.
//
// # Flow
//
//	cluster_test.go   starts, crashes, replaces and restores members, and moves messages to the archive
//	requests_test.go  sends raw requests to one member
//	queue_*_test.go   light queues: sends, reads, expiry, and seeded histories, whose number -queue-histories sets
package light
