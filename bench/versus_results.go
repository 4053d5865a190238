package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// Result is one figure of both sides of a comparison.
type Result struct {
	Figure string `json:"figure"`
	Unit   string `json:"unit"` // msg/s, of which more is better, or µs
	A      Spread `json:"a"`
	B      Spread `json:"b"`
	// Better is the letter of the better side, or "" if the rounds show no difference.
	Better  string `json:"better,omitempty"`
	Verdict string `json:"verdict"`
}

const (
	rateUnit    = "msg/s"
	latencyUnit = "µs"
)

// clearGap is the factor between the ranges of two sides above which it would be wrong to call them equal.
const clearGap = 1.5

// drainedShareMin is the share of the backlog that a drain must read. A few sends may fail in a fail-over.
const drainedShareMin = 0.9

// Results returns the figures that were measured on both sides.
func (v *Versus) Results() (all []Result) {
	add := func(figure, unit string, of func(*Side) []float64) {
		if r := (Result{Figure: figure, Unit: unit, A: SpreadOf(of(v.Sides[0])), B: SpreadOf(of(v.Sides[1]))}); min(r.A.Rounds, r.B.Rounds) > 0 {
			r.Better, r.Verdict = r.judge()
			for _, side := range v.Sides {
				if isWorse := r.Better != "" && r.Better != side.Letter; isWorse && (!side.Warm || keepsRising(side.capacities())) {
					r.Verdict += ", but " + side.Letter + " may be cold"
				}
			}
			all = append(all, r)
		}
	}
	steady := func(latency func(*Run) int64) func(*Side) []float64 {
		return func(s *Side) []float64 { return latenciesOf(s.Steady, latency) }
	}
	atLiveRate := " at " + rateText(v.LiveRate) + " msg/s"
	add("Capacity within "+v.Settings.SLO.String()+", msg/s", rateUnit, (*Side).capacities)
	add("Send p99"+atLiveRate, latencyUnit, steady(func(r *Run) int64 { return r.Main().Latency.P99 }))
	add("End-to-end p50"+atLiveRate, latencyUnit, steady(func(r *Run) int64 { return r.delivered().Latency.P50 }))
	add("End-to-end p99"+atLiveRate, latencyUnit, steady(deliveryP99))
	if v.drainsWereTooShort() {
		return all
	}
	add("Backlog drain, msg/s", rateUnit, (*Side).drainRates)
	add("End-to-end p99 during the drain", latencyUnit, (*Side).drainLatencies)
	return all
}

// drainsWereTooShort reports whether every drain ended within a second, and so met hardly any live traffic.
func (v *Versus) drainsWereTooShort() bool {
	drains := slices.Concat(v.Sides[0].Drains, v.Sides[1].Drains)
	return len(drains) > 0 && !slices.ContainsFunc(drains, func(d Drain) bool { return d.Backlog.Main().Seconds >= 1 })
}

func deliveryP99(r *Run) int64 { return r.delivered().Latency.P99 }

// latenciesOf leaves out the rounds that measured no message.
func latenciesOf[T any](rounds []T, latency func(T) int64) []float64 {
	all := valuesOf(rounds, func(round T) float64 { return float64(latency(round)) })
	return slices.DeleteFunc(all, func(us float64) bool { return us == 0 })
}

func (s *Side) drainRates() []float64 {
	return valuesOf(s.Drains, func(d Drain) float64 { return d.Backlog.Main().Rate })
}

func (s *Side) drainLatencies() []float64 {
	return latenciesOf(s.Drains, func(d Drain) int64 { return deliveryP99(d.Live) })
}

func (r Result) judge() (better, verdict string) {
	high, low, higher, lower := r.A, r.B, "A", "B"
	if high.Median < low.Median {
		high, low, higher, lower = low, high, lower, higher
	}
	rounds, apart := min(high.Rounds, low.Rounds), high.Min > clearGap*low.Max
	differs := high.exceeds(low) || (apart && rounds >= roundsDecisive)
	switch {
	case rounds < roundsMin:
		return "", "too few rounds to tell"
	case !differs && (apart || high.Median > 2*low.Median):
		return "", "the rounds vary too much to tell"
	case !differs:
		return "", "no difference"
	case low.Median == 0:
		return higher, higher + " is better"
	case r.Unit == rateUnit:
		return higher, fmt.Sprintf("%s is better: %.1f times the rate", higher, high.Median/low.Median)
	}
	return lower, fmt.Sprintf("%s is better: %s takes %.1f times as long", lower, higher, high.Median/low.Median)
}

// Text returns the median of A or B, with the range of the rounds.
func (r Result) Text(s Spread) string {
	text := latencyText
	if r.Unit == rateUnit {
		text = rateText
	}
	if s.Rounds == 1 {
		return text(s.Median)
	}
	return fmt.Sprintf("%s (%s–%s)", text(s.Median), text(s.Min), text(s.Max))
}

