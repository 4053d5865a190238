package broker

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// beginnings runs a test with one member at the feature level that notes where groups begin, and a topic T of two
// queues.
func beginnings(t *testing.T, test func(t *testing.T, g *testGroup)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 1, func(o *Options) { o.HotBytes = 1 })
		g.leader()
		g.eventually("the feature level", func() bool { return g.members[0].broker.State().FeatureLevel() == state.Level() })
		g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("T", 2, 2, 6))
		test(t, g)
	})
}

// TestATopicThatIsMadeAnewIsNew: a group that comes to a topic soon after it was made gets all of it, whether there was
// one of that name before or not.
func TestATopicThatIsMadeAnewIsNew(t *testing.T) {
	for name, comes := range map[string]func(g *testGroup){
		"with a heartbeat": func(g *testGroup) { g.subscribe("c", "g", "T", "CONSUME_FROM_LAST_OFFSET") },
		"without one":      func(*testGroup) {},
	} {
		for deletions := range 3 {
			t.Run(fmt.Sprint(name, " after deletions ", deletions), func(t *testing.T) {
				beginnings(t, func(t *testing.T, g *testGroup) {
					for range deletions {
						for range 3 {
							g.send(0, "T", 0, "", "old", protocol.Success)
						}
						g.administer(0, protocol.CodeDeleteTopicInBroker, fields("topic", "T"))
						g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("T", 2, 2, 6))
					}
					first := number(t, g.send(0, "T", 0, "", "new", protocol.Success), "queueOffset")
					g.pass(time.Second)
					comes(g)
					g.send(0, "T", 0, "", "newer", protocol.Success)
					if at := g.startOf(0, "g", "T", 0, false); at != first {
						t.Errorf("the group begins at %d, the topic at %d", at, first)
					}
				})
			})
		}
	}
}

// TestPullClientsDecideWhereTheyBegin: who takes queues of his own choice names no topic in his heartbeats. That he has
// read one queue says nothing of where he begins in another.
func TestPullClientsDecideWhereTheyBegin(t *testing.T) {
	for _, kind := range []string{"CONSUME_ACTIVELY", "CONSUME_PASSIVELY"} {
		t.Run(kind, func(t *testing.T) {
			beginnings(t, func(t *testing.T, g *testGroup) {
				for queue := range 2 {
					g.send(0, "T", queue, "", "old", protocol.Success)
				}
				g.pass((offsets.NewQueueAge + 1000) * time.Millisecond)
				g.send(0, "others", 0, "", "now", protocol.Success)
				h := protocol.HeartbeatData{ClientID: "c",
					ConsumerDataSet: []protocol.ConsumerData{{GroupName: "g", ConsumeType: kind, MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_LAST_OFFSET"}}}
				g.call(0, 34, nil, h.Encode())
				g.commit(0, 1, protocol.Success)
				if resp := g.call(0, 14, fields("consumerGroup", "g", "topic", "T", "queueId", 1), nil); resp.Code != protocol.QueryNotFound {
					t.Errorf("a queue that the group never read: %d %v, want %d", resp.Code, resp.Ext, protocol.QueryNotFound)
				}
			})
		})
	}
}

// TestBeginningsHoldUpNobody: where a new group begins is looked up in the log, on a disk which turns. The requests of
// others that need no disk are answered as if it did not.
func TestBeginningsHoldUpNobody(t *testing.T) {
	const queues = 64
	for name, ask := range map[string]func(n int) *remoting.Command{
		"heartbeats": func(n int) *remoting.Command {
			return &remoting.Command{Code: 34, Version: 401, Body: heartbeatFrom("c", fmt.Sprint("new", n), "T", "CONSUME_FROM_LAST_OFFSET")}
		},
		"offsets that are not there": func(n int) *remoting.Command {
			return &remoting.Command{Code: 14, Version: 401, Ext: fields("consumerGroup", "none", "topic", "T", "queueId", n%queues)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newTestGroup(t, 1, func(o *Options) { o.HotBytes, o.Raft.TailCacheBytes = 1, 1 })
				g.leader()
				g.eventually("the feature level", func() bool { return g.members[0].broker.State().FeatureLevel() == state.Level() })
				g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("T", queues, queues, 6))
				for queue := range queues {
					g.send(0, "T", queue, "", "x", protocol.Success)
				}
				g.call(0, 34, nil, consumerHeartbeat("c", "g", "T"))
				g.commit(0, 1, protocol.Success)
				defer readHook(g.members[0].fs, func() { time.Sleep(8 * time.Millisecond) })()
				client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("another").Dial})
				defer client.Close()
				var asked sync.WaitGroup
				for n := range 100 {
					asked.Add(1)
					client.Go(g.members[0].addr(), ask(n), time.Minute, func(resp *remoting.Command, err error) {
						defer asked.Done()
						if err != nil || resp.Code != protocol.Success {
							t.Errorf("request %d: %+v, %v", n, resp, err)
						}
					})
				}
				for range 5 {
					g.pass(10 * time.Millisecond)
					began := time.Now()
					g.call(0, 14, fields("consumerGroup", "g", "topic", "T", "queueId", 0), nil)
					if took := time.Since(began); took > 100*time.Millisecond {
						t.Errorf("an offset took another client %v", took)
					}
				}
				asked.Wait()
			})
		})
	}
}

