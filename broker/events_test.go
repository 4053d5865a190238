package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// crash ends a member as SIGKILL does: it leaves nothing behind that a planned stop would.
func (g *testGroup) crash(i int) {
	g.t.Helper()
	m := g.members[i]
	g.kill(i)
	<-m.done
	if err := m.fs.Remove("/data/" + events.SpoolFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		g.t.Fatal(err)
	}
}

// story is the events behind a number as short texts, in the order of their times.
func (g *testGroup) story(i int, after uint64, node func(name string) string) (all []string) {
	events := History(g.members[i].broker.State().Events(0))
	slices.SortStableFunc(events, func(a, b state.Event) int { return int(a.Time - b.Time) })
	for _, e := range events {
		if e.Number <= after {
			continue
		}
		text := node(e.Node) + " " + e.Kind
		for _, name := range []string{"cause", "former", "by", "after", "member", "changed", "group", "messages"} {
			if value := e.Fields[name]; value != "" {
				text += fmt.Sprintf(" %s=%s", name, node(value))
			}
		}
		all = append(all, text)
	}
	return all
}

func (g *testGroup) lastEvent(i int) uint64 {
	all := g.members[i].broker.State().Events(0)
	if len(all) == 0 {
		return 0
	}
	return all[len(all)-1].Number
}

// gap is for how long the last election kept sends from being acknowledged, as its event says.
func (g *testGroup) gap(i int) time.Duration {
	g.t.Helper()
	events := History(g.members[i].broker.State().Events(0))
	for _, e := range slices.Backward(events) {
		if e.Kind == EventElection {
			ms, err := strconv.Atoi(e.Fields["gap_ms"])
			if err != nil {
				g.t.Errorf("election %v: %v", e.Fields, err)
			}
			return time.Duration(ms) * time.Millisecond
		}
	}
	return 0
}

// The time without a leader does not include the time in which producers were idle, before or after the fail-over.
func TestLeaderlessTimeExcludesIdleProducers(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		const idle = 20 * time.Second
		g.send(leader, "T", 0, "", "x", protocol.Success)
		g.pass(idle)
		failed := time.Now()
		g.net.Isolate(g.members[leader].name)
		next := g.leader(leader)
		outage := time.Since(failed)
		g.pass(idle)
		g.send(next, "T", 0, "", "x", protocol.Success)
		g.pass(time.Second)
		ms, err := strconv.Atoi(g.members[next].broker.State().LastEvent(EventElection).Fields["leaderless_ms"])
		if got := time.Duration(ms) * time.Millisecond; err != nil || (got-outage).Abs() > 500*time.Millisecond || g.gap(next) < 2*idle {
			t.Errorf("no leader for %v (%v) and a gap of %v, want about %v and at least %v", got, err, g.gap(next), outage, 2*idle)
		}
	})
}

// TestEachCauseLeavesOneEvent: whatever ends a term as leader, one event says so with the right reason, and it is there
// on every member.
func TestEachCauseLeavesOneEvent(t *testing.T) {
	for name, tt := range map[string]struct {
		end  func(g *testGroup, leader int)
		want []string
		gap  time.Duration // in which no send was acknowledged, at least
	}{
		"its process is killed": {func(g *testGroup, leader int) { g.crash(leader) }, []string{"new election cause=died former=old"}, 0},
		"it is killed and starts again": {func(g *testGroup, leader int) {
			g.crash(leader)
			g.pass(time.Second)
			g.start(leader)
		}, []string{"new election cause=died former=old", "old started after=crash"}, time.Second},
		"its host is silent": {func(g *testGroup, leader int) { g.net.Isolate(g.members[leader].name) },
			[]string{"new election cause=silent former=old"}, 500 * time.Millisecond},
		"its disk hangs": {func(g *testGroup, leader int) {
			_, release := g.members[leader].fs.Hang(func(op vfs.Op) bool { return op.Kind == vfs.OpSync && strings.Contains(op.Path, "/commitlog/") })
			sent := make(chan struct{})
			go func() {
				defer close(sent)
				_, _ = g.try(leader, 310, sendFields("T", 0, ""), []byte("x"))
			}()
			g.pass(5 * time.Second)
			release()
			<-sent
		}, []string{"old disk_stalled", "new election cause=disk stalled former=old"}, time.Second},
		"it is stopped": {func(g *testGroup, leader int) { g.stop(leader) }, []string{"old stopped", "new election cause=stopped former=old"}, 0},
		"it is restarted": {func(g *testGroup, leader int) {
			g.stop(leader)
			g.pass(100 * time.Millisecond) // else the election and the start can fall into one virtual instant
			g.start(leader)
		}, []string{"old stopped", "new election cause=stopped former=old", "old started after=stop"}, 0},
		"it is drained": {func(g *testGroup, leader int) {
			ctx, cancel := context.WithTimeout(g.t.Context(), 3*time.Second)
			defer cancel()
			g.members[leader].broker.Withdraw(ctx)
		}, []string{"old drained", "new election cause=drained former=old", "old undrained"}, 0},
		"somebody asks for it": {func(g *testGroup, leader int) {
			if err := g.members[leader].broker.HandOver(g.t.Context(), "", "eve"); err != nil {
				g.t.Fatal(err)
			}
		}, []string{"new election cause=transferred former=old by=eve"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				g.eventually("the events of the start", func() bool { return len(g.members[leader].broker.State().Events(0)) >= 5 })
				g.pass(time.Second)
				before := g.lastEvent(leader)
				g.send(leader, "T", 0, "", "x", protocol.Success)
				tt.end(g, leader)
				next := g.leader(leader)
				g.send(next, "T", 0, "", "x", protocol.Success)
				g.pass(5 * time.Second)
				g.net.HealAll()
				g.pass(5 * time.Second)
				node := func(text string) string {
					return strings.NewReplacer(g.members[leader].name, "old", g.members[next].name, "new").Replace(text)
				}
				if gap := g.gap(next); gap < tt.gap || gap > 8*time.Second {
					t.Errorf("no send was acknowledged for %v", gap)
				}
				for i, m := range g.members {
					if m.cancel == nil {
						continue
					}
					if got := g.story(i, before, node); !slices.Equal(got, tt.want) {
						t.Errorf("on %s:\n%s\nwant\n%s", m.name, strings.Join(got, "\n"), strings.Join(tt.want, "\n"))
					}
				}
			})
		})
	}
}

