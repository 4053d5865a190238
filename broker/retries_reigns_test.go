package broker

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The tests of this file follow sends that come again over several reigns, in bubbles of testing/synctest.

// handOver has member to lead instead of from.
func (g *testGroup) handOver(from, to int) {
	g.t.Helper()
	if err := g.members[from].broker.Node().TransferLeadership(g.t.Context(), g.members[to].name); err != nil {
		g.t.Fatal(err)
	}
	g.eventually("the next leader", func() bool { return g.leader() == to })
}

// leaves has the client's connection to member i break, with whatever answer was on it.
func (g *testGroup) leaves(i int) {
	g.net.Reset("client", g.members[i].name)
	g.pass(10 * time.Millisecond)
}

// TestARetryAfterSeveralReigns: what one leader knows of a lost answer all later ones know. a is sent first by the test itself, through member through beyond the
// leader; then the story goes on, and says who leads at its end.
func TestARetryAfterSeveralReigns(t *testing.T) {
	busy := func(g *testGroup, i int) { single(unique("busy"), "other clients go on").at(g, i) }
	for name, tt := range map[string]struct {
		through int
		story   func(g *testGroup, leader int) int
	}{
		"a connection to the leader broke, and two others lead": {0, func(g *testGroup, leader int) int {
			g.leaves(leader)
			g.pass(3 * time.Second)
			g.handOver(leader, (leader+1)%3)
			g.pass(3 * time.Second)
			g.handOver((leader+1)%3, (leader+2)%3)
			return (leader + 2) % 3
		}},
		"a connection to a follower broke, which is served on, and the other leads": {1, func(g *testGroup, leader int) int {
			g.leaves((leader + 1) % 3)
			busy(g, (leader+1)%3)
			g.pass(3 * time.Second)
			busy(g, (leader+1)%3)
			g.handOver(leader, (leader+2)%3)
			return (leader + 2) % 3
		}},
		"the leader dies, comes back, and leads": {0, func(g *testGroup, leader int) int {
			g.kill(leader)
			next := g.leader(leader)
			g.pass(time.Second)
			g.start(leader)
			g.pass(3 * time.Second)
			g.handOver(next, leader)
			return leader
		}},
		"the answer to the retry is lost, too": {0, func(g *testGroup, leader int) int {
			g.leaves(leader)
			single(unique("A"), "x").to(2).at(g, leader)
			g.leaves(leader)
			return leader
		}},
		"the answer to the retry through a follower is lost, too, and that leads": {1, func(g *testGroup, leader int) int {
			g.leaves((leader + 1) % 3)
			single(unique("A"), "x").to(2).at(g, (leader+1)%3)
			g.leaves((leader + 1) % 3)
			g.pass(3 * time.Second)
			g.handOver(leader, (leader+1)%3)
			return (leader + 1) % 3
		}},
		"the leader dies when it has answered the retry": {0, func(g *testGroup, leader int) int {
			g.leaves(leader)
			g.pass(5 * time.Second)
			single(unique("A"), "x").at(g, leader)
			g.kill(leader)
			return g.leader(leader)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
				for i := range 3 {
					busy(g, i) // streams are open
				}
				g.pass(3 * time.Second)
				a := single(unique("A"), "x")
				first := a.at(g, (leader+tt.through)%3)
				now := tt.story(g, leader)
				before := g.stored(now)
				if again := a.to(3).at(g, now); again != first || g.stored(now) != before {
					t.Errorf("first at %s, then %s", first, again)
				}
				if third := a.at(g, now); third == first {
					t.Error("sent again after an answer, it is not stored")
				}
			})
		})
	}
}

