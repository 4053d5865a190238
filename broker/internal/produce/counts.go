package produce

import (
	"strings"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/remoting/message"
)

// sendCounts is what a send adds to RocketMQ's metrics once it is stored.
type sendCounts struct {
	sent         *stats.Histogram
	also         *stats.Histogram // the histogram of scheduled messages or dead letters, or nil
	bytes, delay int64            // the delay is in seconds
}

// countsOf counts a half, delayed or scheduled message for the topic that its producer has named.
func (s *sender) countsOf(d *draft) sendCounts {
	counts, topic := s.metrics.RocketMQ, d.Topic
	if msginfo.IsStagingTopic(topic.Name) {
		topic = s.State.Topic(d.header.Topic)
	}
	c := sendCounts{sent: counts.Sent(topic, messageType(d)), bytes: int64(d.Size())}
	if group, isDLQ := strings.CutPrefix(d.Topic.Name, message.DLQPrefix); isDLQ && d.intent == retry {
		c.also = counts.DeadLetters(s.State.Topic(msginfo.OriginTopic(&d.Msg)), group)
	} else if d.Topic.Name == message.TimerTopic {
		c.also, c.delay = counts.Scheduled(topic), max(0, d.Delay/1000)
	}
	return c
}

func (c *sendCounts) record(messages int) {
	c.sent.Observe(messages, c.bytes)
	c.also.Observe(messages, c.delay)
}

// messageType returns the value of the label message_type. Source: BrokerMetricsManager#getMessageType.
func messageType(d *draft) string {
	switch {
	case d.Topic.Name == message.HalfTopic:
		return "transaction"
	case msginfo.IsStagingTopic(d.Topic.Name):
		return "delay"
	case strings.Contains(d.Msg.Properties, message.PropertyShardingKey+"\x01"):
		return "fifo"
	case d.hasPriorities:
		return "priority"
	case d.Dispatches != nil && strings.Contains(d.Msg.Properties, message.PropertyLiteTopic+"\x01"):
		return "lite"
	}
	return "normal"
}
