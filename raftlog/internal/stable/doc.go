// Package stable keeps the term and the vote of a member, which must never be forgotten (design D9).
//
// # What it is not
//
// It is no place for anything else, and no general database: bbolt is what lies below it.
//
// # Flow
//
// Open checks the whole file, since a member that forgets a vote can vote twice. hashicorp/raft reads and writes
// through the Store, which is its StableStore. It writes the term and the candidate of a vote one after the other, and
// the Store puts both on the disk as one value.
//
// # Invariants
//
//  1. Term and candidate of a vote are one value on disk.
//  2. The term never goes back.
//  3. A failed write is final: it is reported as fatal.
//  4. A full disk stops no election: the file has room for later terms from the start.
//
// # Concurrency
//
// A Store may be used from any goroutine. Its lock is held while the file is written. Stalled does not need that lock.
package stable