// TestWhatOneLeaderHasAnsweredIsNotInDoubt: the retry of a send was answered long ago. Whoever leads by now, the same object means another message.
func TestWhatOneLeaderHasAnsweredIsNotInDoubt(t *testing.T) {
	a := single(unique("A"), "tick")
	for name, story := range map[string]func(g *testGroup, leader int) (now int){
		"a connection to a follower broke, and that leads": func(g *testGroup, leader int) int {
			follower := (leader + 1) % 3
			a.at(g, follower)
			g.leaves(follower)
			a.at(g, leader)
			g.pass(3 * time.Second)
			g.handOver(leader, follower)
			return follower
		},
		"the first leader died, and the third leads": func(g *testGroup, leader int) int {
			a.at(g, leader)
			g.kill(leader)
			next := g.leader(leader)
			a.at(g, next)
			g.pass(3 * time.Second)
			g.handOver(next, 3-leader-next)
			return 3 - leader - next
		},
		"a follower is cut off from the leader when its client goes, and tells again": func(g *testGroup, leader int) int {
			follower := (leader + 1) % 3
			a.at(g, follower)
			g.net.CutOneWay(g.members[leader].name, g.members[follower].name)
			g.pass(100 * time.Millisecond)
			g.leaves(follower)
			a.at(g, leader)
			lost := single(unique("L"), "lost")
			if resp := g.call(follower, lost.code, sendFields("T", 0, lost.props), lost.body); resp.Code == protocol.Success {
				g.t.Error("it was answered")
			}
			defer g.members[follower].fs.AddHook(func(op *vfs.Op) error { // it learns late what the leader has answered
				if op.Kind == vfs.OpSync {
					time.Sleep(500 * time.Millisecond)
				}
				return nil
			})()
			g.net.HealAll()
			single(unique("B"), "tock").at(g, follower)
			return leader
		},
	} {
		t.Run(name, func(t *testing.T) {
			threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
				for i := range 3 {
					single(unique("busy"), "streams are open").at(g, i)
				}
				g.pass(3 * time.Second)
				now := story(g, leader)
				before := g.stored(now)
				a.at(g, now)
				if added := g.stored(now) - before; added != 1 {
					t.Errorf("%d messages more", added)
				}
			})
		})
	}
}

// TestARetryWhileAMemberHearsNothing: what a follower hands on is stored, and no answer comes back to it. It gives up, and cannot say so over a new stream.
func TestARetryWhileAMemberHearsNothing(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		single(unique("0"), "streams are open").at(g, follower)
		g.pass(5 * time.Second)
		before := g.stored(leader)
		g.net.CutOneWay(g.members[leader].name, g.members[follower].name)
		g.pass(500 * time.Millisecond)
		a, b := single(unique("A"), "x"), single(unique("B"), "y")
		late := make(chan int32, 1)
		go func() {
			g.pass(100 * time.Millisecond)
			late <- g.call(follower, b.code, sendFields("T", b.queue, b.props), b.body).Code
		}()
		if resp := g.call(follower, a.code, sendFields("T", a.queue, a.props), a.body); resp.Code == protocol.Success {
			t.Error("it was answered")
		}
		a.to(2).at(g, leader)
		if <-late == protocol.Success {
			t.Error("the other was answered")
		}
		b.to(2).at(g, leader)
		if n := g.stored(leader) - before; n != 2 {
			t.Errorf("%d messages of 2", n)
		}
		g.net.HealAll()
	})
}

// TestARetryAfterAHostIsGone: the host of the follower through which a client sends loses its power when the leader has stored the message. No connection is reset.
func TestARetryAfterAHostIsGone(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		single(unique("0"), "streams are open").at(g, follower)
		g.pass(5 * time.Second)
		before, a := g.stored(leader), single(unique("A"), "x")
		g.net.SetLatency(g.members[leader].name, g.members[follower].name, 5*time.Millisecond)
		go func() {
			if resp, err := g.try(follower, a.code, sendFields("T", a.queue, a.props), a.body); err == nil && resp.Code == protocol.Success {
				t.Error("it was answered")
			}
		}()
		g.eventually("the first is stored", func() bool { return g.stored(leader) > before })
		g.net.Isolate(g.members[follower].name)
		g.pass(clientTimeout)
		a.to(2).at(g, leader)
		if n := g.stored(leader) - before; n != 1 {
			t.Errorf("%d messages", n)
		}
		g.net.HealAll()
	})
}

// oneIsOlder runs f in a group whose last member has a release that does not know notes of sends, and follows. update gives it this release.
func oneIsOlder(t *testing.T, f func(t *testing.T, g *testGroup, leader int, update func())) {
	synctest.Test(t, func(t *testing.T) {
		last := uint32(state.LevelSends - 1) // what the last member knows
		g := newTestGroup(t, 3, func(o *Options) {
			if o.Node == "n2" {
				o.Raft.Level = last
			}
		})
		leader := g.leader()
		g.eventually("the level of the last release", func() bool { return g.members[leader].broker.State().FeatureLevel() == last })
		if leader == 2 {
			g.handOver(2, 0)
			leader = 0
		}
		f(t, g, leader, func() {
			g.stop(2)
			last = state.Level()
			g.start(2)
		})
	})
}

