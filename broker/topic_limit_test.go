package broker

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Every way to make a topic refuses one that is too many and names the limit. What exists, and what consumer groups
// need, goes on.
func TestTheTopicLimitIsRefusedAtCreation(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "last", 0, "", "x", protocol.Success)
		count := g.members[0].broker.State().TopicCount()
		g.stop(0)
		g.change = func(o *Options) { o.TopicsMax = count }
		g.start(0)
		g.leader()
		m := g.members[0].broker.member.Load()
		refused := func(what string, resp *remoting.Command) {
			t.Helper()
			if resp.Code != protocol.InvalidParameter || !strings.Contains(resp.Remark, "limit") || m.State.Topic("more") != nil {
				t.Errorf("%s: %d %q", what, resp.Code, resp.Remark)
			}
		}
		refused("a topic", g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("more", 1, 1, 6)))
		refused("a list", g.administer(0, protocol.CodeUpdateAndCreateTopicList, nil, topicList("last", "more")...))
		refused("a send", g.call(0, 310, sendFields("more", 0, ""), []byte("x")))

		g.send(0, "last", 0, "", "x", protocol.Success)
		if resp := g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("last", 2, 2, 6)); resp.Code != protocol.Success {
			t.Errorf("a change of what exists: %d %q", resp.Code, resp.Remark)
		}
		if resp := g.call(0, protocol.CodeHeartBeat, nil, consumerHeartbeat("c", "G", "last")); resp.Code != protocol.Success || m.State.Topic("%RETRY%G") == nil {
			t.Errorf("a new group: %d %q", resp.Code, resp.Remark)
		}
	})
}

// A group that may not be made is refused its pulls, so nobody lists it among the consumers.
func TestARefusedGroupIsNoConsumer(t *testing.T) {
	one(t, func(o *Options) { o.AutoCreateGroup = false }, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "x", protocol.Success)
		g.call(0, protocol.CodeHeartBeat, nil, consumerHeartbeat("c", "G", "T"))
		if resp := g.call(0, 11, pullFields("G", "T", 0, 0), nil); resp.Code != protocol.SubscriptionGroupNotExist {
			t.Errorf("its pull: %d %q", resp.Code, resp.Remark)
		}
		if resp := g.administer(0, protocol.CodeGetConsumerConnectionList, fields("consumerGroup", "G")); resp.Code != protocol.ConsumerNotOnline {
			t.Errorf("its connections: %d %s", resp.Code, resp.Body)
		}
		if resp := g.administer(0, protocol.CodeQueryTopicConsumeByWho, fields("topic", "T")); resp.Code != protocol.Success ||
			strings.Contains(string(resp.Body), `"G"`) {
			t.Errorf("the topic's consumers: %d %s", resp.Code, resp.Body)
		}
	})
}
