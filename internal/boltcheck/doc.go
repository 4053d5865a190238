// Package boltcheck finds damage in the structure of a bbolt file.
//
// Only the meta pages of such a file have checksums. bbolt's own checker trusts the counts, sizes and positions in the
// other pages, and runs on a goroutine where a fault ends the process. So [Check] first reads each page that is in
// use from the file, and then lets that checker examine the order of the keys and look for lost pages.
//
// The content of keys and values is not checked: callers give them checksums.
//
// # Invariants
//
// bbolt's writer keeps these, so a file that breaks one is damaged:
//
//  1. No page is used twice, or both used and free.
//  2. The keys and values of a page follow its elements without a gap, and zeros fill the rest.
//  3. A key of a branch page is the first key of its child.
//
// # Concurrency
//
// No transaction may write to the file during a check.
package boltcheck
