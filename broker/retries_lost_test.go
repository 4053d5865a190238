package broker

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// from sends a through member i with a client of its own host, and waits for so long.
func (a attempt) from(g *testGroup, client *remoting.Client, i int, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(g.t.Context(), wait)
	defer cancel()
	resp, err := client.Invoke(ctx, g.members[i].addr(), &remoting.Command{Code: a.code, Version: 401, Ext: sendFields("T", a.queue, a.props), Body: a.body})
	if err == nil && resp.Code != protocol.Success {
		return fmt.Errorf("answer %d %q", resp.Code, resp.Remark)
	}
	return err
}

// busy has others send through member i, each again so long after its last answer, until stop is called.
func (g *testGroup) busy(i, others int, pause time.Duration) (stop func()) {
	end := make(chan struct{})
	var all sync.WaitGroup
	for other := range others {
		all.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-end:
					return
				case <-time.After(pause):
					_, _ = g.try(i, protocol.CodeSendMessageV2, sendFields("U", 0, unique(fmt.Sprint("busy", other, "/", n))), []byte("x"))
				}
			}
		})
	}
	return func() { close(end); all.Wait() }
}

// TestAnAnswerThatDiesWithItsLeader: an answer is on its way for a while, and the leader goes on serving others. Then its host dies.
func TestAnAnswerThatDiesWithItsLeader(t *testing.T) {
	for name, tt := range map[string]struct{ sync, way time.Duration }{
		"at once":              {0, 20 * time.Millisecond},
		"over a long way":      {0, 200 * time.Millisecond},
		"over the longest":     {0, 800 * time.Millisecond},
		"while disks are slow": {30 * time.Millisecond, 45 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
				client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("far").Dial})
				defer client.Close()
				if err := single(unique("0"), "the connection is open").from(g, client, leader, time.Second); err != nil {
					t.Fatal(err)
				}
				g.send(leader, "U", 0, "", "x", protocol.Success)
				g.pass(5 * time.Second)
				for _, m := range g.members {
					defer m.fs.AddHook(func(op *vfs.Op) error {
						if op.Kind == vfs.OpSync {
							time.Sleep(tt.sync)
						}
						return nil
					})()
				}
				stop := g.busy(leader, 4, 2*time.Millisecond)
				g.pass(200 * time.Millisecond)
				before, a := g.stored(leader), single(unique("A"), "x")
				g.net.CutOneWay(g.members[leader].name, "far")
				gone := make(chan error, 1)
				go func() { gone <- a.from(g, client, leader, clientTimeout) }()
				for g.stored(leader) == before {
					g.pass(time.Millisecond)
				}
				g.pass(tt.way)
				g.kill(leader)
				stop()
				next := g.leader(leader)
				again := a.to(2).at(g, next)
				if n := g.stored(next) - before; n != 1 {
					t.Errorf("%d messages, the retry is at %s", n, again)
				}
				if <-gone == nil {
					t.Error("the first was answered")
				}
			})
		})
	}
}

// TestAMemberTellsItself: a follower forwards a send, its client's link is cut without a word, and the follower comes to lead before it notices. The clock of the
// leader before it was a little behind.
func TestAMemberTellsItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clocks := map[string]*faultyClock{"n0": {}, "n1": {}, "n2": {}}
		g := newTestGroup(t, 3, func(o *Options) { o.WallClock = clocks[o.Node].now })
		leader := g.leader()
		follower := (leader + 1) % 3
		clocks[g.members[leader].name].ahead.Store(-int64(100 * time.Millisecond))
		client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("other").Dial})
		defer client.Close()
		g.eventually("a send", func() bool {
			return single(unique("0"), "streams and connections are open").from(g, client, follower, time.Second) == nil
		})
		g.send(leader, "U", 0, "", "x", protocol.Success)
		g.pass(5 * time.Second)
		before, a := g.stored(leader), single(unique("A"), "x")
		g.net.CutOneWay(g.members[follower].name, "other")
		if a.from(g, client, follower, time.Millisecond) == nil {
			t.Fatal("it was answered")
		}
		stop := g.busy(leader, 4, 5*time.Millisecond)
		g.pass(1200 * time.Millisecond)
		stop()
		g.handOver(leader, follower)
		g.pass(1800 * time.Millisecond)
		a.to(2).at(g, follower)
		if n := g.stored(follower) - before; n != 1 {
			t.Errorf("%d messages", n)
		}
	})
}

// TestTwoAttemptsWhileOneIsLookedAt: the loss of an answer is heard of while an attempt is being looked at. The next one waits for it all the same.
func TestTwoAttemptsWhileOneIsLookedAt(t *testing.T) {
	u := &unanswered{}
	u.add(1, 100)
	seen := u.forgets(1) // both attempts have come
	if !u.answers(1, 100, 200, 7, seen) {
		t.Fatal("the first attempt waits")
	}
	u.add(1, 150)
	u.looked(1, 7)
	if u.answers(1, 100, 200, 7, seen) {
		t.Error("the second attempt does not wait for what the first has proposed")
	}
}
