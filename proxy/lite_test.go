package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// createParent gives topic T the type LITE in one broker group after the other, as RocketMQ's tools do.
func (c *cluster) createParent() {
	c.t.Helper()
	if err := c.admin.Admin().CreateTopic(c.t.Context(), "c", client.TopicSpec{Name: "T", ReadQueues: 2, Attributes: "+message.type=LITE"}); err != nil {
		c.t.Fatal(err)
	}
}

// bind creates a consumer group that is bound to topic T. attributes are further names and values.
func (c *cluster) bind(group string, attributes ...string) {
	c.t.Helper()
	config := protocol.DefaultSubscriptionGroupConfig(group)
	config.Attributes = map[string]string{"+lite.bind.topic": "T"}
	for pair := range slices.Chunk(attributes, 2) {
		config.Attributes["+"+pair[0]] = pair[1]
	}
	if err := c.admin.Admin().CreateGroup(c.t.Context(), "c", config); err != nil {
		c.t.Fatal(err)
	}
}

func liteMessage(liteTopic, id string) *pb.Message {
	return newMessage("T", id, func(s *pb.SystemProperties) { s.MessageType, s.LiteTopic = pb.MessageType_LITE, &liteTopic })
}

func sendLite(t *testing.T, app pb.MessagingServiceClient, liteTopic string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		send(t, app, liteMessage(liteTopic, id), pb.Code_OK)
	}
}

// liteClient is a lite consumer of topic T in consumer group g.
type liteClient struct {
	t      *testing.T
	app    pb.MessagingServiceClient
	id     string
	pushes bool
	stream *openStream
}

// newLiteClient introduces a consumer with its settings.
func newLiteClient(t *testing.T, app pb.MessagingServiceClient, id string, is pb.ClientType) *liteClient {
	l := &liteClient{t: t, app: app, id: id, pushes: is == pb.ClientType_LITE_PUSH_CONSUMER}
	l.stream = listenTo(as(t.Context(), id), t, app, consuming("g", "T", is))
	pass(time.Second)
	return l
}

func (l *liteClient) context() context.Context {
	ctx, cancel := context.WithTimeout(as(l.t.Context(), l.id), 8*time.Second)
	l.t.Cleanup(cancel)
	return ctx
}

func (l *liteClient) want(what string, got *pb.Status, err error, want pb.Code) {
	l.t.Helper()
	if err != nil || got.GetCode() != want {
		l.t.Fatalf("%s of %s: %v, %v, want %v", what, l.id, got, err, want)
	}
}

func (l *liteClient) sync(action pb.LiteSubscriptionAction, want pb.Code, names ...string) {
	l.t.Helper()
	resp, err := l.app.SyncLiteSubscription(l.context(), &pb.SyncLiteSubscriptionRequest{Action: action, Topic: topicT, Group: groupG, LiteTopicSet: names})
	l.want(action.String(), resp.GetStatus(), err, want)
}

func (l *liteClient) subscribe(names ...string) {
	l.t.Helper()
	l.sync(pb.LiteSubscriptionAction_PARTIAL_ADD, pb.Code_OK, names...)
}

func (l *liteClient) request() *pb.ReceiveMessageRequest {
	req := receiveOf("T", time.Minute)
	req.AutoRenew, req.LongPollingTimeout = l.pushes, durationpb.New(2*time.Second)
	return req
}

