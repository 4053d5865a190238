package broker

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// boundaries returns n of them, 100 bytes apart, each in an entry of 20.
func boundaries(n int) []state.Boundary {
	all := make([]state.Boundary, n)
	for i := range all {
		at := offset.Physical(100 * (i + 1))
		all[i] = state.Boundary{Index: offset.Index(10 * (i + 1)), Position: at, End: at + 20}
	}
	return all
}

func TestRetainFrom(t *testing.T) {
	tests := []struct {
		name   string
		limits retentionLimits
		view   logView
		want   offset.Index // 0: nothing goes
	}{
		{"no limit keeps everything", retentionLimits{}, logView{oldest: time.Hour, next: 10_000, needed: 1000}, 0},
		{"what is older than the age goes, one interval at a look", retentionLimits{age: time.Hour}, logView{oldest: time.Hour + 1, next: 600, needed: 1000}, 10},
		{"a boundary exactly as old as the age stays", retentionLimits{age: time.Hour}, logView{oldest: time.Hour, next: 600, needed: 1000}, 0},
		{"size takes an interval if the rest is no smaller", retentionLimits{bytes: 500}, logView{next: 620, needed: 1000}, 10},
		{"what came in the entry of a boundary goes with it, and is no part of the rest", retentionLimits{bytes: 501}, logView{next: 620, needed: 1000}, 0},
		{"the size counts from where the log begins now", retentionLimits{bytes: 320}, logView{first: 300, next: 620, needed: 1000}, 0},
		{"a full disk takes one interval", retentionLimits{free: 50}, logView{next: 620, needed: 1000, free: 10}, 10},
		{"and the next one when the first is gone", retentionLimits{free: 50}, logView{first: 100, next: 620, needed: 1000, free: 10}, 20},
		{"a minimum above the size of the disk takes nothing", retentionLimits{free: 1 << 40, reserve: 50}, logView{next: 620, needed: 1000, free: 100}, 0},
		{"nor does one that the disk would not reach without the log", retentionLimits{free: 721, reserve: 50}, logView{next: 620, needed: 1000, free: 100}, 0},
		{"one that it would reach does", retentionLimits{free: 720, reserve: 50}, logView{next: 620, needed: 1000, free: 100}, 10},
		{"whatever the minimum, sends are not refused for messages that may go", retentionLimits{free: 1 << 40, reserve: 50}, logView{next: 620, needed: 1000, free: 99}, 10},
		{"unknown free space takes nothing", retentionLimits{free: 50}, logView{next: 620, needed: 1000, free: -1}, 0},
		{"what a voter needs stays", retentionLimits{bytes: 1}, logView{next: 620, needed: 9}, 0},
		{"what it has may go", retentionLimits{bytes: 1}, logView{next: 620, needed: 10}, 10},
		{"a delayed message that waits stays", retentionLimits{bytes: 1, age: 1, free: 1 << 40}, logView{oldest: time.Hour, next: 620, needed: 1000, waiting: 50}, 0},
		{"also one that came in the entry of a boundary", retentionLimits{bytes: 1, age: 1, free: 1 << 40}, logView{oldest: time.Hour, next: 620, needed: 1000, waiting: 110}, 0},
		{"not what lies before it", retentionLimits{bytes: 1, age: 1, free: 1 << 40}, logView{oldest: time.Hour, next: 620, needed: 1000, waiting: 120}, 10},
		{"when the log begins at the last boundary nothing goes", retentionLimits{bytes: 1, age: 1, free: 1 << 40}, logView{first: 500, next: 620, needed: 1000}, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.view.now, tt.view.boundaries = noon, boundaries(5)
			from, ok := tt.limits.retainFrom(tt.view)
			if from != tt.want || ok != (tt.want != 0) {
				t.Errorf("retainFrom = %d, %v, want %d", from, ok, tt.want)
			}
		})
	}
	if from, ok := (retentionLimits{bytes: 1, age: 1, free: 1 << 40}).retainFrom(logView{now: noon, next: 620, needed: 1000}); ok {
		t.Errorf("without boundaries the log is kept from %d", from)
	}
}

func TestBoundaryDue(t *testing.T) {
	limits := retentionLimits{age: 72 * time.Hour, between: 1000}
	tests := []struct {
		name string
		view logView
		want bool
	}{
		{"after so many bytes", logView{since: 1000, boundaries: boundaries(1)}, true},
		{"not before", logView{since: 999, boundaries: boundaries(1), newest: time.Hour}, false},
		{"a slow log gets one by age", logView{since: 1, boundaries: boundaries(1), newest: 9 * time.Hour}, true},
		{"an idle log does not", logView{boundaries: boundaries(1), newest: 100 * time.Hour}, false},
		{"the first one comes with the first bytes", logView{since: 1}, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.view.now = noon
			if got := limits.boundaryDue(tt.view); got != tt.want {
				t.Errorf("boundaryDue = %v", got)
			}
		})
	}
	if (retentionLimits{between: 1000}).boundaryDue(logView{now: noon, since: 1}) {
		t.Error("a log without an age limit needs no boundary by age")
	}
}

