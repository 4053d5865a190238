package grpcapp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	pushPoll   = 20 * time.Second
	simplePoll = 5 * time.Second
	// invisible is the invisibility timeout of simple consumers.
	invisible = 15 * time.Second
)

// Subscription describes a consumer group and what its application does.
type Subscription struct {
	Group, Topic string
	Tag          string // empty: all messages
	Ordered      bool
	Push         bool // else its consumers are simple ones
	Batch        int32
	// Fails says whether the application fails at a delivery, counted from 1. The message is due again after Backoff.
	Fails   func(id string, delivery int) bool
	Backoff time.Duration
}

// Consumer is a push consumer or a simple one.
type Consumer struct {
	*Client
	Subscription
	id       string
	attempts atomic.Int64
}

// NewConsumer starts a consumer. It subscribes at once, and receives from Start on.
func NewConsumer(o Options, s Subscription) (*Consumer, error) {
	client, err := dial(o)
	if err != nil {
		return nil, err
	}
	c, kind := &Consumer{Client: client, Subscription: s, id: o.ID}, pb.ClientType_SIMPLE_CONSUMER
	if s.Push {
		kind = pb.ClientType_PUSH_CONSUMER
	}
	c.introduce(&pb.Settings{ClientType: &kind, PubSub: &pb.Settings_Subscription{Subscription: &pb.Subscription{
		Group: named(s.Group), Subscriptions: []*pb.SubscriptionEntry{{Topic: named(s.Topic), Expression: c.filter()}}}}}, nil)
	return c, nil
}

// ShutDown ends the consumer and tells the cluster, as the SDKs do.
func (c *Consumer) ShutDown() {
	c.stop()
	c.running.Wait()
	_, _ = call(context.WithoutCancel(c.ctx), c.rpc.NotifyClientTermination, &pb.NotifyClientTerminationRequest{Group: named(c.Group)})
	c.Close()
}

func (c *Consumer) filter() *pb.FilterExpression {
	if c.Tag == "" {
		return &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"}
	}
	return &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: c.Tag}
}

// Start begins to receive: a push consumer from all its assignments at once, a simple one from one queue of the route
// after the other.
func (c *Consumer) Start() {
	c.running.Go(func() {
		if c.Push {
			c.followAssignments(c.consume)
			return
		}
		for c.ctx.Err() == nil {
			route, err := call(c.ctx, c.rpc.QueryRoute, &pb.QueryRouteRequest{Topic: named(c.Topic), Endpoints: endpoints})
			if err != nil {
				pause(c.ctx, retryPause)
			}
			for _, q := range route.GetMessageQueues() {
				c.consume(q)
			}
		}
	})
}

func (c *Consumer) followAssignments(consume func(*pb.MessageQueue)) {
	started := map[string]bool{}
	for again := true; again; again = pause(c.ctx, 5*time.Second) {
		resp, _ := call(c.ctx, c.rpc.QueryAssignment, &pb.QueryAssignmentRequest{Topic: named(c.Topic), Group: named(c.Group), Endpoints: endpoints})
		for _, a := range resp.GetAssignments() {
			q := a.GetMessageQueue()
			if name := fmt.Sprint(q.GetBroker().GetName(), "/", q.GetId()); !started[name] {
				started[name] = true
				c.running.Go(func() {
					for c.ctx.Err() == nil {
						consume(q)
					}
				})
			}
		}
	}
}

// consume receives one batch and processes it. Messages behind one of their message group that has failed are left
// alone, so they are delivered again. A push consumer that was not told to keep the order processes a batch in any
// order; this one does it backwards.
func (c *Consumer) consume(q *pb.MessageQueue) {
	batch, err := c.receive(q)
	if err != nil {
		pause(c.ctx, retryPause)
	}
	var answers sync.WaitGroup
	blocked := map[string]bool{}
	if c.Push && !c.fifo.Load() {
		slices.Reverse(batch)
	}
	for _, m := range batch {
		s := m.GetSystemProperties()
		delivery := c.ledger.Received(c.Group, s.GetMessageId())
		switch {
		case c.Ordered && blocked[s.GetMessageGroup()], c.Fails != nil && c.Fails(s.GetMessageId(), delivery):
			blocked[s.GetMessageGroup()] = true
			answers.Go(func() { c.postpone(s) })
		default:
			c.ledger.Processed(c.Group, s.GetMessageId())
			answers.Go(func() { c.acknowledge(s) })
		}
	}
	answers.Wait()
}

// receive returns nothing of an answer that did not end. A push consumer names a new attempt each time, as the Go SDK
// does, and Java's unless it has timed out.
func (c *Consumer) receive(q *pb.MessageQueue) ([]*pb.Message, error) {
	req, poll := &pb.ReceiveMessageRequest{Group: named(c.Group), MessageQueue: q, FilterExpression: c.filter(), BatchSize: c.Batch}, simplePoll
	if c.Push {
		attempt := fmt.Sprint(c.id, "-", c.attempts.Add(1))
		req.AutoRenew, req.AttemptId, poll = true, &attempt, pushPoll
	} else {
		req.InvisibleDuration = durationpb.New(invisible)
	}
	req.LongPollingTimeout = durationpb.New(poll)
	ctx, cancel := context.WithTimeout(c.ctx, poll+requestTimeout)
	defer cancel()
	stream, err := c.rpc.ReceiveMessage(ctx, req)
	var batch []*pb.Message
	for err == nil {
		var element *pb.ReceiveMessageResponse
		element, err = stream.Recv()
		if m := element.GetMessage(); m != nil {
			batch = append(batch, m)
		}
		if s := element.GetStatus(); s != nil && s.GetCode() != pb.Code_OK && s.GetCode() != pb.Code_MESSAGE_NOT_FOUND {
			err = refusal{s}
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return batch, nil
}

func (c *Consumer) acknowledge(s *pb.SystemProperties) {
	c.retry(func() error {
		_, err := call(c.ctx, c.rpc.AckMessage, &pb.AckMessageRequest{Group: named(c.Group), Topic: named(c.Topic),
			Entries: []*pb.AckMessageEntry{{MessageId: s.GetMessageId(), ReceiptHandle: s.GetReceiptHandle()}}})
		return err
	})
}

func (c *Consumer) postpone(s *pb.SystemProperties) {
	c.retry(func() error {
		_, err := call(c.ctx, c.rpc.ChangeInvisibleDuration, &pb.ChangeInvisibleDurationRequest{Group: named(c.Group), Topic: named(c.Topic),
			MessageId: s.GetMessageId(), ReceiptHandle: s.GetReceiptHandle(), InvisibleDuration: durationpb.New(c.Backoff)})
		return err
	})
}

// retry repeats a request about a receipt handle until it succeeds or the handle is refused, as push consumers do.
func (c *Consumer) retry(request func() error) {
	for again := true; again; again = pause(c.ctx, retryPause) {
		var r refusal
		if err := request(); err == nil || (errors.As(err, &r) && r.status.GetCode() == pb.Code_INVALID_RECEIPT_HANDLE) {
			return
		}
	}
}
