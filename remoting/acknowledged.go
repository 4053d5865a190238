package remoting

// Acknowledged returns how many bytes the peer's TCP stack has acknowledged, and whether more are unacknowledged.
// Behind a link that was cut silently, they stay so for as long as the connection lasts. If the operating system does
// not report this, owes is false.
func (c *Conn) Acknowledged() (bytes int64, owes bool) {
	if nc, ok := c.nc.(interface{ Acknowledged() (int64, bool) }); ok { // a network in memory
		return nc.Acknowledged()
	}
	if socket := socketOf(c.nc); socket != nil {
		return acknowledged(socket)
	}
	return 0, false
}
