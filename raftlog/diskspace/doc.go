// Package diskspace keeps account of the disks of a Raft group, so that the group can always free space (design D45).
//
// It neither sends nor deletes anything. Package raftlog carries reports and notes in heartbeats and refuses
// proposals, and the broker decides which log is removed.
//
// # Flow
//
// The logs of one process that share a file system have one account of it (account.go). Each member measures a [Report]
// through its [Share] of that account. The leader projects each report to the end of its own log, and admits a proposal
// if the members that a commit needs have room for its [Priority] (report.go, quorum.go). It sends each follower a
// [Note] (codec.go). [Needs] is the room that a group keeps above the reserve (needs.go).
//
// # Invariants
//
//  1. Log positions are the same on all members (design D2), so an old report never grants the same room twice.
//  2. The free space of a disk is divided equally among its logs, so their leaders together grant no more than it has.
//  3. Each priority leaves room for the higher ones.
//
// # Concurrency
//
// All methods are safe for concurrent use. No lock is held while the file system is asked.
package diskspace
