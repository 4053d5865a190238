package broker

import (
	"context"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A group that a former release made lacks topics of this one. They are there when a member of this release leads, and
// what somebody chose for another stays.
func TestAnOldGroupGetsNewSystemTopics(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		m := g.members[leader].broker.member.Load()
		chosen := topics.New(message.BenchmarkTopic, 8, settings.PermReadWrite)
		subs := state.AppendPutTopic(state.AppendDeleteTopic(nil, message.TraceTopic), chosen, false)
		if _, err := rpc.ProposeAndWait(context.Background(), m.Proposer.Propose, subs, 2); err != nil {
			t.Fatal(err)
		}
		g.eventually("a group without the topic", func() bool {
			return !slices.ContainsFunc(g.members, func(m *testMember) bool { return m.broker.State().Topic(message.TraceTopic) != nil })
		})
		g.kill(leader)
		next := g.leader(leader)
		s := g.members[next].broker.State()
		traces := s.Topic(message.TraceTopic)
		if traces == nil || traces.ReadQueues != 1 || traces.WriteQueues != 1 || traces.Perm != settings.PermReadWrite {
			t.Errorf("the topic of traces is %+v", traces)
		}
		if is := s.Topic(message.BenchmarkTopic); is.WriteQueues != 8 {
			t.Errorf("%s has %d queues, want the 8 that it had", is.Name, is.WriteQueues)
		}
		g.send(next, message.TraceTopic, 0, "KEYS\x01ID1 ID2\x02", "a trace", protocol.Success)
	})
}
