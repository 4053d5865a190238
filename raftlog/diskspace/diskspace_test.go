package diskspace

import (
	"math/rand/v2"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/offset"
)

const mib = 1 << 20

// However the disk became full, each priority that takes all it may leaves room for the next one.
func TestEachPriorityLeavesRoomForTheHigherOnes(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		start := Report{Preallocated: mib + rng.Int64N(32*mib), Free: rng.Int64N(256 * mib), Reserve: 256 * mib, Full: true}
		start.OtherLogs = make([]int64, rng.IntN(4))
		r := start
		for p := Consuming; p < Essential; p++ {
			if r.Room(p, 0) <= 0 {
				t.Fatalf("%+v: no room for priority %d at %+v", start, p, r)
			}
			for r.Room(p, 0) > 0 {
				r = r.Project(0, r.End+offset.Physical(r.Room(p, 0)))
			}
		}
		if left := r.Preallocated + r.Free; left < mib/8 || r.Room(Ordinary, 0) > 0 {
			t.Fatalf("%+v: %d bytes are left for essential entries", start, left)
		}
	}
}

func TestRoom(t *testing.T) {
	for _, tt := range []struct {
		name           string
		report         Report
		priority       Priority
		setAside, want int64
	}{
		{"sends leave the reserve", Report{Preallocated: mib, Free: 20 * mib}, Ordinary, 0, 13 * mib},
		{"logs divide the free space", Report{Free: 20 * mib, OtherLogs: []int64{0, 0}}, Ordinary, 0, 4 * mib},
		{"sends leave what others set aside", Report{Free: 20 * mib, Promised: 10 * mib, OtherLogs: []int64{0}}, Ordinary, 0, mib},
		{"consumers leave what is set aside", Report{Free: 20 * mib}, Consuming, 12 * mib, 3 * mib},
		{"unless it does not exist", Report{Free: 8 * mib, Full: true}, Consuming, 12 * mib, 3 * mib},
	} {
		tt.report.Reserve = 8 * mib
		if got := tt.report.Room(tt.priority, tt.setAside); got != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestTightestOfTheVotersThatACommitNeeds(t *testing.T) {
	for _, tt := range []struct {
		leader    int64
		followers []int64
		needed    int
		want      int64
	}{{9, []int64{1, 5}, 1, 5}, {3, []int64{7, 5}, 1, 3}, {9, []int64{1}, 1, 1}, {9, []int64{1}, 0, 9}, {9, nil, 1, 9}, {9, []int64{4, 1, 8, 2}, 2, 4}} {
		g := Group{Leader: Voter{Report: Report{Free: tt.leader}}, FollowersNeeded: tt.needed}
		for _, free := range tt.followers {
			g.Followers = append(g.Followers, Voter{Report: Report{Free: free}})
		}
		if got := g.Tightest(Outlook).Free; got != tt.want {
			t.Errorf("%+v: %d", tt, got)
		}
	}
}

// Removed log counts once for every log on the disk, from its removal until the file system has released it.
func TestRemovedLogCountsUntilItIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var accounts Accounts
		other, free := Log{End: 100}, int64(10)
		accounts.Join(1, func() Log { return other })
		accounts.Join(2, func() Log { return Log{Removable: 1000} })
		share := accounts.Join(1, func() Log { return Log{End: 50} })
		for _, step := range []struct {
			name string
			do   func()
			want int64
		}{
			{"at first", func() {}, 10},
			{"removed", func() { other.First, other.Removable = 30, 30 }, 40},
			{"deleted", func() { other.Oldest, other.Removable = 30, 0 }, 40},
			{"more appended", func() { other.End, free = 105, 5 }, 35},
			{"partly released", func() { free += 20 }, 35},
			{"the rest is never released", func() { time.Sleep(freeingTime + 1) }, 25},
			{"other files grow", func() { free -= 20 }, 5},
			{"more deleted", func() { other.Oldest, other.First = 31, 31 }, 6},
			{"and more, late", func() { time.Sleep(freeingTime - 1); other.Oldest, other.First = 51, 51 }, 26},
			{"only the first is overdue", func() { time.Sleep(time.Second) }, 25},
			{"both are", func() { time.Sleep(freeingTime + 1) }, 5},
		} {
			step.do()
			if r, _ := share.Measure(func() (int64, error) { return free, nil }); Outlook(r) != step.want {
				t.Errorf("%s: %+v, want an outlook of %d", step.name, r, step.want)
			}
		}
	})
}

func TestCodec(t *testing.T) {
	report, note := Report{1, 2, 3, 4, 5, 6, 7, 8, true, 9, []int64{11, 10}, 12, 13, true}, Note{1, 2, 3, true, 4, 5, true}
	laterField := make([]byte, 8)
	if got, _ := DecodeReport(append(report.Encode(), laterField...)); !reflect.DeepEqual(got, report) {
		t.Errorf("%+v", got)
	}
	if got, _ := DecodeNote(append(note.Encode(), laterField...)); got != note {
		t.Errorf("%+v", got)
	}
	released := report.Encode()[:13*8] // as 0.9 sends it
	if got, ok := DecodeReport(released); !ok || got.LargestSegment != 0 {
		t.Errorf("%+v, %v", got, ok)
	}
	if got, _ := DecodeNote(note.Encode()[:4*8]); got != (Note{1, 2, 3, true, 0, 0, false}) {
		t.Errorf("%+v", got)
	}
	for n := range released {
		if _, ok := DecodeReport(report.Encode()[:n]); ok {
			t.Errorf("%d bytes pass for a report", n)
		}
	}
}
