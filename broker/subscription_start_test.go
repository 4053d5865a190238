package broker

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// startOf is where a client that is new to a queue begins: what the broker knows, else the end for the default, which
// it asks for next.
func (g *testGroup) startOf(i int, group, topic string, queue int, ownOnly bool) int64 {
	g.t.Helper()
	resp := g.call(i, 14, fields("consumerGroup", group, "topic", topic, "queueId", queue, "setZeroIfNotFound", !ownOnly), nil)
	if resp.Code == protocol.QueryNotFound {
		resp = g.call(i, 30, fields("topic", topic, "queueId", queue), nil)
	}
	return number(g.t, resp, "offset")
}

// subscribe is a heartbeat to every member, as clients send it.
func (g *testGroup) subscribe(client, group, topic, from string) {
	g.t.Helper()
	for i := range g.members {
		if resp, err := g.try(i, 34, nil, heartbeatFrom(client, group, topic, from)); err == nil && resp.Code != protocol.Success {
			g.t.Errorf("heartbeat to %d: %d %s", i, resp.Code, resp.Remark)
		}
	}
}

func heartbeatFrom(client, group, topic, from string) []byte {
	return protocol.HeartbeatData{ClientID: client, ConsumerDataSet: []protocol.ConsumerData{{
		GroupName: group, ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: from,
		SubscriptionDataSet: []protocol.SubscriptionData{{Topic: topic, SubString: "*", ExpressionType: "TAG", SubVersion: 1}},
	}}}.Encode()
}

// TestSubscribedBeforeSoDelivered subscribes groups, lets things happen to their topics while nobody of them is there,
// and looks where they begin.
func TestSubscribedBeforeSoDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, func(o *Options) { o.HotBytes = 1 })
		leader := g.leader()
		put := func(topic string, queues int) {
			g.administer(leader, protocol.CodeUpdateAndCreateTopic, fields("topic", topic, "readQueueNums", queues, "writeQueueNums", queues, "perm", 6))
		}
		remove := func(topic string) { g.administer(leader, protocol.CodeDeleteTopicInBroker, fields("topic", topic)) }
		nothing := func(string) {}
		cases := map[string]struct{ before, after func(topic string) }{ // the subscription
			"others-send":          {nothing, nothing},
			"queues-are-added":     {nothing, func(topic string) { put(topic, 4) }},
			"topic-is-made-anew":   {nothing, func(topic string) { remove(topic); put(topic, 4) }},
			"topic-is-made-later":  {remove, func(topic string) { put(topic, 4) }},
			"topic-goes-and-comes": {func(topic string) { remove(topic); put(topic, 1) }, func(topic string) { remove(topic); put(topic, 3) }},
		}
		froms := []string{"CONSUME_FROM_LAST_OFFSET", "CONSUME_FROM_FIRST_OFFSET"}
		grow := func() { // older, so that no queue is young
			g.pass((offsets.NewQueueAge + 1000) * time.Millisecond)
			g.send(leader, "others", 0, "", "now", protocol.Success)
		}
		g.eventually("the feature level", func() bool { return g.members[leader].broker.State().FeatureLevel() == state.Level() })
		for topic := range cases {
			put(topic, 2)
			for queue := range 2 {
				g.send(leader, topic, queue, "", "old", protocol.Success)
			}
		}
		grow()
		owed := map[string]map[int]int64{}
		for topic, c := range cases {
			c.before(topic)
			for _, from := range froms {
				g.subscribe("c1", topic+from, topic, from)
			}
			c.after(topic)
			owed[topic] = map[int]int64{}
			for queue := range int(g.members[leader].broker.State().Topic(topic).WriteQueues) {
				owed[topic][queue] = number(t, g.send(leader, topic, queue, "", "owed", protocol.Success), "queueOffset")
			}
		}
		grow()
		g.kill(leader)
		next := g.leader(leader)
		for topic, queues := range owed {
			for _, from := range froms {
				g.subscribe("c2", topic+from, topic, from)
				for queue, first := range queues {
					for _, ownOnly := range []bool{false, true} {
						if at := g.startOf(next, topic+from, topic, queue, ownOnly); at > first {
							t.Errorf("%s, %s: the group begins at %d of queue %d and is owed %d, own offset only: %v", topic, from, at, queue, first, ownOnly)
						}
					}
				}
			}
		}
	})
}

// A client sends its heartbeat to one broker group after another, and the first makes it ask all for its offsets.
func TestJava500StartsAtARecentQueuesFirstMessageBeforeItsHeartbeat(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		for name, tt := range map[string]struct {
			language protocol.Language
			version  int32
			want     int32
		}{
			"Java 5.0.0, which always sets the field": {protocol.Java, 413, protocol.Success},
			"a later Java program":                    {protocol.Java, 433, protocol.QueryNotFound},
			"another language":                        {protocol.Go, 413, protocol.QueryNotFound},
		} {
			for i, m := range g.members {
				resp, err := g.client.Invoke(t.Context(), m.addr(), &remoting.Command{
					Code: protocol.CodeQueryConsumerOffset, Language: tt.language, Version: tt.version,
					Ext: fields("consumerGroup", "new", "topic", "T", "queueId", 0, "setZeroIfNotFound", false),
				})
				if err != nil {
					t.Fatal(err)
				}
				if resp.Code != tt.want || (resp.Code == protocol.Success && number(t, resp, "offset") != 0) {
					t.Errorf("%s, at member %d: code %d with %v, want code %d and no offset but 0", name, i, resp.Code, resp.Ext, tt.want)
				}
			}
		}
	})
}

// TestANewLeaderNotesWhatItHeardAsAFollower: the heartbeat of a new group reached only a follower, which leads next.
func TestANewLeaderNotesWhatItHeardAsAFollower(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.administer(leader, protocol.CodeUpdateAndCreateTopic, fields("topic", "T", "readQueueNums", 1, "writeQueueNums", 1, "perm", 6))
		g.call(leader, 11, pullFields("g", "T", 0, 0, "sysFlag", protocol.PullSubscription), nil) // makes the group
		g.eventually("the group on all", func() bool {
			for _, m := range g.members {
				if m.broker.State().Group("g") == nil {
					return false
				}
			}
			return true
		})
		g.kill(leader)
		var told sync.WaitGroup // each waits for a leader to know it
		for i := range g.members {
			if i != leader {
				told.Go(func() { g.call(i, 34, nil, heartbeatFrom("c", "g", "T", "CONSUME_FROM_LAST_OFFSET")) })
			}
		}
		told.Wait()
		next := g.leader(leader)
		g.eventually("the subscription", func() bool { return g.members[next].broker.State().Subscribed("g", "T") })
	})
}
