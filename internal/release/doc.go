// Package release says which release this program is, and from which commit it was made.
//
// # What it is not
//
// It decides nothing. Which members understand each other follows from the feature level, see package broker/state.
//
// # Flow
//
// The version stands in this source. The linker sets it and the commit where packages are made; any other build takes
// the commit from what Go notes in the program.
//
// # Invariants
//
//  1. A program has a version however it was built.
package release
