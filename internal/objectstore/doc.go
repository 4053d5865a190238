// Package objectstore defines what the second tier needs from an object store, and has [Probe] to check that a store
// provides it.
//
// # What it is not
//
// It knows nothing of messages or of the names and formats of objects; package tier does. The implementations are in
// the packages below this one.
//
// # Invariants
//
//  1. An object appears whole or not at all. Once a write has succeeded, every later Get and List sees it.
//  2. A write that returned an error may still have happened, or may happen later.
//  3. Of several PutIfAbsent calls for one name, at most one succeeds.
//
// # Concurrency
//
// All methods of a Store may be called concurrently. They return when their context ends.
package objectstore
