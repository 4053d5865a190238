package config

import "slices"

// grpcListen is the default address for RocketMQ 5 clients, and grpcStride the distance between the default ports of
// nodes on one host.
const (
	grpcListen = ":8081"
	grpcStride = 10
)

// GRPCAddress is where a node serves the clients of RocketMQ 5, "" if it does not: the grpc address of its peer block,
// else that of the grpc block, where nodes that share a host are ten ports apart in the order of the file. Without a
// host it listens where it listens for other clients. The default port gives way to whatever else the file has there.
func (c *Config) GRPCAddress(node string) string {
	if file, added := c.placed(node); file != nil {
		return file.GRPCAddress(node)
	} else if added != nil {
		return added.GRPC
	}
	for _, g := range c.Groups(node) {
		if p := g.Peer(node); p.GRPC != "" {
			return g.Bind(p.GRPC)
		}
	}

	host, port, err := SplitAddress(c.GRPC.Listen)
	groups := c.Groups(node)
	if err != nil || len(groups) == 0 {
		return "" // nowhere
	}

	if host == "" {
		host, _, _ = SplitAddress(groups[0].ClientListen(groups[0].Peer(node)))
	}
	own := c.host(node)
	for _, other := range c.Nodes() {
		if other == node {
			break
		}
		if c.host(other) == own {
			port += grpcStride
		}
	}
	if !c.ChoseGRPC(node) && c.needs(own, port) {
		return ""
	}
	return JoinAddress(host, port)
}

// needs reports whether the file has something else on a port of a host.
func (c *Config) needs(host string, port int) bool {
	return slices.ContainsFunc(c.uses(), func(u use) bool {
		at, other, err := SplitAddress(u.address)
		return err == nil && other == port && (at == host || IsLoopback(at) == IsLoopback(host))
	})
}

// ChoseGRPC reports whether the configuration sets a node's gRPC address. If not, the node does without the default
// port when that is taken: another program may have used it since before the cluster had a gRPC port.
func (c *Config) ChoseGRPC(node string) bool {
	if file, _ := c.placed(node); file != nil {
		return file.ChoseGRPC(node)
	}
	for _, g := range c.Groups(node) {
		if g.Peer(node).GRPC != "" {
			return true
		}
	}
	return c.GRPC.Listen != grpcListen
}

// DialGRPC is where clients of RocketMQ 5 reach a node, "" if it does not serve them: GRPCAddress, with the host that
// clients are told when it listens on all interfaces.
func (c *Config) DialGRPC(node string) string {
	return c.told(node, c.GRPCAddress(node))
}

// told is address with the host of the node if it is on all interfaces.
func (c *Config) told(node, address string) string {
	host, port, err := SplitAddress(address)
	if err != nil {
		return address
	}
	if host == "" || host == "0.0.0.0" || host == "::" {
		host = c.host(node)
	}
	return JoinAddress(host, port)
}
