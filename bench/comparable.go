package bench

import (
	"fmt"
	"strings"
	"time"
)

const (
	// jvmWarmUp is the load after which a JVM has compiled most of its busy code.
	jvmWarmUp = 2 * time.Minute
	// A run was not steady if its first and last third differ by more than these factors.
	rateDriftMax, latencyDriftMax = 1.25, 2
)

// metric is a figure by which reports are compared.
type metric struct {
	name   string
	higher bool // is better
	of     func(*Run) (value float64, measured bool)
}

// consumerMetrics are the figures of the streams beside the main one, such as "delivered-p99".
func consumerMetrics() (all []metric) {
	for _, stream := range []string{"delivered", "delayed", "received", "acknowledged"} {
		add := func(name string, of func(*Stream) float64) {
			all = append(all, metric{stream + "-" + name, name == "rate", func(r *Run) (float64, bool) {
				if s := r.stream(stream); s != nil && s.Latency.Count > 0 {
					return of(s), true
				}
				return 0, false
			}})
		}
		add("rate", func(s *Stream) float64 { return s.Rate })
		add("p50", func(s *Stream) float64 { return float64(s.Latency.P50) })
		add("p99", func(s *Stream) float64 { return float64(s.Latency.P99) })
		add("p99.9", func(s *Stream) float64 { return float64(s.Latency.P999) })
		add("max", func(s *Stream) float64 { return float64(s.Latency.Max) })
	}
	return all
}

func capacityMetric(r *Run) (float64, bool) {
	if r.search == nil {
		return 0, false
	}
	return r.search.Best, true
}

// pairSearches attaches the capacities of two searches to their runs. If the names of those differ, it takes the rates
// out of them, so that the runs of the same workload match. Other reports are returned as they are.
func pairSearches(a, b *Report) (*Report, *Report) {
	rename := a.isSearch() && b.isSearch() && a.Runs[0].Name != b.Runs[0].Name
	return a.withCapacity(rename), b.withCapacity(rename)
}

func (r *Report) isSearch() bool { return r.Search != nil && len(r.Runs) == 1 }

// withCapacity attaches the capacity of a search to a copy of its run. With rename, it takes the rate out of the name.
func (r *Report) withCapacity(rename bool) *Report {
	if !r.isSearch() {
		return r
	}
	run := r.Runs[0]
	run.search = r.Search
	if rename {
		run.Name = strings.Replace(run.Name, fmt.Sprintf("rate%g", run.Settings.Rate), "find-max", 1)
	}
	return &Report{Runs: []Run{run}}
}

// CompareWarnings returns the reasons why the differences between two reports may mislead.
func CompareWarnings(a, b *Report) []string {
	all := durabilityWarnings(a.Environment.Brokers, b.Environment.Brokers)
	if a.Search != nil && b.Search != nil && a.Search.SLO != b.Search.SLO {
		all = append(all, fmt.Sprintf("the capacities are for different limits: %v in A, and %v in B", a.Search.SLO, b.Search.SLO))
	}
	for i, r := range []*Report{a, b} {
		for _, text := range r.doubts() {
			all = append(all, fmt.Sprintf("%c: %s", 'A'+i, text))
		}
	}
	return all
}

func (r *Report) doubts() (all []string) {
	if brokers := r.Environment.Brokers; len(brokers) > 0 && len(r.Runs) > 0 && brokers[0].isRocketMQ() {
		if warmUp := r.Runs[0].Settings.Warmup; warmUp.Duration < jvmWarmUp {
			all = append(all, fmt.Sprintf("RocketMQ had a warm-up of only %v, and is several times slower while its JVM is cold", warmUp))
		}
	}
	if r.Search != nil && r.Search.Note != "" {
		all = append(all, r.Search.Note)
	}
	for i := range r.Runs {
		if drift := r.Runs[i].drift(); drift != "" {
			all = append(all, r.Runs[i].Name+" was not steady: "+drift)
		}
	}
	return all
}

// drift says how a run without faults changed from its first to its last third, or returns "" if it was steady.
func (r *Run) drift() string {
	steps := r.measuredSteps(r.Main())
	third := len(steps) / 3
	if third == 0 || len(r.Faults) > 0 {
		return ""
	}
	ends := func(value func(Point) float64) (first, last float64) {
		return SpreadOf(valuesOf(steps[:third], value)).Median, SpreadOf(valuesOf(steps[len(steps)-third:], value)).Median
	}
	if first, last := ends(func(p Point) float64 { return float64(p.Messages) / p.Seconds }); max(first, last) > rateDriftMax*min(first, last) {
		return fmt.Sprintf("its rate went from %s to %s msg/s", rateText(first), rateText(last))
	}
	if first, last := ends(func(p Point) float64 { return float64(p.P50) }); max(first, last) > latencyDriftMax*min(first, last) {
		return fmt.Sprintf("its p50 went from %s to %s", latencyText(first), latencyText(last))
	}
	return ""
}

// durabilityWarnings says so if an acknowledgement means more on one side than on the other.
func durabilityWarnings(a, b []Broker) []string {
	describe := func(brokers []Broker) string {
		var kinds []string
		for _, broker := range brokers {
			if broker.Replicas > 0 && broker.Flush != "" {
				kinds = append(kinds, broker.durability())
			}
		}
		return strings.Join(distinct(kinds), " or ")
	}
	if ofA, ofB := describe(a), describe(b); ofA != ofB && ofA != "" && ofB != "" {
		return []string{fmt.Sprintf("the clusters do not store messages equally safely: A has %s, and B has %s", ofA, ofB)}
	}
	return nil
}
