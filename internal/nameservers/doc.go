// Package nameservers reads lists of NameServers, and of admin ports, as people write them.
//
// # What it is not
//
// It does not check addresses, which package hostport does, and dials none.
//
// # Flow
//
// Clients, commands and the configuration give [Split] what stands in NAMESRV_ADDR, in a flag or in a file.
//
// # Invariants
//
//  1. The order of the addresses stays, and each is there once.
package nameservers
