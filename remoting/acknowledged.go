package remoting

// Acknowledged is how many bytes the system of the peer has acknowledged, and whether it owes that for more. A peer
// behind a link that was cut silently owes it for as long as the connection lasts. Where the system does not tell,
// nothing is owed.
func (c *Conn) Acknowledged() (bytes int64, owes bool) {
	if nc, ok := c.nc.(interface{ Acknowledged() (int64, bool) }); ok { // a network in memory
		return nc.Acknowledged()
	}
	if socket := socketOf(c.nc); socket != nil {
		return acknowledged(socket)
	}
	return 0, false
}
