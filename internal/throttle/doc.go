// Package throttle limits the log lines that clients can cause, without letting one client hide another.
//
// # What it is not
//
// It writes no log, and limits no requests.
//
// # Invariants
//
//  1. In each minute, a key is allowed at most once, and the first 1,000 different keys are allowed.
//
// # Concurrency
//
// A PerKey is safe for concurrent use. Nothing is called while its mutex is held.
package throttle
