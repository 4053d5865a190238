package broker

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rebalance"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// orderly is one client of an orderly group, with a connection of its own to each member.
type orderly struct {
	g      *testGroup
	id     string
	client *remoting.Client
}

func newOrderly(g *testGroup, id string) *orderly {
	o := &orderly{g: g, id: id, client: remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host(id).Dial})}
	g.t.Cleanup(func() { _ = o.client.Close() })
	return o
}

func (o *orderly) body(queues ...int32) []byte {
	r := protocol.LockBatchRequest{ClientID: o.id, ConsumerGroup: "g"}
	for _, q := range queues {
		r.MQSet = append(r.MQSet, protocol.MessageQueue{BrokerName: "RaftNode00", Topic: "T", QueueID: q})
	}
	return r.Encode()
}

func (o *orderly) call(i int, code int32, body []byte) *remoting.Command {
	o.g.t.Helper()
	return o.ask(i, &remoting.Command{Code: code, Version: 401, Body: body})
}

func (o *orderly) ask(i int, req *remoting.Command) *remoting.Command {
	o.g.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	resp, err := o.client.Invoke(ctx, o.g.members[i].addr(), req)
	if err != nil {
		o.g.t.Fatal(err)
	}
	return resp
}

// getsIt waits until o has the queue that another client locked, and wants that to take after; 0: as long as the lock lasts.
func (o *orderly) getsIt(i int, locked time.Time, after time.Duration) {
	o.g.t.Helper()
	const most = rebalance.LockLease + 10*time.Second
	for time.Since(locked) < most && o.lock(i, 0) == "[]" {
		o.g.pass(500 * time.Millisecond)
	}
	took := time.Since(locked)
	if after == 0 && took < most || after > 0 && (took < after || took > after+time.Second) {
		o.g.t.Errorf("another client has the queue after %v, want %v", took, after)
	}
}

// lock asks a member for queues and returns those that it got, as text.
func (o *orderly) lock(i int, queues ...int32) string {
	o.g.t.Helper()
	resp := o.call(i, 41, o.body(queues...))
	var got protocol.LockBatchResponse
	if err := got.Decode(resp.Body); err != nil || resp.Code != protocol.Success {
		o.g.t.Fatalf("lock: %d %q, %v", resp.Code, resp.Remark, err)
	}
	var ids []int32
	for _, q := range got.LockOKMQSet {
		ids = append(ids, q.QueueID)
	}
	return fmt.Sprint(ids)
}

// renew renews queue 0 every 20 s, as Java clients do, until the test ends.
func (o *orderly) renew(i int) {
	for at := time.Now().Add(19 * time.Second); ; at = at.Add(20 * time.Second) {
		select {
		case <-o.g.t.Context().Done():
			return
		case <-time.After(time.Until(at)):
			o.want(i, "[0]", 0)
		}
	}
}

func (o *orderly) want(i int, want string, queues ...int32) {
	o.g.t.Helper()
	if got := o.lock(i, queues...); got != want {
		o.g.t.Errorf("%s locked %s of %v, want %s", o.id, got, queues, want)
	}
}

func TestQueueLocks(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success) // a topic with 4 queues
		a, b := newOrderly(g, "a"), newOrderly(g, "b")
		follower := (leader + 1) % 3

		a.want(leader, "[0 1]", 0, 1)
		b.want(leader, "[2]", 0, 1, 2)
		a.want(follower, "[0 1]", 0, 1, 2) // its own again
		b.want(follower, "[3]", 3, 4, 99, -1)
		if resp := b.call(leader, 42, b.body(0, 2)); resp.Code != protocol.Success {
			t.Errorf("unlock: %d %q", resp.Code, resp.Remark)
		}
		a.want(leader, "[2]", 2)
		b.want(leader, "[]", 0) // it freed what was not its own
		b.want(leader, "[]")

		g.pass(40 * time.Second)
		a.want(leader, "[1]", 1)
		g.pass(21 * time.Second)
		b.want(leader, "[0]", 0, 1) // 0 was renewed 61 s ago, 1 21 s ago

		for what, body := range map[string][]byte{
			"no JSON":      []byte("{"),
			"no group":     protocol.LockBatchRequest{ClientID: "a"}.Encode(),
			"no client":    protocol.LockBatchRequest{ConsumerGroup: "g"}.Encode(),
			"a wrong name": protocol.LockBatchRequest{ClientID: "a", ConsumerGroup: "../g"}.Encode(),
		} {
			for _, code := range []int32{41, 42} {
				if code == 42 && (what == "no group" || what == "no client") {
					continue // nobody holds a lock under these names, so there is nothing to release
				}
				if resp := a.call(leader, code, body); resp.Code != protocol.InvalidParameter && resp.Code != protocol.SystemError {
					t.Errorf("%s to %d: %d %q", what, code, resp.Code, resp.Remark)
				}
			}
		}
		foreign := protocol.LockBatchRequest{ClientID: "a", ConsumerGroup: "g", MQSet: []protocol.MessageQueue{{BrokerName: "another", Topic: "T"}}}
		if resp := a.call(leader, 41, foreign.Encode()); string(resp.Body) != `{"lockOKMQSet":[]}` {
			t.Errorf("a queue of another broker: %s", resp.Body)
		}
	})
}

