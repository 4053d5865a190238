package diskshare

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
)

// device serves requests in the order of their arrival, and saves unused time for a burst.
type device struct {
	rate           float64 // cost a second
	latency, burst time.Duration

	mu   sync.Mutex
	free time.Time
}

func (d *device) transfer(size int64) {
	d.mu.Lock()
	if earliest := time.Now().Add(-d.burst); d.free.Before(earliest) {
		d.free = earliest
	}
	d.free = d.free.Add(time.Duration(float64(Cost(size)) / d.rate * float64(time.Second)))
	queued := max(time.Until(d.free), 0)
	d.mu.Unlock()
	time.Sleep(queued + d.latency)
}

// load has a member commit 500 times a second, while four readers replay from the second second on.
type load struct {
	device     *device
	commitSize int64
	stall      time.Duration // added to each fsync once the readers run, whatever they do
	ignores    bool          // the readers do not ask for their delay
}

// run returns the median fsync during the replay, and the bytes that it reads in a second.
func (l load) run(t *testing.T) (median time.Duration, rate float64) {
	const seconds, block = 5, 256 << 10
	synctest.Test(t, func(t *testing.T) {
		var disk Disk
		var read atomic.Int64
		var readers sync.WaitGroup
		begin := time.Now().Add(time.Second)
		ctx, cancel := context.WithDeadline(t.Context(), begin.Add(seconds*time.Second))
		defer cancel()
		for range 4 {
			readers.Go(func() {
				for time.Sleep(time.Until(begin)); ctx.Err() == nil; read.Add(block) {
					if !l.ignores {
						time.Sleep(disk.BacklogDelay())
					}
					began := time.Now()
					if disk.WantsSample() {
						disk.Sampled(l.device.latency)
					}
					disk.BeginRead()
					l.device.transfer(block)
					disk.EndRead(began, block)
				}
			})
		}

		var syncs []time.Duration
		for ; l.commitSize > 0 && ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
			began := time.Now()
			l.device.transfer(l.commitSize)
			if began.After(begin) {
				time.Sleep(l.stall)
				syncs = append(syncs, time.Since(began))
			}
			disk.Synced(time.Since(began), l.commitSize)
		}
		readers.Wait()
		slices.Sort(syncs)
		if len(syncs) > 0 {
			median = syncs[len(syncs)/2]
		}
		rate = float64(read.Load()) / seconds
	})
	return median, rate
}

func cloud() *device {
	return &device{rate: 125 << 20, latency: 500 * time.Microsecond, burst: 100 * time.Millisecond}
}

func local() *device { return &device{rate: 200 << 20, latency: 100 * time.Microsecond} }

func wide() *device { return &device{rate: 500 << 20, latency: 500 * time.Microsecond} }

func TestCommitsComeFirstAndBacklogsKeepAShare(t *testing.T) {
	const anyTime = time.Hour
	for _, c := range []struct {
		name       string
		device     func() *device
		commitSize int64
		stall      time.Duration
		medianMax  time.Duration
		shareMin   float64 // of the rate without a limit
	}{
		{"a replay on a cloud's disk leaves commits their usual time", cloud, 4 << 10, 0, time.Millisecond, 0.7},
		{"a disk without commits has no limit", cloud, 0, 0, anyTime, 1},
		{"a disk with a high bandwidth has no limit", wide, 4 << 10, 0, anyTime, 1},
		{"a local disk has no limit even if its fsyncs are slow", local, 4 << 10, 20 * time.Millisecond, anyTime, 1},
		{"fsyncs that are slow for another reason do not starve a replay", cloud, 4 << 10, 20 * time.Millisecond, anyTime, 0.5},
		{"a replay is not held below twice the rate of the writes", cloud, 512 << 10, 0, anyTime, 0.9},
	} {
		t.Run(c.name, func(t *testing.T) {
			medianBefore, rateBefore := load{c.device(), c.commitSize, c.stall, true}.run(t)
			median, rate := load{c.device(), c.commitSize, c.stall, false}.run(t)
			t.Logf("median fsync %v, replay %.0f MiB/s; without a limit %v and %.0f", median, rate/(1<<20), medianBefore, rateBefore/(1<<20))
			if median > c.medianMax || rate < 0.99*c.shareMin*rateBefore {
				t.Errorf("want a median of at most %v, and %v of the rate", c.medianMax, c.shareMin)
			}
		})
	}
}

func TestDiskIsNeededWhileOthersReadOrCommitsAreSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var disk Disk
		commit := func(took time.Duration) {
			for end := time.Now().Add(3 * memory); time.Now().Before(end); {
				time.Sleep(took)
				disk.Synced(took, 1)
			}
		}
		for i, step := range []struct {
			do   func()
			want bool
		}{
			{func() { commit(time.Millisecond) }, false},
			{func() {
				time.Sleep(interval)
				disk.Synced(5*time.Millisecond, 1)
				time.Sleep(interval)
				disk.Synced(time.Millisecond, 1)
			}, false},
			{func() { commit(5 * time.Millisecond) }, true},
			{func() { commit(time.Millisecond) }, false},
			{func() { disk.BeginRead(); disk.EndRead(time.Now(), 1) }, true},
			{func() { time.Sleep(memory) }, false},
		} {
			step.do()
			if disk.IsNeeded() != step.want {
				t.Errorf("after step %d, IsNeeded is %t", i, !step.want)
			}
		}
	})
}

// Slow fsyncs have other causes too, such as busy processors.
func TestReaderThatLeavesTheDiskMostlyIdleIsNeverDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var disk Disk
		for i := range 1000 {
			took := time.Millisecond
			if i > 100 {
				took *= 10
				began := time.Now()
				disk.BeginRead()
				time.Sleep(2 * time.Millisecond)
				disk.EndRead(began, 256<<10)
			}
			time.Sleep(took)
			disk.Synced(took, 4<<10)
			if delay := disk.BacklogDelay(); delay > 0 {
				t.Fatalf("read %d is delayed by %v", i, delay)
			}
		}
	})
}

func TestOnlyReadersOfALocalSSDSkipProbes(t *testing.T) {
	var disk Disk
	probes := func() (n int) {
		for range 100 * readsPerProbe {
			if disk.WantsProbe() {
				n++
			}
		}
		return n
	}
	const all = 100 * readsPerProbe
	for _, step := range []struct {
		name     string
		latency  time.Duration
		min, max int
	}{
		{"a cloud's disk", 2 * lowLatency, all, all},
		{"a local SSD", lowLatency / 2, 1, all / 10},
		{"an SSD that has become slow", 2 * lowLatency, all, all},
	} {
		for range latencySamples {
			disk.Sampled(step.latency)
		}
		if got := probes(); got < step.min || got > step.max {
			t.Errorf("%s: %d of %d readers probe", step.name, got, all)
		}
	}
}
