package broker

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// A NameServer must not take a member out of the routes between two heartbeats.
func TestRegistrationOutlivesItsHeartbeats(t *testing.T) {
	for interval, want := range map[time.Duration]int64{time.Second: 10_000, 15 * time.Second: 60_000} {
		one(t, func(o *Options) { o.HeartbeatInterval = interval }, func(t *testing.T, g *testGroup) {
			g.pass(time.Minute)
			g.names.mu.Lock()
			defer g.names.mu.Unlock()
			if g.names.ends != want {
				t.Errorf("a heartbeat each %v, and the registration ends after %d ms, want %d", interval, g.names.ends, want)
			}
		})
	}
}

// TestNameServersAreToldWhenTheProcessIsAwake: at the moments of tickers and of the leader's heartbeats.
func TestNameServersAreToldWhenTheProcessIsAwake(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, _ int) {
		g.pass(3 * time.Second)
		g.names.mu.Lock()
		g.names.came = nil
		g.names.mu.Unlock()
		g.pass(10 * time.Second)
		g.names.mu.Lock()
		defer g.names.mu.Unlock()
		if n := len(g.names.came); n < 3*9 || n > 3*11 {
			t.Errorf("%d heartbeats of three members in ten seconds", n)
		}
		for _, at := range g.names.came {
			if late := at.Sub(at.Truncate(time.Second)); late > 10*time.Millisecond {
				t.Errorf("a heartbeat %v after a whole second", late)
			}
		}
	})
}

// mutedConn loses what is written once muted is set, as a network does that drops packets without a word.
type mutedConn struct {
	net.Conn
	muted *atomic.Bool
}

func (c mutedConn) Write(b []byte) (int, error) {
	if c.muted.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestANameServerThatWasCutOffIsDialledAnew(t *testing.T) {
	var muted atomic.Bool
	one(t, func(o *Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			if err != nil || muted.Load() {
				return conn, err // the network is whole again, for new connections
			}
			return mutedConn{conn, &muted}, nil
		}
	}, func(t *testing.T, g *testGroup) {
		muted.Store(true)
		if resp := g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("new", 1, 1, 6)); resp.Code != protocol.Success {
			t.Fatal(resp.Code, resp.Remark)
		}
		g.pass(15 * time.Second)
		g.names.mu.Lock()
		defer g.names.mu.Unlock()
		if _, ok := g.names.all["new"]; !ok {
			t.Errorf("after 15 s the NameServer knows %v", g.names.all)
		}
	})
}
