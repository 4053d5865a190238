package stats

import (
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// RocketMQCounts holds what only RocketMQ's metrics need. A nil topic, which was deleted meanwhile, counts as
// "(others)".
type RocketMQCounts struct {
	sent, deadLetters   *series[subject]
	commits, rollbacks  *series[subject]
	scheduled, released *series[subject]
	responses           *series[rpc.Exchange]
	creations           *series[creation]
}

// subject has the label values of a series about a topic. Those that the series lacks are empty.
type subject struct{ topic, group, messageType string }

// creation is the outcome of a request that creates or updates a topic or a consumer group.
type creation struct{ ofTopic, succeeded bool }

// newRocketMQCounts uses RocketMQ's buckets. Source: BrokerMetricsManager#registerMetricsView.
func newRocketMQCounts() *RocketMQCounts {
	others := subject{othersLabel, othersLabel, "normal"}
	return &RocketMQCounts{
		sent:        newSeries(others, 1<<10, 4<<10, 512<<10, 1<<20, 2<<20, 4<<20),
		deadLetters: newSeries(others),
		commits:     newSeries(others, 5, 60, 600, 3600, 43_200, 86_400),
		rollbacks:   newSeries(others),
		scheduled:   newSeries(others, 60, 600, 3600, 43_200, 86_400, 259_200),
		released:    newSeries(others),
		responses:   newSeries(rpc.Exchange{}, 1, 3, 5, 7, 10, 100, 1000, 2000, 3000),
		creations:   newSeries(creation{}, 10, 100, 1000, 3000, 5000),
	}
}

func histogramOf(s *series[subject], t *state.Topic, group, messageType string) *Histogram {
	if t == nil {
		return s.of(s.others)
	}
	return s.of(subject{t.Name, group, messageType})
}

// Sent counts the sizes, in bytes, of the messages that producers send to a topic.
func (c *RocketMQCounts) Sent(t *state.Topic, messageType string) *Histogram {
	return histogramOf(c.sent, t, "", messageType)
}

// DeadLetters counts the messages of a topic that a consumer group has given up on.
func (c *RocketMQCounts) DeadLetters(t *state.Topic, group string) *Histogram {
	return histogramOf(c.deadLetters, t, group, "")
}

// Transactions counts how long the committed or the rolled-back transactions of a topic took, in seconds.
func (c *RocketMQCounts) Transactions(t *state.Topic, committed bool) *Histogram {
	if committed {
		return histogramOf(c.commits, t, "", "")
	}
	return histogramOf(c.rollbacks, t, "", "")
}

// Scheduled counts the delays, in seconds, of the scheduled messages that are sent to a topic.
func (c *RocketMQCounts) Scheduled(t *state.Topic) *Histogram {
	return histogramOf(c.scheduled, t, "", "")
}

// Released counts the scheduled messages that are released to a topic.
func (c *RocketMQCounts) Released(t *state.Topic) *Histogram {
	return histogramOf(c.released, t, "", "")
}

// RecordResponse counts the response to a client's request.
func (c *RocketMQCounts) RecordResponse(e rpc.Exchange, took time.Duration) {
	c.responses.of(e).Observe(1, took.Milliseconds())
	if ofTopic := e.Request == protocol.CodeUpdateAndCreateTopic; ofTopic || e.Request == protocol.CodeUpdateAndCreateSubscriptionGroup {
		c.creations.of(creation{ofTopic, e.Response == protocol.Success}).Observe(1, took.Milliseconds())
	}
}

func (c *RocketMQCounts) dropDeleted(s *state.State) {
	for _, each := range []*series[subject]{c.sent, c.deadLetters, c.commits, c.rollbacks, c.scheduled, c.released} {
		each.keep(func(k subject) bool { return s.Topic(k.topic) != nil && (k.group == "" || s.Group(k.group) != nil) })
	}
}
