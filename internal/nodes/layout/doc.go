// Package layout says which nodes a cluster has and where the members of its broker groups run, and plans changes to that. docs/nodes.md is the manual.
//
// # What it is not
//
// It does no I/O and reads no clock. Package broker/internal/nodes stores the layout in the cluster catalog, and package cmd/internal/agent carries it out on
// each node.
//
// # Flow
//
//	layout.go     the layout, and how a cluster file is merged into it
//	addresses.go  the ports of new nodes and members
//	plan.go       the moves that empty a node or balance the cluster
//	space.go      which moves the disks can take
//	command.go    what the raftmq commands do to the layout
//	report.go     what the nodes report
//	advance.go    the phases of a move
//	status.go     progress, and the reasons for waiting
//
// # Invariants
//
//  1. A broker group has at most one move under way. The move replaces one member, and the old member is removed only after the new one votes.
//  2. A member is marked as removed only after its broker group has committed the removal. Only that mark lets a node delete the member's data.
//  3. A node gets a member of a broker group again only after it has deleted the earlier one.
//  4. A port is never given to another broker group, so a client with an old route cannot reach the wrong one.
//
// # Concurrency
//
// A Layout that has been stored or sent is immutable. Apply and Advance return copies.
package layout
