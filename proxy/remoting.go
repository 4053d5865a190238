package proxy

import (
	"context"
	"errors"
	"net"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/internal/memory"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/relay"
	"github.com/raftmq/raftmq/remoting"
)

// RemotingOptions configure a Remoting.
type RemotingOptions struct {
	// Listener is the main port, which clients use as their NameServer.
	Listener net.Listener
	// Listen opens the port of a broker group, on the host of Listener.
	Listen func(address string) (net.Listener, error)
	// Advertise is the "host" or "host:port" of the main port in routes. The ports of broker groups have the same host.
	// Default: the address at which the client's connection has arrived.
	Advertise string
	// Ports are the ports of broker groups, by name. The default is derived from the name and the main port.
	Ports map[string]int
	// PortsOnDemand leaves the default ports to other programs until a client asks for a route that needs them.
	PortsOnDemand bool

	NameServers []string // "host:port" each
	// CurrentNameServers lets NameServers change while the proxy runs. Optional.
	CurrentNameServers func() []string
	// Dial opens connections to NameServers and brokers. Default TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	Limits remoting.Limits // of the clients' connections
	// Memory has the budgets for sends and replies of the whole process. The zero value limits nothing.
	Memory  memory.Shares
	Logger  hclog.Logger
	Metrics prometheus.Registerer // nil: none
}

// Remoting serves remoting clients, whose connections survive the fail-over of a broker group. It relays no admin
// requests.
type Remoting struct{ relay *relay.Relay }

// NewRemoting validates o. It starts nothing.
func NewRemoting(o RemotingOptions) (*Remoting, error) {
	switch {
	case o.Listener == nil || o.Listen == nil:
		return nil, errors.New("proxy: no listener")
	case len(o.NameServers) == 0:
		return nil, errors.New("proxy: no NameServer address is configured")
	case o.Logger == nil:
		o.Logger = hclog.NewNullLogger()
	}

	logger := o.Logger.Named("remoting")
	cluster, err := brokers.NewCluster(brokers.Options{
		NameServers:        o.NameServers,
		CurrentNameServers: o.CurrentNameServers,
		Dial:               o.Dial,
		Logger:             logger,
	})
	if err != nil {
		return nil, err
	}
	r, err := relay.New(cluster, relay.Options{
		Listener:      o.Listener,
		Listen:        o.Listen,
		Advertise:     o.Advertise,
		Ports:         o.Ports,
		PortsOnDemand: o.PortsOnDemand,
		Limits:        o.Limits,
		Memory:        o.Memory,
		Logger:        logger,
	})
	if err == nil && o.Metrics != nil {
		opts := prometheus.GaugeOpts{Name: metricRemotingConnections.Name, Help: metricRemotingConnections.Help}
		err = o.Metrics.Register(prometheus.NewGaugeFunc(opts, func() float64 { return float64(r.Connections()) }))
	}
	if err != nil {
		cluster.Close()
		return nil, err
	}
	return &Remoting{r}, nil
}

// Run serves until ctx ends or the main listener fails. Then it answers what is under way, and closes all ports.
func (r *Remoting) Run(ctx context.Context) error { return r.relay.Run(ctx) }
