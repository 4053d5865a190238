package retention

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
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
		limits Limits
		view   LogView
		want   offset.Index // 0: nothing goes
	}{
		{"no limit keeps everything", Limits{}, LogView{oldest: time.Hour, next: 10_000, needed: 1000}, 0},
		{"what is older than the age goes, one interval at a look", Limits{age: time.Hour}, LogView{oldest: time.Hour + 1, next: 600, needed: 1000}, 10},
		{"a boundary exactly as old as the age stays", Limits{age: time.Hour}, LogView{oldest: time.Hour, next: 600, needed: 1000}, 0},
		{"size takes an interval if the rest is no smaller", Limits{bytes: 500}, LogView{next: 620, needed: 1000}, 10},
		{"what came in the entry of a boundary goes with it, and is no part of the rest", Limits{bytes: 501}, LogView{next: 620, needed: 1000}, 0},
		{"the size counts from where the log begins now", Limits{bytes: 320}, LogView{first: 300, next: 620, needed: 1000}, 0},
		{"a full disk takes one interval", Limits{free: 50}, LogView{next: 620, needed: 1000, diskShort: true}, 10},
		{"and the next one when the first is gone", Limits{free: 50}, LogView{first: 100, next: 620, needed: 1000, diskShort: true}, 20},
		{"what a voter needs stays", Limits{bytes: 1}, LogView{next: 620, needed: 9}, 0},
		{"what it has may go", Limits{bytes: 1}, LogView{next: 620, needed: 10}, 10},
		{"a delayed message that waits stays", Limits{bytes: 1, age: 1, free: 1 << 40}, LogView{oldest: time.Hour, next: 620, needed: 1000, waiting: 50}, 0},
		{"also one that came in the entry of a boundary", Limits{bytes: 1, age: 1, free: 1 << 40},
			LogView{oldest: time.Hour, next: 620, needed: 1000, waiting: 110}, 0},
		{"not what lies before it", Limits{bytes: 1, age: 1, free: 1 << 40}, LogView{oldest: time.Hour, next: 620, needed: 1000, waiting: 120}, 10},
		{"when the log begins at the last boundary nothing goes", Limits{bytes: 1, age: 1, free: 1 << 40}, LogView{first: 500, next: 620, needed: 1000}, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.view.now, tt.view.Boundaries = noon, boundaries(5)
			from, ok := tt.limits.retainFrom(tt.view)
			if from != tt.want || ok != (tt.want != 0) {
				t.Errorf("retainFrom = %d, %v, want %d", from, ok, tt.want)
			}
		})
	}
	if from, ok := (Limits{bytes: 1, age: 1, free: 1 << 40}).retainFrom(LogView{now: noon, next: 620, needed: 1000}); ok {
		t.Errorf("without boundaries the log is kept from %d", from)
	}
}

func TestBoundaryDue(t *testing.T) {
	limits := Limits{age: 72 * time.Hour, between: 1000}
	tests := []struct {
		name string
		view LogView
		want bool
	}{
		{"after so many bytes", LogView{since: 1000, Boundaries: boundaries(1)}, true},
		{"not before", LogView{since: 999, Boundaries: boundaries(1), newest: time.Hour}, false},
		{"a slow log gets one by age", LogView{since: 1, Boundaries: boundaries(1), newest: 9 * time.Hour}, true},
		{"an idle log does not", LogView{Boundaries: boundaries(1), newest: 100 * time.Hour}, false},
		{"the first one comes with the first bytes", LogView{since: 1}, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.view.now = noon
			if got := limits.boundaryDue(tt.view); got != tt.want {
				t.Errorf("boundaryDue = %v", got)
			}
		})
	}
	if (Limits{between: 1000}).boundaryDue(LogView{now: noon, since: 1}) {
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
	r := Cleaner{took: map[raftlog.ServerID]taken{}}
	needed := func(after time.Duration, match, applied offset.Index) offset.Index {
		now := noon.Add(after)
		s := raftlog.Status{Self: "a@1", AppliedIndex: applied,
			Members: []raftlog.Member{{ID: "a@1", MatchIndex: applied}, {ID: "b@1", MatchIndex: match, LastContact: now}}}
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

func TestWhatIsTooOldGoesAtItsHour(t *testing.T) {
	view := LogView{Boundaries: boundaries(5), oldest: time.Hour, next: 600, needed: 1000}
	for _, tt := range []struct {
		now, at string
		goes    bool
	}{
		{"12:00", "", true}, {"12:00", "04", false}, {"04:00", "04", true}, {"04:59", "04", true}, {"05:00", "04", false}, {"03:59", "04", false},
		{"16:30", "04;16", true}, {"00:30", "23", false}, {"23:30", "23", true},
	} {
		limits := Limits{age: time.Minute}
		if tt.at != "" {
			limits.at, _ = settings.ParseHours(tt.at)
		}
		clock, err := time.Parse("15:04", tt.now)
		if err != nil {
			t.Fatal(err)
		}
		view.now = time.Date(2026, 1, 5, clock.Hour(), clock.Minute(), 0, 0, time.Local)
		if _, ok := limits.retainFrom(view); ok != tt.goes {
			t.Errorf("at %s with deleteWhen %q: %v, want %v", tt.now, tt.at, ok, tt.goes)
		}
		limits.bytes = 1
		if _, ok := limits.retainFrom(view); !ok {
			t.Errorf("at %s a log that is too large must go whatever the hour", tt.now)
		}
	}
}
