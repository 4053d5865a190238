// Package layout says which nodes a cluster has and where the members of its broker groups run, and plans changes to
// that. docs/scaling.md is the manual.
//
// # What it is not
//
// It does no I/O and reads no clock. Package broker/internal/nodes stores the layout in the cluster catalog, and
// package cmd/internal/node/agent carries it out on each node.
//
// # Flow
//
//	layout.go     the layout, and how a cluster file is merged into it
//	addresses.go  the ports of new nodes and members
//	register.go   the addresses that nodes report for themselves
//	readdress.go  the addresses of a cluster that has moved as a whole, or is a copy
//	views.go      the addresses for clients in other networks
//	plan.go       the moves that empty a node or balance the cluster
//	space.go      which moves the disks can take
//	command.go    what the raftmq commands do to the layout
//	report.go     what the nodes report
//	advance.go    the phases of a move
//	seed.go       the first layout, the one after a loss of the catalog, and new blocks of the cluster file
//	reconcile.go  compares the wanted members with those in Raft
//	members.go    the intents for more, fewer or repaired members
//	create.go     founds a broker group although a node dies
//	status.go     progress, and the reasons for waiting
//
// # Invariants
//
//  1. A broker group has at most one move under way. The move replaces or removes one member, and the old member is
//     removed only after the new one votes.
//  2. A member is marked as removed only after its broker group has committed the removal. Only that mark lets a node
//     delete the member's data.
//  3. A node gets a member of a broker group again only after it has deleted the earlier one.
//  4. A port is never given to another broker group, so a client with an old route cannot reach the wrong one.
//  5. Within a lineage the layout follows the changes that an operator makes in Raft, and never undoes them.
//  6. A repair deletes no data. It adds only an instance that is empty or has the broker group's lineage.
//  7. Release 0.7 can read every layout: a stored move has a From, and a queued one also a To. Other operations are
//     fields that it ignores, and concern only broker groups at ReconcileLevel.
//  8. A node whose cluster file describes another site than its layout uses only the addresses of that file.
//
// # Concurrency
//
// A Layout that has been stored or sent is immutable. Apply and Advance return copies.
package layout
