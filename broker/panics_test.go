package broker

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// panics are the rules of a handler that panics, but for what other members ask.
type panics struct{ rpc.Handler }

func (p panics) Rules() []rpc.Rule {
	rows := p.Handler.Rules()
	for i := range rows {
		if rows[i].Class != protocol.Peer {
			rows[i].Handle = func(*rpc.Request) error { panic("a fault in a handler") }
		}
	}
	return rows
}

// Lead keeps the handler's leader task, because admin requests reach their handlers only after a sync with the catalog.
func (p panics) Lead(ctx context.Context) {
	if task, ok := p.Handler.(rpc.LeaderTask); ok {
		task.Lead(ctx)
	}
}

// panicking makes every handler panic of the members that start during the test.
func panicking(t *testing.T) {
	whole := features
	t.Cleanup(func() { features = whole })
	features = nil
	for _, f := range whole {
		features = append(features, feature{rules: f.rules, handlers: func(m *member) (all []rpc.Handler) {
			for _, h := range f.handlers(m) {
				all = append(all, panics{h})
			}
			return all
		}})
	}
}

// TestAPanicEndsOneRequest: each request code meets a handler that panics: on the leader, on a follower or behind it,
// and after it has waited. It is answered, and the process goes on.
func TestAPanicEndsOneRequest(t *testing.T) {
	everyCode := func(t *testing.T, g *testGroup, i int) {
		client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("127.0.0.1").Dial}) // admin requests come from here, too
		defer client.Close()
		var asked sync.WaitGroup
		for _, r := range Requests() {
			asked.Go(func() {
				resp, err := client.Invoke(context.Background(), g.members[i].addr(), &remoting.Command{Code: r.Code, Language: protocol.Java, Version: 401})
				if err != nil || resp.Code != protocol.SystemError || !strings.Contains(resp.Remark, "internal error") {
					t.Errorf("request %d to member %d: %+v %v", r.Code, i, resp, err)
				}
			})
		}
		asked.Wait()
	}
	t.Run("at once", func(t *testing.T) {
		panicking(t)
		three(t, func(t *testing.T, g *testGroup, leader int) {
			for i := range g.members {
				everyCode(t, g, i)
			}
		})
	})
	t.Run("after a wait", func(t *testing.T) {
		panicking(t)
		synctest.Test(t, func(t *testing.T) {
			g := newTestGroup(t, 1, nil)
			everyCode(t, g, 0) // it is starting, so all of them wait in the gate
		})
	})
}

// TestAPanicOfACompletionEndsOneRequest: requests are answered by the goroutines that applied their entry, or got an
// answer from elsewhere.
func TestAPanicOfACompletionEndsOneRequest(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "x", protocol.Success)
		counts := g.members[0].broker.member.Load().metrics
		latency := counts.PutLatency
		counts.PutLatency = nil // the completion of a send observes it
		if resp := g.call(0, protocol.CodeSendMessageV2, sendFields("T", 0, ""), []byte("x")); resp.Code != protocol.SystemError {
			t.Errorf("answered %d %q", resp.Code, resp.Remark)
		}
		counts.PutLatency = latency
		g.pass(time.Second)
		g.send(0, "T", 0, "", "x", protocol.Success)
	})
}
