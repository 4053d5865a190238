package histories

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"fmt"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster/simproxy"
)

const (
	popInterval = 3 * time.Second
	invisible   = 10 * time.Second
	batch       = 32
)

var consumerKinds = map[string]func(*reader, context.Context){
	"push":      (*reader).push,
	"broadcast": (*reader).push,
	"pop":       polling((*reader).pop),
	"light-pop": polling((*reader).pop),
	"lite-pop":  polling((*reader).popLite),
	"grpc":      polling((*reader).receive),
}

// reader is a consumer group with one consumer.
type reader struct {
	*world
	topic      *topic
	kind, name string
	client     *client.Client
	proxies    map[string]pb.MessagingServiceClient // by host
	paused     atomic.Bool
	repaired   sync.Map     // the numbers of the poison messages that the application can now process
	lastError  atomic.Value // a string
}

func (h *history) startReader(t *topic, kind string) *reader {
	r := &reader{
		world: h.world, topic: t, kind: kind, name: h.newName(t.name + "-" + kind),
		client: h.NewClient(t.user, password), proxies: map[string]pb.MessagingServiceClient{},
	}
	switch {
	case kind == "lite-pop":
		h.must("group create %s --lite-parent %s", r.name, t.name)
	case t.keyed:
		h.must("group create %s --ordered", r.name)
	default:
		h.must("group create %s --max-retries 1", r.name)
	}
	h.Go(func() { consumerKinds[kind](r, h.Ctx) })
	return r
}

// failsAtPoison reports whether the application fails at some messages, which then become dead letters.
func (r *reader) failsAtPoison() bool {
	return !r.topic.keyed && r.kind != "broadcast" && r.kind != "light-pop"
}

func isPoison(number int) bool { return number%7 == 1 }

func (r *reader) isRepaired(number int) bool {
	_, ok := r.repaired.Load(number)
	return ok
}

func numberOf(body []byte) int {
	number, _ := strconv.Atoi(string(body))
	return number
}

// handle is the application. It reports whether it has processed the message.
func (r *reader) handle(body []byte) bool {
	number := numberOf(body)
	if r.failsAtPoison() && isPoison(number) && !r.isRepaired(number) {
		return false
	}
	r.topic.process(r.name, number)
	return true
}

func (r *reader) failed(err error) {
	if err != nil {
		r.lastError.Store(clock(time.Now()) + " " + err.Error())
	}
}

func (r *reader) push(ctx context.Context) {
	consumer, err := r.client.NewPushConsumer(client.ConsumerOptions{
		Group: r.name, Subscriptions: []client.Subscription{{Topic: r.topic.name}}, Broadcasting: r.kind == "broadcast", From: client.FromFirst,
		RetryPause: popInterval, Failed: r.failed,
		Handle: func(_ context.Context, _ client.Queue, messages []*message.Message) client.Result {
			switch {
			case r.paused.Load():
				return client.HandleAgain
			case r.handle(messages[0].Body):
				return client.Consumed
			}
			return client.ReconsumeLater
		},
	})
	if err == nil {
		err = consumer.Run(ctx)
	}
	r.failed(err)
}

// polling returns a consumer that asks each readable broker group of its topic in turn.
func polling(poll func(r *reader, ctx context.Context, group, address string) error) func(*reader, context.Context) {
	return func(r *reader, ctx context.Context) {
		for wait.Sleep(ctx, popInterval) {
			route, err := r.client.Route(ctx, r.topic.name)
			r.failed(err)
			if err != nil || r.paused.Load() {
				continue
			}
			for _, b := range route.Brokers {
				if b.Perm&protocol.PermRead == 0 || b.Addrs[0] == "" {
					continue
				}
				if err := poll(r, ctx, b.Name, b.Addrs[0]); err != nil {
					r.failed(err)
					r.client.ForgetRoute(r.topic.name)
				}
			}
		}
	}
}

// settle hands popped messages to the application, and acknowledges those that it has processed.
func (r *reader) settle(ctx context.Context, address string, body []byte, ack func(*message.Message) *protocol.AckMessageHeader) error {
	for len(body) > 0 {
		m, size, err := message.DecodeStored(body)
		if err == nil && r.handle(m.Body) {
			header := ack(&m)
			header.ConsumerGroup = r.name
			_, err = r.client.Invoke(ctx, address, protocol.CodeAckMessage, header, nil)
		}
		if err != nil {
			return err
		}
		body = body[size:]
	}
	return nil
}

