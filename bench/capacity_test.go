package bench

import (
	"context"
	"strings"
	"testing"
	"time"
)

// queueModel is a system whose consumers take at most so many messages per second. Its sends never wait.
type queueModel struct {
	consumes float64
	latency  time.Duration // without a backlog
	stallAt  int           // the number of a run in which deliveries stop for a moment
	tool     Tool
	lost     int64

	runs    int
	elapsed time.Duration
}

func (m *queueModel) run(_ context.Context, s Settings) (*Run, error) {
	s.EnsureDefaults()
	end := s.Warmup.Duration + s.Duration.Duration
	m.runs, m.elapsed = m.runs+1, m.elapsed+end
	acked, delivered, tick := NewRecorder("acked", &s, 1), NewRecorder("delivered", &s, 1), s.Step.Duration
	for n := range messagesUntil(s.Rate, end) {
		due := dueAt(s.Rate, n)
		arrives := max(due, dueAt(m.consumes, n)) + m.latency
		if m.runs == m.stallAt && arrives > at(9000) {
			arrives = max(arrives, at(9800))
		}
		for ; tick < min(arrives, end); tick += s.Step.Duration {
			delivered.Tick(tick)
		}
		acked.Shard(0).Answered(due, due, 1, 1)
		delivered.Shard(0).Answered(due, arrives, 1, 1)
	}
	return &Run{Name: s.Name(), Settings: s, Streams: []Stream{acked.Stream(end), delivered.Stream(end)}, Tool: m.tool, Checks: &Checks{Lost: m.lost}}, nil
}

func (m *queueModel) search(ctx context.Context, limit time.Duration) (*Report, error) {
	c := CapacitySearch{SLO: SLO{99, Duration{limit}}, Settings: Settings{Kind: EndToEnd, Rate: 1000, Warmup: seconds(2)}, Run: m.run}
	search, run, err := c.Do(ctx)
	return &Report{Search: search, Runs: []Run{*run}}, err
}

func TestCapacityIsWhatTheConsumersTake(t *testing.T) {
	for name, tt := range map[string]struct {
		model queueModel
		limit time.Duration
		note  string
	}{
		"above the first rate":             {queueModel{consumes: 3000}, at(100), ""},
		"far below it":                     {queueModel{consumes: 30}, at(100), ""},
		"with a limit that hides backlogs": {queueModel{consumes: 3000}, time.Minute, ""},
		"despite one stall":                {queueModel{consumes: 3000, stallAt: 2}, at(100), ""},
		"with an exhausted tool":           {queueModel{consumes: 900, tool: Tool{Utilization: .97}}, at(100), "the tool's own CPU"},
		"on an exhausted machine":          {queueModel{consumes: 900, tool: Tool{Interference: &Interference{Busy: 1}}}, at(100), "no CPU to spare"},
	} {
		r, err := tt.model.search(t.Context(), tt.limit)
		if share := r.Search.Best / tt.model.consumes; err != nil || share < .95 || share > 1.03 {
			t.Errorf("%s: %+v, %v", name, r.Search, err)
		}
		if note := r.Search.Note; !strings.Contains(note, tt.note) || (note == "") != (tt.note == "") {
			t.Errorf("%s: note %q, want %q", name, note, tt.note)
		}
	}
}

func TestALimitOutOfReachIsReportedWithinSeconds(t *testing.T) {
	m := queueModel{consumes: 1e6, latency: at(20)}
	r, err := m.search(t.Context(), at(10))
	if err != nil || r.Search.Best != 0 || m.elapsed > 10*time.Second || !strings.Contains(r.Search.Text(), "out of reach even at 10 msg/s: latency 20") {
		t.Errorf("after %v: %+v, %v", m.elapsed, r.Search, err)
	}
}

func TestNoiseIsNotAGrowingBacklog(t *testing.T) {
	for millis, want := range map[[5]int64]bool{{30, 35, 50, 70, 90}: false, {5, 5, 5, 900, 5}: false, {5, 5, 5, 5, 900}: false, {50, 100, 150, 200, 250}: true} {
		run := Run{Streams: []Stream{{Name: "delivered"}}}
		for i, p50 := range millis {
			run.Main().Series = append(run.Main().Series, Point{At: float64(i+1) / 5, Seconds: .2, Messages: 10, P50: p50 * 1000})
		}
		if got := run.backlogGrows(); got != want {
			t.Errorf("medians of %v ms: the backlog grows: %t", millis, got)
		}
	}
}

