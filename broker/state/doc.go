// Package state is the replicated state machine of a broker group. It holds the topics, consumer groups, queues, consumer offsets, pop leases, pending
// messages and the other tables that result from applying the log up to an index.
//
// # What it is not
//
// It knows no client, socket, clock or configuration file: what is to be done arrives as an entry of the log, and every member does the same
// (design D16). It does not decide when a boundary, a release or a removal is due; the broker's leader does and proposes it. It does not
// replicate: raftlog hands it committed entries, carries its images and keeps the log.
//
// # Terms
//
// A Raft entry holds a batch of commands, which the log format calls sub-records. A command's span is the number of following commands that are cancelled if
// it has no effect. An image is a snapshot, and a boundary is the command that marks a snapshot point. A checkpoint writes the changed records to state.db.
// docs/internals/code-names.md translates the exported names for leases (Take, Done, Passed) and pending messages (Waiting).
//
// # Flow
//
//	command_*.go   encode and decode sub-records, and declare their kinds
//	apply*.go      machine.apply: one small function for each kind
//	feature.go     how a kind of command and a table of the state are declared, beside their code
//	machine.go     the state in memory; content.go: the same as records
//	leases*.go     pop leases; waiting.go: pending half and scheduled messages; both are kept in blocks of queue offsets (blocks.go)
//	catalog.go     the cluster catalog and a broker group's copy of it, as opaque records
//	dedup.go       the index of idempotent sends
//	archive.go     what the object store holds of the log, and who owns it; archive_commands.go: the commands that change it
//	checkpoint.go  freeze (on the Apply goroutine) ─► fsync of log and queues ─► state.db ─► image at a boundary ─► removal of log
//	checkpoint_cost.go  when a periodic checkpoint waits, because it would write more than the log
//	database.go    state.db (bbolt): a transaction is a checkpoint with the applied index inside
//	image.go       an image, and the digest that ends it; make_image.go: at a boundary
//	start.go       whether to resume or rebuild at startup; damage.go, repair.go, rebuild.go: damaged files are made again; install.go: an image takes the place of the state
//	numbering.go   queue offsets after a restore or a recovery, and the command that moves them
//	expire.go      retention per topic: the first ordinal of each queue
//	light.go       light queues, whose data and commands are in package light
//	compaction.go  compacted topics: the copies of the messages that outlive retention, and reads around the holes between them
//	carried.go     unread messages that are copied in the same way, so that they do not hold the log
//	activity.go    which topics and consumer groups have changed since a mark
//	keys.go        the key index, which follows what was applied
//	query*.go      what handlers ask, from the log or the archive; verify.go: checks a stopped member's files against its log
//
// For a message, Apply reads only the dispatch prefix (a small header, see command_message.go), looks up the topic and appends a unit to the consume queue.
// It never parses the message. Everything on disk here is derived: a damaged state.db or queue is rebuilt from the oldest image and the log
// (design D17). The formats are in docs/format/state.md.
//
// # Invariants
//
//  1. The state is a function of the entries up to the applied index. No clock, random number, map order or option reaches it.
//  2. A sub-record whose precondition does not hold has no effect but a result code, and cancels its span. A kind or version that is not known
//     stops the member.
//  3. Entries at or below the applied index have no effect.
//  4. The queue offset of a message is the count of messages that its queue has had, also before what retention removed, plus the shift that
//     the last restore or recovery gave the queue.
//  5. state.db at index A: the log is durable to A, the queue files hold all units below A's tails.
//  6. An image is the state after exactly its boundary entry, the same bytes on every member.
//  7. Topic ids are never used twice, so a queue's files never belong to two topics.
//
// # Concurrency
//
// Apply, Install and the checkpointer's freeze exclude each other by State.apply. Queries come from anywhere at any time: topics and groups
// from copy-on-write tables without a lock, the rest of the machine under machine.mu for a map lookup, queues by their own locks. Hooks are called
// on the Apply goroutine with no lock held. The checkpointer and the key indexer are the only other goroutines; Stop waits for them. Lock order:
// State.apply → machine.mu → locks of the consume queues.
package state
