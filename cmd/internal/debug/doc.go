// Package debug implements raftmq debug, which checks the files of stopped members and collects diagnostics.
//
// # What it is not
//
// It repairs nothing; raftmq raft rejoin restores a damaged member from its peers.
//
// # Flow
//
// verify.go checks a member's log and replays it against the derived state. compare.go compares the logs of several
// members byte by byte. The subcommand bundle is in the package of that name.
//
// # Invariants
//
//  1. The data of a member is never modified.
//  2. verify and compare hold a member's directory lock while they read, so the member cannot start meanwhile.
package debug
