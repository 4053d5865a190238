package main

import (
	"net"
	"net/netip"
)

// serveAlias connects each client to the leader. It does not return.
func serveAlias(clients net.Listener, leader netip.AddrPort) {
	for {
		client, err := clients.Accept()
		check(err)
		upstream := dial(leader)
		go relay(upstream, client)
		go relay(client, upstream)
	}
}

// relay copies until either connection ends. io.Copy would splice through a pipe, which is meant for large transfers.
func relay(to, from net.Conn) {
	defer to.Close()
	for buf := make([]byte, 256<<10); ; {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		if _, err := to.Write(buf[:n]); err != nil {
			return
		}
	}
}