func TestALostMessageEndsASearch(t *testing.T) {
	m := queueModel{consumes: 1e6, lost: 1}
	if r, err := m.search(t.Context(), at(10)); err == nil || m.runs != 1 || len(r.Broken()) != 1 {
		t.Errorf("after %d runs: %v", m.runs, err)
	}
}

// The tool looks for a lost message for 20 s, which invites Ctrl-C.
func TestAnInterruptDoesNotHideALostMessage(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	m := queueModel{consumes: 1e6}
	c := CapacitySearch{SLO: SLO{99, seconds(1)}, Settings: Settings{Kind: EndToEnd, Rate: 10}}
	c.Run = func(ctx context.Context, s Settings) (*Run, error) {
		if m.runs == 2 {
			m.lost = 1
			interrupt()
		}
		return m.run(ctx, s)
	}
	if _, run, err := c.Do(ctx); err == nil || run.Checks.Lost != 1 {
		t.Errorf("%+v, %v", run.Checks, err)
	}
}

func TestACurveEndsWhereTheSystemFallsBehind(t *testing.T) {
	m := queueModel{consumes: 190}
	points, err := MeasureCurve([]float64{50, 100, 200, 400}, func(rate float64) (*Run, error) {
		return m.run(t.Context(), Settings{Kind: EndToEnd, Rate: rate})
	})
	if rates, _ := (Curve{Points: points}).sustained(); err != nil || m.runs != 3 || len(rates) != 2 || !points[3].Overloaded {
		t.Errorf("%+v after %d runs, %v", points, m.runs, err)
	}
}

func TestCapacitiesAndDeliveriesAreCompared(t *testing.T) {
	a, _ := (&queueModel{consumes: 2000, latency: at(1)}).search(t.Context(), at(100))
	b, _ := (&queueModel{consumes: 1000, latency: at(50)}).search(t.Context(), at(100))
	for text, want := range map[string]bool{"capacity<-40%": true, "capacity<-60%": false, "delivered-p99>+100%": true, "p99>+100%": false} {
		condition, err := ParseCondition(text)
		all, unmatched := Compare(a, b, []Condition{condition})
		failed := false
		for _, d := range all {
			failed = failed || d.Failed != ""
		}
		if err != nil || failed != want || len(unmatched) > 0 {
			t.Errorf("%s: met %t, unmatched %q, %v", text, failed, unmatched, err)
		}
	}
}

func TestMisleadingComparisonsGetAWarning(t *testing.T) {
	report := func() *Report {
		run := Run{Streams: []Stream{{}}}
		for second := range 3 {
			run.Main().Series = append(run.Main().Series, Point{At: float64(second + 1), Seconds: 1, Messages: 100, P50: 1000})
		}
		return &Report{Runs: []Run{run}, Search: &Search{}, Environment: Environment{Brokers: []Broker{{RaftmqVersion: "1", Replicas: 3, Flush: "sync"}}}}
	}
	rocketMQ := func(role string) func(*Report) {
		return func(r *Report) {
			r.Environment.Brokers[0] = Broker{Version: "V5_5_0", Replicas: 3, Flush: "sync", Config: map[string]string{"brokerRole": role}}
		}
	}
	for want, change := range map[string]func(*Report){
		"":                                      func(*Report) {},
		"its JVM is cold":                       rocketMQ("SYNC_MASTER"),
		"B has 3 replicas (a send waits for 1)": rocketMQ("ASYNC_MASTER"),
		"async flush":                           func(r *Report) { r.Environment.Brokers[0].Flush = "async" },
		"its rate went from 100 to 300":         func(r *Report) { r.Runs[0].Main().Series[2].Messages = 300 },
		"its p50 went from 9.00ms":              func(r *Report) { r.Runs[0].Main().Series[0].P50 = 9000 },
		"different limits":                      func(r *Report) { r.Search.SLO.Percent = 50 },
	} {
		b := report()
		change(b)
		if got := strings.Join(CompareWarnings(report(), b), "\n"); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
