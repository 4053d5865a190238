package process

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/internal/metric"
)

// clientLimit is a limit on the number of clients.
type clientLimit int

const (
	limitConnections clientLimit = iota
	limitPerHost
	limitNameServer
	limitFiles
)

// limitNames has the setting that raises each limit.
var limitNames = [...]string{"limits.connections", "limits.connections_per_host", "namesrv.connections_max", "LimitNOFILE"}

var metricRefusedClients = metric.Info{
	Name:   "raftmq_refused_clients_total",
	Kind:   metric.Counter,
	Labels: []string{"limit"},
	Help:   "Connections, and requests of new gRPC clients, that were refused because the process has reached a limit.",
}

// refusals counts the clients that each limit has kept out of any port of a process. The zero value is ready.
type refusals [len(limitNames)]struct {
	count atomic.Int64
	last  atomic.Pointer[time.Time]
}

func (r *refusals) note(limit clientLimit) {
	now := time.Now()
	r[limit].count.Add(1)
	r[limit].last.Store(&now)
}

// noteConnection is broker.Options.OnLimit.
func (r *refusals) noteConnection(perHost bool) {
	if perHost {
		r.note(limitPerHost)
	} else {
		r.note(limitConnections)
	}
}

// recent is console.Options.LimitsReached.
func (r *refusals) recent() (names []string) {
	for limit, name := range limitNames {
		if last := r[limit].last.Load(); last != nil && time.Since(*last) < health.RefusalWindow {
			names = append(names, name)
		}
	}
	return names
}

func (*refusals) Describe(out chan<- *prometheus.Desc) { out <- describe(metricRefusedClients) }

func (r *refusals) Collect(out chan<- prometheus.Metric) {
	for limit, name := range limitNames {
		out <- prometheus.MustNewConstMetric(describe(metricRefusedClients), prometheus.CounterValue, float64(r[limit].count.Load()), name)
	}
}
