package wait

import (
	"net/http"
	"net/http/httptest"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacerPausesOnlyALongLoop(t *testing.T) {
	const items = 100 * paceSteps
	for _, c := range []struct{ item, pausedMin, pausedMax time.Duration }{
		{item: paceSlice / items / 2},
		{paceSlice / paceSteps, 98 * paceSlice, 100 * paceSlice},
		{time.Second, 100 * paceSlice, 100 * paceSlice},
	} {
		synctest.Test(t, func(t *testing.T) {
			var pace Pacer
			began := time.Now()
			for range items {
				pace.Step()
				time.Sleep(c.item)
			}
			if paused := time.Since(began) - items*c.item; paused < c.pausedMin || paused > c.pausedMax {
				t.Errorf("with %v for an item, the loop pauses for %v", c.item, paused)
			}
		})
	}
}

// BenchmarkRoundTripBesideALoop measures a round trip over loopback while a loop keeps the only processor busy.
func BenchmarkRoundTripBesideALoop(b *testing.B) {
	for name, step := range map[string]func(){"unpaced": func() {}, "yielding": runtime.Gosched, "paced": new(Pacer).Step} {
		b.Run(name, func(b *testing.B) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
			server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			defer server.Close()
			var loop sync.WaitGroup
			b.Cleanup(loop.Wait)
			loop.Go(func() {
				for ctx := b.Context(); ctx.Err() == nil; {
					step()
				}
			})
			for b.Loop() {
				resp, err := server.Client().Get(server.URL)
				if err != nil {
					b.Fatal(err)
				}
				resp.Body.Close()
			}
		})
	}
}
