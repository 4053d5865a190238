package session

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// PresenceTime bounds how long a client waits until its brokers know it. A broker that was not reached is told with
	// the next heartbeat.
	PresenceTime = 2 * time.Second
	// producerGroupsMax keeps a heartbeat below the 1024 groups that brokers accept in one. A producer of more topics is
	// announced in several.
	producerGroupsMax = 1000
)

// registration keeps a session's client registered with the brokers of its topics, by heartbeats in the remoting
// protocol.
type registration struct {
	session *Session

	mu       sync.Mutex
	presence presence
}

// presence holds the topics and subscriptions that a client has declared.
type presence struct {
	publishes   map[string]bool // topics
	consumer    *protocol.ConsumerData
	parents     []string             // the parent topics of a lite consumer. They are no subscriptions: its group has no offsets in their queues
	pollTimeout *durationpb.Duration // its long-poll timeout; nil if it has not sent one
}

// applySettings records the topics or subscriptions in the client's settings.
func (g *registration) applySettings(settings *pb.Settings) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if publishing := settings.GetPublishing(); publishing != nil {
		for _, topic := range publishing.Topics {
			g.presence.publishes[topic.Name] = true
		}
		return
	}
	subscription := settings.GetSubscription()
	consumer := consumerData(subscription.Group.Name, settings.GetClientType())
	g.session.declaredType.Store(int32(settings.GetClientType()))
	g.presence.parents = nil
	for _, entry := range subscription.Subscriptions {
		if IsLite(settings.GetClientType()) {
			g.presence.parents = append(g.presence.parents, entry.Topic.Name)
		} else {
			consumer.SubscriptionDataSet = append(consumer.SubscriptionDataSet, subscriptionData(entry))
		}
	}
	g.presence.consumer, g.presence.pollTimeout = consumer, subscription.LongPollingTimeout
}

// PollTimeout returns the client's long-poll timeout, or nil. The Go simple consumer sends it only in its settings.
func (g *registration) PollTimeout() *durationpb.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.presence.pollTimeout.AsDuration() <= 0 {
		return nil
	}
	return g.presence.pollTimeout
}

func consumerData(group string, is pb.ClientType) *protocol.ConsumerData {
	consumer := &protocol.ConsumerData{
		GroupName:        group,
		ConsumeFromWhere: "CONSUME_FROM_LAST_OFFSET",
		MessageModel:     "CLUSTERING",
		ConsumeType:      "CONSUME_PASSIVELY",
	}
	if is == pb.ClientType_SIMPLE_CONSUMER || is == pb.ClientType_LITE_SIMPLE_CONSUMER {
		// Unlike other active consumers it cannot choose its offsets. With the second value, brokers fix its start at this
		// heartbeat.
		consumer.ConsumeType, consumer.ConsumeFromWhere = "CONSUME_ACTIVELY", "CONSUME_FROM_MAX_OFFSET"
	}
	return consumer
}

func subscriptionData(entry *pb.SubscriptionEntry) protocol.SubscriptionData {
	data := protocol.SubscriptionData{
		Topic:          entry.Topic.Name,
		SubString:      entry.GetExpression().GetExpression(),
		ExpressionType: "TAG",
		SubVersion:     time.Now().UnixMilli(),
	}
	if entry.GetExpression().GetType() == pb.FilterType_SQL {
		data.ExpressionType = "SQL92"
	}
	if data.SubString == "" {
		data.SubString = "*"
	}
	return data
}

// SetGroup records the consumer group of a client whose settings have not arrived.
func (g *registration) SetGroup(group string, is pb.ClientType) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.presence.consumer == nil {
		g.presence.consumer = consumerData(group, is)
		g.session.declaredType.Store(int32(is))
	}
}

// NoteFilter makes the filter of a receive the client's subscription to the topic. Simple consumers may change their
// filter at any time, and send their settings minutes later or never; brokers would keep messages for the old one.
func (g *registration) NoteFilter(ctx context.Context, entry *pb.SubscriptionEntry) {
	now := subscriptionData(entry)
	g.mu.Lock()
	changed := false
	if consumer := g.presence.consumer; consumer != nil {
		at := slices.IndexFunc(consumer.SubscriptionDataSet, func(s protocol.SubscriptionData) bool { return s.Topic == now.Topic })
		changed = at >= 0 && (consumer.SubscriptionDataSet[at].SubString != now.SubString || consumer.SubscriptionDataSet[at].ExpressionType != now.ExpressionType)
		if changed {
			consumer.SubscriptionDataSet = slices.Clone(consumer.SubscriptionDataSet) // a heartbeat may be encoding it
			consumer.SubscriptionDataSet[at] = now
		}
	}
	g.mu.Unlock()
	if changed {
		g.Register(ctx)
	}
}

// AddSubscription declares a topic from which the client has received although its settings lack it, as they do for
// minutes after a simple consumer has subscribed. Only a successful receive may add one, because brokers refuse the
// whole heartbeat if the client may not read a topic in it.
func (g *registration) AddSubscription(ctx context.Context, entry *pb.SubscriptionEntry) {
	g.mu.Lock()
	consumer := g.presence.consumer
	isMissing := consumer != nil && len(consumer.SubscriptionDataSet) > 0 && // otherwise its settings have yet to arrive
		!slices.ContainsFunc(consumer.SubscriptionDataSet, func(s protocol.SubscriptionData) bool { return s.Topic == entry.Topic.Name })
	if isMissing {
		consumer.SubscriptionDataSet = append(slices.Clip(consumer.SubscriptionDataSet), subscriptionData(entry))
	}
	g.mu.Unlock()
	if isMissing {
		g.Register(ctx)
	}
}