func TestLocksOutliveTheLeader(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		a, b := newOrderly(g, "a"), newOrderly(g, "b")
		a.want(leader, "[0 1]", 0, 1)
		locked := time.Now()
		g.kill(leader)
		next := g.leader(leader)
		b.want(next, "[2]", 0, 1, 2)
		last := 3 - leader - next
		g.kill(last)
		g.pass(5 * time.Second) // there is no majority and so no leader
		if resp := a.call(next, 41, a.body(0)); resp.Code != protocol.ServiceNotAvailable {
			t.Errorf("without a majority: %d %q", resp.Code, resp.Remark)
		}
		g.start(last)
		next = g.leader(leader)
		g.pass(time.Until(locked.Add(40 * time.Second)))
		a.want(next, "[0]", 0)
		g.pass(30 * time.Second) // group time stood still while there was no leader
		b.want(next, "[1]", 0, 1)
	})
}

// TestWhenAQueueIsFree: a queue goes to another client when the one that had it does not count on it any more, neither earlier nor much later.
func TestWhenAQueueIsFree(t *testing.T) {
	for _, tt := range []struct {
		name    string
		members int
		does    func(g *testGroup, a *orderly, leader int) // a second after its lock
		after   time.Duration                              // its lock another client gets it; 0: not within LockLease
	}{
		{"dies", 1, func(_ *testGroup, a *orderly, _ int) { _ = a.client.Close() }, rebalance.LockGrace},
		{"falls silent", 1, func(*testGroup, *orderly, int) {}, rebalance.LockLease},
		{"unlocks", 1, func(_ *testGroup, a *orderly, leader int) { a.call(leader, 42, a.body(0)) }, time.Second},
		{"unregisters", 1, func(_ *testGroup, a *orderly, leader int) {
			a.ask(leader, &remoting.Command{Code: 35, Version: 401, Ext: fields("clientID", "a", "consumerGroup", "g")})
		}, time.Second},
		{"unregisters from another group", 1, func(_ *testGroup, a *orderly, leader int) {
			a.ask(leader, &remoting.Command{Code: 35, Version: 401, Ext: fields("clientID", "a", "consumerGroup", "h")})
		}, rebalance.LockLease},
		// A Java client closes its connection when any request has timed out, opens another one, and renews what it has every 20 s.
		{"opens another connection", 1, func(g *testGroup, a *orderly, leader int) {
			a.client.CloseAddr(g.members[leader].addr())
			go a.renew(leader)
		}, 0},
		{"goes on through a follower", 3, func(g *testGroup, a *orderly, leader int) {
			a.client.CloseAddr(g.members[leader].addr())
			go a.renew((leader + 1) % 3)
		}, 0},
		{"has another connection", 1, func(g *testGroup, a *orderly, leader int) {
			other := newOrderly(g, "a")
			other.want(leader, "[1]", 1)
			go other.renew(leader)
			_ = a.client.Close()
		}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newTestGroup(t, tt.members, nil)
				leader := g.leader()
				g.send(leader, "T", 0, "", "x", protocol.Success)
				a, b := newOrderly(g, "a"), newOrderly(g, "b")
				a.want(leader, "[0]", 0)
				locked := time.Now()
				g.pass(time.Second)
				tt.does(g, a, leader)
				b.getsIt(leader, locked, tt.after)
			})
		})
	}
}

// When it is the disk that takes longer than that second, the client lives, and consumes what it has locked.
func TestAClientThatWaitedInVainKeepsItsLocks(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "x", protocol.Success)
		a, b := newOrderly(g, "a"), newOrderly(g, "b")
		a.want(0, "[0]", 0)
		var slow atomic.Bool
		slow.Store(true)
		g.members[0].fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpSync && slow.Load() {
				g.pass(2 * time.Second)
			}
			return nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := a.client.Invoke(ctx, g.members[0].addr(), &remoting.Command{Code: 41, Version: 401, Body: a.body(0)}); err == nil {
			t.Error("the renewal was answered in time")
		}
		a.client.CloseAddr(g.members[0].addr())
		slow.Store(false)
		g.pass(5 * time.Second)
		b.want(0, "[]", 0)
		a.want(0, "[0]", 0)
	})
}

// An orderly client sends on to the retry topic only what it gives up: it becomes a dead letter.
func TestWhatAnOrderlyGroupGivesUpIsADeadLetter(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "x", protocol.Success)
		g.call(0, 34, nil, consumerHeartbeat("a", "g", "T"))
		g.send(0, "%RETRY%g", 0, "", "retried", protocol.Success)
		newOrderly(g, "a").want(0, "[0]", 0)
		g.send(0, "%RETRY%g", 0, "", "given up", protocol.Success)
		if dead := g.drain(0, "%DLQ%g", 0); len(dead) != 1 || string(dead[0].Body) != "given up" {
			t.Errorf("dead letters %v", dead)
		}
	})
}

// TestAClientThatComesBackOftenIsWatchedOnce: behind a balancer each connection may be to another member.
func TestAClientThatComesBackOftenIsWatchedOnce(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		follower := (leader + 1) % 3
		a, c := newOrderly(g, "a"), attach(g, "a")
		renew := func() {
			if got := a.lock(follower, 0); got != "[0]" {
				t.Fatalf("it gets %s", got)
			}
		}
		for range 50 {
			c.beat(follower)
			renew()
			c.conn.CloseAddr(g.members[follower].addr())
			g.pass(100 * time.Millisecond)
		}
		c.beat(follower)
		checks := g.members[leader].broker.member.Load().locks.CountLeaseChecks()
		for range 6 {
			renew()
			g.pass(20 * time.Second)
		}
		if looks := checks.Load(); looks > 10 {
			t.Errorf("%d looks at its locks in two minutes", looks)
		}
	})
}
