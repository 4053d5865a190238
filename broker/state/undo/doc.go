// Package undo is the replicated record of the retentions that topics and the broker group had before. It lets every
// leader keep messages by the former retention while a change can still be undone (design D46).
//
// # What it is not
//
// It hides and removes nothing: broker/state/expire.go applies that, and broker/internal/retention decides it.
//
// # Invariants
//
//  1. [History.Longest] is never below a retention that was replaced within the undo period.
//  2. A History has at most formerMax former retentions.
//
// # Concurrency
//
// A History is immutable. The mutex of a Table is a leaf.
package undo
