// Package awake has a clock that stands still while its process does: in a stopped container, a suspended machine, a
// virtual machine that is moved. It also says how long the machine was suspended.
//
// # What it is not
//
// It does not say what time it is, and it does not notice pauses that are shorter than its gap. A process that is short
// of CPU is awake.
//
// # Flow
//
// A loop of the owner looks at the clock more often than the gap. What lies between two looks beyond the gap does not
// count: nobody ran to look.
//
// # Invariants
//
//  1. Times of one clock never decrease.
//  2. Of a pause at most one gap counts.
//
// # Concurrency
//
// A Clock may be looked at from anywhere.
package awake
