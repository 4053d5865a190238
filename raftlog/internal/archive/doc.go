// Package archive reads and writes a tar of named parts that ends with their SHA-256 sums.
//
// # What it is not
//
// It does not know what the parts are; package raftlog does (docs/format/backup.md).
//
// # Flow
//
// A Writer takes parts whose sizes are known and adds the sums last, so nothing is held in memory. A Reader hands the
// parts out in order and compares the sums when it meets them.
//
// # Invariants
//
//  1. An archive that lacks a byte of its parts or of their sums is never read to io.EOF.
//  2. The sums can be checked without this program: sha256sum -c SHA256SUMS.
//
// # Concurrency
//
// A Writer and a Reader belong to one goroutine each.
package archive
