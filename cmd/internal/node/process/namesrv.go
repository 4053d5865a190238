package process

import (
	"context"
	"net"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/osproc"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/namesrv"
)

// RunNameServer serves as a NameServer until ctx ends or a signal asks for it.
func RunNameServer(ctx context.Context, o Options) error {
	osproc.AnnouncePIDFile(o.PidFile)
	c := o.Config
	p, err := newProcess(ctx, o.Env, c)
	if err != nil {
		return err
	}
	if err := p.loadCertificates(config.NameServerNode); err != nil {
		return err
	}

	ln, err := p.listen("namesrv", c.Namesrv.Listen)
	if err != nil {
		return err
	}
	services, err := p.nameServer(ln)
	if err != nil {
		return err
	}
	if c.Namesrv.AdminListen != "" {
		admin, err := p.listen("admin", c.Namesrv.AdminListen)
		if err != nil {
			return err
		}
		services = append(services, p.console(console.Options{Listener: admin, NameServer: ln.Addr().String()}))
	}
	services = append(services, p.reload(o.Load, nil), p.healthSocket())

	if err := writePID(o.PidFile); err != nil {
		return err
	}
	ctx, cancel := invocation.WithSignals(ctx)
	defer cancel()
	p.notifier.ready()
	defer p.notifier.stopping()
	return runAll(ctx, p.logger, services...)
}

// nameServer makes the service of a NameServer on ln.
func (p *process) nameServer(ln net.Listener) ([]service, error) {
	o, err := namesrvOptions(&p.config.Config, ln, p.logger)
	if err != nil {
		return nil, err
	}
	o.Metrics, o.CurrentGroups = prometheus.Registerer(p.metrics), p.groups
	o.Secrets, o.OnLimit = p.nameServerSecrets(), func(bool) { p.refusals.note(limitNameServer) }
	s, err := namesrv.New(o)
	if err != nil {
		return nil, err
	}
	p.nameServerReady = s.Ready
	if p.inPod {
		p.nameServerReady = s.ReadyAtNewAddress
	}
	return []service{{"namesrv", s.Run}}, nil
}
