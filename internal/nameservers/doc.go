// Package nameservers reads lists of NameServers as people write them.
//
// # What it is not
//
// It does not check addresses and dials none: whoever uses an address says what is wrong with it.
//
// # Flow
//
// Clients, commands and the configuration give [Split] what stands in NAMESRV_ADDR, in a flag or in a file.
//
// # Invariants
//
//  1. The order of the addresses stays, and each is there once.
package nameservers
