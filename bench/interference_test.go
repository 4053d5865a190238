package bench

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestAPauseCountsForEveryProbeThatItDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), at(9505))
		defer cancel()
		start := time.Now()
		got := measurePauses(ctx, func() time.Duration { // the process stands still for half a second in ten
			now := time.Since(start)
			if now >= time.Second {
				now += at(500)
			}
			return now
		})
		if got.Count != 1000 || got.P90 != 1 || got.P99/1000 != 400 || got.Max/1000 != 500 {
			t.Errorf("pauses %+v", got)
		}
	})
}

func TestARunReportsTheToolsCollections(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		job := Job{Target: c.target(), Settings: Settings{Kind: Produce, Rate: 10, Warmup: seconds(1.5), Duration: seconds(3)},
			OnPoint: func(Point) { runtime.GC() }}
		run, err := job.Do(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got := run.Tool.Interference; got.Collections < 3 || got.Pauses.Count < 280 || got.Pauses.Count > 300 {
			t.Errorf("want the three collections and the three seconds after the warm-up: %+v", got)
		}
	})
}
