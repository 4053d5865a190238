package config

import (
	"fmt"
	"slices"
)

// warnOfLoopback warns about addresses that only their own machine reaches, if the peers are on several machines.
func (a advisor) warnOfLoopback(c *Config) {
	if !c.spansMachines() {
		return
	}
	if i := slices.IndexFunc(c.Namesrv.Addrs, isLoopbackAddress); i >= 0 {
		a.warn("namesrv.addrs",
			fmt.Sprintf("namesrv.addrs has %s, but the peers are on several machines: each would register only at its own NameServer, and the others would not know the leader", c.Namesrv.Addrs[i]),
			"list the addresses of all NameServers")
	}
	for _, b := range c.Brokers {
		for _, p := range b.Peers {
			if isLoopbackAddress(p.Raft) {
				a.warn("broker."+b.Name, fmt.Sprintf("peer %q has the Raft address %s, which the peers on other machines cannot reach", p.ID, p.Raft),
					"use the address of its machine")
				break
			}
			if isLoopbackAddress(p.Client) {
				a.warn("broker."+b.Name, fmt.Sprintf("peer %q advertises %s to clients, which those on other machines cannot reach", p.ID, p.Client),
					"use the address of its machine, unless every client has a local proxy at that address")
				break
			}
		}
	}
}

// spansMachines reports whether a broker group has peers with different hosts, and not all on loopback.
func (c *Config) spansMachines() bool {
	for _, b := range c.Brokers {
		for _, p := range b.Peers {
			if !isLoopbackAddress(p.Raft) && slices.ContainsFunc(b.Peers, func(other Peer) bool { return hostOfAddress(other.Raft) != hostOfAddress(p.Raft) }) {
				return true
			}
		}
	}
	return false
}

func hostOfAddress(address string) string {
	host, _, _ := SplitAddress(address) // it was validated
	return host
}

func isLoopbackAddress(address string) bool { return IsLoopback(hostOfAddress(address)) }
