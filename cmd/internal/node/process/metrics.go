package process

import (
	"net/url"
	"runtime"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/cmd/internal/node/floating"
	"github.com/raftmq/raftmq/cmd/internal/node/tlsport"
	"github.com/raftmq/raftmq/internal/metric"
	"github.com/raftmq/raftmq/internal/release"
	"github.com/raftmq/raftmq/proxy"
)

var metricBuild = metric.Info{
	Name:   "raftmq_build_info",
	Kind:   metric.Gauge,
	Labels: []string{"version", "commit", "goversion"},
	Help:   "Always 1. The labels identify the binary.",
}

var metricMemberFailed = metric.Info{
	Name: "raftmq_member_failed",
	Kind: metric.Gauge,
	Help: "1 if this member has failed while its node continues with other broker groups. Its other metrics are then absent.",
}

var metricHolders = metric.Info{
	Name:   "raftmq_floating_holders",
	Kind:   metric.Gauge,
	Labels: []string{"address", "owner"},
	Help:   "Nodes that hold a floating address, among this node and those that it hears. Normally 1.",
}

var metricStandIn = metric.Info{
	Name:   "raftmq_floating_stand_in",
	Kind:   metric.Gauge,
	Labels: []string{"address", "owner"},
	Help:   "1 if this node holds the floating address of another node.",
}

var metricCertificateExpiry = metric.Info{
	Name: "raftmq_certificate_expiry_timestamp_seconds",
	Kind: metric.Gauge,
	Help: "Unix time at which the TLS certificate of this process expires. Absent without tls.cert_file.",
}

var metricTrustedExpiry = metric.Info{
	Name:   "raftmq_trusted_certificate_expiry_timestamp_seconds",
	Kind:   metric.Gauge,
	Labels: []string{"role", "name"},
	Help:   "Unix time at which another TLS certificate in use expires. The role is ca, nameserver or client.",
}

// Metrics are those of a serving process, besides the ones that Prometheus' library has for all Go programs.
func Metrics() []metric.Info {
	return append(proxy.Metrics(), metricBuild, metricMemberFailed, metricHolders, metricStandIn, metricRestorable, metricCertificateExpiry,
		metricTrustedExpiry, metricRefusedClients)
}

func buildInfo() prometheus.Collector {
	info := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: metricBuild.Name, Help: metricBuild.Help}, metricBuild.Labels)
	info.WithLabelValues(release.Version(), release.Commit(), runtime.Version()).Set(1)
	return info
}

func failureGauge(m *member) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: metricMemberFailed.Name,
		Help: metricMemberFailed.Help,
	}, func() float64 {
		if m.failed() {
			return 1
		}
		return 0
	})
}

func expiryGauge(c *tlsport.Certificates) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: metricCertificateExpiry.Name,
		Help: metricCertificateExpiry.Help,
	}, func() float64 {
		return float64(c.Expiry().Unix())
	})
}

// trustedExpiries exports metricTrustedExpiry.
type trustedExpiries struct{ certificates *tlsport.Certificates }

var trustedExpiryDesc = prometheus.NewDesc(metricTrustedExpiry.Name, metricTrustedExpiry.Help, metricTrustedExpiry.Labels, nil)

func (trustedExpiries) Describe(out chan<- *prometheus.Desc) { out <- trustedExpiryDesc }

func (t trustedExpiries) Collect(out chan<- prometheus.Metric) {
	for _, e := range t.certificates.Expiries() {
		if e.Role != tlsport.RoleOwn {
			name := url.PathEscape(e.Name) // distinct, valid UTF-8, and one word for tools that split lines
			out <- prometheus.MustNewConstMetric(trustedExpiryDesc, prometheus.GaugeValue, float64(e.At.Unix()), e.Role, name)
		}
	}
}

// floatingGauges exports one node's view of the floating addresses.
type floatingGauges struct {
	node   string
	status func() []floating.Status
}

func describe(m metric.Info) *prometheus.Desc {
	return prometheus.NewDesc(m.Name, m.Help, m.Labels, nil)
}

func (floatingGauges) Describe(out chan<- *prometheus.Desc) {
	out <- describe(metricHolders)
	out <- describe(metricStandIn)
}

func (g floatingGauges) Collect(out chan<- prometheus.Metric) {
	for _, s := range g.status() {
		standsIn := 0.0
		if s.Owner != g.node && slices.Contains(s.Holders, g.node) {
			standsIn = 1
		}
		out <- prometheus.MustNewConstMetric(describe(metricHolders), prometheus.GaugeValue, float64(len(s.Holders)), s.Address.String(), s.Owner)
		out <- prometheus.MustNewConstMetric(describe(metricStandIn), prometheus.GaugeValue, standsIn, s.Address.String(), s.Owner)
	}
}