// Warnings returns what a reader must know before believing the results.
func (v *Versus) Warnings() (all []string) {
	if v.Incomplete != "" {
		all = append(all, "the comparison is incomplete: "+v.Incomplete)
	}
	all = append(all, durabilityWarnings(v.Sides[0].Brokers, v.Sides[1].Brokers)...)
	if v.drainsWereTooShort() {
		all = append(all, "the backlog was read within a second, which is too short for a verdict; raise --backlog")
	}
	ofA, ofB := v.Sides[0].warnings(v.Settings.Backlog), v.Sides[1].warnings(v.Settings.Backlog)
	for _, text := range distinct(slices.Concat(ofA, ofB)) {
		switch {
		case !slices.Contains(ofB, text):
			all = append(all, "A: "+text)
		case !slices.Contains(ofA, text):
			all = append(all, "B: "+text)
		default:
			all = append(all, "A and B: "+text)
		}
	}
	return all
}

func (s *Side) warnings(backlog int64) (all []string) {
	if !s.Warm && len(s.Searches) > 0 {
		all = append(all, "the rate was not steady at the end of the warm-up, so the cluster may have been cold; raise --warmup-max")
	}
	if keepsRising(s.capacities()) {
		all = append(all, "the capacity rose in every round, so the cluster may still have been warming up")
	} else if c := s.capacity(); c.Max > 2*c.Min {
		all = append(all, "the capacity varied more than twofold between the rounds; raise --duration or --slo")
	}
	for _, search := range s.Searches {
		if search.Note != "" {
			all = append(all, search.Note)
		}
	}

	read := SpreadOf(valuesOf(s.Drains, func(d Drain) float64 { return float64(d.Backlog.Main().Messages) }))
	if read.Rounds > 0 && read.Min < drainedShareMin*float64(backlog) {
		all = append(all, fmt.Sprintf("a drain read only %s of the %s messages; the others were refused, removed by retention, or not read in time",
			count(int64(read.Min)), count(backlog)))
	}

	var failed int64
	for _, d := range s.Drains {
		failed += d.Live.Main().Errors + d.Backlog.Main().Errors
		if text := d.Live.Tool.bottleneck(); text != "" && !slices.Contains(all, text) {
			all = append(all, "during the drain, "+text)
		}
	}
	for _, run := range s.Steady {
		failed += run.Main().Errors + run.Unsent
		if i := run.Tool.Interference; i != nil && 2*i.Pauses.P99 > deliveryP99(run) {
			all = append(all, "in some rounds, the tool's own pauses were over half of the p99")
		}
	}
	if failed > 0 {
		all = append(all, count(failed)+" requests failed below the capacity, and are missing from the latencies")
	}
	return all
}

// Description names the side's software, replicas and flush mode.
func (s *Side) Description() string {
	var kinds []string
	for _, b := range s.Brokers {
		kinds = append(kinds, b.software()+", "+b.durability())
	}
	return counted(len(s.Brokers), "broker group") + ": " + strings.Join(distinct(kinds), "; ")
}

func (b Broker) isRocketMQ() bool { return b.RaftmqVersion == "" && b.Version != "" }

func (b Broker) software() string {
	switch {
	case b.isRocketMQ():
		return "RocketMQ " + strings.ReplaceAll(strings.TrimPrefix(b.Version, "V"), "_", ".")
	case b.RaftmqVersion != "":
		return "raftmq " + b.RaftmqVersion
	}
	return "unknown version"
}

// durability says what an acknowledgement of the broker means.
func (b Broker) durability() string {
	text := counted(b.Replicas, "replica")
	if awaited := b.awaitedReplicas(); b.Replicas > 1 && awaited != "" {
		text += " (a send waits for " + awaited + ")"
	}
	return text + ", " + cmp.Or(b.Flush, "unknown") + " flush"
}

// awaitedReplicas returns "" if the broker's settings do not tell.
func (b Broker) awaitedReplicas() string {
	switch {
	case b.RaftmqVersion != "" || b.Config["enableDLegerCommitLog"] == "true":
		return fmt.Sprint(b.Replicas/2 + 1)
	case b.Config["allAckInSyncStateSet"] == "true":
		return "all that are in sync"
	case b.Config["brokerRole"] == "SYNC_MASTER":
		return cmp.Or(b.Config["inSyncReplicas"], "2") // RocketMQ 4 waits for one slave
	case b.Config["brokerRole"] == "ASYNC_MASTER":
		return "1"
	}
	return ""
}

func distinct(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }

// WriteTable writes the sides, the results and the warnings.
func (v *Versus) WriteTable(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, side := range v.Sides {
		fmt.Fprintf(t, "%s has %s\n", side.Title(), side.Description())
	}
	fmt.Fprintln(t, "\nMEDIAN (RANGE)\tA\tB\tVERDICT")
	for _, r := range v.Results() {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", r.Figure, r.Text(r.A), r.Text(r.B), r.Verdict)
	}
	for _, text := range v.Warnings() {
		fmt.Fprintln(t, "warning:", text)
	}
	return t.Flush()
}

// WriteJSON writes the results and the warnings, and all measurements behind them.
func (v *Versus) WriteJSON(w io.Writer) error {
	return json.NewEncoder(w).Encode(struct {
		Format   int      `json:"raftmq_bench_versus"`
		Results  []Result `json:"results"`
		Warnings []string `json:"warnings,omitempty"`
		*Versus
	}{FormatVersion, v.Results(), v.Warnings(), v})
}