// TestANewGroupIsNotedByWhoLeadsNext: a new group's first heartbeat reached only followers, which make no groups. The
// one that leads next knows where the group begins, before and without another heartbeat.
func TestANewGroupIsNotedByWhoLeadsNext(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.administer(leader, protocol.CodeUpdateAndCreateTopic, topicFields("T", 1, 1, 6))
		for i := range g.members {
			if i != leader {
				g.call(i, 34, nil, heartbeatFrom("c", "g", "T", "CONSUME_FROM_LAST_OFFSET"))
			}
		}
		g.kill(leader)
		next := g.leader(leader)
		g.eventually("the subscription", func() bool { return g.members[next].broker.State().Subscribed("g", "T") })
	})
}

// TestSubscriptionsThatAHeartbeatLeavesOut are noted, too: the group was deleted with its offsets while its clients
// went on.
func TestSubscriptionsThatAHeartbeatLeavesOut(t *testing.T) {
	beginnings(t, func(t *testing.T, g *testGroup) {
		h := subscribed("g", 1, "T")
		h.ClientID, h.HeartbeatFingerprint = "c", 7
		g.call(0, 34, nil, h.Encode())
		g.administer(0, protocol.CodeDeleteSubscriptionGroup, fields("groupName", "g", "cleanOffset", true))
		if g.members[0].broker.State().Subscribed("g", "T") {
			t.Fatal("the group is not deleted")
		}
		h.WithoutSub, h.ConsumerDataSet[0].SubscriptionDataSet = true, nil
		g.call(0, 34, nil, h.Encode())
		if !g.members[0].broker.State().Subscribed("g", "T") {
			t.Error("the group is not subscribed")
		}
	})
}

// TestAClientThatLeavesDuringItsHeartbeat is not taken for a consumer afterwards: its queues would wait for it for two
// minutes.
func TestAClientThatLeavesDuringItsHeartbeat(t *testing.T) {
	beginnings(t, func(t *testing.T, g *testGroup) {
		defer g.members[0].fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpSync {
				g.pass(50 * time.Millisecond)
			}
			return nil
		})()
		beaten := make(chan struct{})
		go func() {
			defer close(beaten)
			g.call(0, 34, nil, consumerHeartbeat("c", "g", "T"))
		}()
		g.pass(10 * time.Millisecond)
		g.call(0, 35, fields("clientID", "c", "consumerGroup", "g"), nil)
		<-beaten
		if ids, _ := g.members[0].broker.member.Load().clients.Consumers.ConsumerIDs("g", func(*clients.Client) bool { return false }); len(ids) > 0 {
			t.Errorf("consumers after the last one left: %v", ids)
		}
	})
}

