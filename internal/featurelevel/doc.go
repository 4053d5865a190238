// Package featurelevel numbers the feature levels that broker/state shares with packages that cannot import it.
//
// # What it is not
//
// It does not say what a level brings. A constant beside the code does that, and docs/format/state.md has the list.
//
// # Invariants
//
//  1. The number of a released level never changes.
package featurelevel
