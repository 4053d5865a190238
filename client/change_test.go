package client

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// topicAt has the broker hold one topic, of which nobody has read the given messages of queue 3.
func topicAt(f *fakeCluster, broker, config string, held, read int64) {
	addr := broker + ":10911"
	reply := func(code int32, body string) {
		f.on(addr, code, func(r *remoting.Request) bool { r.Reply(&remoting.Command{Body: []byte(body)}); return true })
	}
	if config == "" {
		f.on(addr, 351, refuse(17, "no topic"))
	} else {
		reply(351, config)
	}
	queue := fmt.Sprintf(`{"brokerName":"%s","queueId":3,"topic":"T"}`, broker)
	reply(202, fmt.Sprintf(`{"offsetTable":{%s:{"lastUpdateTimestamp":1,"maxOffset":%d,"minOffset":0}}}`, queue, held))
	reply(208, fmt.Sprintf(`{"consumeTps":0,"offsetTable":{%s:{"brokerOffset":%d,"consumerOffset":%d,"lastTimestamp":0,"pullOffset":0}}}`, queue, held, read))
	if read < 0 {
		reply(300, `{"groupList":[]}`)
	} else {
		reply(300, `{"groupList":["G"]}`)
	}
}

// What is not named stays as it is, on each broker, and messages that a group has not read are hidden only on demand.
func TestChangeTopic(t *testing.T) {
	four, two, eight, write := int32(4), int32(2), int32(8), int32(2)
	const paused = `{"attributes":{"message.type":"FIFO"},"order":true,"perm":4,"readQueueNums":4,"topicFilterType":"MULTI_TAG","topicName":"T","topicSysFlag":1,"writeQueueNums":4}`
	tests := []struct {
		name       string
		b0, b1     string
		held, read int64
		change     TopicChange
		want       map[string]string // fields of the request to b0; nil: none is sent
		refused    string
	}{
		{"a new one has the defaults", "", "", 0, -1, TopicChange{}, map[string]string{"readQueueNums": "8", "writeQueueNums": "8", "perm": "6", "order": ""}, ""},
		{"nothing is named", paused, paused, 9, -1, TopicChange{}, nil, ""},
		{"the rest stays", paused, paused, 9, -1, TopicChange{ReadQueues: &eight, WriteQueues: &eight},
			map[string]string{"readQueueNums": "8", "writeQueueNums": "8", "perm": "4", "order": "true", "topicFilterType": "MULTI_TAG",
				"topicSysFlag": "1", "attributes": ""}, ""},
		{"as on the others", "", paused, 9, -1, TopicChange{}, map[string]string{"readQueueNums": "4", "perm": "4", "attributes": "+message.type=FIFO"}, ""},
		{"unread by a group", paused, paused, 9, 7, TopicChange{ReadQueues: &two, WriteQueues: &two}, nil, "hold 9 messages, G has not read 2"},
		{"read by nobody", paused, paused, 9, -1, TopicChange{ReadQueues: &two, WriteQueues: &two}, nil, "which no consumer group has read"},
		{"unread, and not to be read", paused, paused, 9, 7, TopicChange{Perm: &write}, nil, "the queues 0 to 3"},
		{"read by all", paused, paused, 9, 9, TopicChange{ReadQueues: &two, WriteQueues: &two}, map[string]string{"readQueueNums": "2"}, ""},
		{"empty", paused, paused, 0, -1, TopicChange{ReadQueues: &two, WriteQueues: &two}, map[string]string{"readQueueNums": "2"}, ""},
		{"on demand", paused, paused, 9, 7, TopicChange{ReadQueues: &two, WriteQueues: &two, HideUnread: true}, map[string]string{"readQueueNums": "2"}, ""},
		{"producers first", paused, paused, 9, 7, TopicChange{WriteQueues: &two}, map[string]string{"readQueueNums": "4", "writeQueueNums": "2"}, ""},
		{"to be written and not read", paused, paused, 0, -1, TopicChange{WriteQueues: &eight}, nil, "8 write queues and 4 read queues"},
		{"a new one like that", "", "", 0, -1, TopicChange{ReadQueues: &four, WriteQueues: &eight}, nil, "8 write queues and 4 read queues"},
		{"a new one of which half is named", "", "", 0, -1, TopicChange{WriteQueues: &four}, map[string]string{"readQueueNums": "4", "writeQueueNums": "4"}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, []string{"b0", "b1"}, func(t *testing.T, f *fakeCluster) {
				topicAt(f, "b0", tt.b0, tt.held, tt.read)
				topicAt(f, "b1", tt.b1, tt.held, tt.read)
				sent := map[string]string{}
				f.on("b0:10911", 17, func(r *remoting.Request) bool {
					for _, field := range r.Ext {
						sent[field.Key] = field.Value
					}
					r.ReplyCode(0, "")
					return true
				})
				c := f.client("c")
				defer c.Close()
				tt.change.Name = "T"
				_, err := c.Admin().ChangeTopic(t.Context(), []string{"b0:10911", "b1:10911"}, tt.change)
				if (tt.refused == "") != (err == nil) || (err != nil && (!errors.Is(err, ErrUnread) || !strings.Contains(err.Error(), tt.refused))) {
					t.Errorf("%v, want %q", err, tt.refused)
				}
				if tt.want == nil && f.count("", 17) > 0 {
					t.Errorf("the topic was changed: %v", sent)
				}
				for field, want := range tt.want {
					if sent[field] != want {
						t.Errorf("%s = %q, want %q; sent %v", field, sent[field], want, maps.Clone(sent))
					}
				}
			})
		})
	}
}