func TestNeededIndexIsThatOfTheSlowestVoterHeardFrom(t *testing.T) {
	s := raftlog.Status{Self: "a@1", AppliedIndex: 100, Members: []raftlog.Member{
		{ID: "a@1", MatchIndex: 0},
		{ID: "b@1", MatchIndex: 60, LastContact: noon.Add(-time.Second)},
		{ID: "c@1", MatchIndex: 5, LastContact: noon.Add(-voterSilence - time.Second)},
	}}
	if got := neededIndex(s, noon); got != 60 {
		t.Errorf("neededIndex = %d, want 60", got)
	}
	s.Members[2].LastContact = noon.Add(-voterSilence)
	if got := neededIndex(s, noon); got != 5 {
		t.Errorf("neededIndex = %d, want 5: the silent voter is not silent yet", got)
	}
}

func TestTheLogIsNotKeptForAVoterThatTakesNothing(t *testing.T) {
	r := retention{took: map[raftlog.ServerID]taken{}}
	needed := func(after time.Duration, match, applied offset.Index) offset.Index {
		now := noon.Add(after)
		s := raftlog.Status{Self: "a@1", AppliedIndex: applied, Members: []raftlog.Member{{ID: "a@1", MatchIndex: applied}, {ID: "b@1", MatchIndex: match, LastContact: now}}}
		s.Members = r.taking(s, now)
		return neededIndex(s, now)
	}
	for i, step := range []struct {
		after          time.Duration
		match, applied offset.Index
		want           offset.Index
	}{
		{0, 50, 50, 50},
		{time.Hour, 50, 50, 50}, // nothing came
		{time.Hour + time.Second, 50, 60, 50},
		{time.Hour + voterSilence, 50, 90, 50},
		{time.Hour + voterSilence + time.Second, 50, 90, 90},
		{2 * time.Hour, 51, 99, 51}, // it goes on
		{2*time.Hour + voterSilence, 51, 99, 51},
	} {
		if got := needed(step.after, step.match, step.applied); got != step.want {
			t.Errorf("step %d: needed %d, want %d", i, got, step.want)
		}
	}
}

// TestRetentionByAgePassesOverDamage: a member without others has a boundary that nobody can read any more, after a start.
func TestRetentionByAgePassesOverDamage(t *testing.T) {
	const size = 1 << 16
	one(t, func(o *Options) {
		o.BoundaryBytes, o.Raft.SegmentBytes, o.Raft.TailCacheBytes, o.Retention = size, size, 1, 4*time.Minute
	}, func(t *testing.T, g *testGroup) {
		for range 20 {
			g.send(0, "T", 0, "", strings.Repeat("x", size/4), protocol.Success)
			g.pass(5 * time.Second)
		}
		m := g.members[0]
		all := m.broker.State().Boundaries()
		for _, b := range []state.Boundary{all[0], all[1], all[len(all)-1]} {
			g.rotAt(0, b.Position+commitlog.RecordHeaderSize+commitlog.BatchHeaderSize)
		}
		g.stop(0)
		g.start(0)
		g.leader()
		g.pass(6 * time.Minute)
		if first := m.broker.Status().Raft.FirstPosition; first < all[len(all)-2].Position {
			t.Errorf("the log begins at %d, and the boundaries are %v", first, all)
		}
	})
}

// TestRetentionGoesOnWithoutAnImage loses the image of one boundary, with which a log of one member can then never begin.
func TestRetentionGoesOnWithoutAnImage(t *testing.T) {
	race.SkipSlow(t)
	const size = 1 << 20
	for name, limit := range map[string]func(*Options){
		"by age":       func(o *Options) { o.Retention = 4 * time.Minute },
		"by size":      func(o *Options) { o.RetentionBytes = 4 * size },
		"by full disk": func(o *Options) { o.DiskFreeMin = 32 * size },
	} {
		t.Run(name, func(t *testing.T) {
			one(t, func(o *Options) {
				o.BoundaryBytes, o.Raft.SegmentBytes, o.Raft.ReserveBytes = size, size, 16*size
				limit(o)
			}, func(t *testing.T, g *testGroup) {
				fs := g.members[0].fs
				fs.SetCapacity(48 * size)
				var broken atomic.Bool
				fs.AddHook(func(op *vfs.Op) error {
					if broken.Load() && op.Kind == vfs.OpCreate && strings.Contains(op.Path, "/images/") {
						return errors.New("no image now")
					}
					return nil
				})
				body := strings.Repeat("x", size/4)
				for i := range 200 { // 50 MiB
					broken.Store(i == 10 || i == 11 || i == 12 || i == 13) // one boundary
					g.send(0, "T", 0, "", body, protocol.Success)
					g.pass(20 * time.Second)
				}
			})
		})
	}
}
