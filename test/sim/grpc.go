package sim

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/proxy"
)

const (
	secondName  = "RaftNode01"
	grpcPort    = "8081"
	grpcReserve = 256 << 20 // of the disk, bytes
	checksMax   = 15        // of a transaction
	appsMax     = 12        // machines of gRPC applications
)

// GRPC gives the cluster a second broker group, and every member a gRPC port.
func GRPC(on bool) Option { return func(o *options) { o.grpc = on } }

// addSecondGroup starts a broker group that shares the network, the NameServers and the history with the first. The
// first one's driver drives it, too.
func (c *Cluster) addSecondGroup() {
	g := &Cluster{t: c.t, opts: c.opts, net: c.net, rng: c.rng, History: c.History, logs: c.logs, names: c.names, group: secondName}
	g.attachParts()
	g.startMembers()
	c.second = g
}

// groups are the broker groups of the cluster.
func (c *Cluster) groups() []*Cluster {
	if c.second == nil {
		return []*Cluster{c}
	}
	return []*Cluster{c, c.second}
}

func appHost(i int) string { return fmt.Sprint("10.0.4.", i+1) }

// grpcHosts are the machines that a cluster with gRPC has besides those of one broker group.
func (nf *networkFaults) grpcHosts() (all []string) {
	other := secondName
	if nf.c.group == secondName {
		other = brokerName
	}
	for i := range nf.c.opts.members {
		_, host := memberOf(other, i)
		all = append(all, host)
	}
	for i := range appsMax {
		all = append(all, appHost(i))
	}
	return all
}

// forGRPC scales the limits that the histories with gRPC must reach down to their load.
func forGRPC(c *Cluster, o *broker.Options) {
	if fillsLargeDisk(c) {
		o.BoundaryBytes = 16 << 20 // retention removes one interval at a time
	}
	o.HotBytes, o.Raft.ReserveBytes, o.DiskFreeMin = 64<<10, grpcReserve, grpcReserve*5/4
	o.Transactions.Every, o.Transactions.Most = 5*time.Second, checksMax
}

// fillsLargeDisk reports whether this broker group gets almost as many scheduled messages as the reserve of its disk
// holds. That takes seconds, so few do.
func fillsLargeDisk(c *Cluster) bool { return c.group == brokerName && c.opts.seed%4 == 0 }

// withProxy returns what runs a member with its gRPC port. As in a real process, the port closes before the broker
// stops.
func (m *Member) withProxy(p *process) (run func(context.Context) error, err error) {
	c := m.cluster
	ln, err := p.host.Listen(m.host + ":" + grpcPort)
	if err != nil {
		return nil, err
	}
	port, err := proxy.New(proxy.Options{Listener: ln, NameServers: c.nameServers(), Dial: p.host.Dial, Logger: c.logger(m.name),
		Members:      map[string]func(context.Context, net.Conn) error{c.group: p.broker.ServeConn},
		MemberFailed: func(string) bool { return !p.broker.CanServe() }})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		ctx, closePort := context.WithCancel(ctx)
		serving, stopBroker := context.WithCancel(context.WithoutCancel(ctx))
		go func() {
			defer stopBroker()
			_ = port.Run(ctx) // fails when the machine is killed
		}()
		err := p.broker.Run(serving)
		closePort()
		<-serving.Done()
		return err
	}, nil
}

// LoseAnswers has all that the members send to gRPC applications get lost for a time, and then breaks their
// connections.
func (nf *networkFaults) LoseAnswers(lasting time.Duration) {
	c := nf.c
	c.History.Event("lose the answers of %s to gRPC clients", c.group)
	each := func(do func(member, app string)) {
		for _, m := range c.members {
			for i := range appsMax {
				do(m.host, appHost(i))
			}
		}
	}
	each(c.net.CutOneWay)
	c.After(lasting, func() {
		each(c.net.Reset)
		c.After(tick, func() { each(c.net.HealOneWay) }) // when the reset has overtaken what was sent
	})
}
