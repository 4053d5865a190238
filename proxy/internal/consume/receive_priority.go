package consume

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A broker group orders only its own queues. So before a simple consumer receives from a priority topic, the proxy asks
// all broker groups for the priority of their next message. It takes from the one with the highest, down to the
// priority of the runner-up. A push consumer needs none of this: it has a receive of its own for each broker group.

// noMessage is the next priority of a broker group that has no message, or has failed to say.
const noMessage int32 = -1

// nextPriority is the answer of one broker group.
type nextPriority struct {
	broker string
	level  int32
}

// silentGroups holds the names of the broker groups that did not tell their next priority within TurnMax. Receives do
// not wait for them until they have answered again, so a broker group that is down does not slow every receive.
type silentGroups struct{ names sync.Map }

// takeMostUrgent returns the most urgent messages of all broker groups, without waiting for new ones. If it returns
// none, the caller searches the broker groups as for any topic. That includes a receive that names a silent broker
// group, which therefore does not starve.
func (r *receive) takeMostUrgent(ctx context.Context) []received {
	cluster := r.consumer.Cluster
	if len(r.others) == 0 || !slices.Contains(cluster.Types.Cached(ctx, r.topic.Name), pb.MessageType_PRIORITY) {
		return nil
	}
	if !topicattr.DrawPriority(topicattr.PriorityFactor(cluster.Groups.Cached(ctx, r.header.ConsumerGroup).Attributes)) {
		r.fields = floorField(topicattr.NoPriorityOrder)
		return nil
	}

	r.fields = floorField(topicattr.LowestPriority)
	levels := r.askNextPriorities(ctx)
	best, answered := levels[r.broker]
	if !answered {
		return nil
	}

	one, floor := *r, topicattr.LowestPriority
	for _, broker := range r.others { // a tie goes to the named group, which changes from receive to receive
		if level, answered := levels[broker]; answered && level > best {
			one.broker = broker
			floor = max(floor, best)
			best = level
		} else if answered {
			floor = max(floor, level)
		}
	}
	if best == noMessage {
		return nil
	}

	one.header.PollTime, one.fields = 0, floorField(floor)
	messages, _ := one.take(ctx) // the search that follows reports errors
	return messages
}

func floorField(floor int32) protocol.Fields {
	return protocol.Fields{{Key: topicattr.PriorityFloorField, Value: strconv.Itoa(int(floor))}}
}

// askNextPriorities asks all broker groups at once, and returns the answers of those that are not silent.
func (r *receive) askNextPriorities(ctx context.Context) map[string]int32 {
	cluster := r.consumer.Cluster
	h := protocol.NotificationHeader{
		ConsumerGroup:  r.header.ConsumerGroup,
		Topic:          r.header.Topic,
		QueueID:        protocol.AnyQueue,
		ExpressionType: r.header.ExpressionType,
		Expression:     r.header.Expression,
	}

	answers, awaited := make(chan nextPriority, 1+len(r.others)), 0
	for _, broker := range append([]string{r.broker}, r.others...) {
		_, silent := r.consumer.service.silent.names.Load(broker)
		if !silent {
			awaited++
		}
		cluster.Serving.Go(func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), TurnMax)
			defer cancel()
			level := r.consumer.askNextPriority(ctx, broker, h)
			if ctx.Err() != nil {
				r.consumer.service.silent.names.Store(broker, true)
			} else if silent {
				r.consumer.service.silent.names.Delete(broker)
			}
			if !silent {
				answers <- nextPriority{broker, level}
			}
		})
	}

	levels := map[string]int32{}
	for overdue := time.After(TurnMax); awaited > 0; awaited-- {
		select {
		case answer := <-answers:
			levels[answer.broker] = answer.level
		case <-overdue:
			return levels
		case <-ctx.Done():
			return nil
		}
	}
	return levels
}

// askNextPriority returns the level of the message that a pop would get first from a broker group, or noMessage.
func (s *consumer) askNextPriority(ctx context.Context, broker string, h protocol.NotificationHeader) int32 {
	request := brokers.Command(protocol.CodeNotification, &h, nil) // encoding writes to the header, so each goroutine has a copy
	request.Ext = append(request.Ext, floorField(topicattr.LowestPriority)...)
	resp, err := s.Brokers.InvokeIdempotent(ctx, broker, request)
	var news protocol.NotificationResponseHeader
	if err != nil || news.Decode(resp.Ext) != nil || !news.HasMessage {
		return noMessage
	}
	text, _ := resp.Ext.Get(topicattr.NextPriorityField)
	level, _ := topicattr.ParsePriority(text) // the lowest, if the topic has another type in this broker group
	return level
}
