package process

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"
)

func TestLabelsAreAddedAsTheLibraryDoes(t *testing.T) {
	gauges := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "g"}, []string{"a", "z"})
	for i := range 1000 {
		gauges.WithLabelValues(fmt.Sprint(i), "x").Set(float64(i))
	}
	histogram := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "h"})
	gather := func(wrap func(prometheus.Labels, prometheus.Registerer) prometheus.Registerer) []*dto.MetricFamily {
		registry := prometheus.NewPedanticRegistry()
		member := func(node string) prometheus.Registerer {
			return wrap(prometheus.Labels{"cluster": "c", "node": node}, registry)
		}
		for _, node := range []string{"n0", "n1", "n2"} {
			member(node).MustRegister(gauges, histogram)
		}
		if !member("n1").Unregister(gauges) || member("n2").Register(gauges) == nil {
			t.Error("collectors are not identified by their labels")
		}
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		return families
	}
	if !slices.EqualFunc(gather(withLabels), gather(prometheus.WrapRegistererWith), func(a, b *dto.MetricFamily) bool { return proto.Equal(a, b) }) {
		t.Error("the metrics differ")
	}
}
