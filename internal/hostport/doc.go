// Package hostport reads and writes the network addresses that users give in flags, files and the HTTP API.
//
// # What it is not
//
// It resolves no host names and dials nothing. Package nameservers splits lists of addresses, and package cidr reads
// networks.
//
// # Invariants
//
//  1. What Split accepts, Join prints so that Split reads the same host and port.
package hostport
