package raftlog

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// countingConn counts writes.
type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

// TestAnIdleLeaderRepeatsItselfRarely: with nothing new, ten heartbeats a second go to each follower, and next to
// nothing else.
func TestAnIdleLeaderRepeatsItselfRarely(t *testing.T) {
	var requests atomic.Int64
	tune := func(o *Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			return countingConn{conn, &requests}, err
		}
	}
	bubbleOf(t, tune, func(t *testing.T, c *testCluster) {
		c.send(textRecord("the last"))
		c.pass(time.Second)
		before := requests.Load()
		c.pass(10 * time.Second)
		if n := requests.Load() - before; n < 2*10*10 || n > 2*(10*10+2) {
			t.Errorf("%d requests in ten seconds to two followers", n)
		}
	})
}

// TestAFollowerThatRestartsInAnIdleGroupAppliesAll: nothing is proposed that would tell it what is committed.
func TestAFollowerThatRestartsInAnIdleGroupAppliesAll(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		c.send(textRecord("the last"))
		last := c.leader().node.Status().AppliedIndex
		c.pass(time.Second)
		name := c.followers()[0].name
		c.kill(name)
		again := c.start(name)
		c.until("the restarted follower has applied all", 400*time.Millisecond, func() bool {
			return again.node.Status().AppliedIndex >= last
		})
	})
}

// TestAHandOverWaitsForTheNextLeader: raft asks again and again until the next leader has everything, and no time
// passes in a bubble while somebody spins.
func TestAHandOverWaitsForTheNextLeader(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		old, next := c.leader(), c.followers()[0]
		c.net.SetLatency(old.name, next.name, 20*time.Millisecond)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for ctx.Err() == nil {
				c.tryPropose(old, textRecord("on its way to the next leader")) // refused during the transfer
				c.pass(time.Millisecond)
			}
		}()
		c.pass(100 * time.Millisecond)
		if err := old.node.TransferLeadership(t.Context(), next.name); err != nil {
			t.Error(err)
		}
		stop()
		<-ended
	})
}

// heldConn asks before it writes.
type heldConn struct {
	net.Conn
	await func()
}

func (c heldConn) Write(b []byte) (int, error) {
	c.await()
	return c.Conn.Write(b)
}

// TestALeaderThatStepsDownFallsSilent: its heartbeats would keep the others from electing, although its pipelines rest
// when it steps down.
func TestALeaderThatStepsDownFallsSilent(t *testing.T) {
	var requests atomic.Int64
	var stuck atomic.Pointer[testNode] // the member that gets nothing out, as if its process stood still
	var free chan struct{}
	tune := func(o *Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			return heldConn{countingConn{conn, &requests}, func() {
				if tn := stuck.Load(); tn != nil && tn.name == o.Name {
					<-free
				}
			}}, err
		}
	}
	bubbleOf(t, tune, func(t *testing.T, c *testCluster) {
		free = make(chan struct{})
		c.pass(1200 * time.Millisecond) // the pipelines have just repeated themselves
		old := c.leader()
		stuck.Store(old)
		c.until("the leader steps down", time.Second, func() bool { return !old.node.engine.running().leads() })
		stuck.Store(nil)
		close(free)
		c.pass(3 * commitTimeout)
		before := requests.Load()
		c.pass(100 * time.Millisecond)
		if n := requests.Load() - before; n != 0 || c.leader() != nil {
			t.Errorf("%d requests in a group without a leader", n)
		}
	})
}

// TestHeartbeatsLeaveTogether: each wakes two processes. None comes so late that the group would take its leader for
// gone.
func TestHeartbeatsLeaveTogether(t *testing.T) {
	var mu sync.Mutex
	var moments []time.Time
	tune := func(o *Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			return heldConn{conn, func() {
				mu.Lock()
				defer mu.Unlock()
				if now := time.Now(); len(moments) == 0 || now.Sub(moments[len(moments)-1]) > time.Millisecond {
					moments = append(moments, now)
				}
			}}, err
		}
	}
	bubbleOf(t, tune, func(t *testing.T, c *testCluster) {
		c.pass(time.Second)
		mu.Lock()
		moments = nil
		mu.Unlock()
		c.pass(10 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		if n := len(moments); n < 100 || n > 105 {
			t.Errorf("members talk at %d moments in ten seconds", n)
		}
		for i, at := range moments[1:] {
			if pause := at.Sub(moments[i]); pause > 130*time.Millisecond {
				t.Errorf("the leader was silent for %v", pause)
			}
		}
	})
}

// TestAReadNeedNotWaitForTheNextHeartbeat: it has one sent.
func TestAReadNeedNotWaitForTheNextHeartbeat(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		leader := c.leader().node
		for i := range 100 {
			c.pass(time.Duration(i) * 3 * time.Millisecond)
			began := time.Now()
			if _, err := leader.Acknowledged(t.Context()); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took > 5*time.Millisecond {
				t.Errorf("an answer after %v", took)
			}
		}
	})
}

// TestReadsDoNotDialADeadMember: each read has heartbeats sent at once, and there may be thousands a second.
func TestReadsDoNotDialADeadMember(t *testing.T) {
	var dials atomic.Int64
	tune := func(o *Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			if err != nil {
				dials.Add(1)
			}
			return conn, err
		}
	}
	bubbleOf(t, tune, func(t *testing.T, c *testCluster) {
		leader := c.leader().node
		c.kill(c.followers()[0].name)
		c.pass(time.Second)
		before := dials.Load()
		for range 1000 {
			if _, err := leader.Acknowledged(t.Context()); err != nil {
				t.Fatal(err)
			}
			c.pass(time.Millisecond)
		}
		if n := dials.Load() - before; n > 50 {
			t.Errorf("%d dials in a second", n)
		}
	})
}
