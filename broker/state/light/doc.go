// Package light holds the light queues of a broker group's replicated state: RocketMQ's LMQ, on which lite topics are
// built too.
//
// A message is stored once, in a queue of its parent topic. A light queue is a named list of references to such
// messages, with its own offsets. For each consumer group that reads it, it has a [Consumer]: the offset and the
// leases. Nobody creates a light queue or registers its consumer groups.
//
// # What it is not
//
// It reads no message and knows no policy. broker/state/light.go applies its commands and reads the messages; the
// broker's leader checks names and permissions, and decides when a queue is idle.
//
// # Flow
//
//	commands.go   the commands and their encoding; dispatch.go: the part of a message's command that names its light queues
//	apply.go      what the commands do to the Table
//	view.go       queries; range.go: where a queue's readable messages begin; sweep.go: the leader's search for what can be removed
//	table.go      the Table and its records; queue.go, consumer.go: their values
//	usage.go      what each parent topic uses of the limits; reservation.go: queues that wait for pending messages
//	slots.go      names and queues by numeric id; index.go: ids in the order of their names; pages.go: older references and consumers, by key
//
// Everything is kept encoded, in blocks that hold many queues and are also the records of checkpoints and snapshots.
// The garbage collector therefore has few pointers to follow, and a send changes one small block that holds no names.
//
// # Invariants
//
//  1. The records, including the limits of their pages, are a function of the log. A Table restored from them behaves
//     like the one that wrote them.
//  2. An offset of a name never denotes two messages, and a later message has a higher offset, also after the queue was
//     removed or the broker group was restored. A new queue begins at the floor, which is not below the end of any
//     removed queue. A reader below First continues at First.
//  3. All messages of a queue are of one parent topic. Once that topic is deleted, the queue does not exist for queries
//     and commands.
//  4. Every message below a consumer's Next is leased or done. Its committed offset is its first lease, or Next.
//  5. An ordered consumer gets nothing while another attempt holds a lease, and never gets a message ahead of one that
//     is not done.
//  6. A queue that was written or read after the leader decided to expire it stays.
//  7. A queue that a pending message has reserved keeps its name and its parent. Removing it only empties it.
//
// # Concurrency
//
// One goroutine at a time calls the methods of Table. A View may be used by any goroutine. The Table's mutex is a leaf:
// no callback runs under it, except the lock-free test whether a topic exists. Scans release it after each batch, so
// they see each queue at some moment and not all at the same one.
package light
