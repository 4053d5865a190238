package diskshare

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// OperationBytes is about how much a basic cloud disk, with 3,000 operations and 125 MiB a second, transfers in the
// time of one operation.
const OperationBytes = 40 << 10

// Cost returns the disk time of one request, expressed in bytes.
func Cost(size int64) int64 { return max(size, OperationBytes) }

const (
	// interval is the time between two changes of the limit.
	interval = 100 * time.Millisecond
	// memory is how long an observation counts.
	memory = time.Second
	// samplesMax bounds the fsyncs of an interval whose durations are kept.
	samplesMax = 128
	// slowMargin is the least by which a slow fsync exceeds a usual one. Less than that is noise.
	slowMargin = time.Millisecond
	// fastRate is the least cost that a fast disk delivers in a second in which readers wait for it.
	fastRate = 384 << 20

	// The limit is multiplied by these after an interval with slow fsyncs, and after one without.
	limitDecrease = 0.75
	limitIncrease = 1.04
)

// Disk is the account of one disk. The zero value is ready for use.
type Disk struct {
	isFast atomic.Bool // latency.isLow

	mu      sync.Mutex
	latency latency
	current usage
	readers int       // how many wait for the disk now
	changed time.Time // when that number last changed

	usual   time.Duration // the median fsync without reads
	recent  time.Duration // the moving average of the medians, with or without reads
	fastest time.Duration // the lowest such average of the last minutes
	limit   float64       // cost a second; 0 if there is none
	paid    time.Time     // when the reads so far are paid for
	needed  time.Time     // when somebody last read, or commits were last slow
}

// usage is what happened in one interval.
type usage struct {
	began   time.Time
	syncs   []time.Duration
	written int64         // bytes
	read    int64         // cost
	waited  time.Duration // the time in which there was a reader
}

// Synced records an fsync that a commit waited for, and the bytes that it covered.
func (d *Disk) Synced(took time.Duration, bytes int64) {
	now := time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()

	if age := now.Sub(d.current.began); age.Abs() >= interval {
		d.endInterval(now, age)
	}
	if len(d.current.syncs) < samplesMax {
		d.current.syncs = append(d.current.syncs, took)
	}
	d.current.written += bytes
}

// BeginRead records that a reader is about to wait for the disk, and reports whether it is the only one. EndRead must
// follow.
func (d *Disk) BeginRead() (alone bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addReaders(1)
	return d.readers == 1
}

// EndRead records the cost of the requests for which a reader has waited since began.
func (d *Disk) EndRead(began time.Time, cost int64) {
	now := time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()

	d.addReaders(-1)
	d.needed = now
	d.current.read += cost
	if d.limit > 0 {
		if d.paid.Before(began) {
			d.paid = began
		}
		d.paid = d.paid.Add(time.Duration(float64(cost) / d.limit * float64(time.Second)))
		if latest := now.Add(memory); d.paid.After(latest) {
			d.paid = latest
		}
	}
}

// addReaders changes the number of readers. d.mu is held.
func (d *Disk) addReaders(n int) {
	now := time.Now()
	if d.readers > 0 {
		d.current.waited += now.Sub(d.changed)
	}
	d.readers, d.changed = d.readers+n, now
}

// BacklogDelay returns how long a reader of a backlog should wait before it reads on. That is at most a second.
func (d *Disk) BacklogDelay() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.hasLimit() {
		return 0
	}
	return min(max(time.Until(d.paid), 0), memory)
}

// LimitsBacklogs reports whether the readers of backlogs are being slowed down, because they have delayed commits.
func (d *Disk) LimitsBacklogs() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hasLimit()
}

// hasLimit reports whether there is a limit that is not outdated. d.mu is held.
func (d *Disk) hasLimit() bool { return d.limit > 0 && isRecent(d.current.began) }

// IsNeeded reports whether housekeeping should yield, because others read from the disk or its commits are slow.
func (d *Disk) IsNeeded() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return isRecent(d.needed)
}

func isRecent(t time.Time) bool { return time.Since(t).Abs() < memory }

func isSlow(took, usual time.Duration) bool { return took > max(2*usual, usual+slowMargin) }

// endInterval learns from the current interval, and begins the next. d.mu is held.
func (d *Disk) endInterval(now time.Time, age time.Duration) {
	u := d.current
	d.current = usage{began: now, syncs: u.syncs[:0]}
	if len(u.syncs) == 0 || age < 0 || age > memory {
		d.limit = 0
		return
	}

	slices.Sort(u.syncs)
	median, upperQuartile := u.syncs[len(u.syncs)/2], u.syncs[len(u.syncs)*3/4]
	if d.usual == 0 {
		d.usual, d.recent, d.fastest = median, median, median
	}
	d.recent += (median - d.recent) / 8
	d.fastest = min(d.recent, d.fastest+(d.recent-d.fastest)/1024)
	if isSlow(d.recent, d.fastest) {
		d.needed = now
	}

	readsAreSlow := u.read > 0 && !d.latency.isLow() && float64(u.read) < fastRate*u.waited.Seconds()
	switch {
	case readsAreSlow && isSlow(upperQuartile, d.usual):
		d.lowerLimit(u, age, median)
	case isRecent(d.paid):
		d.limit *= limitIncrease
	default:
		d.limit = 0
	}
	if hasNoReads := u.read == 0 && d.readers == 0 && d.limit == 0; hasNoReads || median < d.usual {
		d.usual += (median - d.usual) / 8
	}
}

// lowerLimit follows an interval in which reads were slow and so were fsyncs. d.mu is held.
func (d *Disk) lowerLimit(u usage, age, median time.Duration) {
	if d.limit == 0 {
		d.limit, d.paid = float64(u.read)/age.Seconds(), d.current.began
	}
	capacity := float64(u.read) / u.waited.Seconds()
	floor := max(capacity/3, 2*float64(u.written)/age.Seconds())
	if d.limit <= floor { // the reads are not the cause, so this is what fsyncs take now
		d.usual += (median - d.usual) / 32
	}
	d.limit = max(d.limit*limitDecrease, floor)
}
