package diskshare

import (
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// lowLatency separates local SSDs from network and spinning disks.
	lowLatency = 250 * time.Microsecond
	// A disk is judged by the fastest of its last latencySamples, because queuing and busy processors only add to the
	// time. It is not judged by fewer than latencySamplesMin.
	latencySamples    = 16
	latencySamplesMin = 4
	// missesPerSample is how often the latency is measured once there are enough samples.
	missesPerSample = 32
	// readsPerProbe is how rarely readers of a local SSD ask whether they will miss.
	readsPerProbe = 64
)

// latency has the durations of the last small reads that were timed.
type latency struct {
	samples []time.Duration // oldest first
	misses  int             // since the last sample
}

func (l *latency) isLow() bool { return len(l.samples) > 0 && slices.Min(l.samples) < lowLatency }

// WantsSample is called for each miss of the page cache. It reports whether the caller should time a small read from
// the disk, and pass the result to Sampled.
func (d *Disk) WantsSample() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latency.misses++
	return len(d.latency.samples) < latencySamplesMin || d.latency.misses >= missesPerSample
}

// Sampled records how long a small read from the disk took.
func (d *Disk) Sampled(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := append(d.latency.samples, took)
	d.latency = latency{samples: all[max(len(all)-latencySamples, 0):]}
	d.isFast.Store(d.latency.isLow())
}

// WantsProbe reports whether a reader of a single message should first find out whether the page cache has it. On a
// local SSD that costs more than it saves, so only enough readers do it to notice a replay, or a disk that has become
// slow. It takes no lock.
func (d *Disk) WantsProbe() bool { return !d.isFast.Load() || rand.N(readsPerProbe) == 0 }

// HasCostlyOperations reports whether requests take so long that it pays to read unwanted bytes in order to save some.
func (d *Disk) HasCostlyOperations() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.latency.samples) >= latencySamplesMin && !d.latency.isLow()
}
