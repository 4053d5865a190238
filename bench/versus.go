package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/benchname"
)

// The lengths of the parts of a comparison, in trials.
const (
	warmUpTrials   = 2 // one sample of the warm-up
	steadyTrials   = 3
	backlogTrials  = 6 // the default backlog is the traffic of so long at the lower capacity
	drainTrialsMax = 60
)

// VersusSettings are the configuration of a comparison.
type VersusSettings struct {
	SLO       SLO      `json:"slo"`
	Size      int      `json:"size_bytes"`
	Queues    int      `json:"queues"` // per broker group
	Rounds    int      `json:"rounds"`
	Trial     Duration `json:"trial"` // the measured time at one rate
	WarmUpMax Duration `json:"warmup_max"`
	Timeout   Duration `json:"timeout"`
	Backlog   int64    `json:"backlog_messages"` // 0: see backlogTrials
}

// Validate returns every problem at once.
func (s *VersusSettings) Validate() error {
	run := Settings{Kind: EndToEnd, Size: s.Size, Queues: s.Queues, Timeout: s.Timeout, Warmup: s.WarmUpMax}
	run.EnsureDefaults()
	problems := []error{run.Validate()}
	atLeast := func(name string, value, least int64) {
		if value < least {
			problems = append(problems, fmt.Errorf("%s %d: use at least %d", name, value, least))
		}
	}
	atLeast("rounds", int64(s.Rounds), 1)
	atLeast("queues", int64(s.Queues), 1)
	atLeast("size", int64(s.Size), 1)
	atLeast("backlog", s.Backlog, 0)
	if s.Trial.Duration < time.Second || s.Trial.Duration > time.Hour {
		problems = append(problems, fmt.Errorf("duration %v: use 1s to 1h", s.Trial))
	}
	return errors.Join(problems...)
}

// Versus is a comparison of two clusters under the same loads. Do fills in the measurements.
type Versus struct {
	Command     []string       `json:"command,omitempty"`
	Started     time.Time      `json:"started"`
	Environment Environment    `json:"environment"`
	Settings    VersusSettings `json:"settings"`
	Sides       [2]*Side       `json:"sides"`
	// LiveRate is the rate of the steady runs and of the traffic beside a drain: half of the lower capacity.
	LiveRate float64 `json:"live_rate"`
	// Incomplete says why the comparison ended early.
	Incomplete string `json:"incomplete,omitempty"`

	OnProgress func(line string) `json:"-"` // may be nil
}

// Side is one cluster of a comparison, with what was measured in each round.
type Side struct {
	Letter  string   `json:"letter"` // A or B
	Name    string   `json:"name"`
	Target  Target   `json:"-"`
	Brokers []Broker `json:"brokers"`

	WarmUpRates []float64   `json:"warmup_rates"`
	Warm        bool        `json:"warm"`
	Searches    []*Search   `json:"searches"`
	Curve       []LoadPoint `json:"curve"`
	Steady      []*Run      `json:"steady"`
	Drains      []Drain     `json:"drains"`
	Checked     int64       `json:"checked_messages"` // acknowledged, and then delivered in order
}

// Drain is the reading of a backlog, and the live traffic meanwhile.
type Drain struct {
	Backlog *Run `json:"backlog"`
	Live    *Run `json:"live"`
}

// Group returns the consumer group that a comparison creates in the side's cluster.
func (s *Side) Group() string { return benchname.Base + "-versus-" + strings.ToLower(s.Letter) }

// Topics returns the topics that a comparison creates in the side's cluster.
func (s *Side) Topics() (live, backlog string) { return s.Group(), s.Group() + "-backlog" }

// AwaitLongPolls waits until the side's consumer group can be deleted for good. RocketMQ serves expired long polls
// every five seconds, even those of closed connections, and that creates their consumer group again.
func (s *Side) AwaitLongPolls(ctx context.Context) {
	if slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.RaftmqVersion == "" }) {
		pause(ctx, holdTime+6*time.Second)
	}
}

// Title is the letter with the name.
func (s *Side) Title() string { return s.Letter + " (" + s.Name + ")" }

// Do loads one side at a time. If ctx ends or a run fails, v keeps the rounds that were completed. The caller deletes
// the topics and the consumer group of each side.
func (v *Versus) Do(ctx context.Context) error {
	err := v.Settings.Validate()
	if err == nil {
		err = v.measure(ctx)
	}
	if err != nil && ctx.Err() != nil && !errors.Is(err, errDelivery) {
		v.Incomplete = "it was interrupted"
		return nil
	}
	if err != nil {
		v.Incomplete = err.Error()
	}
	return err
}