// TestWhoeverStopsLastIsBelieved: the last members of a group that is stopped whole can tell nobody, and have not
// crashed all the same.
func TestWhoeverStopsLastIsBelieved(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.eventually("the events of the start", func() bool { return len(g.members[leader].broker.State().Events(0)) >= 5 })
		before := g.lastEvent(leader)
		for i := range g.members {
			g.stop(i)
		}
		for i := range g.members {
			g.start(i)
		}
		leader = g.leader()
		g.pass(5 * time.Second)
		got := g.story(leader, before, func(name string) string { return name })
		for _, m := range g.members {
			if !slices.Contains(got, m.name+" started after=stop") || !slices.Contains(got, m.name+" stopped") {
				t.Errorf("of %s: %s", m.name, strings.Join(got, "\n"))
			}
		}
	})
}

func TestEventsOfSettingsAndDisks(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.eventually("the events of the start", func() bool { return len(g.members[0].broker.State().Events(0)) >= 3 })
		before := g.lastEvent(0)
		g.configure(0, "deleteWhen=04\nbrokerPermission=6", protocol.Success)
		o := g.members[0].broker.options
		for _, o.Retention = range []time.Duration{o.Retention, 5 * time.Hour} { // the first changes nothing
			if err := g.members[0].broker.Reload(o); err != nil {
				t.Fatal(err)
			}
		}
		g.pass(time.Second)
		g.members[0].fs.SetCapacity(1 << 20)
		g.pass(5 * time.Second)
		g.members[0].fs.SetCapacity(1 << 40)
		g.pass(5 * time.Second)
		want := []string{
			"n0 settings by=127.0.0.1 changed=brokerPermission=6 deleteWhen=04",
			"n0 settings by=the configuration file changed=store.retention=5h0m0s",
			"n0 disk_full", "n0 disk_free",
		}
		if got := g.story(0, before, func(name string) string { return name }); !slices.Equal(got, want) {
			t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}

// TestWhoLosesUnreadMessagesIsTold once, however often the log is cut, until the group has caught up.
func TestWhoLosesUnreadMessagesIsTold(t *testing.T) {
	one(t, func(o *Options) {
		o.BoundaryBytes, o.RetentionBytes, o.Raft.SegmentBytes = 256<<10, 1<<20, 128<<10
	}, func(t *testing.T, g *testGroup) {
		body := strings.Repeat("x", 64<<10)
		fill := func() {
			for range 60 {
				g.send(0, "T", 0, "", body, protocol.Success)
				g.pass(time.Second)
			}
		}
		commit := func(group string, at int) {
			g.call(0, 15, fields("consumerGroup", group, "topic", "T", "queueId", 0, "commitOffset", at), nil)
		}
		told := func() (all []string) {
			for _, e := range History(g.members[0].broker.State().Events(0)) {
				if e.Kind == EventUnread {
					all = append(all, e.Fields["groups"]+" "+e.Fields["group"]+" "+e.Fields["topic"])
				}
			}
			return all
		}
		g.send(0, "T", 0, "", "x", protocol.Success)
		g.call(0, 34, nil, consumerHeartbeat("c", "slow", "T"))
		g.call(0, 34, nil, consumerHeartbeat("c", "fast", "T"))
		commit("slow", 1)
		commit("fast", 1)
		fill()
		if got, want := told(), []string{"2 fast T"}; !slices.Equal(got, want) {
			t.Fatalf("told %q, want %q", got, want)
		}
		commit("fast", 61)
		g.send(0, "T", 0, "", body, protocol.Success)
		fill()
		if got, want := told(), []string{"2 fast T", "1 fast T"}; !slices.Equal(got, want) {
			t.Errorf("told %q, want %q", got, want)
		}
	})
}
