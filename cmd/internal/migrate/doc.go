// Package migrate takes a running Apache RocketMQ cluster over into one of raftmq: topics, consumer groups, messages
// and offsets.
//
// # What it is
//
// A [Mirror] follows the old cluster while producers and consumers run on either. It makes in the new one what is
// missing, copies each queue into one queue, in order, and keeps the groups' offsets there in step until their
// consumers move. The command on top of it is in command.go.
//
// # What it is not
//
// It does not switch clients; docs/migration.md says in which order people do. It reads broker files nowhere: that is
// package config/convert.
//
// # Flow
//
// [Mirror.Run] looks at the old brokers again and again (old.go, sources.go), makes topics and groups (make.go), and
// starts a copier for each queue (copier.go). A copier finds its place (place.go, light.go), then pulls and sends one
// message after the other (send.go); RocketMQ's pop retries go to their group's retry topic (popretry.go). Offsets are
// carried over behind the copiers (groups.go), and back after an offset reset (reset.go). A [Report] counts what can
// still become a message in the old cluster (waiting*.go), and then what is left to copy (measure.go). All messages are
// read through reader.go.
//
// What is deleted in the new cluster meanwhile is restored, except for purged dead letters (deleted.go), and copies
// that have expired after they were consumed (expired.go). An old queue that starts again is copied again (restart.go).
// A value that a moved producer has replaced is left out (superseded.go).
//
// [Mirror.Compare] says beforehand what would differ (differences.go, clients.go, retention.go, left_out.go), and
// [Mirror.Finish] ends a migration (finish.go). [Mirror.CheckOld] and [Mirror.CheckNew] say whether a cluster can be
// stopped (check*.go).
//
// # Invariants
//
//  1. The old cluster is only read, but for the consumer group [Group], whose offsets there say how far the copy is,
//     and the one that marks a finished migration.
//  2. A copy names its origin in the property [PropertyOrigin]. Of two numbers, the offsets of Group and the origins
//     behind them, a mirror finds its place again.
//  3. A group's offset in the new cluster passes only copies of messages that the group has read in the old one, and
//     direct messages, which producers sent to the new cluster, that it has read there.
//  4. The offset of a group that has consumers in the new cluster is never moved forwards.
//  5. What the new cluster has is not changed, but for offsets and for topics that get more queues.
//  6. Until a group moves, every message from its old offset on has a copy at or behind its new offset, or is still to
//     be copied. A new queue consists of runs of consecutive copies, and no run begins later than the one before it
//     ended, so it is enough to find one such copy whose origin is not above the old offset.
//  7. [Report.Left] and [Report.Delayed] are 0 only if they were determined.
//  8. The copy goes on behind an offset of the old queue only after it has found the same message there as before.
//  9. In a compacted topic, no copy is stored behind a newer value of its key that the new queue has.
//
// # Concurrency
//
// One goroutine for each copier, one that reports, and that of Run, which looks and carries offsets. Run waits for all
// of them. What they share is behind the mutexes of the copiers and of the Mirror; a copier's may be taken under the
// Mirror's.
package migrate