// AddTopic registers the client as a producer of topic, so that brokers can send it transaction checks.
func (g *registration) AddTopic(ctx context.Context, topic string) {
	g.mu.Lock()
	known := g.presence.publishes[topic]
	g.presence.publishes[topic] = true
	g.mu.Unlock()
	if !known {
		g.Register(ctx)
	}
}

// heartbeat returns the heartbeat for the client and the topics whose brokers must receive it.
func (g *registration) heartbeat() (data protocol.HeartbeatData, topics []string) {
	reachable := g.session.Telemetry.IsOpen()
	g.mu.Lock()
	defer g.mu.Unlock()
	data.ClientID = g.session.ID
	if reachable { // else the client cannot be asked about its transactions
		for _, topic := range slices.Sorted(maps.Keys(g.presence.publishes)) {
			data.ProducerDataSet = append(data.ProducerDataSet, protocol.ProducerData{GroupName: topic})
			topics = append(topics, topic)
		}
	}
	if consumer := g.presence.consumer; consumer != nil {
		data.ConsumerDataSet = []protocol.ConsumerData{*consumer}
		for i := range consumer.SubscriptionDataSet {
			topics = append(topics, consumer.SubscriptionDataSet[i].Topic)
		}
		topics = append(topics, g.presence.parents...)
		if len(consumer.SubscriptionDataSet)+len(g.presence.parents) == 0 { // it has not said what it wants: the group has a topic where its clients are known
			data.WithoutSub = true
			topics = append(topics, message.RetryTopic(consumer.GroupName))
		}
	}
	return data, topics
}

// Register sends the heartbeat to the brokers of its topics. Failures are ignored, because the next heartbeat repeats
// it.
func (g *registration) Register(ctx context.Context) {
	data, topics := g.heartbeat()
	if len(topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, PresenceTime)
	defer cancel()
	for {
		part := data
		part.ProducerDataSet = data.ProducerDataSet[:min(len(data.ProducerDataSet), producerGroupsMax)]
		g.sendHeartbeat(ctx, topics, part.Encode())
		if data.ProducerDataSet = data.ProducerDataSet[len(part.ProducerDataSet):]; len(data.ProducerDataSet) == 0 {
			return
		}
	}
}

// sendHeartbeat sends one encoded heartbeat to the brokers of the topics, concurrently.
func (g *registration) sendHeartbeat(ctx context.Context, topics []string, body []byte) {
	var told sync.WaitGroup
	for _, broker := range g.session.Cluster.Routes.BrokersOf(ctx, topics) {
		told.Go(func() {
			req := brokers.Command(protocol.CodeHeartBeat, brokers.NoHeader{}, body)
			req.Ext = append(req.Ext, protocol.Field{Key: protocol.FieldConfirmsChecks, Value: "true"})
			if g.session.Consumer.IsFull() {
				req.Ext = append(req.Ext, protocol.Field{Key: protocol.FieldFull, Value: "true"})
			}
			if _, err := g.session.Brokers.InvokeIdempotent(ctx, broker, req); err != nil {
				g.session.Cluster.Logger.Debug("client heartbeat not forwarded to broker", "broker", broker, "clientId", g.session.ID, "error", err)
			}
		})
	}
	told.Wait()
}

// unregisterProducers removes the client from its producer groups after its last stream has closed, so that transaction
// checks go to another producer.
func (g *registration) unregisterProducers() {
	g.mu.Lock()
	topics := slices.Collect(maps.Keys(g.presence.publishes))
	g.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), PresenceTime)
	defer cancel()
	for _, topic := range topics {
		g.unregister(ctx, []string{topic}, &protocol.UnregisterClientHeader{ClientID: g.session.ID, ProducerGroup: topic})
	}
	if g.session.Telemetry.IsOpen() { // the client has reconnected, and its heartbeat may have arrived before these requests
		g.Register(context.Background())
	}
}

// unregisterAll removes the client from its producer and consumer groups.
func (g *registration) unregisterAll(ctx context.Context) {
	data, topics := g.heartbeat()
	if len(topics) == 0 {
		return
	}
	header := protocol.UnregisterClientHeader{ClientID: g.session.ID}
	if len(data.ProducerDataSet) > 0 {
		header.ProducerGroup = data.ProducerDataSet[0].GroupName
	}
	if len(data.ConsumerDataSet) > 0 {
		header.ConsumerGroup = data.ConsumerDataSet[0].GroupName
	}
	g.unregister(ctx, topics, &header)
}

// unregister sends h to the brokers of the topics. A broker that is not reached drops the client when its connection
// closes.
func (g *registration) unregister(ctx context.Context, topics []string, h *protocol.UnregisterClientHeader) {
	for _, broker := range g.session.Cluster.Routes.BrokersOf(ctx, topics) {
		if _, err := g.session.Brokers.Invoke(ctx, broker, brokers.Command(protocol.CodeUnregisterClient, h, nil)); err != nil {
			g.session.Cluster.Logger.Debug("client not unregistered from broker", "broker", broker, "clientId", g.session.ID, "error", err)
		}
	}
}

// IsLite reports whether a client is a lite consumer.
func IsLite(t pb.ClientType) bool {
	return t == pb.ClientType_LITE_PUSH_CONSUMER || t == pb.ClientType_LITE_SIMPLE_CONSUMER
}