// Brokers that lack the requests for one topic or group are asked for all of them.
func TestConfigurationsOfOldBrokers(t *testing.T) {
	bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
		for code, body := range map[int32][]byte{
			21:  encode(protocol.TopicConfigSerializeWrapper{TopicConfigTable: map[string]protocol.TopicConfig{"T": {TopicName: "T", Perm: 4}}}),
			201: encode(protocol.SubscriptionGroupWrapper{SubscriptionGroupTable: map[string]protocol.SubscriptionGroupConfig{"G": {GroupName: "G", RetryMaxTimes: 5}}}),
		} {
			f.on("b0:10911", code, func(r *remoting.Request) bool { r.Reply(&remoting.Command{Body: body}); return true })
		}
		f.on("b0:10911", 351, refuse(3, "not supported"))
		f.on("b0:10911", 352, refuse(3, "not supported"))
		c := f.client("c")
		defer c.Close()
		topic, err := c.Admin().TopicAt(t.Context(), "b0:10911", "T")
		if err != nil || topic == nil || topic.Perm != 4 {
			t.Errorf("topic: %+v, %v", topic, err)
		}
		group, err := c.Admin().GroupAt(t.Context(), "b0:10911", "G")
		if err != nil || group == nil || group.RetryMaxTimes != 5 {
			t.Errorf("group: %+v, %v", group, err)
		}
		if none, err := c.Admin().TopicAt(t.Context(), "b0:10911", "Other"); err != nil || none != nil {
			t.Errorf("a topic that is not there: %+v, %v", none, err)
		}
	})
}

// encode is the body of a table of RocketMQ's.
func encode(table interface{ Encode() []byte }) []byte { return table.Encode() }

// Attributes are part of what a change tells.
func TestAChangeOfAttributesIsTold(t *testing.T) {
	for change, want := range map[string]string{
		"":                         "unchanged",
		"+message.type=FIFO":       "unchanged",
		"+message.type=DELAY":      "message.type FIFO -> DELAY",
		"-message.type, +new=1":    "message.type FIFO -> none, new none -> 1",
		"-message.type,-not.there": "message.type FIFO -> none",
	} {
		was := protocol.TopicConfig{Attributes: map[string]string{"message.type": "FIFO"}}
		is := was
		is.Attributes = altered(was.Attributes, change)
		if got := (&TopicChanged{Was: &was, Is: is}).String(); got != want {
			t.Errorf("%q: %s, want %s", change, got, want)
		}
	}
}