// TestARetryWhenTheLevelHasRisen: the last member gets the release that notes sends in the log. What was in doubt before, the next leader knows, too.
func TestARetryWhenTheLevelHasRisen(t *testing.T) {
	oneIsOlder(t, func(t *testing.T, g *testGroup, leader int, update func()) {
		a := single(unique("A"), "x")
		first := a.at(g, leader)
		g.leaves(leader)
		update()
		g.eventually("the feature level", func() bool { return g.members[leader].broker.State().FeatureLevel() >= state.LevelSends })
		g.pass(time.Second)
		g.handOver(leader, 1-leader)
		if again := a.to(2).at(g, 1-leader); again != first {
			t.Errorf("first at %s, then %s", first, again)
		}
	})
}

// TestManyDoubtsWhenTheLevelHasRisen: more is in doubt than one note takes. The next leader knows all of it, but for what was answered when it came again.
func TestManyDoubtsWhenTheLevelHasRisen(t *testing.T) {
	oneIsOlder(t, func(t *testing.T, g *testGroup, leader int, update func()) {
		const doubts, answered = 3*state.SendsMax + 1, 7
		of := func(i int) *unanswered { return g.members[i].broker.member.Load().open }
		now := time.Now().UnixMilli()
		for id := uint32(1); id <= doubts; id++ {
			of(leader).add(id, now-int64(id))
		}
		g.pass(time.Second) // below the level they are written to nowhere
		of(leader).answers(answered, now-answered, now, 0, 0)
		update()
		g.eventually("the feature level", func() bool { return g.members[leader].broker.State().FeatureLevel() >= state.LevelSends })
		g.pass(time.Second)
		g.handOver(leader, 1-leader)
		unknown := 0
		for id := uint32(1); id <= doubts; id++ {
			since, doubt := of(1 - leader).since(id)
			if id == answered && doubt {
				t.Error("what was answered is in doubt")
			} else if id != answered && (!doubt || since != now-int64(id)) {
				unknown++
			}
		}
		if unknown > 0 {
			t.Errorf("%d sends of %d are unknown", unknown, doubts)
		}
	})
}

// TestARetryOvertakesTheFirst: a slow majority has not yet stored what a follower handed on and gave up, when the client sends it to the leader. No connection broke
// and nobody was silent, so the leader knows only from the follower that this is a retry.
func TestARetryOvertakesTheFirst(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		single(unique("0"), "streams are open").at(g, follower)
		g.pass(5 * time.Second)
		before := g.stored(leader)
		for i := range 3 {
			if i != leader {
				defer g.members[i].fs.AddHook(func(op *vfs.Op) error {
					if op.Kind == vfs.OpSync {
						time.Sleep(950 * time.Millisecond)
					}
					return nil
				})()
			}
		}
		const others = 8
		var beside sync.WaitGroup
		for i := range others { // they fill what may be under way
			beside.Go(func() { single(unique("other"+string(rune('a'+i))), "before it").at(g, leader) })
			g.pass(10 * time.Millisecond)
		}
		beside.Go(func() { // the leader answers other requests over the same stream
			for range 8 {
				g.pass(250 * time.Millisecond)
				if _, err := g.try(follower, protocol.CodeGetConsumerListByGroup, fields("consumerGroup", "none"), nil); err != nil {
					t.Error(err)
				}
			}
		})
		a := single(unique("A"), "x")
		if resp := g.call(follower, a.code, sendFields("T", a.queue, a.props), a.body); resp.Code == protocol.Success {
			t.Error("it was answered")
		}
		a.at(g, leader)
		beside.Wait()
		if n := g.stored(leader) - before; n != others+1 {
			t.Errorf("%d messages, want %d", n, others+1)
		}
	})
}

// TestALeaderDiesWhenTheLevelHasRisen: the leader that raises the level dies before anything that it says after that has left it.
func TestALeaderDiesWhenTheLevelHasRisen(t *testing.T) {
	oneIsOlder(t, func(t *testing.T, g *testGroup, leader int, update func()) {
		level := func() uint32 { return g.members[leader].broker.State().FeatureLevel() }
		a := single(unique("A"), "x")
		first := a.at(g, leader)
		g.leaves(leader)
		g.pass(3 * time.Second)
		defer g.members[leader].fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpWrite && level() >= state.LevelSends { // no entry goes out before it is written
				time.Sleep(100 * time.Millisecond)
			}
			return nil
		})()
		update()
		for level() < state.LevelSends {
			g.pass(time.Millisecond)
		}
		g.kill(leader)
		if again := a.to(2).at(g, g.leader(leader)); again != first {
			t.Errorf("first at %s, then %s", first, again)
		}
	})
}
