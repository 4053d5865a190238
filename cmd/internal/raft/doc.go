// Package raft implements raftmq raft, which shows and changes the membership and leadership of a broker group.
//
// # What it is not
//
// It takes no part in the Raft protocol. The leader makes each change, and refuses one that would cost the broker group
// its quorum.
//
// # Flow
//
// Most subcommands call the admin ports: peers.go lists the members, and change.go repeats a membership change at the
// current leader until its outcome is known. rejoin.go and recover.go also work on the directory of a member on this
// machine, which member.go finds. The layout follows these changes; rejoin_layout.go handles a member that it has
// dropped or already repaired.
//
// # Invariants
//
//  1. A member's directory is moved aside, never deleted.
//  2. A membership change whose outcome is unknown is reported as such, and is safe to repeat.
package raft
