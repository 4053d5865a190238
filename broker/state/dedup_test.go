package state

import (
	"runtime"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
)

// Every send is found for as long as its window lasts, and is forgotten soon after, whatever checkpoints, snapshots,
// crashes and rebuilds come in between.
func TestDedupIndexAgainstModel(t *testing.T) {
	race.SkipSlow(t)
	dir := vfs.MemDir(t)
	rapid.Check(t, func(t *rapid.T) {
		if err := vfs.OS().RemoveAll(dir + "/" + databaseName); err != nil {
			t.Fatal(err)
		}
		m := emptyMember(t, dir)
		m.start()
		defer m.kill()
		topics := []*Topic{m.createTopic("A", 1), m.createTopic("B", 1)}
		type stored struct {
			at    offset.Physical
			until int64
		}
		want := map[SendKey]stored{}
		t.Repeat(map[string]func(*rapid.T){
			"send": func(t *rapid.T) {
				n := rapid.IntRange(0, 1).Draw(t, "topic")
				key := SendKey{Topic: topics[n].ID, Fingerprint: rapid.Uint64Range(0, 20).Draw(t, "fingerprint"), Window: time.Duration(10+20*n) * time.Second}
				until := m.wallTime + key.Window.Milliseconds()
				at := m.must(AppendSend(nil, key.Topic, 0, []uint32{7}, testMessage(topics[n].Name, 0, m.wallTime, "x"), key)).Position
				want[key] = stored{at, until}
			},
			"time passes": func(t *rapid.T) { m.wallTime += rapid.Int64Range(1, 12_000).Draw(t, "ms") },
			"checkpoint": func(t *rapid.T) {
				m.must(AppendCommitOffsets(nil, nil))
				m.checkpoint()
				for key, s := range want {
					if _, found := m.state.FindSend(key); found && m.wallTime > s.until+key.Window.Milliseconds() {
						t.Fatalf("%+v is kept %d ms beyond its window", key, m.wallTime-s.until)
					}
				}
			},
			"snapshot": func(t *rapid.T) {
				m.must(AppendBoundary(nil))
				m.checkpoint()
				if made, _ := m.state.BoundaryDigest(m.state.Applied()); made != m.digest() {
					t.Fatal("the snapshot differs from the replicated state")
				}
			},
			"crash": func(*rapid.T) { m.restart() },
			"state.db is lost": func(t *rapid.T) {
				m.kill()
				if err := vfs.OS().RemoveAll(dir + "/" + databaseName); err != nil {
					t.Fatal(err)
				}
				m.restart()
			},
			"": func(t *rapid.T) {
				for key, s := range want {
					if at, _ := m.state.FindSend(key); at != s.at && m.wallTime <= s.until {
						t.Fatalf("%+v is found at %d, want %d", key, at, s.at)
					}
				}
			},
		})
	})
}

// A generation that takes over the table of an expired one inherits none of its entries, and the table shrinks when the
// rate falls.
func TestDedupIndexRecyclesTables(t *testing.T) {
	const window = 2 * time.Second
	s := New(Options{})
	m := s.live.Load()
	x := dedupOf(m)
	key := func(n offset.Physical) SendKey { return SendKey{Topic: 1, Fingerprint: uint64(n), Window: window} }
	var n offset.Physical
	var ms int64
	sendFor := func(duration time.Duration, interval int64) {
		for end := ms + duration.Milliseconds(); ms < end; ms += interval {
			n++
			x.add(m, key(n), n, ms)
		}
	}
	sendFor(3*window/2, 1)
	first := &x.topics[1][0].places.slots[0]
	sendFor(time.Millisecond, 1)
	if newest := x.topics[1][2].places; len(newest.slots) == 0 || &newest.slots[0] != first {
		t.Error("the fourth generation does not have the table of the first")
	}
	sendFor(window/4, 1)
	for sent := offset.Physical(1); sent <= n; sent++ {
		if at, found := s.FindSend(key(sent)); found != (sent > 1000) || (found && at != sent) {
			t.Fatalf("send %d is found at %d, %v; only the first 1000 have expired", sent, at, found)
		}
	}
	sendFor(4*window, 100)
	for _, g := range x.topics[1] {
		if len(g.places.slots) > 2*fingerprintBatch {
			t.Errorf("a generation of %d entries has %d slots", g.places.added, len(g.places.slots))
		}
	}
}

// BenchmarkDedupIndex is the steady state of a window of two minutes at 50,000 sends a second: what each member does
// for a send, and what the leader does before. It also reports the peak of the live heap, sampled once for each
// simulated second.
func BenchmarkDedupIndex(b *testing.B) {
	const perSecond, filled = 50_000, 240 * 50_000 // several generations have expired by then
	s := New(Options{})
	m := s.live.Load()
	step := func(n int) {
		key := SendKey{Topic: 1, Fingerprint: uint64(n) * 0x9e3779b97f4a7c15, Window: 2 * time.Minute}
		s.FindSend(key)
		m.meta.wallTime = int64(n) * 1000 / perSecond
		dedupOf(m).add(m, key, offset.Physical(n), m.meta.wallTime)
		if n%(5*perSecond) == 0 {
			m.forgetChanges()
		}
	}
	var memory runtime.MemStats
	n, most, entries := 0, uint64(0), 0
	for ; n < filled; n++ {
		if n%perSecond == 0 {
			runtime.GC()
			runtime.ReadMemStats(&memory)
			if memory.HeapAlloc > most {
				most = memory.HeapAlloc
				entries, _ = s.DedupEntries()
			}
		}
		step(n)
	}
	for ; b.Loop(); n++ {
		step(n)
	}
	b.ReportMetric(float64(most)/(1<<20), "peak-MiB")
	b.ReportMetric(float64(most)/float64(entries), "B/entry")
}
