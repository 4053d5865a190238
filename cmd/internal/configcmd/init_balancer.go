package configcmd

import (
	"net/netip"
	"slices"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
)

func (o *configInitCommand) checkBalancer() error {
	switch ip, err := netip.ParseAddr(o.balancer); {
	case o.balancer == "":
	case err != nil || ip.IsUnspecified():
		return command.Usagef("--balancer %s: use an IP address, such as 10.0.0.5", o.balancer)
	case slices.Contains(o.hosts, o.balancer):
		return command.Usagef("--balancer %s: use an address that is not in --hosts, because it needs the same ports", o.balancer)
	}
	return nil
}

// useBalancer makes all members advertise the load balancer, if there is one, and trust its PROXY protocol headers.
func (o *configInitCommand) useBalancer(c *config.Config) {
	ip, err := netip.ParseAddr(o.balancer)
	if err != nil {
		return
	}
	c.Namesrv.Doors = 0
	c.ProxyProtocol.From = []string{netip.PrefixFrom(ip, ip.BitLen()).String()}
	if ip.Is4() && ip.IsLoopback() { // its connections come from 127.0.0.1, wherever it listens
		c.ProxyProtocol.From = []string{"127.0.0.0/8"}
	}
	for _, g := range c.Brokers {
		_, port, _ := config.SplitAddress(g.Peers[0].Client)
		for i, p := range g.Peers {
			g.Peers[i].Listen, g.Peers[i].Client = g.Bind(p.Client), config.JoinAddress(o.balancer, port)
		}
	}
}