func (v *Versus) measure(ctx context.Context) error {
	for _, phase := range []struct {
		name   string
		rounds int
		turn   func(context.Context, *Side) (summary string, err error)
	}{
		{"set-up", 1, v.setUp},
		{"warm-up", 1, v.warmUp},
		{"capacity", v.Settings.Rounds, v.findCapacity},
		{"latency", v.Settings.Rounds, v.measureLatency},
		{"backlog", 1, v.fillBacklog},
		{"drain", v.Settings.Rounds, v.drain},
	} {
		for round := range phase.rounds {
			name := phase.name
			if phase.rounds > 1 {
				name += fmt.Sprintf(" %d/%d", round+1, phase.rounds)
			}
			for _, side := range Turns(round, v.Sides[:]) {
				summary, err := phase.turn(ctx, side)
				if err != nil {
					return fmt.Errorf("%s of %s: %w", name, side.Title(), err)
				}
				v.say(name, side, summary)
			}
		}
	}
	return nil
}

func (v *Versus) say(phase string, side *Side, text string) {
	if v.OnProgress != nil {
		v.OnProgress(fmt.Sprintf("%-13s %s  %s", phase, side.Letter, text))
	}
}

// load returns the settings of an end-to-end run that lasts so many trials. A rate of 0 is a closed loop.
func (v *Versus) load(side *Side, rate float64, trials int) Settings {
	topic, _ := side.Topics()
	step := Duration{v.Settings.Trial.Duration / 5}
	return Settings{
		Kind:     EndToEnd,
		Topic:    topic,
		Group:    side.Group(),
		Size:     v.Settings.Size,
		Queues:   v.Settings.Queues,
		Timeout:  v.Settings.Timeout,
		Rate:     rate,
		Warmup:   step,
		Step:     step,
		Duration: Duration{time.Duration(trials) * v.Settings.Trial.Duration},
	}
}

// do makes a run. It repeats a set-up that falls into a fail-over.
func (s *Side) do(ctx context.Context, job Job) (run *Run, err error) {
	retrying, cancel := context.WithTimeout(ctx, setUpTimeout)
	defer cancel()
	job.Target = s.Target
	err = client.Insist(retrying, func() (err error) {
		run, err = job.Do(ctx)
		return err
	})
	if err != nil || run.Checks == nil {
		return run, err
	}
	if err := run.checkDelivery(); err != nil {
		return nil, err
	}
	s.Checked += run.Checks.Acked
	return run, nil
}

// run makes a run that counts only if it is complete.
func (s *Side) run(ctx context.Context, settings Settings) (*Run, error) {
	run, err := s.do(ctx, Job{Settings: settings})
	return run, cmp.Or(err, ctx.Err())
}

// runAccepted is run for a load that a working cluster takes at least in part.
func (s *Side) runAccepted(ctx context.Context, settings Settings) (*Run, error) {
	run, err := s.run(ctx, settings)
	if err != nil {
		return nil, err
	}
	return run, run.checkAccepted()
}

// checkAccepted returns an error if every send failed. That shows an outage or a full disk, not the cluster's speed.
func (r *Run) checkAccepted() error {
	if sent := r.Main(); sent.Errors == 0 || slices.ContainsFunc(sent.Series, func(p Point) bool { return p.Messages > 0 }) {
		return nil
	}
	return fmt.Errorf("every send failed: %s", strings.Join(byFrequency(r.Failures), ", "))
}

// setUp creates the consumer group, which a production cluster may not do by itself. It deletes the backlog of a
// comparison that was killed, which would be drained in place of the new one.
func (v *Versus) setUp(ctx context.Context, side *Side) (string, error) {
	c, err := side.Target.connect(reachTimeout)
	if err != nil {
		return "", err
	}
	defer c.Close()
	if err := c.Admin().CreateGroup(ctx, side.Target.Cluster, usualGroup(side.Group())); err != nil {
		return "", err
	}
	side.Brokers = side.Target.DescribeBrokers(ctx)
	_, backlog := side.Topics()
	if _, err := c.RefreshRoute(ctx, backlog); err == nil {
		return side.Description(), c.Admin().DeleteTopic(ctx, side.Target.Cluster, backlog)
	}
	return side.Description(), nil
}

func (v *Versus) warmUp(ctx context.Context, side *Side) (_ string, err error) {
	var least time.Duration
	if slices.ContainsFunc(side.Brokers, Broker.isRocketMQ) {
		least = jvmWarmUp
	}
	side.WarmUpRates, side.Warm, err = WarmUp(least, v.Settings.WarmUpMax.Duration, func() (float64, error) {
		run, err := side.runAccepted(ctx, v.load(side, 0, warmUpTrials))
		if err != nil {
			return 0, err
		}
		v.say("warm-up", side, rateText(run.delivered().Rate)+" msg/s")
		return run.delivered().Rate, nil
	})
	if !side.Warm {
		return "not steady", err
	}
	return "steady", err
}