func messagesFor(ctx context.Context, app pb.MessagingServiceClient, req *pb.ReceiveMessageRequest) (messages []*pb.Message, _ error) {
	stream, err := app.ReceiveMessage(ctx, req)
	for err == nil {
		var element *pb.ReceiveMessageResponse
		if element, err = stream.Recv(); element.GetMessage() != nil {
			messages = append(messages, element.GetMessage())
		} else if s := element.GetStatus(); s != nil && s.Code != pb.Code_OK && s.Code != pb.Code_MESSAGE_NOT_FOUND {
			return nil, errors.New(s.String())
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return messages, nil
}

func (l *liteClient) receive() []*pb.Message {
	l.t.Helper()
	messages, err := messagesFor(l.context(), l.app, l.request())
	if err != nil {
		l.t.Fatal(err)
	}
	return messages
}

// expect receives once, and wants the messages with these ids in any order.
func (l *liteClient) expect(ids ...string) []*pb.Message {
	l.t.Helper()
	messages := l.receive()
	slices.SortFunc(messages, func(a, b *pb.Message) int {
		return strings.Compare(a.SystemProperties.MessageId, b.SystemProperties.MessageId)
	})
	if got := idsOf(messages); !slices.Equal(got, ids) {
		l.t.Fatalf("%s received %q, want %q", l.id, got, ids)
	}
	return messages
}

func (l *liteClient) ack(messages ...*pb.Message) {
	l.t.Helper()
	req := &pb.AckMessageRequest{Group: groupG, Topic: topicT}
	for _, m := range messages {
		req.Entries = append(req.Entries, &pb.AckMessageEntry{ReceiptHandle: m.SystemProperties.GetReceiptHandle(), LiteTopic: m.SystemProperties.LiteTopic})
	}
	resp, err := l.app.AckMessage(l.context(), req)
	l.want("acknowledgement", resp.GetStatus(), err, pb.Code_OK)
}

// change names no lite topic, as the Python client does. It puts the new handle into m.
func (l *liteClient) change(m *pb.Message, lasts time.Duration, suspend bool) {
	l.t.Helper()
	resp, err := l.app.ChangeInvisibleDuration(l.context(), &pb.ChangeInvisibleDurationRequest{
		Group: groupG, Topic: topicT, ReceiptHandle: m.SystemProperties.GetReceiptHandle(), InvisibleDuration: durationpb.New(lasts), Suspend: &suspend,
	})
	l.want("change", resp.GetStatus(), err, pb.Code_OK)
	m.SystemProperties.ReceiptHandle = &resp.ReceiptHandle
}

// drain acknowledges messages until a receive has none, and returns their ids by lite topic.
func (l *liteClient) drain() map[string][]string {
	l.t.Helper()
	got := map[string][]string{}
	for messages := l.receive(); len(messages) > 0; messages = l.receive() {
		for _, m := range messages {
			got[m.SystemProperties.GetLiteTopic()] = append(got[m.SystemProperties.GetLiteTopic()], m.SystemProperties.MessageId)
		}
		l.ack(messages...)
	}
	return got
}

// unsubscribed returns the lite topics in the commands that the client has been sent, sorted.
func (l *liteClient) unsubscribed() (names []string) {
	pass(time.Second)
	l.stream.mu.Lock()
	defer l.stream.mu.Unlock()
	for _, c := range l.stream.got {
		if notice := c.GetNotifyUnsubscribeLiteCommand(); notice != nil {
			names = append(names, notice.LiteTopic)
		}
	}
	slices.Sort(names)
	return names
}

func liteNames(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf("lite-%03d", i))
	}
	return names
}

