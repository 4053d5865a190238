package proxy

import (
	"path"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/internal/metric"
)

var (
	metricRequests = metric.Info{
		Name:   "raftmq_grpc_requests_total",
		Kind:   metric.Counter,
		Labels: []string{"method", "code"},
		Help:   "Completed gRPC requests, by method and response status code.",
	}
	metricClients = metric.Info{
		Name: "raftmq_grpc_clients",
		Kind: metric.Gauge,
		Help: "gRPC clients that were active in the last two minutes.",
	}
	metricRemotingConnections = metric.Info{
		Name: "raftmq_proxy_remoting_connections",
		Kind: metric.Gauge,
		Help: "Open connections of remoting clients to a proxy that serves them.",
	}
)

// Metrics are all metrics of a Proxy and of a Remoting.
func Metrics() []metric.Info {
	return []metric.Info{metricRequests, metricClients, metricRemotingConnections}
}

// register creates the metrics, and adds them to registry unless that is nil.
func (i *interceptor) register(registry prometheus.Registerer) error {
	i.requests = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: metricRequests.Name,
		Help: metricRequests.Help,
	}, metricRequests.Labels)
	if registry == nil {
		return nil
	}
	clients := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: metricClients.Name, Help: metricClients.Help},
		func() float64 { return float64(i.sessions.Count()) })
	if err := registry.Register(i.requests); err != nil {
		return err
	}
	return registry.Register(clients)
}

// ended counts a request.
func (i *interceptor) ended(method string, code pb.Code) {
	if counter, ok := i.successes.Load(method); ok && code == pb.Code_OK {
		counter.(prometheus.Counter).Inc()
		return
	}
	counter := i.requests.WithLabelValues(path.Base(method), code.String())
	counter.Inc()
	if code == pb.Code_OK {
		i.successes.Store(method, counter)
	}
}
