package consume

import (
	"slices"
	"testing"
	"time"
)

func TestWhatOnlyLooksLikeManyListenersIsNotRemembered(t *testing.T) {
	// phase is count messages that finish evenly within span, each took after its delivery. The instance holds
	// behind further messages meanwhile.
	type phase struct {
		count      int
		span, took time.Duration
		atOnce     bool
		behind     int
	}
	quick := phase{2000, time.Second, 5 * time.Millisecond, true, 0}
	slow := func(count int, took time.Duration, atOnce bool) []phase {
		return []phase{{1, 5 * time.Second, took, atOnce, count}, {count - 1, time.Millisecond, took, atOnce, 0}}
	}
	for name, tt := range map[string]struct {
		phases []phase
		want   int
	}{
		"many listeners":               {slices.Concat(slow(20, 5*time.Second, true), slow(100, 5*time.Second, false)), 100},
		"rounds of the default number": {slices.Concat(slow(20, 5*time.Second, true), slow(20, 10*time.Second, false)), DefaultListeners},
		"quick jobs":                   {[]phase{quick}, DefaultListeners},
		"a pause among quick jobs": {slices.Concat([]phase{quick}, slow(20, 5*time.Second, true), slow(500, 5*time.Second, false), []phase{quick}),
			DefaultListeners},
		"a backlog of jobs turns quick": {append(slow(20, 5*time.Second, true), phase{2000, time.Second, 20 * time.Millisecond, false, 0}), DefaultListeners},
		"a deployment has fewer threads": {slices.Concat(slow(20, 5*time.Second, true), slow(100, 5*time.Second, false),
			[]phase{{20, 5 * time.Second, 20 * time.Second, false, 180}}), DefaultListeners},
		"a pause bunches the acknowledgements of a backlog": {slices.Concat(slow(20, time.Second, true), slow(80, 4*time.Second, false),
			[]phase{{100, 5 * time.Second, 4 * time.Second, false, 100}}), DefaultListeners},
		"a backlog runs out": {slices.Concat(slow(20, 5*time.Second, true), slow(100, 10*time.Second, false), slow(30, 10*time.Second, false)), 100},
	} {
		var w window
		now := time.Now()
		for _, p := range tt.phases {
			for done := range p.count {
				now = now.Add(p.span / time.Duration(p.count))
				w.finish(p.took, p.atOnce, p.count-done+p.behind, now)
			}
		}
		if got := w.knownListeners(); got != tt.want {
			t.Errorf("%s: %d listeners, want %d", name, got, tt.want)
		}
	}
}

// The first answers of a burst are often late. The job time then has to fall again, although all later messages wait.
func TestOnlyAMessageThatStartedAtOnceRaisesTheJobTime(t *testing.T) {
	var w window
	now := time.Now()
	for _, step := range []struct {
		took, want time.Duration
		atOnce     bool
	}{{800, 800, true}, {1600, 800, false}, {400, 400, false}, {800, 400, false}, {800, 800, true}} {
		for range 100 {
			w.finish(step.took*time.Millisecond, step.atOnce, 100, now)
		}
		if got := w.jobTime.Round(time.Millisecond); got != step.want*time.Millisecond {
			t.Errorf("after %+v the job time is %v", step, got)
		}
	}
}
