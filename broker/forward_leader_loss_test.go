package broker

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/admin/msgtrace"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A process that dies closes its sockets one after the other, and the word of it takes longer to one follower than to
// the other. The groups of this file live in bubbles of testing/synctest.

// noTimers is less than Raft's timers need to replace a leader.
const noTimers = 400 * time.Millisecond

// busyProducer has sent under all names of the group, so that the followers' streams to the leader are open. Its next
// send begins under name number first.
func busyProducer(g *testGroup, first int) *stockProducer {
	p := newStockProducer(g, "T")
	for i := range p.queues {
		if err := p.send(fmt.Sprint("before ", i)); err != nil {
			g.t.Fatal(err)
		}
	}
	p.next = first * len(p.queues) / 3
	return p
}

// copies counts the messages of T that have a body.
func (g *testGroup) copies(i int, body string) (n int) {
	for queue := range 4 {
		for _, m := range g.drain(i, "T", queue) {
			if string(m.Body) == body {
				n++
			}
		}
	}
	return n
}

// A send that meets the end of the leader gets through with three attempts, under whichever name it begins, and with a
// de-duplication window is stored once.
func TestASendOutlivesItsLeader(t *testing.T) {
	race.SkipLong(t)
	for fault, ends := range map[string]func(g *testGroup, leader int){
		"killed":    func(g *testGroup, leader int) { g.kill(leader) },
		"restarted": func(g *testGroup, leader int) { g.kill(leader); g.start(leader) },
		"an fsync fails": func(g *testGroup, leader int) {
			m := g.members[leader]
			m.fs.FailNth(0, func(op vfs.Op) bool { return op.Kind == vfs.OpSync && strings.Contains(op.Path, "/commitlog/") }, syscall.EIO)
			m.cancel = nil
			_, _ = g.try(leader, protocol.CodeSendMessageV2, sendFields("T", 0, unique("fatal")), []byte("fatal"))
			<-m.done
			m.host.Kill()
		},
	} {
		for name := range 3 {
			for late := 1; late <= 2; late++ {
				for _, after := range []time.Duration{0, 1500 * time.Microsecond} { // before the leader has it, and before it has answered
					t.Run(fmt.Sprintf("%s after %v, name %d, follower %d hears late", fault, after, name, late), func(t *testing.T) {
						withDoors(t, func(g *testGroup, leader int) {
							p := busyProducer(g, name)
							g.withWindow(leader, "1m")
							g.net.SetLatency(g.members[leader].name, g.members[(leader+late)%3].name, 6*time.Millisecond)
							g.net.SetLatency(g.members[leader].name, g.members[(leader+3-late)%3].name, time.Millisecond)
							var faults sync.WaitGroup
							faults.Go(func() { g.pass(after); ends(g, leader) })
							began := time.Now()
							if err := p.send("m"); err != nil || time.Since(began) > noTimers {
								t.Errorf("three attempts have ended after %v: %v", time.Since(began), err)
							}
							faults.Wait()
							if n := g.copies(g.leader(), "m"); n != 1 {
								t.Errorf("stored %d times", n)
							}
						})
					})
				}
			}
		}
	}
}

// The follower that hears of the death first cannot win, and its request for a vote makes the other one forget its
// leader. That one stands all the same.
func TestTheLongerLogHearsOfTheDeathLate(t *testing.T) {
	for late := 1; late <= 2; late++ {
		for _, lag := range []time.Duration{0, 5 * time.Millisecond, 80 * time.Millisecond} {
			t.Run(fmt.Sprintf("follower %d, by %v", late, lag), func(t *testing.T) {
				withDoors(t, func(g *testGroup, leader int) {
					busyProducer(g, 0)
					g.alike()
					longer, shorter := (leader+late)%3, (leader+3-late)%3
					g.net.SetLatency(g.members[leader].name, g.members[shorter].name, 20*time.Millisecond)
					single(unique("A"), "only one follower has it").at(g, leader)
					g.net.SetLatency(g.members[leader].name, g.members[shorter].name, time.Millisecond)
					g.net.SetLatency(g.members[leader].name, g.members[longer].name, time.Millisecond+lag)
					g.kill(leader)
					killed := time.Now()
					if next := g.leader(leader); next != longer || time.Since(killed) > noTimers {
						t.Errorf("member %d leads after %v, want %d", next, time.Since(killed), longer)
					}
					if cause := g.members[longer].broker.Node().Succession().Cause; cause != raftlog.CauseDeath {
						t.Errorf("the cause of the election is %q", cause)
					}
				})
			})
		}
	}
}

