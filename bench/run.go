package bench

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
)

// Run is one measurement, as it stands in a report.
type Run struct {
	Name     string           `json:"name"`
	Started  time.Time        `json:"started"`
	Settings Settings         `json:"settings"`
	Streams  []Stream         `json:"streams"`
	Failures map[string]int64 `json:"failures,omitempty"` // by kind
	// Unsent messages of an open loop were due, but the cluster was too far behind to send them before the end.
	Unsent int64    `json:"unsent,omitempty"`
	Checks *Checks  `json:"checks,omitempty"`
	Gap    *Gap     `json:"longest_gap,omitempty"`
	Faults []Mark   `json:"faults,omitempty"`
	Tool   Tool     `json:"tool"`
	Notes  []string `json:"notes,omitempty"`
	// Interrupted: the run was ended early by its user.
	Interrupted bool `json:"interrupted,omitempty"`
	// DeliveryGap is the longest gap in the deliveries of any queue, as Gap is in its acknowledgements.
	DeliveryGap *Gap `json:"longest_delivery_gap,omitempty"`

	search *Search // that found this run; set only by pairSearches
}

// Tool is what the tool itself cost.
type Tool struct {
	Cores float64 `json:"cores"` // CPU seconds a second, user and system
	// Late is how long after their intended times an open loop gave messages to the network. It is part of their latency.
	Late *Latency `json:"late,omitempty"`
	// Utilization is the share of its cores that the tool used while it sent or, if that is higher, the share of the time
	// in which the scheduler of an open loop did not wait.
	Utilization float64 `json:"utilization,omitempty"`
	// Interference is nil if the run ended in its warm-up.
	Interference *Interference `json:"interference,omitempty"`
}

// Main is the stream that a run is about: acknowledgements or pulls.
func (r *Run) Main() *Stream { return &r.Streams[0] }

// Job is a run to make. OnPoint and OnFault, if not nil, are called as the run goes on, from one goroutine each.
type Job struct {
	Target   Target
	Settings Settings
	Faults   []Fault
	OnPoint  func(Point)
	OnFault  func(Mark)
	// Start is when the warm-up begins, after the set-up. The zero time means at once.
	Start time.Time
}

// running is a run under way.
type running struct {
	settings   *Settings
	target     *Target
	links      *links
	faults     []Fault
	onPoint    func(Point)
	onFault    func(Mark)
	startAt    time.Time
	start      time.Time
	cpuAtStart time.Duration
	ended      time.Duration // when sending ended
	taken      atomic.Int64  // messages pulled
	run        Run

	recorders []*Recorder
	beside    []*besideTask
}

// Do makes the run. When ctx ends before the run does, it ends early and the result is that of the time until then. An error means that
// nothing was measured.
func (j *Job) Do(ctx context.Context) (*Run, error) {
	j.Settings.EnsureDefaults()
	if err := j.Settings.Validate(); err != nil {
		return nil, err
	}
	l, err := j.Target.open(ctx, &j.Settings)
	if err != nil {
		return nil, err
	}
	defer l.close()
	r := &running{settings: &j.Settings, target: &j.Target, links: l, faults: j.Faults, onPoint: j.OnPoint, onFault: j.OnFault, startAt: j.Start}
	r.run = Run{Name: j.Settings.Name(), Settings: j.Settings}
	if l.note != "" {
		r.run.Notes = append(r.run.Notes, l.note)
	}
	if err := r.measure(ctx); err != nil {
		return nil, err
	}
	r.run.Interrupted = ctx.Err() != nil
	return &r.run, nil
}

func (r *running) clock() time.Duration { return time.Since(r.start) }

// measure makes the run by its kind and sums it up.
func (r *running) measure(ctx context.Context) error {
	err := r.byKind(ctx)
	for _, t := range slices.Backward(r.beside) {
		t.stop()
	}
	if err != nil {
		return err
	}
	r.run.Tool.Cores = round((processorTime()-r.cpuAtStart).Seconds()/r.clock().Seconds(), 2)
	for _, rec := range r.recorders {
		rec.end(r.clock())
		r.run.Streams = append(r.run.Streams, rec.Stream(r.ended))
		for kind, n := range rec.ErrorKinds() {
			if r.run.Failures == nil {
				r.run.Failures = map[string]int64{}
			}
			r.run.Failures[kind] += n
		}
		if late := rec.Late(); late.Count > 0 {
			r.run.Tool.Late = &late
		}
	}
	return nil
}

func (r *running) byKind(ctx context.Context) error {
	switch r.settings.Kind {
	case Produce:
		return r.produce(ctx)
	case Consume:
		return r.consume(ctx)
	case EndToEnd:
		return r.endToEnd(ctx)
	case Failover:
		return r.failover(ctx)
	case Receive:
		return r.receive(ctx)
	case Mixed:
		return r.mixed(ctx)
	}
	return fmt.Errorf("kind %q: use %s, %s, %s, %s, %s or %s", r.settings.Kind, Produce, Consume, EndToEnd, Failover, Receive, Mixed)
}

// begin starts the clock of the run and the series of a stream for each name, the first of which is the run's main one.
func (r *running) begin(ctx context.Context, streams ...*Recorder) error {
	runtime.GC() // the garbage of the set-up must not cause a collection during the run
	if err := r.awaitStart(ctx); err != nil {
		return err
	}
	r.recorders = streams
	r.start, r.cpuAtStart = time.Now(), processorTime()
	r.run.Started = r.start.UTC().Truncate(time.Millisecond)
	r.goBeside(context.Background(), r.sample)
	r.goBeside(context.Background(), r.watchInterference)
	return nil
}

// awaitStart waits for Job.Start. A run that cannot start on time fails, because it would not overlap with the others.
func (r *running) awaitStart(ctx context.Context) error {
	if r.startAt.IsZero() {
		return nil
	}
	if late := time.Since(r.startAt); late > 0 {
		return fmt.Errorf("the set-up ended %v after the start time; choose a later one", late.Round(time.Millisecond))
	}
	if pause(ctx, time.Until(r.startAt)); ctx.Err() != nil {
		return errors.New("interrupted before the start time")
	}
	return nil
}

// sample ends a step of every series at its time, until ctx ends.
func (r *running) sample(ctx context.Context) {
	tick := time.NewTicker(r.settings.Step.Duration)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for i, rec := range r.recorders {
			if p := rec.Tick(r.clock()); i == 0 && r.onPoint != nil {
				r.onPoint(p)
			}
		}
	}
}

// besideTask is a goroutine that runs beside the sending.
type besideTask struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// goBeside runs f on a goroutine that ends with the run at the latest.
func (r *running) goBeside(ctx context.Context, f func(context.Context)) *besideTask {
	ctx, cancel := context.WithCancel(ctx)
	t := &besideTask{cancel, make(chan struct{})}
	r.beside = append(r.beside, t)
	go func() {
		defer close(t.done)
		f(ctx)
	}()
	return t
}

// stop ends the task and waits for it.
func (t *besideTask) stop() {
	t.cancel()
	<-t.done
}
