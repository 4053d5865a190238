package commitlog

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/internal/diskshare"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// A plan covers what it takes, always takes something, keeps to its budget, and costs no more than single requests.
func TestPlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var wanted []Extent
		at := offset.Physical(1 << 30)
		for range rapid.IntRange(1, 50).Draw(t, "count") {
			at += offset.Physical(rapid.IntRange(-10_000, 100_000).Draw(t, "gap"))
			wanted = append(wanted, Extent{at, rapid.Int64Range(1, 300_000).Draw(t, "size")})
			at = wanted[len(wanted)-1].end()
		}
		shape, budget := rapid.SampledFrom([]requestShape{exact, overGaps, inBlocks}).Draw(t, "shape"), rapid.Int64Range(0, 2<<20).Draw(t, "budget")

		requests, rest := plan(wanted, shape, budget)
		taken := wanted[:len(wanted)-len(rest)]
		var cost, singleCost int64
		for _, r := range requests {
			cost += diskshare.Cost(r.Size)
		}
		for _, e := range taken {
			singleCost += e.Size + diskshare.OperationBytes
			if !slices.ContainsFunc(requests, func(r Extent) bool { return r.Position <= e.Position && e.end() <= r.end() }) {
				t.Fatalf("%v is in none of %v", e, requests)
			}
		}
		isTooDear := shape != inBlocks && cost > singleCost
		if len(taken) == 0 || isTooDear || cost > max(budget, wanted[0].block().Size) {
			t.Fatalf("%d extents in the requests %v, which cost %d", len(taken), requests, cost)
		}
	})
}

func TestPrefetchReadsOnlyWhatIsMissing(t *testing.T) {
	m := vfs.NewMem()
	l, _ := spread(t, m, 2500)
	boundary := l.segments[1].first.position
	wanted := []Extent{{0, 1000}, {4000, 1000}, {500_000, 1000}, {boundary - 1000, 2000}, {l.NextPosition() + 100_000, 1000}}
	m.DropCache()
	for range 2 {
		l.Prefetch(wanted)
		if got := m.CacheStats(); got.Requests > 6 || got.Read > 32<<10 { // one extent lies in two files, and one request times the disk
			t.Errorf("the disk has done %+v", got)
		}
	}
}

func TestScrubLeavesThePageCacheAlone(t *testing.T) {
	m := vfs.NewMem()
	l, _ := spread(t, m, 2500)
	m.DropCache()
	l.Prefetch([]Extent{{100_000, 50_000}})
	before := m.CacheStats()
	must(t, l.Scrub(t.Context(), 1<<40, nil))
	if after := m.CacheStats(); after.Cached != before.Cached || after.Read < 2<<20 || after.Requests > 15 {
		t.Errorf("the disk had done %+v before, and %+v after", before, after)
	}
}

func TestScrubYieldsToReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		l, _ := spread(t, m, 2500)
		defer l.Close()
		pass := func(progress func(int64)) time.Duration {
			began := time.Now()
			must(t, l.Scrub(t.Context(), 8<<20, progress))
			return time.Since(began)
		}
		alone := pass(nil)
		beside := pass(func(int64) { l.Fetch(1, []Extent{{0, 1000}}, 0) })
		if beside < alone*scrubYield*3/4 || beside > alone*scrubYield*5/4 {
			t.Errorf("a pass takes %v alone, and %v beside a reader", alone, beside)
		}
	})
}

func TestAMissMakesTheOlderLogColdForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := spread(t, vfs.NewMem(), 100)
		defer l.Close()
		if l.IsCold(0) {
			t.Error("the log is cold without a miss")
		}
		l.Fetch(1, []Extent{{5000, 1000}}, 0)
		if !l.IsCold(0) || !l.IsCold(6000) || l.IsCold(l.NextPosition()) {
			t.Error("after a miss, the log around it must be cold, and new messages must not")
		}
		time.Sleep(coldExpiry)
		if l.IsCold(0) {
			t.Error("the log stays cold")
		}
	})
}

func TestOneTimeReadsEvictWhatTheyHaveBroughtIn(t *testing.T) {
	m := vfs.NewMem()
	o := small(m)
	o.SegmentBytes, o.TailCacheBytes = 10<<20, 1
	l := mustOpen(t, o)
	for i := range 250 {
		must(t, l.Append(entriesFrom(offset.Index(i+1), 1, 100_000)))
	}
	catchUp := func(from offset.Index) offset.Index {
		run, err := l.Entries(from, l.LastIndex(), 1<<20)
		must(t, err)
		return from + offset.Index(len(run))
	}
	const wholeLog = 26 << 20
	tests := map[string]struct {
		read    func()
		leftMax int64
	}{
		"a backup": {read: func() { must(t, l.Copy(io.Discard, l.FirstIndex(), l.LastIndex())) }},
		"a rebuild": {leftMax: trailStep + 1<<20, read: func() {
			for next := l.FirstIndex(); next <= l.LastIndex(); {
				next = catchUp(next)
			}
		}},
		"two rebuilds read the disk once": {leftMax: wholeLog, read: func() {
			first, second := catchUp(catchUp(l.FirstIndex())), l.FirstIndex()
			for first <= l.LastIndex() {
				first, second = catchUp(first), catchUp(second)
			}
		}},
	}
	for name, test := range tests {
		m.DropCache()
		wanted := []Extent{{100_000, 50_000}, {15 << 20, 300_000}}
		l.Prefetch(wanted)
		before := m.CacheStats()
		test.read()
		after := m.CacheStats()
		if after.Cached > before.Cached+test.leftMax || after.Read > wholeLog*3/2 || !l.isCached(wanted[0]) || !l.isCached(wanted[1]) {
			t.Errorf("%s: the disk had done %+v before, and %+v after", name, before, after)
		}
	}
}