// A send whose stream to the leader breaks is not sent again. Its client hears that the outcome is unknown as soon as
// another attempt is worth it, and soon in any case.
func TestWhenAnUnknownOutcomeIsTold(t *testing.T) {
	for name, tt := range map[string]struct {
		breaks  func(g *testGroup, leader, follower int)
		another bool // leads when the answer comes
	}{
		"the leader dies": {func(g *testGroup, leader, _ int) { g.kill(leader) }, true},
		"the leader goes on": {func(g *testGroup, leader, follower int) {
			g.net.Reset(g.members[leader].name, g.members[follower].name)
		}, false},
		"no majority is left": {func(g *testGroup, leader, follower int) {
			g.kill(3 - leader - follower)
			g.kill(leader)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			withDoors(t, func(g *testGroup, leader int) {
				follower := (leader + 1) % 3
				single(unique("0"), "the stream is open").at(g, follower)
				g.net.SetLatency(g.members[leader].name, g.members[follower].name, 2*time.Millisecond)
				var breaker sync.WaitGroup
				breaker.Go(func() { g.pass(time.Millisecond); tt.breaks(g, leader, follower) })
				began := time.Now()
				resp := g.call(follower, protocol.CodeSendMessageV2, sendFields("T", 1, unique("A")), []byte("x"))
				took, leads := time.Since(began), g.members[follower].broker.roles.Load().Leader
				breaker.Wait()
				if resp.Code != protocol.SystemError || !strings.Contains(resp.Remark, "did not answer") {
					t.Errorf("answered %d %q", resp.Code, resp.Remark)
				}
				if another := leads != "" && !strings.HasPrefix(string(leads), g.members[leader].name); another != tt.another {
					t.Errorf("answered while %q leads", leads)
				}
				if most := rpc.SuccessorWait + 2*rpc.GateRetry; took > most || (tt.another && took >= rpc.SuccessorWait) {
					t.Errorf("answered after %v", took)
				}
			})
		})
	}
}

// Stock consumers take an error for an answer (broker/internal/rpc/workarounds.go), so their questions go to the next
// leader.
func TestAConsumersQuestionOutlivesItsLeader(t *testing.T) {
	questions := map[int32]protocol.Fields{
		protocol.CodeQueryConsumerOffset:        fields("consumerGroup", "g", "topic", "T", "queueId", 0),
		protocol.CodeGetConsumerListByGroup:     fields("consumerGroup", "g"),
		protocol.CodeGetMaxOffset:               fields("topic", "T", "queueId", 0),
		protocol.CodeSearchOffsetByTimestamp:    fields("topic", "T", "queueId", 0, "timestamp", 1),
		protocol.CodeGetTopicConfig:             fields("topic", "T"),
		protocol.CodeGetSubscriptionGroupConfig: fields("group", "g"),
		msgtrace.CodeFindCopies:                 nil,
		msgsearch.CodeSearch:                    fields("topic", "T"),
	}
	bodies := map[int32][]byte{msgsearch.CodeSearch: []byte(`{}`), msgtrace.CodeFindCopies: []byte(`{"key":"k"}`)}
	for code, ext := range questions {
		t.Run(fmt.Sprint("request ", code), func(t *testing.T) {
			withDoors(t, func(g *testGroup, leader int) {
				busyProducer(g, 0)
				for i := range 3 {
					g.call(i, protocol.CodeHeartBeat, nil, consumerHeartbeat("c", "g", "T"))
				}
				g.commit(leader, 1, protocol.Success)
				follower := (leader + 1) % 3
				want := g.call(follower, code, ext, bodies[code])
				g.net.SetLatency(g.members[leader].name, g.members[follower].name, time.Millisecond)
				g.kill(leader)
				if got := g.call(follower, code, ext, bodies[code]); got.Code != protocol.Success || !slices.Equal(got.Ext, want.Ext) ||
					string(got.Body) != string(want.Body) {
					t.Errorf("answered %d %q %v %s, before %v %s", got.Code, got.Remark, got.Ext, got.Body, want.Ext, want.Body)
				}
			})
		})
	}
	one(t, nil, func(t *testing.T, g *testGroup) {
		for code, rule := range startingRules() {
			r := rpc.Request{Rule: rule}
			if _, listed := questions[code]; r.IsRepeatable() && !r.IsLongPoll() && !listed {
				t.Errorf("request %d is repeated at the next leader: it belongs in this test, if it changes nothing", code)
			}
		}
	})
}
