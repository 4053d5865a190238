package boards

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
	"github.com/raftmq/raftmq/internal/metric"
	"github.com/raftmq/raftmq/namesrv"
)

// exported is one metric of this program.
type exported struct {
	metric.Info
	member bool // it carries the labels of a member: cluster, broker_group and node
}

// metrics are all that this program exports, by name.
var metrics = allMetrics()

func allMetrics() map[string]exported {
	all := map[string]exported{}
	for _, m := range broker.Metrics() {
		all[m.Name] = exported{m, true}
	}
	for _, m := range slices.Concat(namesrv.Metrics(), process.Metrics()) {
		all[m.Name] = exported{m, false}
	}
	return all
}

// query is one line, or several, of a panel.
type query struct{ expr, legend string }

// queryOf asks for a metric as its kind wants: the rate of a counter, the slowest of a hundred in a histogram. It tells
// apart what its labels tell apart.
func queryOf(name string) query {
	m, known := metrics[name]
	if !known {
		panic("BUG: there is no metric " + name)
	}
	by := slices.Clone(m.Labels)
	if m.member && !slices.Contains(by, "topic") && !slices.Contains(by, "consumer_group") {
		by = append([]string{"broker_group", "node"}, by...)
	}
	if !m.member {
		by = append([]string{"instance"}, by...)
	}
	q := query{legend: "{{" + strings.Join(by, "}} {{") + "}}"}
	by = append(by, "namespace", "helm_release")
	switch m.Kind {
	case metric.Counter:
		q.expr = fmt.Sprintf("sum by (%s) (rate(%s[$__rate_interval]))", strings.Join(by, ", "), m.selected(""))
	case metric.Histogram:
		q.expr = fmt.Sprintf("histogram_quantile(0.99, sum by (le, %s) (rate(%s[$__rate_interval])))", strings.Join(by, ", "), m.selected("_bucket"))
	default:
		q.expr = fmt.Sprintf("max by (%s) (%s)", strings.Join(by, ", "), m.selected(""))
	}
	if m.member && by[0] != "broker_group" { // there may be thousands
		q.expr = "topk(10, " + q.expr + ")"
	}
	return q
}

// selected is the series of what the dashboard's variables choose.
func (m exported) selected(suffix string) string {
	if !m.member {
		return m.Name + suffix + releaseSelector
	}
	return m.Name + suffix + selector
}

// unitOf is Grafana's name of a metric's unit.
func unitOf(m exported) string {
	switch {
	case m.Kind == metric.Histogram, strings.HasSuffix(m.Name, "_seconds"):
		return "s"
	case m.Kind == metric.Counter && (strings.Contains(m.Name, "bytes") || strings.Contains(m.Name, "throughput")):
		return "Bps"
	case m.Kind == metric.Counter:
		return "cps" // counts a second
	case strings.HasSuffix(m.Name, "_bytes"):
		return "bytes"
	}
	return "short"
}
