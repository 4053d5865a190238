package namesrv

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestARefusalNamesItsConfigurationKey(t *testing.T) {
	bubble(t, Options{ReadyAfter: -1, AdminAllow: []string{"0.0.0.0/0"},
		Caps: Caps{Groups: 2, Members: 1, TopicsPerGroup: 2, Topics: 3, KVEntries: 1, KVBytes: 10}}, func(b *bench) {
		c := b.client("c")
		defer c.Close()
		register := func(broker, id string, topics ...string) *remoting.Command {
			return b.ask(c, protocol.CodeRegisterBroker, registerBody(1, topics...),
				"brokerName", broker, "brokerAddr", broker+id+":1", "clusterName", "C", "haServerAddr", "ha:1", "brokerId", id, "raftmqTopics", "full")
		}
		addTopic := func(broker string) *remoting.Command {
			route := protocol.TopicRouteData{QueueDatas: []protocol.QueueData{{BrokerName: broker}}}
			return b.ask(c, protocol.CodeRegisterTopicInNamesrv, route.Encode(), "topic", "New")
		}
		put := func(key, value string) *remoting.Command {
			return b.ask(c, protocol.CodePutKVConfig, nil, "namespace", "N", "key", key, "value", value)
		}
		if resp := register("g", "0", "A", "B"); resp.Code != 0 || resp.Remark != "" {
			t.Errorf("a registration that just fits: code %d, remark %q", resp.Code, resp.Remark)
		}
		want(t, "third topic of a broker group", register("g", "0", "A", "B", "C"), 0, "(namesrv.group_topics_max); new topics refused: 1")
		want(t, "fourth topic of all", register("h", "0", "A", "B"), 0, "(namesrv.topics_max); new topics refused: 1")
		want(t, "third topic of a broker group, by a tool", addTopic("g"), 1, "namesrv.group_topics_max")
		want(t, "fourth topic of all, by a tool", addTopic("h"), 1, "namesrv.topics_max")
		want(t, "second member", register("g", "1"), 1, "namesrv.members_max")
		want(t, "third broker group", register("i", "0"), 1, "namesrv.groups_max")
		want(t, "large entry", put("k", "more than ten bytes"), 1, "namesrv.kv_entry_size_max")
		want(t, "first entry", put("k", "v"), 0, "")
		want(t, "second entry", put("l", "v"), 1, "namesrv.kv_entries_max")
		if log := b.log.String(); !strings.Contains(log, "namesrv.topics_max") {
			t.Errorf("the log does not name the key:\n%s", log)
		}
	})
}
