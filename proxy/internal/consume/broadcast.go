package consume

import (
	"context"
	"maps"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// instance tells brokers which consumer a request is from, and since when it subscribes. They need that if its consumer
// group broadcasts. Every consumer says it, so that a change of that setting takes effect at once.
type instance struct {
	consumer    *consumer
	hasShutDown atomic.Bool

	mu    sync.Mutex
	joins map[string]*topicJoin // by topic
}

// topicJoin is the beginning of an instance's subscription to a topic.
type topicJoin struct {
	at time.Time // when this session first saw it, unless a broker knows an earlier time; guarded by instance.mu

	recalling  wait.Lock // held while the brokers are asked; guards isRecalled
	isRecalled bool
}

// joinOf returns the join of a topic. A topic that is new to the session is joined now.
func (in *instance) joinOf(topic string) *topicJoin {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.joins == nil {
		in.joins = map[string]*topicJoin{}
	}
	if in.joins[topic] == nil {
		in.joins[topic] = &topicJoin{at: time.Now(), recalling: wait.NewLock()}
	}
	return in.joins[topic]
}

// recall asks the brokers, once, when the client joined a topic that is broadcast to it. That may have been through
// another proxy, and a broker group that it has not reached yet starts from then.
func (in *instance) recall(ctx context.Context, group, topic string) {
	s := in.consumer
	if !topicattr.Broadcasts(s.Cluster.Groups.Cached(ctx, group).Attributes) {
		return
	}
	join := in.joinOf(topic)
	join.recalling.Lock()
	defer join.recalling.Unlock()
	if join.isRecalled {
		return
	}
	join.isRecalled = true
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), brokers.SettingsTime)
	defer cancel()
	names, _ := s.Cluster.Routes.Readable(ctx, topic) // its receives report the error
	var all sync.WaitGroup
	for _, broker := range names {
		all.Go(func() { in.recallFrom(ctx, broker, group, topic) })
	}
	all.Wait()
}

func (in *instance) recallFrom(ctx context.Context, broker, group, topic string) {
	h := protocol.PollingInfoHeader{ConsumerGroup: group, Topic: topic, QueueID: protocol.AnyQueue}
	resp, err := in.consumer.Brokers.InvokeIdempotent(ctx, broker, brokers.Command(protocol.CodePollingInfo, &h, nil))
	if err != nil {
		return
	}
	text, _ := resp.Ext.Get(protocol.FieldJoined)
	millis, err := strconv.ParseInt(text, 10, 64)
	join := in.joinOf(topic)
	in.mu.Lock()
	defer in.mu.Unlock()
	if stored := time.UnixMilli(millis); err == nil && stored.Before(join.at) {
		join.at = stored
	}
}

// noteSubscriptions joins the topics in the client's settings, and forgets the others.
func (in *instance) noteSubscriptions() {
	subscribed := map[string]bool{}
	for _, s := range in.consumer.Registration.Subscriptions() {
		subscribed[s.Topic] = true
		in.joinOf(s.Topic)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	maps.DeleteFunc(in.joins, func(topic string, _ *topicJoin) bool { return !subscribed[topic] })
}

// identify returns req, or a copy with protocol.FieldInstance and its companions if they belong there.
func (in *instance) identify(req *remoting.Command) *remoting.Command {
	id := protocol.Field{Key: protocol.FieldInstance, Value: in.consumer.ID}
	switch req.Code {
	case protocol.CodePopMessage, protocol.CodeNotification:
		topic, _ := req.Ext.Get("topic")
		join := in.joinOf(topic)
		in.mu.Lock()
		joined := join.at
		in.mu.Unlock()
		return brokers.WithFields(req, id, protocol.Field{
			Key:   protocol.FieldJoined,
			Value: strconv.FormatInt(joined.UnixMilli(), 10),
		},
			protocol.Field{Key: protocol.FieldJoinedAgo, Value: strconv.FormatInt(time.Since(joined).Milliseconds(), 10)})
	case protocol.CodeAckMessage, protocol.CodeBatchAckMessage, protocol.CodeChangeMessageInvisibleTime, protocol.CodePollingInfo:
		return brokers.WithFields(req, id)
	case protocol.CodeUnregisterClient:
		if in.hasShutDown.Load() {
			return brokers.WithFields(req, id)
		}
	}
	return req
}

// join has the brokers replicate where the client starts, if its consumer group broadcasts. Otherwise only this proxy
// would know until the client's first receive. A notification does that, and leases nothing. The next heartbeat makes
// up for a failure.
func (in *instance) join(ctx context.Context, group string) {
	s := in.consumer
	if group == "" || !topicattr.Broadcasts(s.Cluster.Groups.Cached(ctx, group).Attributes) {
		return
	}
	var all sync.WaitGroup
	for _, subscription := range s.Registration.Subscriptions() {
		in.recall(ctx, group, subscription.Topic)
		names, _ := s.Cluster.Routes.Readable(ctx, subscription.Topic) // its receives report the error
		for _, broker := range names {
			req := brokers.Command(protocol.CodeNotification,
				&protocol.NotificationHeader{ConsumerGroup: group, Topic: subscription.Topic, QueueID: protocol.AnyQueue}, nil)
			req.Ext = append(req.Ext, floorField(topicattr.NoPriorityOrder)...) // as in awaitMessage
			all.Go(func() { _, _ = s.Brokers.InvokeIdempotent(ctx, broker, req) })
		}
	}
	all.Wait()
}
