// Package backup has the commands that copy a broker group while it runs, check such a copy, and make a new group from
// it.
//
// # What it is not
//
// It does not know the format, nor how a group is founded from a copy: that is package raftlog. Package console has the
// admin port that sends the copy.
//
// # Flow
//
//	create.go    asks the leader what is acknowledged, and a follower for a copy that has it
//	create_all.go  does that for each broker group of a cluster
//	target.go    the file that is written, which has its name only when it is whole
//	source.go    the file that is read
//	content.go   what a copy holds, as verify.go shows it and create.go does
//	restore.go   from a cluster file to the directory of the first member
//	restore_bucket.go  the same from the object store, for all broker groups
//	promote.go   has running standby nodes do that
//	original.go  whether a restore replaces the original, and whether that still runs
//	place.go     whether this is the machine that reads the restored directory
//	rehearsal.go  checks that a read-only restore cannot disturb a running cluster
//
// # Invariants
//
//  1. A file with the name that the user gave is whole, and was verified while it was written.
//  2. A restore changes no directory that has data.
package backup
