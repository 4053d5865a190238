package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// A probe is a short trial that shows whether a latency limit is within reach.
	probeWarmUp, probeDuration = time.Second, 2 * time.Second
	// lightRate and lightestRate are loads, in messages per second, under which latency is not caused by load.
	lightRate, lightestRate = 100, 10
	// backlogGrowthMax is the share of the offered messages by which deliveries may fall behind.
	backlogGrowthMax = 0.02
	// latencyNoise is by how much latency may rise without counting as a growing backlog, however short the run.
	latencyNoise = 100 * time.Millisecond
	// saturatedShare is the share of its time above which a resource counts as exhausted.
	saturatedShare = 0.9
)

// CapacitySearch looks for the highest rate that meets an SLO. With Settings of the kind EndToEnd, it includes the
// consumers.
type CapacitySearch struct {
	SLO      SLO
	Settings Settings // the settings of each trial; Rate is where the search starts
	Run      func(context.Context, Settings) (*Run, error)
	OnTrial  func(Trial) // may be nil
}

// Do returns the search and its best run, or the last run if none met the SLO or one failed its delivery check. It ends
// early with ctx.
func (c *CapacitySearch) Do(ctx context.Context) (*Search, *Run, error) {
	t := trials{CapacitySearch: c, search: &Search{SLO: c.SLO}}
	err := t.find(ctx)
	switch {
	case ctx.Err() != nil && !errors.Is(err, errDelivery):
		t.search.Note, err = "the search was interrupted", nil
	case err != nil:
		return t.search, t.last, err
	case t.best == nil:
		last := t.search.Trials[len(t.search.Trials)-1]
		t.search.Note = fmt.Sprintf("the limit is out of reach even at %g msg/s: %s", last.Rate, last.Why)
	case t.failed != nil:
		t.search.Note = t.failed.Tool.bottleneck()
	}
	if t.best == nil {
		return t.search, t.last, err
	}
	return t.search, t.best, err
}

// trials is the state of a CapacitySearch.
type trials struct {
	*CapacitySearch
	search             *Search
	best, failed, last *Run // failed is the run at the lowest rate that did not hold
}

// find starts from the first of three falling rates whose probe meets the SLO, and never goes below the third.
func (t *trials) find(ctx context.Context) error {
	start, probe := t.Settings.Rate, t.Settings
	lowest := max(1, min(start/4, lightestRate))
	probe.EnsureDefaults()
	probe.Warmup.Duration, probe.Duration.Duration = min(probe.Warmup.Duration, probeWarmUp), min(probe.Duration.Duration, probeDuration)
	for _, rate := range []float64{start, max(1, min(start/2, lightRate)), lowest} {
		switch ok, err := t.try(ctx, probe, rate); {
		case err != nil:
			return err
		case ok:
			return t.bisect(ctx, rate, lowest)
		}
	}
	return nil
}

func (t *trials) bisect(ctx context.Context, first, lowest float64) error {
	found, err := FindMax(ctx, t.SLO, first, func(rate float64) (bool, string, error) {
		if rate < lowest {
			return false, "", nil
		}
		ok, err := t.try(ctx, t.Settings, rate)
		if !ok && err == nil && t.last.keptUp() { // one stall must not rule out all higher rates
			ok, err = t.try(ctx, t.Settings, rate)
		}
		if ok {
			t.best = t.last
		} else {
			t.failed = t.last
		}
		return ok, "", err
	})
	t.search.Best = found.Best
	return err
}

func (t *trials) try(ctx context.Context, s Settings, rate float64) (bool, error) {
	s.Rate = rate
	run, err := t.Run(ctx, s)
	if err != nil {
		return false, err
	}
	ok, why := t.SLO.Meets(run)
	trial := Trial{Rate: round(rate, 1), OK: ok, Why: why}
	t.last, t.search.Trials = run, append(t.search.Trials, trial)
	if t.OnTrial != nil {
		t.OnTrial(trial)
	}
	if err := run.checkDelivery(); err != nil {
		return false, err
	}
	return ok, ctx.Err()
}

// errDelivery is reported even after an interrupt.
var errDelivery = errors.New("the delivery check failed or could not be completed")

// checkDelivery returns errDelivery if the run broke a guarantee, or could not verify one.
func (r *Run) checkDelivery() error {
	if broken := (&Report{Runs: []Run{*r}}).Broken(); len(broken) > 0 {
		return fmt.Errorf("%w: %s", errDelivery, broken[0])
	}
	return nil
}

// stream returns nil if the run has no stream of that name.
func (r *Run) stream(name string) *Stream {
	if i := slices.IndexFunc(r.Streams, func(s Stream) bool { return s.Name == name }); i >= 0 {
		return &r.Streams[i]
	}
	return nil
}

// delivered returns the deliveries, or the main stream of a run without consumers.
func (r *Run) delivered() *Stream {
	if s := r.stream("delivered"); s != nil {
		return s
	}
	return r.Main()
}

// measuredSteps returns the steps of a stream between the warm-up and the end of sending.
func (r *Run) measuredSteps(s *Stream) []Point {
	from, length := r.Settings.Warmup.Seconds(), r.Settings.Duration.Seconds()
	return slices.DeleteFunc(slices.Clone(s.Series), func(p Point) bool {
		middle := p.At - p.Seconds/2
		return middle < from || (length > 0 && middle > from+length)
	})
}

// backlogGrows reports whether the consumers of an open loop fall behind. Latency then rises steadily, by the share of
// the messages that they do not get. The best steps of the first and the last third are compared, so that a stall from
// which they recover does not count.
func (r *Run) backlogGrows() bool {
	s := r.stream("delivered")
	if s == nil {
		return false
	}
	steps := slices.DeleteFunc(r.measuredSteps(s), func(p Point) bool { return p.Messages == 0 })
	if len(steps) < 2 {
		return false
	}
	best := func(part []Point) float64 {
		return float64(slices.MinFunc(part, func(a, b Point) int { return int(a.P50 - b.P50) }).P50) / 1e6
	}
	third := (len(steps) + 2) / 3
	first, last := steps[:third], steps[len(steps)-third:]
	return best(last)-best(first) > max(backlogGrowthMax*(last[0].At-first[0].At), latencyNoise.Seconds())
}

// bottleneck says that a run was limited on the tool's side, or returns "".
func (t *Tool) bottleneck() string {
	switch {
	case t.Utilization >= saturatedShare:
		return "the tool's own CPU was the limit, so the cluster may take more; generate the load from several machines"
	case t.Interference != nil && t.Interference.Busy >= saturatedShare:
		return "the tool's machine had no CPU to spare, so the cluster may take more; run the tool on a machine of its own"
	}
	return ""
}
