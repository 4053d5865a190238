package namesrv

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/internal/metric"
)

var (
	metricRequests   = metric.Info{Name: "raftmq_namesrv_requests_total", Kind: metric.Counter, Labels: []string{"request"}, Help: "NameServer requests by request code name; \"unknown\" for all other codes."}
	metricDepartures = metric.Info{Name: "raftmq_namesrv_departures_total", Kind: metric.Counter, Labels: []string{"cause"}, Help: "Registrations that ended, by cause: expired, connection closed, unregistered."}
	metricBrokers    = metric.Info{Name: "raftmq_namesrv_brokers", Kind: metric.Gauge, Help: "Registered broker members."}
	metricTopics     = metric.Info{Name: "raftmq_namesrv_topics", Kind: metric.Gauge, Help: "Topics in the route table, counted per broker group."}
)

// Metrics are all metrics of a NameServer.
func Metrics() []metric.Info {
	return []metric.Info{metricRequests, metricDepartures, metricBrokers, metricTopics}
}

// metrics count what a NameServer does. Without a registry they count into nothing.
type metrics struct {
	requests   *prometheus.CounterVec
	departures *prometheus.CounterVec
}

func newMetrics(registry prometheus.Registerer, s *Server) (*metrics, error) {
	counter := func(m metric.Info) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: m.Name, Help: m.Help}, m.Labels)
	}
	m := &metrics{requests: counter(metricRequests), departures: counter(metricDepartures)}
	for _, cause := range []string{"expired", "connection closed", "unregistered"} {
		m.departures.WithLabelValues(cause) // so that the first one shows as a change
	}
	if registry == nil {
		return m, nil
	}
	gauge := func(m metric.Info, value func(*table) int) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: m.Name, Help: m.Help}, func() float64 {
			s.mu.RLock()
			defer s.mu.RUnlock()
			return float64(value(s.mu.table))
		})
	}
	for _, c := range []prometheus.Collector{
		m.requests, m.departures,
		gauge(metricBrokers, (*table).members),
		gauge(metricTopics, func(t *table) int { return t.topics }),
	} {
		if err := registry.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func (m *metrics) request(name string)   { m.requests.WithLabelValues(name).Inc() }
func (m *metrics) departed(cause string) { m.departures.WithLabelValues(cause).Inc() }
