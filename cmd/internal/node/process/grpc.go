package process

import (
	"cmp"
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/tlsport"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/errno"
	"github.com/raftmq/raftmq/proxy"
)

// grpc makes the port for the clients of RocketMQ 5. It stops serving once asked has ended, before its members are
// missed: those clients know no other address, and dial again. There is none if the file says so, or if nobody has
// chosen the port and something else has it.
func (m *members) grpc(asked context.Context) ([]service, error) {
	c := m.process.config
	address := c.GRPCAddress(m.node)
	if address == "" {
		return nil, nil
	}

	ln, err := m.process.listenGRPC(address)
	if err != nil && !c.ChoseGRPC(m.node) && errno.Is(err, syscall.EADDRINUSE) {
		m.process.logger.Warn("gRPC clients are not served: the default gRPC port is in use", "address", address, "next",
			"choose another one with listen in the grpc block")
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	m.grpcAt = c.DialGRPC(m.node)
	o := m.process.proxyOptions(ln)
	o.Members = map[string]func(context.Context, net.Conn) error{}
	byGroup := map[string]*member{}
	for _, member := range m.all { // members that are added later are reached like those of other nodes
		o.Members[member.group.Name], byGroup[member.group.Name] = member.serveConn, member
	}
	o.MemberFailed = func(group string) bool { return !byGroup[group].canServe() || byGroup[group].isMovingAway() }

	p, err := proxy.New(o)
	if err != nil {
		return nil, err
	}
	return append(m.process.secondGRPC(o), service{"grpc port", func(ctx context.Context) error {
		serving, stop := context.WithCancel(ctx)
		defer stop()
		defer context.AfterFunc(asked, stop)()
		if err := m.process.runProxy(serving, p, m.node, "local"); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	}}), nil
}

// runProxy serves a gRPC port, and meanwhile exports rocketmq_proxy_up, whose absence the alerts for RocketMQ 5 report.
// mode is local for a proxy within a broker, and cluster for a separate one. Source: ProxyMetricsManager.
func (p *process) runProxy(ctx context.Context, served *proxy.Proxy, node, mode string) error {
	up := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "rocketmq_proxy_up",
		Help: "1 while this process serves gRPC clients.",
		ConstLabels: prometheus.Labels{
			"cluster":    p.config.Cluster,
			"node_type":  "proxy",
			"node_id":    node,
			"proxy_mode": mode,
		},
	})
	up.Set(1)
	if err := p.rocketMQMetrics.Register(up); err != nil {
		return err
	}
	defer p.rocketMQMetrics.Unregister(up)
	return served.Run(ctx)
}

// listenGRPC opens the port for the clients of RocketMQ 5. Those for Java and Go speak TLS unless told otherwise.
func (p *process) listenGRPC(address string) (net.Listener, error) {
	return p.listenForClients("grpc", address, "h2")
}

// listenForClients opens a port of a proxy. Stock clients believe any certificate: RocketMQ shows one of its own
// making, and so does a node without one.
func (p *process) listenForClients(name, address string, protocols ...string) (net.Listener, error) {
	ln, err := p.listen(name, address, protocols...)
	if err != nil || p.certificates != nil {
		return ln, err
	}
	server, err := tlsport.SelfMade(protocols...)
	if err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	return tlsport.Listen(ln, tlsport.Permissive, server, p.handshakeFailed()), nil
}

// proxyOptions are the settings of a port for the clients of RocketMQ 5. Brokers have the last word on what is too
// large or too far ahead.
func (p *process) proxyOptions(ln net.Listener) proxy.Options {
	o := proxy.Options{
		Listener:    ln,
		NameServers: p.config.Namesrv.Addrs,
		Dial:        p.dialForClients(),
		Logger:      p.logger,
		Metrics:     p.metrics,
		Memory:      p.memory,
	}
	o.OnLimit = func() { p.refusals.note(limitConnections) }
	o.CurrentNameServers = func() []string { return p.lastRead().Namesrv.Addrs }
	o.CurrentMessageBytesMax = func() (most int) {
		groups := p.lastRead().Brokers
		for i := range groups {
			most = max(most, int(groups[i].Limits.MessageSize))
		}
		return most
	}
	for i := range p.config.Brokers {
		g := &p.config.Brokers[i]
		o.MessageBytesMax = max(o.MessageBytesMax, int(g.Limits.MessageSize))
		o.DelayMax = max(o.DelayMax, g.Delay.Max)
		o.SessionsMax = max(o.SessionsMax, g.Limits.Connections)
		o.UnansweredBytesMax = max(o.UnansweredBytesMax, int64(g.Limits.InflightSize))
	}
	return o
}

// RunProxy serves clients without a member of its own until ctx ends or a signal asks for it.
func RunProxy(ctx context.Context, o Options) error {
	c := o.Config
	p, err := newProcess(ctx, o.Env, c)
	if err != nil {
		return err
	}
	if err := p.loadCertificates(c.Node); err != nil {
		return err
	}
	p.proxyDial = o.ProxyDial

	p.secondGRPCAt = o.SecondGRPC
	var services []service
	if c.GRPC.Listen != "" {
		if services, err = p.standaloneGRPC(); err != nil {
			return err
		}
	}
	remoting, err := p.remotingPort(len(services) > 0)
	if err != nil {
		return err
	}
	services = append(services, remoting...)
	if c.GRPC.AdminListen != "" {
		admin, err := p.listen("admin", c.GRPC.AdminListen)
		if err != nil {
			return err
		}
		services = append(services, p.console(console.Options{Listener: admin, RocketMQMetrics: p.rocketMQMetrics}))
	}
	p.startup.set("", errStarting)
	services = append(services, p.reload(o.Load, nil), service{"start-up", p.announceProxy}, p.healthSocket())

	if err := writePID(o.PidFile); err != nil {
		return err
	}
	ctx, cancel := invocation.WithSignals(ctx)
	defer cancel()
	defer p.notifier.stopping()
	return runAll(ctx, p.logger, services...)
}

// standaloneGRPC opens the gRPC ports of a process without members.
func (p *process) standaloneGRPC() ([]service, error) {
	c := p.config
	ln, err := p.listenGRPC(c.GRPC.Listen)
	if err != nil {
		return nil, err
	}
	served, err := proxy.New(p.proxyOptions(ln))
	if err != nil {
		return nil, err
	}
	return append(p.secondGRPC(p.proxyOptions(ln)), service{"grpc port", func(ctx context.Context) error {
		p.logger.Info("serving RocketMQ 5 gRPC clients", "address", ln.Addr().String(), "namesrv", c.Namesrv.Addrs)
		return p.runProxy(ctx, served, cmp.Or(c.Node, ln.Addr().String()), "cluster")
	}}), nil
}
