// Package released compares an interface that users depend on with its golden file, and allows only additions.
//
// # What it is
//
// A test collects the entries of one interface (flags, table headers, routes and so on) in a [Recording] and calls
// [Recording.Check]. The golden file has one sorted line for each entry, "NAME: VALUE". The name is what a user sees,
// such as a command with a flag, never a Go identifier.
//
// # What it is not
//
// It does not find the entries: the TestReleased tests of cmd/internal/cli do. It does not cover the Go API, which
// apidiff compares.
//
// # Invariants
//
//  1. An entry that was removed or changed fails the test, also with -update, and the file is left as it is. Only an
//     edit of the file accepts it.
//  2. A new entry fails the test until -update has recorded it, so that it is protected from then on.
//  3. A column at the end of a table is an addition. Any other difference in the columns is a change.
//
// # Concurrency
//
// A Recording belongs to one goroutine.
package released
