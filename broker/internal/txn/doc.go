// Package txn commits and rolls back transactional messages, and checks back with producers about the transactions that
// stay open.
//
// It does not store the original half message: package produce does, through package ingest. Package state replicates
// which half messages are open and how often each was checked.
//
// # Flow
//
// handle_transaction.go serves END_TRANSACTION. A commit stores a copy of the half message for consumers, and a
// rollback only ends it.
//
// The leader scans the open half messages and sends a check for each that is due (check.go). attempts.go numbers the
// checks and picks the producer, window.go bounds the unconfirmed checks of a connection, and answers.go starts the
// next scan early when all checks are answered. A transaction that runs out of checks or time is discarded to
// TRANS_CHECK_MAX_TIME_TOPIC, from where an administrator can resume it (handle_resume.go).
//
// # Invariants
//
//  1. A half message ends once. Only the first commit or rollback has an effect.
//  2. The number of a check is replicated before the check is sent, and rises only after a producer has answered the
//     previous check. The configuration can make the silence of the message's sender an answer.
//  3. Only producers that may publish to a message's topic get a check for it.
//  4. A discarded message is resumed at most once.
//
// # Concurrency
//
// The handlers read the log, so they run on workers. One goroutine scans the log while the member is leader, and a
// second the archive. The results of checks arrive on other goroutines, so checkAttempts, checkWindow and
// unansweredChecks each have a mutex. No other lock is taken while one of them is held.
//
// # Tests
//
// Besides its own tests, see broker/transactions*_test.go.
package txn
