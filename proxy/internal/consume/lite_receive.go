package consume

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A receive of a lite consumer names the parent topic, and gets messages of all lite topics that the client has
// subscribed to. It differs from other receives only in its request to the brokers and in its receipts, which name the
// lite topic.

// readsLiteTopics reports whether the client is a lite consumer. If it has told its type only to another member, its
// consumer group decides.
func (s *consumer) readsLiteTopics(ctx context.Context, group string) bool {
	if is := s.ClientType(); is != pb.ClientType_CLIENT_TYPE_UNSPECIFIED {
		return session.IsLite(is)
	}
	return s.lite.parentOf(ctx, group) != ""
}

// parentOf returns the topic to which a consumer group is bound, or "" if it is no lite group.
func (c *liteConsumer) parentOf(ctx context.Context, group string) string {
	return c.consumer.Cluster.Groups.Of(ctx, group).Attributes[topicattr.AttributeLiteParent]
}

// checkGroup refuses a consumer group that is no lite group.
func (c *liteConsumer) checkGroup(ctx context.Context, group string) error {
	if c.parentOf(ctx, group) == "" {
		return convert.Refuse(pb.Code_ILLEGAL_CONSUMER_GROUP, "consumer group %s has no attribute %s, which a lite consumer needs",
			group, topicattr.AttributeLiteParent)
	}
	return nil
}

// forLiteTopics turns r into the receive of a lite consumer. brokers are the readable broker groups, and named is the
// one in the request.
func (r *receive) forLiteTopics(names []string, named string) error {
	h, s := &r.header, r.consumer
	if expression := strings.TrimSpace(h.Expression); h.ExpressionType != "TAG" || (expression != "" && expression != "*") {
		return convert.Refuse(pb.Code_ILLEGAL_FILTER_EXPRESSION, "a lite consumer cannot filter messages, but its filter is %q", convert.Clip(h.Expression))
	}
	r.lite = true
	// The Go push consumer does not ask for renewals, and goes on with the next message while a failed one waits.
	pushes := r.push != nil
	h.OnePerMessageGroup = pushes || (s.Language == protocol.Go && s.ClientType() != pb.ClientType_LITE_SIMPLE_CONSUMER)
	if pushes && r.push.fixedLease == 0 {
		h.InvisibleTime = RenewedLease.Milliseconds() // an early end would break the order
	}
	if h.AttemptID == "" {
		h.AttemptID = rand.Text() // so that a pop which is repeated after a fail-over gets the messages of its first attempt
	}
	r.others = nil
	if pushes && r.broker == named {
		return nil // it has a receive for each broker group
	}
	// Lite simple consumers always name the first broker group, which must not starve the others.
	first := int(s.lite.receives.Add(1) % uint32(len(names)))
	r.broker, r.others = names[first], slices.Concat(names[first+1:], names[:first])
	return nil
}

// litePop returns the request for lite topics that corresponds to h.
func (r *receive) litePop(h *protocol.PopMessageHeader) *remoting.Command {
	return brokers.Command(protocol.CodePopLiteMessage, &protocol.PopLiteMessageHeader{
		ClientID:        r.consumer.ID,
		ConsumerGroup:   h.ConsumerGroup,
		Topic:           h.Topic,
		MaxMsgNum:       h.MaxMsgNums,
		InvisibleTime:   h.InvisibleTime,
		PollTime:        h.PollTime,
		AttemptID:       h.AttemptID,
		OnePerLiteTopic: h.OnePerMessageGroup,
	}, nil)
}

// decodeLite returns the messages of an answer to litePop, and tells the client of the lite topics that it has lost.
func (r *receive) decodeLite(ctx context.Context, resp *remoting.Command) ([]received, error) {
	var h protocol.PopLiteMessageResponseHeader
	if err := h.Decode(resp.Ext); err != nil {
		return nil, fmt.Errorf("messages from broker %s: %w", r.broker, err)
	}
	if h.Unsubscribed != "" {
		r.consumer.lite.lost(ctx, r.topic.Name, r.broker, strings.Split(h.Unsubscribed, ","))
	}
	messages, err := messagesOf(resp)
	if err != nil {
		return nil, fmt.Errorf("messages from broker %s: %w", r.broker, err)
	}
	all := make([]received, len(messages))
	for i := range messages {
		m := &messages[i]
		name, _ := message.Property(m.Properties, convert.PropertyLiteTopic)
		all[i] = r.delivered(m, lease{
			group:     r.header.ConsumerGroup,
			topic:     r.topic.Name,
			liteTopic: strings.Clone(name),
			receipt:   h.Receipt(r.broker, int64(m.QueueOffset)),
		})
	}
	return markSuspects(all, resp), nil
}
