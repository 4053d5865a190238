package settings

import (
	"errors"
	"strconv"

	"github.com/raftmq/raftmq/internal/hostport"
)

// The keys with which 25 changes the address that clients are given. They are not replicated.
const (
	KeyHost = "brokerIP1"
	KeyPort = "listenPort"
)

// AddressKeys is like Settable for these keys.
var AddressKeys = map[string]func(value string) error{KeyHost: wantHost, KeyPort: wantPort}

// hostBytesMax keeps an address within what a NameServer accepts.
const hostBytesMax = 240

func wantHost(v string) error {
	if hostport.IsHost(v) && len(v) <= hostBytesMax {
		return nil
	}
	return errors.New("want an IP address or a host name, without a port")
}

func wantPort(v string) error {
	if n, err := strconv.ParseUint(v, 10, 16); err != nil || n == 0 {
		return errors.New("want a port from 1 to 65535")
	}
	return nil
}

const allIPv4, allIPv6 = "0.0.0.0/0", "::/0"

// ViewsForAll returns the client views that give every client an address.
func ViewsForAll(address string) map[string]string {
	return map[string]string{allIPv4: address, allIPv6: address}
}

// ClientAddress returns the address of this member for clients in no particular network.
func (c *Config) ClientAddress() string {
	if address := c.ClientViews[c.Node][allIPv4]; address != "" {
		return address
	}
	return c.Advertise
}