func TestALitePushConsumerGetsOneMessageOfEachLiteTopicAtATime(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createParent()
		c.bind("g")
		app := c.dial(0)
		l := newLiteClient(t, app, "push", pb.ClientType_LITE_PUSH_CONSUMER)
		sendLite(t, app, "a", "a0", "a1", "a2")
		sendLite(t, app, "b", "b0", "b1")
		sendLite(t, app, "c", "c0")
		l.subscribe("a", "b")
		got := l.expect("a0", "b0")
		if s := got[0].SystemProperties; s.MessageType != pb.MessageType_LITE || s.GetLiteTopic() != "a" ||
			!maps.Equal(got[0].UserProperties, map[string]string{"a": "b"}) {
			t.Errorf("%v", got[0])
		}
		l.expect()

		l.change(got[0], 0, true)
		l.change(got[1], 0, false)
		got = l.expect("a0", "b0")
		if suspended, failed := got[0].SystemProperties.GetDeliveryAttempt(), got[1].SystemProperties.GetDeliveryAttempt(); suspended != 1 || failed != 2 {
			t.Errorf("attempt %d after a suspension and %d after a failure, want 1 and 2", suspended, failed)
		}

		l.change(got[0], time.Hour, true)
		l.ack(got[0]) // with the new handle
		dead, err := app.ForwardMessageToDeadLetterQueue(l.context(), &pb.ForwardMessageToDeadLetterQueueRequest{
			Group: groupG, Topic: topicT, ReceiptHandle: got[1].SystemProperties.GetReceiptHandle(), LiteTopic: proto.String("b"),
		})
		l.want("dead letter", dead.GetStatus(), err, pb.Code_OK)
		l.expect("a1", "b1")
		if c.stored("%DLQ%g") != 1 {
			t.Errorf("%d dead letters", c.stored("%DLQ%g"))
		}
	})
}

// The second consumer has told its type to nobody, as when a balancer sends its receives to another member.
func TestLiteLeasesAreRenewedUntilTheConsumerTerminates(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createParent()
		c.bind("g")
		app := c.dial(0)
		first, second := newLiteClient(t, app, "first", pb.ClientType_LITE_PUSH_CONSUMER), &liteClient{t: t, app: app, id: "second"}
		first.subscribe("a")
		sendLite(t, app, "a", "earlier")
		first.ack(first.expect("earlier")...)
		pass(2 * consume.RenewScan) // renewals have paused, and must resume
		sendLite(t, app, "a", "a0", "a1")
		first.expect("a0")
		for began := time.Now(); time.Since(began) < consume.RenewedLease+time.Minute; pass(25 * time.Second) {
			first.sync(pb.LiteSubscriptionAction_COMPLETE_ADD, pb.Code_OK, "a")
			second.sync(pb.LiteSubscriptionAction_COMPLETE_ADD, pb.Code_OK, "a")
			second.expect()
		}
		resp, err := app.NotifyClientTermination(first.context(), &pb.NotifyClientTerminationRequest{})
		first.want("termination", resp.GetStatus(), err, pb.Code_OK)
		first.expect() // its subscription has ended
		if got := second.expect("a0", "a1"); got[0].SystemProperties.GetDeliveryAttempt() != 1 {
			t.Errorf("%v", got[0])
		}
	})
}

func TestAFullSyncDoesNotUndoARecentChange(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createParent()
		c.bind("g")
		app := c.dial(0)
		l := newLiteClient(t, app, "simple", pb.ClientType_LITE_SIMPLE_CONSUMER)
		l.subscribe("added", "removed")
		l.sync(pb.LiteSubscriptionAction_PARTIAL_REMOVE, pb.Code_OK, "removed")
		l.sync(pb.LiteSubscriptionAction_COMPLETE_ADD, pb.Code_OK, "removed")
		sendLite(t, app, "added", "added0")
		sendLite(t, app, "removed", "removed0")
		l.ack(l.expect("added0")...)

		pass(3 * consume.RecentTime)
		l.sync(pb.LiteSubscriptionAction_COMPLETE_ADD, pb.Code_OK, "removed")
		sendLite(t, app, "added", "added1")
		l.expect("removed0")
	})
}

