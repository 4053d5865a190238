package proxy

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func idsOf(messages []*pb.Message) (ids []string) {
	for _, m := range messages {
		ids = append(ids, m.SystemProperties.MessageId)
	}
	return ids
}

func (c *cluster) createTopic(name string, queues int32) {
	c.t.Helper()
	if err := c.admin.Admin().CreateTopic(c.t.Context(), "c", client.TopicSpec{Name: name, ReadQueues: queues, WriteQueues: queues}); err != nil {
		c.t.Fatal(err)
	}
}

// gRPC clients do not compare tags, so no way of reading may rely on their hashes.
func TestTagsWithEqualHashesAreToldApart(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createTopic("T", 1)
		ordered := protocol.DefaultSubscriptionGroupConfig("ordered")
		ordered.ConsumeMessageOrderly = true
		if err := c.admin.Admin().CreateGroup(t.Context(), "c", ordered); err != nil {
			t.Fatal(err)
		}
		app := c.dial(0)
		send(t, app, newMessage("T", "no tag"), pb.Code_OK)
		for _, tag := range []string{"shop-2B", "shop-1a"} {
			send(t, app, newMessage("T", tag, func(s *pb.SystemProperties) { s.Tag = &tag }), pb.Code_OK)
		}
		filter, want := &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "shop-1a || f5a5a608"}, []string{"shop-1a"} // the second has the hash 0, as no tag
		for _, group := range []string{"g", "ordered"} {
			req := receiveOf("T", time.Minute)
			req.Group, req.FilterExpression = &pb.Resource{Name: group}, filter
			if _, got := receives(t, app, req); !slices.Equal(idsOf(got), want) {
				t.Errorf("group %s receives %v", group, idsOf(got))
			}
		}
		stream, err := app.PullMessage(as(t.Context(), "consumer"), &pb.PullMessageRequest{
			Group: groupG, MessageQueue: &pb.MessageQueue{Topic: topicT, Broker: &pb.Broker{Name: groupName}}, BatchSize: 32, FilterExpression: filter})
		var got []*pb.Message
		for err == nil {
			var element *pb.PullMessageResponse
			if element, err = stream.Recv(); element.GetMessage() != nil {
				got = append(got, element.GetMessage())
			}
		}
		if !slices.Equal(idsOf(got), want) {
			t.Errorf("a pull returns %v, %v", idsOf(got), err)
		}
	})
}

// The client here reads elements of 4 MiB at most, as those for C#, Node and Rust. The messages around a larger one
// arrive at their first attempt, and the large one becomes a dead letter.
func TestAMessageThatAClientCannotReadBlocksNoOther(t *testing.T) {
	var zipped bytes.Buffer // small in the log, so that the broker returns it together with its neighbours
	w := gzip.NewWriter(&zipped)
	_, _ = w.Write(make([]byte, consume.ElementMax))
	_ = w.Close()
	for name, push := range map[string]bool{"a simple consumer": false, "an ordered push consumer that repeats failed attempts": true} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, c *cluster) {
				c.createTopic("T", 1)
				group := protocol.DefaultSubscriptionGroupConfig("g")
				group.ConsumeMessageOrderly, group.RetryMaxTimes = push, 2
				if err := c.admin.Admin().CreateGroup(t.Context(), "c", group); err != nil {
					t.Fatal(err)
				}
				app := c.dial(0)
				large := newMessage("T", "large", func(s *pb.SystemProperties) { s.BodyEncoding = pb.Encoding_GZIP })
				large.Body = zipped.Bytes()
				for _, m := range []*pb.Message{newMessage("T", "before"), large, newMessage("T", "after")} {
					send(t, app, m, pb.Code_OK)
				}
				var consumed []string
				req, attempt := receiveOf("T", time.Minute), "attempt"
				if push {
					req.AutoRenew, req.AttemptId = true, &attempt
				}
				for range 8 {
					got, err := receiveOrFail(t.Context(), app, req)
					pass(time.Second)
					if err == nil {
						attempt += "'"
					}
					for _, m := range got {
						system := m.SystemProperties
						consumed = append(consumed, system.MessageId)
						if system.GetDeliveryAttempt() != 1 {
							t.Errorf("%s arrives at attempt %d", system.MessageId, system.GetDeliveryAttempt())
						}
						if _, err := app.AckMessage(as(t.Context(), "consumer"),
							&pb.AckMessageRequest{Group: groupG, Topic: topicT, Entries: []*pb.AckMessageEntry{{ReceiptHandle: system.GetReceiptHandle()}}}); err != nil {
							t.Fatal(err)
						}
					}
				}
				if dead := c.stored("%DLQ%g"); !slices.Equal(consumed, []string{"before", "after"}) || dead != 1 {
					t.Errorf("consumed %v, with %d dead letters", consumed, dead)
				}
			})
		})
	}
}

// receiveOrFail discards the messages of a stream that fails, as most clients do.
func receiveOrFail(ctx context.Context, app pb.MessagingServiceClient, req *pb.ReceiveMessageRequest) (messages []*pb.Message, err error) {
	ctx, cancel := context.WithTimeout(as(ctx, "consumer"), 3*time.Second)
	defer cancel()
	stream, err := app.ReceiveMessage(ctx, req)
	for err == nil {
		var element *pb.ReceiveMessageResponse
		if element, err = stream.Recv(); element.GetMessage() != nil {
			messages = append(messages, element.GetMessage())
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return messages, nil
}
