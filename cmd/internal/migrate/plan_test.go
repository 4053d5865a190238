package migrate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// brokers makes brokers that have the topic T with so many queues each; 0: they do not have it.
func brokers(queues int32, names ...string) (all []broker) {
	for _, name := range names {
		b := broker{name: name, topics: map[string]protocol.TopicConfig{}, groups: map[string]protocol.SubscriptionGroupConfig{}}
		if queues > 0 {
			b.topics["T"] = protocol.TopicConfig{TopicName: "T", ReadQueueNums: queues, WriteQueueNums: queues, Perm: 6}
		}
		all = append(all, b)
	}
	return all
}

func TestWhereQueuesGo(t *testing.T) {
	all := map[string]bool{"T": true}
	for _, c := range []struct {
		name     string
		old, new []broker
		from, to client.Queue
		queues   map[string]int32 // that the new brokers are asked to have
	}{
		{"brokers of the same names", brokers(4, "a", "b"), brokers(0, "a", "b", "c"), client.Queue{Topic: "T", Broker: "b", ID: 3},
			client.Queue{Topic: "T", Broker: "b", ID: 3}, map[string]int32{"a": 4, "b": 4}},
		{"one new broker", brokers(4, "a", "b"), brokers(0, "x"), client.Queue{Topic: "T", Broker: "b", ID: 3},
			client.Queue{Topic: "T", Broker: "x", ID: 7}, map[string]int32{"x": 8}},
		{"more new brokers", brokers(4, "a", "b"), brokers(0, "x", "y", "z"), client.Queue{Topic: "T", Broker: "b", ID: 3},
			client.Queue{Topic: "T", Broker: "y", ID: 3}, map[string]int32{"x": 4, "y": 4}},
		{"a topic that is there", brokers(4, "a"), brokers(8, "a"), client.Queue{Topic: "T", Broker: "a"}, client.Queue{Topic: "T", Broker: "a"}, nil},
		{"one that has too few queues", brokers(4, "a"), brokers(2, "a"), client.Queue{Topic: "T", Broker: "a", ID: 3},
			client.Queue{Topic: "T", Broker: "a", ID: 3}, map[string]int32{"a": 4}},
	} {
		p := planFor(c.old, c.new, all)
		if p.queues[c.from] != c.to {
			t.Errorf("%s: %v goes to %v, want %v", c.name, c.from, p.queues[c.from], c.to)
		}
		taken := map[client.Queue]bool{}
		for _, to := range p.queues {
			if taken[to] {
				t.Errorf("%s: two queues go to %v", c.name, to)
			}
			taken[to] = true
		}
		if len(p.topics) != len(c.queues) {
			t.Errorf("%s: topics are made on %v", c.name, p.topics)
		}
		for name, want := range c.queues {
			if got := p.topics[name]; len(got) != 1 || got[0].WriteQueueNums != want || got[0].ReadQueueNums != want {
				t.Errorf("%s: %s is asked to have %+v, want %d queues", c.name, name, got, want)
			}
		}
	}
	if p := planFor(brokers(4, "a"), brokers(0, "a"), nil); len(p.queues)+len(p.topics) > 0 {
		t.Errorf("a topic that is not wanted is planned: %+v", p)
	}
}

func TestReserveTimeRemovesNothingEarlierThanRocketMQ(t *testing.T) {
	for ofBrokers, want := range map[time.Duration]string{time.Hour: "2d", 72 * time.Hour: "3d", forever: ""} {
		got := withReserveTimeOf(map[string]string{"reserve.time": "48", "message.type": "FIFO"}, ofBrokers)
		if got["retention"] != want || got["reserve.time"] != "" || got["message.type"] != "FIFO" {
			t.Errorf("brokers keep %s: got %v, want the retention %q", ofBrokers, got, want)
		}
	}
}

