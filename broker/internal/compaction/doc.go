// Package compaction copies, on the leader, the last message of each key of a compacted topic to the end of the log
// before retention removes it.
//
// # What it is not
//
// It decides nothing about time or space: broker/internal/retention calls it when a part of the log or of a queue is
// due. It serves no reads (broker/state), and keeps nothing that a new leader needs. Package broker/state/compacted
// explains horizon, survivor and tombstone.
//
// # Flow
//
// The [Compactor] (compactor.go) raises the horizon of a queue by one window at a time (window.go). It reads the
// messages of a window, notes the last one of each key, and proposes their copies in order (batch.go). Each copy raises
// the horizon and replaces the earlier survivor of its key. Then it moves the survivors whose copies lie in the log
// that is due. admit.go has the checks of sends and of topic changes. pass.go counts the disk space that all copies
// take. carry.go copies unread messages of other topics in the same way, without looking at their keys.
//
// # Invariants
//
//  1. The last message of a key in a queue is a survivor or at or above the horizon, unless it is a tombstone that has
//     been past retention for [TombstoneLife].
//  2. A key has at most one survivor in a queue, so no older value is left when a tombstone goes.
//  3. A survivor is replaced only after the keys were compared byte by byte. Hashes merely choose which survivors are
//     read.
//  4. A command that fails cancels the rest of its batch, and nothing more is proposed from that window. So calls may
//     overlap, also on two leaders.
//  5. A message that cannot be read is given up only if no other member can have it.
//
// # Concurrency
//
// Except for PassCosts, the methods of a Compactor block, may be called from any goroutine, and share no state.
// A call needs memory for one window and one batch.
//
// # Tests
//
// Besides its own tests, see test/tier/compaction*_test.go, test/catalog/compaction_test.go and
// test/fulldisk/compaction_test.go.
package compaction
