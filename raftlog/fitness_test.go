package raftlog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
)

func TestFitnessIsJudgedAgainstThePeers(t *testing.T) {
	const ms = time.Millisecond
	well := condition{hasClock: true, fsync: 5 * ms}
	older := condition{fsync: -1}
	disk := func(fsync time.Duration) condition { return condition{hasClock: true, fsync: fsync} }
	clock := func(system, wall time.Duration) condition {
		return condition{hasClock: true, system: system, wall: wall}
	}
	ahead, noStore := clock(time.Hour, time.Hour), condition{hasClock: true, storeErr: errors.New("refused")}
	for _, tt := range []struct {
		name    string
		members []condition // of three voters
		want    string
	}{
		{"all are well", []condition{well, well, well}, "fit fit fit"},
		{"one slow disk", []condition{disk(400 * ms), well, well}, "slow_disk fit fit"},
		{"a slower disk that is fast enough", []condition{disk(90 * ms), well, well}, "fit fit fit"},
		{"equally slow disks", []condition{disk(400 * ms), disk(300 * ms), disk(500 * ms)}, "fit fit fit"},
		{"every commit needs a slow disk", []condition{disk(400 * ms), disk(400 * ms), well}, "fit fit fit"},
		{"a slow disk while one member is down", []condition{disk(400 * ms), well}, "fit fit"},
		{"a slow disk beside an earlier release", []condition{disk(400 * ms), well, older}, "slow_disk fit fit"},
		{"a slow disk with nothing to compare", []condition{disk(400 * ms), older, older}, "fit fit fit"},
		{"a clock is ahead", []condition{ahead, well, well}, "wrong_clock fit fit"},
		{"a clock is behind", []condition{well, clock(-time.Minute, -time.Minute), well}, "fit wrong_clock fit"},
		{"a clock has just jumped", []condition{clock(time.Hour, 0), well, well}, "wrong_clock fit fit"},
		{"a clock has just been corrected", []condition{clock(0, time.Hour), well, well}, "wrong_clock fit fit"},
		{"all clocks have just been corrected", []condition{clock(0, time.Hour), clock(0, time.Hour), clock(0, time.Hour)}, "fit fit fit"},
		{"clocks differ by seconds", []condition{clock(2*time.Second, 2*time.Second), well, clock(-time.Second, -time.Second)}, "fit fit fit"},
		{"no two clocks agree", []condition{ahead, well, clock(-time.Hour, -time.Hour)}, "fit fit fit"},
		{"two clocks differ beside an earlier release", []condition{ahead, well, older}, "fit fit fit"},
		{"one member reaches the store", []condition{noStore, noStore, well}, "no_object_store no_object_store fit"},
		{"nobody reaches the store", []condition{noStore, noStore, noStore}, "fit fit fit"},
		{"the gravest defect counts", []condition{{hasClock: true, system: time.Hour, full: true}, well, well}, "full_disk fit fit"},
	} {
		for i := range tt.members {
			tt.members[i].id = ServerID(fmt.Sprint(i))
		}
		var agreed *time.Duration
		if clock, ok := agreedClock(tt.members, 2); ok {
			agreed = &clock
		}
		var got []string
		for _, c := range tt.members {
			got = append(got, judge(tt.members, 2, agreed)[c.id].Defect.String())
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: %v, want %s", tt.name, got, tt.want)
		}
	}
}

// machines are the disks and clocks of three members.
type machines struct {
	older        string // the member that runs the release before vitals
	fsync, ahead [3]atomic.Int64
}

func machineOf(name string) int { return int(name[1] - '0') }

func (m *machines) tune(o *Options) {
	i := machineOf(o.Name)
	o.Level = 14
	if o.Name == m.older {
		o.Level = 13
	}
	o.Space.Level = 13
	o.WallTime = func() int64 { return time.Now().Add(time.Duration(m.ahead[i].Load())).UnixMilli() }
	o.FS.(*vfs.Mem).AddHook(func(op *vfs.Op) error {
		if entrySync(*op) {
			wait.Sleep(context.Background(), time.Duration(m.fsync[i].Load()))
		}
		return nil
	})
}

// sendFor sends an entry every second.
func (c *testCluster) sendFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); c.pass(time.Second) {
		c.send(textRecord("x"))
	}
}

func TestAnUnfitLeaderHandsOver(t *testing.T) {
	for _, tt := range []struct {
		defect Defect
		older  string
		value  time.Duration
	}{{SlowDisk, "", 400 * time.Millisecond}, {SlowDisk, "n2", 400 * time.Millisecond}, {WrongClock, "", time.Hour}, {WrongClock, "", -time.Minute}} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			m := &machines{older: tt.older}
			bubbleOf(t, m.tune, func(t *testing.T, c *testCluster) {
				unfit, fault := c.leader(), &m.fsync
				if tt.defect == WrongClock {
					fault = &m.ahead
				}
				fault[machineOf(unfit.name)].Store(int64(tt.value))
				c.sendFor(45 * time.Second)
				next := c.leader()
				if next == unfit || next.name == tt.older {
					t.Fatalf("%s leads", next.name)
				}
				for _, member := range next.node.Status().Members {
					if got := member.Fitness; (got.Defect == tt.defect) != (member.ID.Name() == unfit.name) {
						t.Errorf("%s: %+v", member.ID, got)
					}
				}
				if err := next.node.CheckSuccessor(t.Context(), unfit.name); err == nil {
					t.Error("it passes as a successor")
				}
				if err := next.node.TransferLeadership(t.Context(), ""); err != nil {
					t.Fatal(err)
				}
				if next = c.waitLeader(); next == unfit {
					t.Fatal("a transfer to anybody chose it")
				}
				fault[machineOf(unfit.name)].Store(0)
				c.sendFor(10 * time.Second)
				if err := next.node.CheckSuccessor(t.Context(), unfit.name); err != nil {
					t.Errorf("after the repair: %v", err)
				}
			})
		})
	}
}

func TestEquallySlowDisksAndShortJumpsMoveNoLeader(t *testing.T) {
	m := &machines{}
	bubbleOf(t, m.tune, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		term := leader.node.Status().Term
		for i := range m.fsync {
			m.fsync[i].Store(int64(400 * time.Millisecond))
		}
		for _, ahead := range []time.Duration{time.Hour, 0, time.Hour, 0} {
			m.ahead[machineOf(leader.name)].Store(int64(ahead))
			c.sendFor(9 * time.Second)
		}
		if now := c.leader().node.Status().Term; now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

// Two clocks that go wrong in different ways do not outvote the time on which all had agreed.
func TestTheOnlyMemberWithARightClockLeads(t *testing.T) {
	m := &machines{}
	bubbleOf(t, m.tune, func(t *testing.T, c *testCluster) {
		c.sendFor(10 * time.Second)
		for _, ahead := range []time.Duration{time.Hour, 8 * time.Hour} {
			m.ahead[machineOf(c.leader().name)].Store(int64(ahead))
			c.sendFor(35 * time.Second)
		}
		leader := c.leader()
		if m.ahead[machineOf(leader.name)].Load() != 0 {
			t.Errorf("%s leads with a wrong clock", leader.name)
		}
		for _, member := range leader.node.Status().Members {
			isWrong := m.ahead[machineOf(member.ID.Name())].Load() != 0
			if (member.Fitness.Defect == WrongClock) != isWrong {
				t.Errorf("%s: %+v", member.ID, member.Fitness)
			}
		}
	})
}
