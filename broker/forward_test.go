package broker

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestTheStreamOutlivesEveryRequest: a request at each limit of the wire comes to a follower while others are on their
// way to the leader. The others get their answers, nothing is stored twice, and the odd one is told what is wrong with
// it.
func TestTheStreamOutlivesEveryRequest(t *testing.T) {
	full := func(f protocol.Fields) protocol.Fields {
		for i := len(f); i < 256; i++ {
			f = append(f, protocol.Field{Key: fmt.Sprint("x", i), Value: "y"})
		}
		return f
	}
	odd := map[string]*remoting.Command{
		"a version beyond 16 bits":       {Version: 100_000, Ext: sendFields("T", 1, "")},
		"a header with all fields taken": {Version: 401, Ext: full(sendFields("T", 1, ""))},
		"a header of the largest size":   {Version: 401, Ext: sendFields("T", 1, "", "x", strings.Repeat("x", 1<<20-size(t, sendFields("T", 1, "", "x", ""))))},
		"a frame of the largest size":    {Version: 401, Ext: sendFields("T", 1, ""), Body: bytes.Repeat([]byte("x"), 16<<20-8-size(t, sendFields("T", 1, "")))},
	}
	three(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		g.send(follower, "T", 0, "", "x", protocol.Success)
		g.members[leader].fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpSync {
				time.Sleep(5 * time.Millisecond) // so that something is under way
			}
			return nil
		})
		client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("odd").Dial})
		defer client.Close()
		sent := 1
		for name, ask := range odd {
			ask.Code, ask.Language, ask.Serialize = protocol.CodeSendMessageV2, protocol.Java, remoting.RocketMQ
			if ask.Version > 1<<15 {
				ask.Serialize = remoting.JSON
			}
			if ask.Body == nil {
				ask.Body = []byte("x")
			}
			var others sync.WaitGroup
			for range 100 {
				sent++
				others.Go(func() {
					if resp, err := g.try(follower, protocol.CodeSendMessageV2, sendFields("T", 0, ""), []byte("x")); err != nil || resp.Code != protocol.Success {
						t.Errorf("%s: another client's send: %+v %v", name, resp, err)
					}
				})
			}
			time.Sleep(2 * time.Millisecond)
			oneway := *ask
			if err := client.Oneway(t.Context(), g.members[follower].addr(), &oneway); err != nil {
				t.Errorf("%s, one way: %v", name, err)
			}
			resp, err := client.Invoke(t.Context(), g.members[follower].addr(), ask)
			if err != nil || resp.Code != protocol.ServiceNotAvailable || !strings.Contains(resp.Remark, "cannot be forwarded") {
				t.Errorf("%s is answered %+v %v", name, resp, err)
			}
			others.Wait()
		}
		if stored := number(t, g.call(leader, 30, fields("topic", "T", "queueId", 0), nil), "offset"); stored != int64(sent) {
			t.Errorf("%d messages stored, %d sent", stored, sent)
		}
	})
}

// size is that of a binary header with these fields.
func size(t *testing.T, ext protocol.Fields) int {
	frame, err := remoting.AppendFrame(nil, &remoting.Command{Serialize: remoting.RocketMQ, Ext: ext})
	if err != nil {
		t.Fatal(err)
	}
	return len(frame) - 8
}

// TestAFollowerThatStopsHandsOnAllItTook: what wants no answer is still on its way to the leader when everything else
// is done.
func TestAFollowerThatStopsHandsOnAllItTook(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		const sends = 500
		follower := (leader + 1) % 3
		g.send(follower, "T", 0, "", "streams are open", protocol.Success)
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		before := g.stored(leader)
		g.net.SetRate(g.members[follower].name, g.members[leader].name, 8<<20)
		for n := range sends {
			properties := ""
			if n%2 > 0 {
				properties = unique(fmt.Sprint(n))
			}
			g.oneway(follower, protocol.CodeSendMessageV2, sendFields("T", 0, properties), make([]byte, 4<<10))
		}
		g.oneway(follower, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 1), nil)
		g.stop(follower)
		g.pass(time.Second)
		if n := g.stored(leader) - before; n != sends {
			t.Errorf("%d messages of %d", n, sends)
		}
		if at, _, _ := g.members[leader].broker.State().ConsumerOffset("g", "T", 0); at != 1 {
			t.Errorf("offset %d", at)
		}
	})
}

// TestWhatWantsNoAnswerFollowsTheLeader: it is on its way to the leader while another member takes over.
func TestWhatWantsNoAnswerFollowsTheLeader(t *testing.T) {
	for name, ends := range map[string]func(g *testGroup, leader int){
		"the leader goes on as a follower": func(g *testGroup, leader int) { g.handOver(leader, (leader+1)%3) },
		"the leader stops":                 (*testGroup).stop,
	} {
		for beyond := range 2 {
			t.Run(fmt.Sprint(name, ", through member ", beyond+1, " beyond it"), func(t *testing.T) {
				three(t, func(t *testing.T, g *testGroup, leader int) {
					const sends = 200
					for i := range 3 {
						g.send(i, "T", 0, "", "streams are open", protocol.Success)
						g.net.SetLatency(g.members[i].name, g.members[(i+1)%3].name, 5*time.Millisecond)
					}
					g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
					g.pass(time.Second)
					before := g.stored(leader)
					time.AfterFunc(20*time.Millisecond, func() { ends(g, leader) })
					for n := range sends {
						g.oneway((leader+1+beyond)%3, protocol.CodeSendMessageV2, sendFields("T", 0, ""), []byte("x"))
						g.oneway((leader+1+beyond)%3, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", n+1), nil)
						g.pass(time.Millisecond)
					}
					g.pass(time.Second)
					next := g.leader()
					if n := g.stored(next) - before; n != sends {
						t.Errorf("%d messages of %d", n, sends)
					}
					if at, _, _ := g.members[next].broker.State().ConsumerOffset("g", "T", 0); at != sends {
						t.Errorf("offset %d", at)
					}
				})
			})
		}
	}
}
