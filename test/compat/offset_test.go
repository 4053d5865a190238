package compat

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"

	"github.com/raftmq/raftmq/test/compat/internal/frame"
)

func TestOffsetsAreKeptOverARestart(t *testing.T) {
	t.Parallel()
	topic, group, p := shared.newTopic(t, 4), unique(t, "g"), shared.newProducer(t)
	old := bodies("before", 40)
	send(t, p, topic, old...)
	s := &sink{}
	c := shared.startConsumer(t, group, topic, "*", s, fromFirst())
	s.waitBodies(t, catchUp, old)
	eventually(t, catchUp, func() error { // a message counts as consumed when the listener has returned
		if n := c.GetOffsetDiffMap()[topic]; n != 0 {
			return fmt.Errorf("%d messages are not consumed yet", n)
		}
		return nil
	})
	leave(t, c) // commits the offsets
	fresh := bodies("while away", 20)
	send(t, p, topic, fresh...)
	again := &sink{}
	shared.startConsumer(t, group, topic, "*", again, fromFirst())
	again.waitBodies(t, catchUp, fresh)
}

// A new group begins at the start of a queue whose first message is still in memory, whatever it asks for: the broker
// answers offset 0 to its first query (ConsumerManageProcessor#queryConsumerOffset).
func TestNewGroupSeesAYoungTopicWhole(t *testing.T) {
	t.Parallel()
	topic, p := shared.newTopic(t, 2), shared.newProducer(t)
	want := bodies("young", 10)
	send(t, p, topic, want...)
	for name, where := range fromWhere() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &sink{}
			shared.startConsumer(t, unique(t, "g"), topic, "*", s, consumer.WithConsumeFromWhere(where))
			s.waitBodies(t, catchUp, want)
		})
	}
}

// On empty queues the client falls back to its own rule: largest offset (30), zero, or offset by time (29).
func TestNewGroupOnAnEmptyTopic(t *testing.T) {
	t.Parallel()
	for name, where := range fromWhere() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			topic, group, p, s := shared.newTopic(t, 2), unique(t, "g"), shared.newProducer(t), &sink{}
			at := time.Now().UTC().Format("20060102150405") // the client reads it as UTC
			shared.startConsumer(t, group, topic, "*", s,
				consumer.WithConsumeFromWhere(where), consumer.WithConsumeTimestamp(at))
			awaitQueues(t, group, topic, 2*len(shared.leaders(t))) // a message that comes earlier lies before the largest offset
			want := bodies("later", 10)
			send(t, p, topic, want...)
			s.waitBodies(t, catchUp, want)
		})
	}
}

// awaitQueues waits until the only consumer of a group has so many queues of a topic and knows where it begins in each, by its own word.
func awaitQueues(t *testing.T, group, topic string, queues int) {
	t.Helper()
	r := dialRaw(t, shared.leaders(t)[0])
	eventually(t, catchUp, func() error {
		connections := r.ask(203, fieldsOf("consumerGroup", group), nil).Body()
		var about struct{ ConnectionSet []struct{ ClientID string } }
		if err := json.Unmarshal(connections, &about); err != nil || len(about.ConnectionSet) != 1 {
			return fmt.Errorf("%d clients: %s", len(about.ConnectionSet), connections)
		}
		info := string(r.ask(307, fieldsOf("consumerGroup", group, "clientId", about.ConnectionSet[0].ClientID), nil).Body())
		_, table, _ := strings.Cut(info, `"mqTable":`)
		if n := strings.Count(table, `"`+topic+`"`); n < queues {
			return fmt.Errorf("%d queues of %s: %s", n, topic, info)
		}
		return nil
	})
}

func fromWhere() map[string]consumer.ConsumeFromWhere {
	return map[string]consumer.ConsumeFromWhere{
		"first": consumer.ConsumeFromFirstOffset, "last": consumer.ConsumeFromLastOffset,
		"timestamp": consumer.ConsumeFromTimestamp,
	}
}

// An administrator sends a running group back: its consumer, told by its next pull, begins anew ten seconds later.
func TestResetOfARunningGroup(t *testing.T) {
	t.Parallel()
	topic, group, p := shared.newTopic(t, 1), unique(t, "g"), shared.newProducer(t)
	want := bodies("again", 20*len(shared.leaders(t)))
	send(t, p, topic, want...)
	s := &sink{}
	shared.startConsumer(t, group, topic, "*", s, fromFirst())
	s.waitBodies(t, catchUp, want)
	s.forget()
	shared.resetToFirst(t, group, topic)
	s.waitBodies(t, catchUp, want)
}

func (c *cluster) resetToFirst(t *testing.T, group, topic string) {
	if c.operator != nobody { // package frame does not sign
		c.mustRun(t, "group", "reset", group, "--topic", topic, "--to", "first")
		return
	}
	for _, addr := range c.leaders(t) {
		answer, err := frame.Call(addr, frame.Header{Code: 222, Version: 317, ExtFields: map[string]string{
			"topic": topic, "group": group, "timestamp": "0", "isForce": "true",
		}}, nil)
		if err != nil || answer.Code != 0 {
			t.Fatalf("reset: %+v, %v", answer.Header, err)
		}
	}
}
