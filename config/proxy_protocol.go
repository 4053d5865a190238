package config

import "net/netip"

// ProxyProtocol says which load balancers may tell the addresses of their clients.
type ProxyProtocol struct {
	From []string `key:"from" is:"network" doc:"Networks of the load balancers. Their connections to any port but Raft's may begin with a version 1 or 2 header, and can so claim any client address. Empty: disabled"`
}

// Networks returns From, without the entries that validation refuses.
func (p ProxyProtocol) Networks() (networks []netip.Prefix) {
	for _, text := range p.From {
		if network, err := netip.ParsePrefix(text); err == nil {
			networks = append(networks, network)
		}
	}
	return networks
}