func (r *reader) pop(ctx context.Context, group, address string) error {
	request := &protocol.PopMessageHeader{
		ConsumerGroup: r.name, Topic: r.topic.name, QueueID: protocol.AnyQueue, MaxMsgNums: batch, InvisibleTime: invisible.Milliseconds(),
		InitMode: protocol.InitFromFirst, Order: r.topic.keyed,
	}
	if r.kind == "light-pop" {
		request.Topic, request.QueueID = lightQueueOf(r.topic.name), 0
	}
	resp, err := r.client.Invoke(ctx, address, protocol.CodePopMessage, request, nil, protocol.PollingTimeout)
	if err != nil || len(resp.Body) == 0 {
		return err
	}
	var header protocol.PopMessageResponseHeader
	if err := header.Decode(resp.Ext); err != nil {
		return err
	}
	return r.settle(ctx, address, resp.Body, func(m *message.Message) *protocol.AckMessageHeader {
		text, _ := message.Property(m.Properties, message.PropertyPopCheckpoint)
		receipt, err := protocol.ParseReceipt(text)
		if err != nil {
			receipt = header.Receipt(group, m.QueueID, int64(m.QueueOffset))
		}
		ack := &protocol.AckMessageHeader{Topic: request.Topic, QueueID: receipt.QueueID, Offset: receipt.QueueOffset, Receipt: receipt.String()}
		if receipt.Mark == protocol.MarkRetry {
			ack.Topic = "%RETRY%" + r.name + "_" + request.Topic
		}
		return ack
	})
}

func (r *reader) popLite(ctx context.Context, group, address string) error {
	s := protocol.LiteSubscription{Action: protocol.LitePartialAdd, ClientID: r.name, Group: r.name, Topic: r.topic.name}
	for key := range keys {
		s.LiteTopics = append(s.LiteTopics, strconv.Itoa(key))
	}
	subscribe := protocol.LiteSubscriptionRequest{Subscriptions: []protocol.LiteSubscription{s}}
	if _, err := r.client.Invoke(ctx, address, protocol.CodeLiteSubscriptionCtl, nil, subscribe.Encode()); err != nil {
		return err
	}
	resp, err := r.client.Invoke(ctx, address, protocol.CodePopLiteMessage, &protocol.PopLiteMessageHeader{
		ClientID: r.name, ConsumerGroup: r.name, Topic: r.topic.name, MaxMsgNum: batch, InvisibleTime: invisible.Milliseconds(),
	}, nil, protocol.PollingTimeout)
	if err != nil || len(resp.Body) == 0 {
		return err
	}
	var header protocol.PopLiteMessageResponseHeader
	if err := header.Decode(resp.Ext); err != nil {
		return err
	}
	return r.settle(ctx, address, resp.Body, func(m *message.Message) *protocol.AckMessageHeader {
		name, _ := message.Property(m.Properties, message.PropertyLiteTopic)
		at := int64(m.QueueOffset)
		return &protocol.AckMessageHeader{Topic: r.topic.name, LiteTopic: name, Offset: at, Receipt: header.Receipt(group, at).String()}
	})
}

// signed returns the context of a gRPC call. An empty user is anonymous.
func signed(ctx context.Context, clientID, user string) context.Context {
	now := time.Now().UTC().Format("20060102T150405Z")
	ctx = metadata.AppendToOutgoingContext(ctx, "x-mq-client-id", clientID, "x-mq-date-time", now)
	if user == "" {
		return ctx
	}
	mac := hmac.New(sha1.New, []byte(password))
	mac.Write([]byte(now))
	return metadata.AppendToOutgoingContext(ctx, "authorization",
		fmt.Sprintf("MQv2-HMAC-SHA1 Credential=%s, SignedHeaders=x-mq-date-time, Signature=%X", user, mac.Sum(nil)))
}

// proxyAt returns a client of the gRPC port on the node of a broker's address, and keeps it in known.
func (w *world) proxyAt(address string, known map[string]pb.MessagingServiceClient) pb.MessagingServiceClient {
	host := hostOf(address)
	if known[host] == nil {
		known[host] = simproxy.Dial(w.Cluster, w.machineAt(host).Node)
	}
	return known[host]
}

// receive is one round of a simple consumer of RocketMQ 5.
func (r *reader) receive(ctx context.Context, brokerGroup, address string) error {
	ctx, cancel := context.WithTimeout(signed(ctx, r.name, r.topic.user), invisible)
	defer cancel()
	proxy, group, topic := r.proxyAt(address, r.proxies), &pb.Resource{Name: r.name}, &pb.Resource{Name: r.topic.name}
	stream, err := proxy.ReceiveMessage(ctx, &pb.ReceiveMessageRequest{
		Group: group, MessageQueue: &pb.MessageQueue{Topic: topic, Id: -1, Broker: &pb.Broker{Name: brokerGroup}}, BatchSize: batch,
		FilterExpression:  &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
		InvisibleDuration: durationpb.New(invisible), LongPollingTimeout: durationpb.New(100 * time.Millisecond),
	})
	for err == nil {
		var resp *pb.ReceiveMessageResponse
		if resp, err = stream.Recv(); err == io.EOF {
			return nil
		}
		if s := resp.GetStatus(); s != nil && s.Code != pb.Code_OK && s.Code != pb.Code_MESSAGE_NOT_FOUND {
			return fmt.Errorf("receive: %v", s)
		}
		if m := resp.GetMessage(); m != nil && r.handle(m.Body) {
			entry := &pb.AckMessageEntry{MessageId: m.SystemProperties.MessageId, ReceiptHandle: m.SystemProperties.GetReceiptHandle()}
			_, err = proxy.AckMessage(ctx, &pb.AckMessageRequest{Group: group, Topic: topic, Entries: []*pb.AckMessageEntry{entry}})
		}
	}
	return err
}
