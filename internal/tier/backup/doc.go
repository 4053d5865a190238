// Package backup defines the objects of a continuous backup, and which of them make up a restore point.
//
// # What it is not
//
// It does not decide when to upload (broker/internal/continuous does), and does not create a member's directory
// (internal/restore does). The copies of snapshots and of the log are opaque to it; package raftlog writes and reads
// them.
//
// # Flow
//
// A [History] is the backup of one owner of an archive. A leader adds log chunks, snapshots and manifests to it
// (write.go). A restore lists it, selects the newest manifest and the chunks that follow its snapshot (chain.go), and
// reads them (read.go). prune.go deletes what newer manifests have replaced. A pointer leads from the name of a broker
// group to its archive (pointer.go). object.go has the envelope of all these objects, and names.go their names.
// check.go finds the objects that the newest restore point has lost. cluster.go has the cluster manifest, which lists
// the broker groups and shows whether they run.
//
// # Invariants
//
//  1. Chunks hold only committed entries, so two chunks of one owner agree wherever they overlap. Chunks of different
//     owners are never chained.
//  2. A manifest is written after its snapshot, and after chunks have covered the log from that snapshot through
//     [Manifest.Through]. The state at that entry has archived every message before the snapshot. So a restore point is
//     a state that the broker group really had, and it lacks no message.
//  3. A chunk is written after the entry before it is in a chunk, or is marked as [Chunk.Starts]. Any other gap is a
//     missing object.
//  4. Every object contains its own name and a checksum, so a damaged or misplaced object is noticed.
//
// # Concurrency
//
// The package has no state. Several leaders may write to one History at the same time.
package backup
