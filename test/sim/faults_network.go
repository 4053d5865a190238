package sim

import (
	"slices"
	"strings"
	"time"
)

// networkFaults cuts, delays and heals the links between machines.
type networkFaults struct{ c *Cluster }

// Cut takes a member off the network, clients included.
func (nf *networkFaults) Cut(name string) {
	nf.c.History.Event("cut %s", name)
	m := nf.c.member(name)
	for _, other := range nf.hosts(m.host) {
		nf.c.net.Cut(m.host, other)
	}
}

// CutClients cuts a member from all clients. The other members reach it, and no connection breaks.
func (nf *networkFaults) CutClients(name string) {
	c := nf.c
	c.History.Event("cut %s from the clients", name)
	for i := range c.clients {
		c.net.Cut(c.member(name).host, clientHost(i))
	}
}

// CutMembers cuts two members from each other.
func (nf *networkFaults) CutMembers(a, b string) {
	c := nf.c
	c.History.Event("cut %s from %s", a, b)
	c.net.Cut(c.member(a).host, c.member(b).host)
}

// CutOneWay stops what a member sends to the other members (out), or what they send to it.
func (nf *networkFaults) CutOneWay(name string, out bool) {
	c := nf.c
	c.History.Event("cut one way %s, out %v", name, out)
	m := c.member(name)
	for _, other := range c.members {
		switch {
		case other == m:
		case out:
			c.net.CutOneWay(m.host, other.host)
		default:
			c.net.CutOneWay(other.host, m.host)
		}
	}
}

// bridge leaves one member in contact with the others, which are cut from each other.
func (nf *networkFaults) bridge(middle string) {
	for i, a := range nf.c.members {
		for _, b := range nf.c.members[i+1:] {
			if a.name != middle && b.name != middle {
				nf.CutMembers(a.name, b.name)
			}
		}
	}
}

func (nf *networkFaults) flap(name string, times int, each time.Duration) {
	if times == 0 {
		return
	}
	nf.Cut(name)
	nf.c.After(each, func() {
		nf.healMember(name)
		nf.c.After(each, func() { nf.flap(name, times-1, each) })
	})
}

// Refuse makes dials from one member to another fail as if its process were dead, and resets their connections.
func (nf *networkFaults) Refuse(from, to string) {
	c := nf.c
	c.History.Event("refuse %s to %s", from, to)
	c.net.Refuse(c.member(from).host, c.member(to).host)
}

// refuseAll makes every other member believe that the process is dead.
func (nf *networkFaults) refuseAll(name string) {
	for _, m := range nf.c.members {
		if m.name != name {
			nf.Refuse(m.name, name)
		}
	}
}

// Reset breaks every connection of a member.
func (nf *networkFaults) Reset(name string) {
	nf.c.History.Event("reset %s", name)
	m := nf.c.member(name)
	for _, other := range nf.hosts(m.host) {
		nf.c.net.Reset(m.host, other)
	}
}

// BreakClient breaks every connection of a client that consumes in order, and of some other one. They live on and do
// not know why.
func (nf *networkFaults) BreakClient(n uint64) {
	c := nf.c
	var orderly []int
	for i, cl := range c.clients {
		if strings.HasPrefix(cl.ID(), "orderly-") {
			orderly = append(orderly, i)
		}
	}
	hit := []int{int(n % uint64(len(c.clients)))}
	if len(orderly) > 0 {
		hit = append(hit, orderly[n%uint64(len(orderly))])
	}
	for _, i := range hit {
		c.History.Event("break the connections of %s", c.clients[i].ID())
		for _, m := range c.members {
			c.net.Reset(clientHost(i), m.host)
		}
	}
}

// Delay sets the latency between a member and everybody.
func (nf *networkFaults) Delay(name string, d time.Duration) {
	nf.c.History.Event("delay %s %v", name, d)
	m := nf.c.member(name)
	for _, other := range nf.hosts(m.host) {
		nf.c.net.SetLatency(m.host, other, d)
	}
}

// slowLink sets how many bytes a second pass between the client that was made last and each member.
func (nf *networkFaults) slowLink(rate int64) (host string) {
	host = clientHost(len(nf.c.clients) - 1)
	for _, m := range nf.c.members {
		nf.c.net.SetRate(host, m.host, rate)
	}
	return host
}

// Heal ends every fault of the network.
func (nf *networkFaults) Heal() {
	nf.c.net.HealAll()
	nf.c.net.SetDefaultLatency(normalLatency)
}

// healMember ends the faults of the network between a member and everybody.
func (nf *networkFaults) healMember(name string) {
	c := nf.c
	m := c.member(name)
	c.History.Event("heal %s", name)
	for _, other := range nf.hosts(m.host) {
		c.net.Heal(m.host, other)
		c.net.SetLatency(m.host, other, normalLatency)
	}
}

// hosts are the addresses of all machines but one.
func (nf *networkFaults) hosts(but string) []string {
	c := nf.c
	var all []string
	for _, m := range c.members {
		all = append(all, m.host)
	}
	for _, n := range c.names {
		all = append(all, n.host)
	}
	for i := range c.clients {
		all = append(all, clientHost(i))
	}
	if c.opts.grpc {
		all = append(all, nf.grpcHosts()...)
	}
	return slices.DeleteFunc(all, func(h string) bool { return h == but })
}
