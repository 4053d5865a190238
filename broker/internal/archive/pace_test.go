package archive

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	_ "github.com/raftmq/raftmq/internal/bubble"
)

func TestRelaxedRate(t *testing.T) {
	const mib = 1 << 20
	begin := state.Boundary{Index: 10, End: 1000 * mib, WallTime: 1_000_000}
	after := func(d time.Duration) state.Boundary {
		return state.Boundary{Index: 20, End: 2000 * mib, WallTime: begin.WallTime + d.Milliseconds()}
	}
	for _, c := range []struct {
		name        string
		all         []state.Boundary
		limit, want int64
	}{
		{"written at 10 MiB/s", []state.Boundary{begin, after(100 * time.Second)}, 128 * mib, 40 * mib},
		{"written slowly", []state.Boundary{begin, after(time.Hour)}, 128 * mib, relaxedRateMin},
		{"written fast", []state.Boundary{begin, after(time.Second)}, 128 * mib, 128 * mib},
		{"a limit below the minimum", []state.Boundary{begin, after(time.Hour)}, mib, mib},
		{"the clock went back", []state.Boundary{begin, after(-time.Hour)}, 128 * mib, 128 * mib},
		{"the first interval", []state.Boundary{after(time.Second)}, 128 * mib, relaxedRateMin},
		{"another interval waits", []state.Boundary{begin, after(time.Hour), {Index: 30}}, 128 * mib, 128 * mib},
	} {
		end := c.all[min(1, len(c.all)-1)]
		if got := relaxedRate(c.all, end, c.limit); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func TestPacerFollowsAChangeOfRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		p := pacer{currentRate: func() int64 {
			if time.Since(began) < 5*time.Second {
				return 1000
			}
			return 10_000
		}}
		for range 1500 {
			p.wait(t.Context(), 10)
		}
		if took := time.Since(began).Round(100 * time.Millisecond); took < 6*time.Second || took > 7*time.Second {
			t.Errorf("5,000 bytes at 1,000/s and 10,000 at 10,000/s took %s", took)
		}
	})
}
