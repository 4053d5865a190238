package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// recorded makes events of lines such as "n0 started build=1", numbered in their order.
func recorded(lines ...string) (all []*state.Event) {
	for i, line := range lines {
		words := strings.Fields(line)
		e := &state.Event{Number: uint64(i + 1), Time: int64(1000 * (i + 1)), Node: words[0], Kind: words[1], Fields: map[string]string{}}
		for _, word := range words[2:] {
			name, value, _ := strings.Cut(word, "=")
			e.Fields[name] = strings.ReplaceAll(value, "_", " ")
		}
		all = append(all, e)
	}
	return all
}

func TestHistoryJoinsWhatSeveralSay(t *testing.T) {
	election := "n1 election term=7 former=n0 former_term=5 cause="
	for name, tt := range map[string]struct {
		lines []string
		want  string // of the last event that is shown
	}{
		"a disk that answered long before is no reason": {[]string{"n0 disk_stalled led=5", "n0 disk_answered took_ms=1200", election + "silent"},
			"election silent"},
		"one that hangs is": {[]string{"n0 disk_stalled led=5", election + "silent"}, "election disk stalled"},
		"also if it is told later": {[]string{election + "silent", "n0 disk_stalled led=5", "n0 disk_answered took_ms=1200"},
			"disk_stalled took 1200"},
		"that of another term is not":                      {[]string{"n0 disk_stalled led=4", election + "silent"}, "election silent"},
		"who asked for a transfer did not kill the leader": {[]string{"n0 transferred led=5 by=eve", election + "died"}, "election died"},
		"a planned stop that could not hand over":          {[]string{"n0 stopped led=5", election + "died"}, "election stopped"},
		"the first send of this term":                      {[]string{election + "died", "n1 served term=7 last_send=1500"}, "election died gap 500"},
		"clocks that differ measure nothing":               {[]string{election + "died", "n1 served term=7 last_send=2001"}, "election died"},
		"the first start that is known":                    {[]string{"n1 started", "n0 started"}, "started"},
		"a start after a crash":                            {[]string{"n0 started", "n1 stopped", "n0 started"}, "started after crash"},
		"a start after a stop":                             {[]string{"n0 started", "n0 stopped", "n0 started"}, "started after stop"},
	} {
		all := History(recorded(tt.lines...))
		last := all[len(all)-1]
		got := last.Kind
		for _, field := range [][2]string{{"cause", ""}, {"after", "after "}, {"gap_ms", "gap "}, {"took_ms", "took "}} {
			if value := last.Fields[field[0]]; value != "" {
				got += " " + field[1] + value
			}
		}
		if got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

// TestDamageIsToldByWhoLeaves: a member that finds damage in its log leaves the group at once, and is heard before.
func TestDamageIsToldByWhoLeaves(t *testing.T) {
	for _, leads := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newTestGroup(t, 3, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 })
			victim := g.leader()
			for i := range 50 {
				g.send(victim, "T", 0, "", fmt.Sprintf("message %02d %s", i, strings.Repeat("x", 200)), protocol.Success)
			}
			g.drain(victim, "T", 0)
			g.alike()
			g.pass(5 * time.Second) // nobody keeps what was read
			if !leads {
				victim = (victim + 1) % 3
			}
			for i := range g.members { // nobody has a copy
				g.rot(i, "T", 7)
			}
			g.pulled(victim, pullFields("drain", "T", 0, 7))
			<-g.members[victim].done
			g.members[victim].cancel = nil
			next := g.leader()
			g.pass(5 * time.Second)
			want := []string{"old damaged"}
			if leads {
				want = append(want, "new election cause=damaged former=old")
			}
			got := g.story(next, 0, strings.NewReplacer(g.members[victim].name, "old", g.members[next].name, "new").Replace)
			if got = got[len(got)-len(want):]; !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestMembersThatGoAreTold(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.pass(5 * time.Second)
		before, node := g.lastEvent(leader), g.members[leader].broker.Node()
		gone := g.members[(leader+1)%3].name
		if err := node.DemoteMember(t.Context(), gone); err != nil {
			t.Fatal(err)
		}
		if err := node.RemoveMember(t.Context(), gone); err != nil {
			t.Fatal(err)
		}
		g.pass(time.Second)
		want := []string{"leader member_demoted member=gone", "leader member_removed member=gone"}
		if got := g.story(leader, before, strings.NewReplacer(gone, "gone", g.members[leader].name, "leader").Replace); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// TestAnIdleGroupWritesNothing: events cost nothing while nothing happens.
func TestAnIdleGroupWritesNothing(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.pass(10 * time.Second)
		before := g.members[leader].broker.Status().Raft.LastIndex
		g.pass(time.Minute)
		if now := g.members[leader].broker.Status().Raft.LastIndex; now != before {
			t.Errorf("%d entries in a minute", now-before)
		}
	})
}
