// Package resolve turns host names into addresses and connections. An answer of DNS may be stale, may change, and may
// have several addresses, of which only some work. [Dial] connects to one of them, and [Servers] to each.
// [Machines] recognizes the clients that come from them.
//
// # What it is not
//
// It does not close a connection whose name has moved; the protocols' own timeouts do that.
//
// # Invariants
//
//  1. Every dial looks the name up again. It uses the previous answer only if DNS fails or is slow.
//  2. An address that does not answer delays the next one by at most attemptDelay.
//  3. A dial counts as refused only if the addresses are current and none stayed silent, because callers conclude that
//     the process has ended.
//  4. The address that stands for a name does not depend on the order of the answer.
package resolve
