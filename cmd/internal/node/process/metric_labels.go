package process

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// withLabels is prometheus.WrapRegistererWith for collectors with many thousand series. That one builds a descriptor
// and the added labels for every series of every scrape.
func withLabels(labels prometheus.Labels, r prometheus.Registerer) prometheus.Registerer {
	l := &labeller{registerer: r, labels: labels}
	for name, value := range labels {
		l.pairs = append(l.pairs, &dto.LabelPair{Name: &name, Value: &value})
	}
	return l
}

type labeller struct {
	registerer prometheus.Registerer
	labels     prometheus.Labels
	pairs      []*dto.LabelPair // the same; never modified
}

func (l *labeller) Register(c prometheus.Collector) error {
	return l.registerer.Register(labelledCollector{c, l})
}

func (l *labeller) MustRegister(all ...prometheus.Collector) {
	for _, c := range all {
		l.registerer.MustRegister(labelledCollector{c, l})
	}
}

func (l *labeller) Unregister(c prometheus.Collector) bool {
	return l.registerer.Unregister(labelledCollector{c, l})
}

// describe returns the descriptor of a metric with the labels.
func (l *labeller) describe(m prometheus.Metric) *prometheus.Desc {
	only := prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) { ch <- m })
	descs := make(chan *prometheus.Desc, 1)
	prometheus.WrapCollectorWith(l.labels, only).Describe(descs)
	return <-descs
}

type labelledCollector struct {
	collector prometheus.Collector
	labeller  *labeller
}

func (c labelledCollector) Describe(ch chan<- *prometheus.Desc) {
	prometheus.WrapCollectorWith(c.labeller.labels, c.collector).Describe(ch)
}

func (c labelledCollector) Collect(ch chan<- prometheus.Metric) {
	plain, passed := make(chan prometheus.Metric, 256), make(chan struct{})
	go func() {
		defer close(passed)
		descs := map[*prometheus.Desc]*prometheus.Desc{}
		for m := range plain {
			if descs[m.Desc()] == nil {
				descs[m.Desc()] = c.labeller.describe(m)
			}
			ch <- labelledMetric{m, descs[m.Desc()], c.labeller}
		}
	}()
	defer func() { // also after a panic, from which the registry recovers
		close(plain)
		<-passed
	}()
	c.collector.Collect(plain)
}

type labelledMetric struct {
	metric   prometheus.Metric
	desc     *prometheus.Desc
	labeller *labeller
}

func (m labelledMetric) Desc() *prometheus.Desc { return m.desc }

func (m labelledMetric) Write(out *dto.Metric) error {
	if err := m.metric.Write(out); err != nil {
		return err
	}
	out.Label = slices.Concat(out.Label, m.labeller.pairs)
	slices.SortFunc(out.Label, func(a, b *dto.LabelPair) int { return strings.Compare(a.GetName(), b.GetName()) })
	return nil
}