func (v *Versus) findCapacity(ctx context.Context, side *Side) (string, error) {
	// Three quarters of the estimate probably hold and twice that does not, which leaves only the bisection.
	search, run, err := (&CapacitySearch{
		SLO:      v.Settings.SLO,
		Settings: v.load(side, math.Ceil(side.estimate()*3/4), 1),
		Run:      side.run,
	}).Do(ctx)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return "", err
	}
	if err := run.checkAccepted(); err != nil {
		return "", err
	}
	side.Searches = append(side.Searches, search)
	if search.Best > 0 {
		return rateText(search.Best) + " msg/s", nil
	}
	if a, b := v.Sides[0].capacity(), v.Sides[1].capacity(); min(a.Rounds, b.Rounds) > 0 && max(a.Max, b.Max) == 0 {
		return "", fmt.Errorf("neither cluster meets %v; %s", v.Settings.SLO, search.Note)
	}
	return search.Note, nil
}

func (s *Side) capacities() []float64 {
	return valuesOf(s.Searches, func(s *Search) float64 { return s.Best })
}

func (s *Side) capacity() Spread { return SpreadOf(s.capacities()) }

// estimate is the capacity or, while none is known, the last rate of the warm-up.
func (s *Side) estimate() float64 {
	return max(lightestRate, cmp.Or(s.capacity().Median, s.WarmUpRates[len(s.WarmUpRates)-1]))
}

func (v *Versus) estimates() Spread { return SpreadOf(valuesOf(v.Sides[:], (*Side).estimate)) }

// curveRates returns the rates that both sides are offered: the quarters of the lower capacity, and those of the higher
// one that lie well above it.
func (v *Versus) curveRates() (rates []float64) {
	both := v.estimates()
	for _, capacity := range []float64{both.Min, both.Max} {
		for _, share := range []float64{.25, .5, .75, 1} {
			if rate := roundRate(share * capacity); len(rates) == 0 || rate > 1.15*rates[len(rates)-1] {
				rates = append(rates, rate)
			}
		}
	}
	return rates
}

// roundRate rounds down to a whole number with two significant digits.
func roundRate(rate float64) float64 {
	unit := max(1, math.Pow10(int(math.Log10(rate))-1))
	return math.Floor(rate/unit) * unit
}

func (v *Versus) measureLatency(ctx context.Context, side *Side) (string, error) {
	v.LiveRate = roundRate(v.estimates().Min / 2)
	steady, err := side.runAccepted(ctx, v.load(side, v.LiveRate, steadyTrials))
	if err != nil {
		return "", err
	}
	side.Steady = append(side.Steady, steady)
	rates := slices.DeleteFunc(v.curveRates(), func(rate float64) bool { return rate > 2*side.estimate() }) // hopeless
	curve, err := MeasureCurve(rates, func(rate float64) (*Run, error) { return side.run(ctx, v.load(side, rate, 1)) })
	side.Curve = append(side.Curve, curve...)
	return fmt.Sprintf("p99 %s at %s msg/s", micros(steady.delivered().Latency.P99), rateText(v.LiveRate)), err
}

// fillBacklog writes the messages that each round reads again, at a rate that the side can sustain.
func (v *Versus) fillBacklog(ctx context.Context, side *Side) (string, error) {
	setDefault(&v.Settings.Backlog, int64(roundRate(v.estimates().Min*backlogTrials*v.Settings.Trial.Seconds())))
	s := v.load(side, side.estimate()*3/4, 1)
	_, s.Topic = side.Topics()
	s.Kind = Produce
	s.Messages = v.Settings.Backlog
	s.Warmup = Duration{}
	s.Duration.Duration += 2 * dueAt(s.Rate, s.Messages)
	run, err := side.runAccepted(ctx, s)
	if err != nil {
		return "", err
	}
	return count(run.Main().Messages) + " messages written", nil
}

// drain reads the backlog from the end of the live traffic's warm-up on. Whichever run ends first ends the other.
func (v *Versus) drain(ctx context.Context, side *Side) (string, error) {
	both, stop := context.WithCancel(ctx)
	defer stop()

	_, topic := side.Topics()
	read := Settings{
		Kind:     Consume,
		Topic:    topic,
		Group:    side.Group(),
		Queues:   -1,
		Messages: v.Settings.Backlog,
		Timeout:  v.Settings.Timeout,
	}

	var d Drain
	var liveErr, readErr error
	var reading sync.WaitGroup
	startReading := sync.OnceFunc(func() {
		reading.Go(func() {
			defer stop()
			d.Backlog, readErr = side.do(both, Job{Settings: read})
		})
	})

	d.Live, liveErr = side.do(both, Job{
		Settings: v.load(side, v.LiveRate, drainTrialsMax),
		OnPoint:  func(Point) { startReading() },
	})
	stop()
	reading.Wait()
	if err := cmp.Or(liveErr, readErr, ctx.Err()); err != nil {
		return "", err
	}

	d.Live.Interrupted, d.Backlog.Interrupted = false, false // not by the user
	side.Drains = append(side.Drains, d)
	return fmt.Sprintf("%s msg/s, live p99 %s", rateText(d.Backlog.Main().Rate), micros(d.Live.delivered().Latency.P99)), nil
}

func valuesOf[T any](all []T, value func(T) float64) []float64 {
	values := make([]float64, len(all))
	for i, one := range all {
		values[i] = value(one)
	}
	return values
}