// A full sync waits for one partial change, and another waits behind it. If the full sync made that one's subscription,
// it would do so without the starting point and without the take-over.
func TestAFullSyncDoesNotAnticipateAChange(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createParent()
		c.bind("g", "lite.sub.model", "Exclusive", "lite.sub.reset.offset.unsubscribe", "true")
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		app := c.ownProxy(ctx)
		l := newLiteClient(t, app, "simple", pb.ClientType_LITE_SIMPLE_CONSUMER)
		newLiteClient(t, app, "previous", pb.ClientType_LITE_SIMPLE_CONSUMER).subscribe("taken")
		l.subscribe("rewound")
		sendLite(t, app, "rewound", "rewound0")
		l.ack(l.expect("rewound0")...)

		c.net.SetLatency("10.0.2.1", hostOf(0), 100*time.Millisecond)
		var syncs sync.WaitGroup
		for _, req := range []*pb.SyncLiteSubscriptionRequest{
			{Action: pb.LiteSubscriptionAction_PARTIAL_ADD, LiteTopicSet: []string{"first"}},
			{Action: pb.LiteSubscriptionAction_COMPLETE_ADD, LiteTopicSet: []string{"rewound"}},
			{Action: pb.LiteSubscriptionAction_PARTIAL_ADD, LiteTopicSet: []string{"taken"}},
			{Action: pb.LiteSubscriptionAction_PARTIAL_REMOVE, LiteTopicSet: []string{"rewound"}},
		} {
			req.Topic, req.Group = topicT, groupG
			syncs.Go(func() {
				if resp, err := app.SyncLiteSubscription(as(ctx, l.id), req); err != nil || resp.Status.Code != pb.Code_OK {
					t.Errorf("%v: %v, %v", req, resp, err)
				}
			})
			pass(10 * time.Millisecond)
		}
		syncs.Wait()
		if lost := l.unsubscribed(); len(lost) > 0 {
			t.Errorf("the client was told to unsubscribe from %q while it subscribed", lost)
		}
		l.subscribe("rewound")
		sendLite(t, app, "first", "first0")
		sendLite(t, app, "taken", "taken0")
		l.expect("first0", "rewound0", "taken0")
	})
}

func TestLiteRequestsAreRefusedWithTheirOwnCodes(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createParent()
		c.createTopic("plain", 1)
		c.bind("g", "lite.sub.client.quota", "2")
		c.tell(protocol.CodeUpdateAndCreateSubscriptionGroup, nil, protocol.DefaultSubscriptionGroupConfig("unbound").Encode())
		app := c.dial(0)
		_, settings := telemetry(t, app, "told", consuming("g", "T", pb.ClientType_LITE_PUSH_CONSUMER))
		if s := settings.GetSubscription(); s.GetLiteSubscriptionQuota() != 2 || s.GetMaxLiteTopicSize() != 64 {
			t.Errorf("settings %v", s)
		}

		l := newLiteClient(t, app, "simple", pb.ClientType_LITE_SIMPLE_CONSUMER)
		type request = pb.SyncLiteSubscriptionRequest
		at := func(offset int64) *pb.OffsetOption {
			return &pb.OffsetOption{OffsetType: &pb.OffsetOption_Offset{Offset: offset}}
		}
		for _, test := range []struct {
			name   string
			change func(*request)
			want   pb.Code
		}{
			{"an illegal name", func(r *request) { r.LiteTopicSet = []string{"a/b"} }, pb.Code_ILLEGAL_LITE_TOPIC},
			{"too many names", func(r *request) { r.LiteTopicSet = liteNames(3) }, pb.Code_LITE_SUBSCRIPTION_QUOTA_EXCEEDED},
			{"another topic", func(r *request) { r.Topic = topicNamed("plain") }, pb.Code_ILLEGAL_TOPIC},
			{"a group that is not bound", func(r *request) { r.Group = topicNamed("unbound") }, pb.Code_ILLEGAL_CONSUMER_GROUP},
			{"an unknown group", func(r *request) { r.Group = topicNamed("unknown") }, pb.Code_ILLEGAL_CONSUMER_GROUP},
			{"an unknown action", func(r *request) { r.Action = 9 }, pb.Code_BAD_REQUEST},
			{"a negative offset", func(r *request) { r.OffsetOption = at(-1) }, pb.Code_BAD_REQUEST},
			{"an offset in a full sync", func(r *request) { r.Action, r.OffsetOption = pb.LiteSubscriptionAction_COMPLETE_ADD, at(1) }, pb.Code_BAD_REQUEST},
		} {
			req := &request{Topic: topicT, Group: groupG, LiteTopicSet: []string{"a"}}
			test.change(req)
			resp, err := app.SyncLiteSubscription(l.context(), req)
			l.want(test.name, resp.GetStatus(), err, test.want)
		}

		beat, err := app.Heartbeat(l.context(), &pb.HeartbeatRequest{Group: topicNamed("unbound"), ClientType: pb.ClientType_LITE_SIMPLE_CONSUMER})
		l.want("a heartbeat for a group that is not bound", beat.GetStatus(), err, pb.Code_ILLEGAL_CONSUMER_GROUP)
		filtered := l.request()
		filtered.FilterExpression = &pb.FilterExpression{Expression: "tag"}
		verdict, _ := receives(t, app, filtered)
		l.want("a filter", verdict, nil, pb.Code_ILLEGAL_FILTER_EXPRESSION)
		telemetry(t, app, "consumer", consuming("g", "T", pb.ClientType_SIMPLE_CONSUMER))
		verdict, _ = receives(t, app, l.request())
		l.want("an ordinary consumer in a lite group", verdict, nil, pb.Code_ILLEGAL_CONSUMER_GROUP)

		l.subscribe("a")
		sendLite(t, app, "a", "a0")
		entry := &pb.AckMessageEntry{ReceiptHandle: l.expect("a0")[0].SystemProperties.GetReceiptHandle(), LiteTopic: proto.String("b")}
		acked, err := app.AckMessage(l.context(), &pb.AckMessageRequest{Group: groupG, Topic: topicT, Entries: []*pb.AckMessageEntry{entry}})
		l.want("the handle of another lite topic", acked.GetStatus(), err, pb.Code_INVALID_RECEIPT_HANDLE)

		send(t, app, newMessage("T", "normal"), pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE)
		misplaced := liteMessage("a", "misplaced")
		misplaced.Topic = topicNamed("plain")
		send(t, app, misplaced, pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE)
	})
}

