package proxy

import (
	"cmp"
	"context"
	"errors"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/internal/memory"
)

// Options configure a Proxy. EnsureDefaults fills zero values.
type Options struct {
	Listener    net.Listener
	NameServers []string // "host:port" each
	// Members are the members of broker groups in this process, by the name of the group. Each serves a connection as it
	// serves those to its client port.
	Members map[string]func(ctx context.Context, conn net.Conn) error
	// MemberFailed reports whether one of Members has failed, or cannot serve for now. Requests for its broker group then
	// go to other nodes. Optional.
	MemberFailed func(group string) bool
	// Dial opens connections to NameServers and brokers. Default TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	MessageBytesMax int           // the largest size of a body; default 4 MiB
	DelayMax        time.Duration // the longest delay of a message with a delivery time; default 40 days
	// SessionsMax is how many clients may have a request or stream open, or hold messages. More are refused until one of
	// them is done. Default 10,000.
	SessionsMax int
	// OnLimit is called for each request that is refused because of SessionsMax. Optional.
	OnLimit func()
	// UnansweredBytesMax bounds the sends of all clients that have no answer yet; more are refused until those end, at
	// their deadlines at the latest. One alone always passes. Default 256 MiB.
	UnansweredBytesMax int64
	// Memory has the budgets for sends and replies of the whole process. The zero value limits nothing.
	Memory  memory.Shares
	Logger  hclog.Logger
	Metrics prometheus.Registerer // nil: none
	// CurrentNameServers lets NameServers change while the proxy runs. Optional.
	CurrentNameServers func() []string
	// CurrentMessageBytesMax lets MessageBytesMax change while the proxy runs. Connected producers are told. Optional.
	CurrentMessageBytesMax func() int
}

func (o *Options) messageBytesMax() int {
	if o.CurrentMessageBytesMax == nil {
		return o.MessageBytesMax
	}
	return cmp.Or(o.CurrentMessageBytesMax(), o.MessageBytesMax)
}

// EnsureDefaults fills zero values.
func (o *Options) EnsureDefaults() {
	if o.MessageBytesMax == 0 {
		o.MessageBytesMax = 4 << 20
	}
	if o.DelayMax == 0 {
		o.DelayMax = 40 * 24 * time.Hour
	}
	if o.SessionsMax == 0 {
		o.SessionsMax = 10_000
	}
	if o.UnansweredBytesMax == 0 {
		o.UnansweredBytesMax = 256 << 20
	}
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
}

// Validate reports what is missing.
func (o *Options) Validate() error {
	switch {
	case o.Listener == nil:
		return errors.New("proxy: no listener")
	case len(o.NameServers) == 0:
		return errors.New("proxy: no NameServer address is configured")
	}
	return nil
}
