package process

import (
	"runtime"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/internal/metric"
	"github.com/raftmq/raftmq/internal/release"
	"github.com/raftmq/raftmq/proxy"
)

var metricBuild = metric.Info{Name: "raftmq_build_info", Kind: metric.Gauge, Labels: []string{"version", "commit", "goversion"}, Help: "Always 1. The labels identify the binary."}

var metricMemberFailed = metric.Info{Name: "raftmq_member_failed", Kind: metric.Gauge, Help: "1 if this member has failed while its node continues with other broker groups. Its other metrics are then absent."}

// Metrics are those of a serving process, besides the ones that Prometheus' library has for all Go programs.
func Metrics() []metric.Info { return append(proxy.Metrics(), metricBuild, metricMemberFailed) }

func buildInfo() prometheus.Collector {
	info := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: metricBuild.Name, Help: metricBuild.Help}, metricBuild.Labels)
	info.WithLabelValues(release.Version(), release.Commit(), runtime.Version()).Set(1)
	return info
}

func failureGauge(m *member) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: metricMemberFailed.Name, Help: metricMemberFailed.Help}, func() float64 {
		if m.failed() {
			return 1
		}
		return 0
	})
}
