package stats

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// distribution is a histogram of send latency as RocketMQ's tools show it (StoreStatsService): for the last full
// minute, plus the maximum since the start.
type distribution struct {
	buckets [bucketCount]atomic.Int64
	longest atomic.Int64 // ms

	mu           sync.Mutex
	before, last [bucketCount]int64 // the values of buckets at the start and at the end of the last full minute
}

// bucketBounds holds the exclusive upper bounds, in milliseconds, of all buckets but the last.
var bucketBounds = makeBucketBounds()

const bucketCount = 76

func makeBucketBounds() []int64 {
	var all []int64
	end := int64(0)
	for _, s := range []struct{ width, below int64 }{{1, 20}, {2, 50}, {5, 100}, {10, 200}, {50, 500}, {100, 1000}, {1000, 10_000}} {
		for end < s.below {
			end += s.width
			all = append(all, end)
		}
	}
	return all
}

func (d *distribution) add(took time.Duration) {
	ms := took.Milliseconds()
	bucket, _ := slices.BinarySearch(bucketBounds, ms+1)
	d.buckets[bucket].Add(1)
	storeMax(&d.longest, ms)
}

// storeMax sets a to n if n is greater.
func storeMax(a *atomic.Int64, n int64) {
	for old := a.Load(); n > old && !a.CompareAndSwap(old, n); old = a.Load() {
	}
}

// rotate ends the current minute.
func (d *distribution) rotate() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.before = d.last
	for i := range d.buckets {
		d.last[i] = d.buckets[i].Load()
	}
}

// counts returns the number of sends in each bucket during the last full minute.
func (d *distribution) counts() (n [bucketCount]int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range n {
		n[i] = d.last[i] - d.before[i]
	}
	return n
}

// String formats the last full minute with the bucket names that RocketMQ's exporter expects.
func (d *distribution) String() string {
	var b strings.Builder
	counts, bucket := d.counts(), 0
	for _, s := range []struct {
		name  string
		below int64
	}{{"<=0ms", 1}, {"0~10ms", 10}, {"10~50ms", 50}, {"50~100ms", 100}, {"100~200ms", 200}, {"200~500ms", 500}, {"500ms~1s", 1000},
		{"1~2s", 2000}, {"2~3s", 3000}, {"3~4s", 4000}, {"4~5s", 5000}, {"5~10s", 10_000}, {"10s~", 0}} {
		n := int64(0)
		includes := func(bucket int) bool {
			return s.below == 0 || (bucket < len(bucketBounds) && bucketBounds[bucket] <= s.below)
		}
		for ; bucket < bucketCount && includes(bucket); bucket++ {
			n += counts[bucket]
		}
		fmt.Fprintf(&b, "[%s]:%d ", s.name, n)
	}
	return b.String()
}

// quantile returns the q-quantile of the last full minute's latency in milliseconds, interpolated within its bucket, or
// 0 if there were no sends.
func (d *distribution) quantile(q float64) float64 {
	counts, all := d.counts(), int64(0)
	for _, n := range counts {
		all += n
	}
	left, begin := q*float64(all), 0.0
	for i, n := range counts[:len(bucketBounds)] {
		end := float64(bucketBounds[i])
		if n > 0 && left <= float64(n) {
			return begin + (end-begin)*left/float64(n)
		}
		left, begin = left-float64(n), end
	}
	if all == 0 {
		return 0
	}
	return begin
}
