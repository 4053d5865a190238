package config

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/hostport"
)

// Proxy configures how a proxy process serves remoting clients.
type Proxy struct {
	RemotingListen    string   `key:"remoting_listen" is:"optional listen" doc:"Listen address for remoting clients, which use it as their NameServer. Empty: disabled"`
	RemotingAdvertise string   `key:"remoting_advertise" is:"optional endpoint" doc:"HOST or HOST:PORT at which clients reach remoting_listen, if it is forwarded. Empty: the address at which they connect"`
	RemotingPorts     []string `key:"remoting_ports" is:"group_port" doc:"GROUP=PORT for each broker group that is not to have its default port"`
}

// Ports returns RemotingPorts by broker group, without the entries that validation refuses.
func (p Proxy) Ports() map[string]int {
	ports := map[string]int{}
	for _, text := range p.RemotingPorts {
		if group, port, err := parseGroupPort(text); err == nil {
			ports[group] = port
		}
	}
	return ports
}

// ListensAt reports whether dialing address evidently reaches RemotingListen. It looks no name up.
func (p Proxy) ListensAt(address string) bool {
	own, ownPort, ownErr := hostport.Split(p.RemotingListen)
	host, port, err := hostport.Split(address)
	if ownErr != nil || err != nil || port != ownPort {
		return false
	}
	numeric := strings.NewReplacer("localhost", "127.0.0.1").Replace
	own, host = numeric(own), numeric(host)
	ownIP, _ := netip.ParseAddr(own) // a name gives the zero Addr
	ip, _ := netip.ParseAddr(host)
	isEverywhere := own == "" || ownIP.IsUnspecified()
	return own == host || (isEverywhere && ip.IsLoopback())
}

func parseGroupPort(s string) (group string, port int, err error) {
	group, number, _ := strings.Cut(s, "=")
	port, err = strconv.Atoi(strings.TrimSpace(number))
	if group = strings.TrimSpace(group); err != nil || group == "" || port < 1 || port > 65535 {
		return "", 0, &fault{fmt.Sprintf("%q is not a broker group with a port", s), `write it as "broker-a=8180"`}
	}
	return group, port, nil
}

// checkEndpoint accepts an address that clients can dial, with or without its port.
func checkEndpoint(s string) error {
	if _, _, err := hostport.Parse(s); err != nil && checkForm("host", s) == nil {
		s = hostport.Join(s, 1)
	}
	return addressFault(hostport.CheckRemote(s))
}
