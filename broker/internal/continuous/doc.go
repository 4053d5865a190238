// Package continuous keeps a backup of the broker group in the object store, from which the broker group can be
// restored without any of its disks.
//
// # What it is not
//
// It does not archive messages. It watches the archive in the replicated state, and adds what a restore needs besides:
// a snapshot, and the log after it. Package internal/tier/backup has the objects and their invariants, and
// internal/restore reads them.
//
// # Flow
//
// A round (round.go) uploads the committed log from where the last chunk ended. If the archive has reached a new
// snapshot point, it then uploads that snapshot and a manifest. With [Deps.Log], a round is due every 10 s or 64 MiB;
// otherwise after each archived interval, after [Deps.Interval] of changes without messages, and every hour. A new
// leader learns from a listing where to continue. Once an hour, the objects that newer manifests have replaced are
// deleted (task.go). The listing is repeated now and then, and after a check (verify.go), so that lost objects are
// uploaded again.
//
// # Invariants
//
//  1. Nothing is written or deleted unless the log and the object store both say that this history of the broker group
//     owns the archive.
//  2. The backup never holds back retention. It needs only the log after the archive's end, which retention never
//     removes. With compacted topics it needs the log after the last snapshot point that compaction has passed, and
//     retention never removes that either.
//  3. A backup counts for the metric only when a restore would reach the entries that were committed at the start of
//     its round.
//
// # Concurrency
//
// [Task.Lead] runs the rounds and the pruning on one goroutine each. They share nothing. The other methods may be
// called at any time.
//
// # Tests
//
// Its tests are in test/tier/backup_test.go and test/tier/points_test.go.
package continuous
