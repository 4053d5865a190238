package message

import (
	"encoding/binary"
	"net/netip"
)

// ChangeStoreHosts puts other store hosts into the stored messages of b, which lie one after another, where hosts has
// one of the same address family for theirs. Clients make message ids of them, and look a message up at the host that
// its id names.
func ChangeStoreHosts(b []byte, hosts map[netip.AddrPort]netip.AddrPort) {
	for len(b) >= fixedSize {
		size := int(binary.BigEndian.Uint32(b))
		if size < fixedSize || size > len(b) {
			return
		}
		changeStoreHost(b[:size], hosts)
		b = b[size:]
	}
}

func changeStoreHost(stored []byte, hosts map[netip.AddrPort]netip.AddrPort) {
	sysFlag := int32(binary.BigEndian.Uint32(stored[atSysFlag:]))
	at, size := atBornHost+hostSizeV4+8, hostSizeV4
	if sysFlag&FlagBornHostV6 != 0 {
		at += hostSizeV6 - hostSizeV4
	}
	v6 := sysFlag&FlagStoreHostV6 != 0
	if v6 {
		size = hostSizeV6
	}
	if at+size > len(stored) {
		return
	}
	r := reader{src: stored[at : at+size]}
	if to, ok := hosts[r.host(v6)]; ok && isV6(to) == v6 {
		appendHost(stored[:at], to)
	}
}