// TestAHeartbeatDuringAHiccup: a leader that has not heard from its followers for a moment answers no heartbeat before
// it has noted where the groups begin.
func TestAHeartbeatDuringAHiccup(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.administer(leader, protocol.CodeUpdateAndCreateTopic, topicFields("T", 1, 1, 6))
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "other"))
		m := g.members[leader].broker.member.Load()
		for i := range g.members {
			if i != leader {
				g.net.Cut(g.members[leader].name, g.members[i].name)
			}
		}
		for m.self.HasLease() {
			g.pass(time.Millisecond)
		}
		if !m.roles.Load().Ready {
			t.Fatal("the leader gave up")
		}
		answered := make(chan *remoting.Command, 1)
		go func() { answered <- g.call(leader, 34, nil, heartbeatFrom("c", "g", "T", "CONSUME_FROM_LAST_OFFSET")) }()
		g.pass(time.Millisecond)
		g.net.HealAll()
		if resp := <-answered; resp.Code == protocol.Success && m.roles.Load().Ready && !m.State.Subscribed("g", "T") {
			t.Error("the heartbeat is answered and the group not subscribed")
		}
	})
}

// TestProgressOnATopicThatIsMadeAnew: a group that has read all is not behind on queues that begin above 0.
func TestProgressOnATopicThatIsMadeAnew(t *testing.T) {
	beginnings(t, func(t *testing.T, g *testGroup) {
		g.subscribe("c", "g", "T", "CONSUME_FROM_LAST_OFFSET")
		for range 5 {
			g.send(0, "T", 0, "", "old", protocol.Success)
		}
		g.administer(0, protocol.CodeDeleteTopicInBroker, fields("topic", "T"))
		g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("T", 4, 4, 6))
		var stats protocol.ConsumeStats
		if err := stats.Decode(g.administer(0, 208, fields("consumerGroup", "g", "topic", "T")).Body); err != nil || len(stats.OffsetTable) != 4 {
			t.Fatalf("%+v, %v", stats, err)
		}
		for queue, at := range stats.OffsetTable {
			if at.BrokerOffset != at.ConsumerOffset {
				t.Errorf("queue %d ends at %d, the group is at %d", queue.QueueID, at.BrokerOffset, at.ConsumerOffset)
			}
		}
	})
}

// A consumer group that is stopped while its topic is extended to this broker group gets all of the topic's messages
// here, however late it returns.
func TestSubscribersOfAnExtendedTopicStartAtItsFirstMessage(t *testing.T) {
	beginnings(t, func(t *testing.T, g *testGroup) {
		extend := func(body string) int32 {
			return g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("extended", 1, 1, 6).Set(protocol.SubscribersField, "true"), []byte(body)...).Code
		}
		for _, bad := range []string{"[", `{"groupList":["no good"]}`} {
			if extend(bad) == protocol.Success || g.members[0].broker.State().Topic("extended") != nil {
				t.Errorf("the body %s was accepted", bad)
			}
		}
		if code := extend(`{"groupList":["stopped"]}`); code != protocol.Success {
			t.Fatalf("code %d", code)
		}
		g.send(0, "extended", 0, "", "old", protocol.Success)
		g.pass((offsets.NewQueueAge + 1000) * time.Millisecond)
		g.send(0, "extended", 0, "", "new", protocol.Success)
		for group, want := range map[string]int64{"stopped": 0, "newcomer": 2} {
			g.subscribe("client-of-"+group, group, "extended", "CONSUME_FROM_LAST_OFFSET")
			if at := g.startOf(0, group, "extended", 0, false); int64(at) != want {
				t.Errorf("%s begins at %d, want %d", group, at, want)
			}
		}
		resp := g.administer(0, protocol.CodeQueryTopicConsumeByWho, fields("topic", "extended", protocol.SubscribersField, "true"))
		if string(resp.Body) != `{"groupList":["newcomer","stopped"]}` {
			t.Errorf("subscribers: %s", resp.Body)
		}
	})
}
