// Package cidr reads the client addresses that a rule or a setting applies to: a network, or a single address.
//
// # What it is not
//
// It resolves no names, and reads no ports: package hostport does that.
//
// # Invariants
//
//  1. What Format prints, Parse reads as the same network.
package cidr