// Every request that the proxy sends for lite topics is accepted with a client's signature, and only for the client's
// own topic and consumer group.
func TestLiteTopicsWithAuthentication(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.withTenants()
		c.tell(protocol.CodeUpdateAndCreateTopic, &protocol.CreateTopicHeader{Topic: "payroll", ReadQueueNums: 1,
			WriteQueueNums: 1, Perm: 6, Attributes: "+message.type=LITE"}, nil)
		group := protocol.DefaultSubscriptionGroupConfig("hr")
		group.Attributes = map[string]string{"+lite.bind.topic": "payroll"}
		c.tell(protocol.CodeUpdateAndCreateSubscriptionGroup, nil, group.Encode())
		c.enforce()
		app, m, req := c.dial(0), liteMessage("a", "0"), receiveOf("payroll", time.Minute)
		m.Topic, req.Group = topicNamed("payroll"), topicNamed("hr")
		for _, user := range []string{"shop", "pay", "shop"} {
			ctx, allowed := asUser(t.Context(), "same id", user, user+"-password"), user == "pay"
			sent, _ := app.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{m}})
			synced, _ := app.SyncLiteSubscription(ctx, &pb.SyncLiteSubscriptionRequest{Topic: m.Topic, Group: req.Group, LiteTopicSet: []string{"a"}})
			got, err := messagesFor(ctx, app, req)
			if (sent.GetStatus().GetCode() == pb.Code_OK) != allowed || (synced.GetStatus().GetCode() == pb.Code_OK) != allowed ||
				(err == nil) != allowed || (len(got) == 1) != allowed {
				t.Errorf("user %s: send %v, subscription %v, receive %v, %v", user, sent, synced, got, err)
			}
		}
	})
}