func TestGroupsAreMadeWhereTheyAreMissing(t *testing.T) {
	old, new := brokers(0, "a", "b"), brokers(0, "x", "y")
	old[1].groups["g"] = protocol.SubscriptionGroupConfig{RetryMaxTimes: 7}
	new[0].groups["g"] = protocol.SubscriptionGroupConfig{RetryMaxTimes: 1}
	p := planFor(old, new, nil)
	if got := p.groups["y"]; len(p.groups) != 1 || len(got) != 1 || got[0].GroupName != "g" || got[0].RetryMaxTimes != 7 {
		t.Errorf("%+v", p.groups)
	}
}

func TestWhatGoesInOneSend(t *testing.T) {
	plain := func(born int64) *message.Message {
		return &message.Message{Topic: "T", BornTimestamp: born, Body: []byte("x")}
	}
	big := plain(1)
	big.Body = make([]byte, batchMax)
	packed := plain(1)
	packed.SysFlag = message.FlagCompressed
	again := plain(1)
	again.ReconsumeTimes = 1
	for _, c := range []struct {
		name string
		some []*message.Message
		want int
	}{
		{"one", []*message.Message{plain(1)}, 1},
		{"of one millisecond", []*message.Message{plain(1), plain(1), plain(2)}, 2},
		{"all", []*message.Message{plain(1), plain(1)}, 2},
		{"a compressed body", []*message.Message{packed, plain(1)}, 1},
		{"before a compressed body", []*message.Message{plain(1), packed, plain(1)}, 1},
		{"a retry", []*message.Message{again, again}, 1},
		{"too large together", []*message.Message{big, plain(1)}, 1},
	} {
		if got := together(c.some); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func TestPropertiesOfACopy(t *testing.T) {
	q := client.Queue{Topic: "T", Broker: "broker-a", ID: 3}
	m := &message.Message{QueueOffset: 17, Properties: message.EncodeProperties(message.KeyValue{Name: "a", Value: "b"},
		message.KeyValue{Name: "DELAY", Value: "3"}, message.KeyValue{Name: "TRAN_MSG", Value: "true"}, message.KeyValue{Name: "TAGS", Value: "t"})}
	text := propertiesOf(m, q)
	p := message.ParseProperties(text)
	id := p["UNIQ_KEY"]
	delete(p, "UNIQ_KEY")
	if len(p) != 3 || p["a"] != "b" || p["TAGS"] != "t" || p[PropertyOrigin] != "T@broker-a@3@17" || id != message.OffsetID(m.StoreHost, 0) {
		t.Errorf("%q, id %q", p, id)
	}
	copied := &message.Message{Properties: text}
	if got := origin(copied, originOf(q)); got != 17 {
		t.Errorf("the copy says that it was at %d", got)
	}
	q.Topic = "%RETRY%g" // where a consumer may have sent it back to
	if got := origin(copied, originOf(q)); got != -1 {
		t.Errorf("in another topic it passes for the copy of %d", got)
	}
	if !strings.Contains(m.Properties, "DELAY") || slices.Contains(spent, "TAGS") {
		t.Error("the original was changed")
	}
}

func TestQueuesOfAPriorityTopicKeepTheirNumbers(t *testing.T) {
	old := brokers(4, "a", "b")
	for _, b := range old {
		b.topics["T"] = protocol.TopicConfig{TopicName: "T", ReadQueueNums: 4, WriteQueueNums: 4, Perm: 6, Attributes: map[string]string{"message.type": "PRIORITY"}}
	}
	all := map[string]bool{"T": true}
	if err := planFor(old, brokers(0, "x", "y"), all).checkPriorities(old); err != nil {
		t.Errorf("a broker group for each old broker: %v", err)
	}
	if err := planFor(old, brokers(0, "x"), nil).checkPriorities(old); err != nil {
		t.Errorf("the topic is left out: %v", err)
	}
	if planFor(old, brokers(0, "x"), all).checkPriorities(old) == nil {
		t.Error("the queues of two old brokers may share a broker group")
	}
}
