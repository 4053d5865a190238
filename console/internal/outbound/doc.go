// Package outbound connects to admin ports, and says how far a failed request has got.
//
// A failure to connect means that the request had no effect, so it may be repeated. A failed TLS handshake also means
// that the process runs, so it must not be taken for a stopped node. The package keeps no state.
package outbound
