// Package progress lets a verification that takes hours show how far it has come, and continue after an interruption.
//
// # Flow
//
// A command divides its work into parts, such as a member or a backup. It calls Show as it reads, Save where it could
// continue, and Load when it begins a part. Without the flag --resume, nothing is saved or loaded.
//
// # Invariants
//
//  1. The name of a part identifies its data, so progress on data that has changed since is not used.
//  2. A file that this package has not written is never replaced or removed.
//
// # Concurrency
//
// A Tracker belongs to one goroutine.
package progress
