package broker

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/search"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Inspector answers operators' queries about topics, consumer groups, clients, messages and users. It reads only this
// member's applied state and its view of the connected clients, so it also works on a follower and while there is no
// leader, and its results may be behind the leader's. Apart from Login and LoginWithProof, its methods check no
// permissions. Those that read archived messages wait for the object store, for a few seconds at most.
type Inspector struct {
	// LightQueues lists and describes light queues and lite topics.
	LightQueues lightadmin.Inspector

	state       *state.State
	backlog     *backlog.View
	clients     *clients.Registry
	groups      groupInspector
	lagHistory  *offsets.LagHistory
	groupClock  *clock.Group
	delayLevels message.DelayLevels
	settings    *settings.Settings
	searcher    *search.Searcher

	Authority
}

// Inspector returns an Inspector for this member, or nil until the member has recovered.
func (b *Broker) Inspector() *Inspector {
	if m := b.member.Load(); m != nil {
		return m.inspector()
	}
	return nil
}

func (m *member) inspector() *Inspector {
	return &Inspector{
		state:       m.State,
		backlog:     m.backlog,
		clients:     m.clients,
		groups:      groupInspector{m.State, m.backlog, m.clients.Consumers, m.queueOwners},
		lagHistory:  m.lagHistory,
		groupClock:  m.groupClock,
		delayLevels: m.router.Delays,
		Authority:   Authority{m.auth},
		settings:    m.settings,
		LightQueues: m.lightQueues,
		searcher:    m.searcher,
	}
}

// summaryWait is how long a summary waits for the object store. After that it leaves out the times and sizes of
// archived messages.
const summaryWait = 1500 * time.Millisecond

// waitingReader returns a reader that waits for the object store for at most wait in all, and the function that
// releases it.
func waitingReader(ctx context.Context, s *state.State, wait time.Duration) (state.MessageReader, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	return s.Blocking(ctx), cancel
}

// groupInspector computes the progress of consumer groups.
type groupInspector struct {
	state       *state.State
	backlog     *backlog.View
	consumers   clients.Consumers
	queueOwners *clients.QueueOwners
}

// ConsumerGroup is the summary of a consumer group.
type ConsumerGroup struct {
	Name        string `json:"name"`
	System      bool   `json:"system,omitempty"`      // it is one of RocketMQ's system groups
	Enabled     bool   `json:"enabled"`               // consumption is enabled
	Broadcasts  bool   `json:"broadcasts,omitempty"`  // its clients consume in broadcasting mode
	Contradicts bool   `json:"contradicts,omitempty"` // its clients have inconsistent subscriptions
	Clients     int    `json:"clients"`               // number of connected clients
	Topics      int    `json:"topics"`                // number of topics that it consumes, without retry topics
	Lag         int64  `json:"lag"`                   // messages not yet consumed, without retries
	Taken       int64  `json:"taken,omitempty"`       // the part of Lag that is popped and not yet acknowledged
	Retries     int64  `json:"retries"`               // messages not yet consumed in its retry topics
	DeadLetters int64  `json:"dead_letters"`          // messages retained in its dead-letter topic
	Abandoned   int64  `json:"abandoned,omitempty"`   // unread messages in topics that it has left, which are not in Lag
	LiteParent  string `json:"lite_parent,omitempty"` // the topic whose lite topics it reads
	LiteMode    string `json:"lite_mode,omitempty"`   // the mode of such a group: shared, exclusive or wildcard

	Backlog offset.Backlog `json:"backlog"` // Lag, Retries and the retries in back-off, in parts
}

// ConsumerGroups returns the summaries of all consumer groups, sorted by name.
func (i *Inspector) ConsumerGroups() []ConsumerGroup {
	groups, _ := i.state.Groups()
	all := make([]ConsumerGroup, len(groups))
	for n, g := range groups {
		all[n] = i.groups.summary(g)
		for _, q := range i.groups.queues(g.Name) {
			all[n].addQueue(&q)
		}
	}
	slices.SortFunc(all, func(a, b ConsumerGroup) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// summary returns the summary of g without the totals over its queues, which addQueue adds.
func (i groupInspector) summary(g *state.Group) ConsumerGroup {
	ids, broadcasts := i.consumers.Count(g.Name)
	parent, mode := lightadmin.BindingOf(g.Attributes)
	return ConsumerGroup{
		Name:        g.Name,
		System:      message.IsSystemGroup(g.Name),
		Enabled:     g.ConsumeEnable,
		Broadcasts:  broadcasts,
		Clients:     ids,
		Contradicts: len(i.consumers.Contradictions(g.Name)) > 0,
		DeadLetters: i.messageCount(message.DLQTopic(g.Name)),
		LiteParent:  parent,
		LiteMode:    mode,
		Abandoned:   i.backlog.Abandoned(g.Name),
	}
}

// addQueue adds a queue to the totals. A topic is counted at its queue 0.
func (g *ConsumerGroup) addQueue(q *GroupQueue) {
	g.Backlog = g.Backlog.Plus(q.Backlog)
	if q.Retry {
		g.Retries += q.Lag
		return
	}
	if q.Queue == 0 {
		g.Topics++
	}
	g.Lag += q.Lag
	g.Taken += q.Taken
}

// messageCount returns the number of retained messages in a topic, or 0 if the topic does not exist.
func (i groupInspector) messageCount(topic string) (n int64) {
	t := i.state.Topic(topic)
	if t == nil {
		return 0
	}
	for queue := range t.Queues() {
		k := consumequeue.Key{Topic: t.ID, Queue: queue}
		bounds := i.state.Range(k)
		n += int64(bounds.Max-bounds.Min) - i.state.HolesFrom(k, bounds.Min)
	}
	return n
}

// GroupQueue is the progress of a consumer group in one queue.
type GroupQueue struct {
	Topic   string    `json:"topic"`
	Queue   int32     `json:"queue"`
	Retry   bool      `json:"retry,omitempty"`   // Topic is a retry topic
	Offset  int64     `json:"offset"`            // queue offset of the first message that the consumer group has not consumed
	Next    int64     `json:"next"`              // queue offset that the next stored message will get
	Lag     int64     `json:"lag"`               // messages not yet consumed
	Taken   int64     `json:"taken,omitempty"`   // the part of Lag that is popped and not yet acknowledged
	Removed int64     `json:"removed,omitempty"` // messages that retention removed before they were consumed
	Oldest  time.Time `json:"oldest,omitzero"`   // store time of the message at Offset; zero if there is no lag
	Client  string    `json:"client,omitempty"`  // ID of the client that holds the queue lock
	Holder  string    `json:"holder,omitempty"`  // ID of the client that pulls the queue, as far as this member has seen
	Held    time.Time `json:"held,omitzero"`     // when Holder began to pull the queue

	Backlog offset.Backlog `json:"backlog"` // Lag and the retries in back-off, in parts
}

// queues returns the progress of a consumer group in its retry topic and in each topic in which it has committed an
// offset, grouped by topic. Topics from which its clients have unsubscribed are omitted.
func (i groupInspector) queues(group string) (all []GroupQueue) {
	for _, t := range i.backlog.Consumed(group) {
		for queue := range t.ReadQueues {
			all = append(all, i.queue(group, t, queue))
		}
	}
	return all
}

// queue returns the progress of a consumer group in one queue, without the fields that only Inspector.Consumer fills
// in.
func (i groupInspector) queue(group string, t *state.Topic, queue int32) GroupQueue {
	lag := i.backlog.QueueLag(group, t, queue)
	q := GroupQueue{
		Topic:   t.Name,
		Queue:   queue,
		Retry:   message.IsRetryTopic(t.Name),
		Offset:  int64(lag.Next),
		Next:    int64(lag.End),
		Lag:     lag.Messages,
		Taken:   lag.InFlight,
		Backlog: lag.Split(t.Name),
	}
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	if committed, _, ok := i.state.ConsumerOffset(group, t.Name, queue); ok && committed > i.state.Origin(k) {
		q.Removed = max(0, int64(i.state.Range(k).Min-committed))
	}
	return q
}

// Consumer is the detailed view of a consumer group.
type Consumer struct {
	ConsumerGroup
	RetryMax      int32          `json:"retry_max"`             // number of redeliveries before a message becomes a dead letter
	Ordered       bool           `json:"ordered"`               // messages are delivered in order to gRPC consumers
	Broadcast     bool           `json:"broadcast"`             // clients may consume in broadcasting mode
	Oldest        time.Time      `json:"oldest,omitzero"`       // store time of the oldest message of Lag
	OldestRetry   time.Time      `json:"oldest_retry,omitzero"` // store time of the oldest message of Retries
	Queues        []GroupQueue   `json:"queues"`                // grouped by topic, including the retry topic
	Members       []Client       `json:"members"`               // connected clients, sorted by ID
	Subscriptions []Subscription `json:"subscriptions"`         // sorted by topic
	// Contradictions lists the topics for which the clients have inconsistent subscriptions.
	Contradictions []protocol.Contradiction `json:"contradictions,omitempty"`
	// Instances has the skipped messages, the filters in force, and the clients that need attention.
	Instances protocol.GroupInstances `json:"instances,omitzero"`
	// Recorded has its subscriptions whether or not consumers are connected, sorted by topic.
	Recorded []admin.Subscription `json:"recorded_subscriptions,omitempty"`
	Start    string               `json:"start,omitempty"` // where it starts in a new topic: first, last or a time
	// Settings has the attributes that differ from their defaults as users write them, by their keys in raftmq apply.
	Settings map[string]string `json:"settings,omitempty"`
}

// Subscription is the subscription of a consumer group's connected clients to one topic.
type Subscription struct {
	Topic  string `json:"topic"`
	Filter string `json:"filter"`          // filter expression
	Type   string `json:"type"`            // expression type: TAG or SQL92
	Wrong  string `json:"wrong,omitempty"` // why the expression is invalid; empty if it is valid
}

// Consumer returns the details of the named consumer group, or nil if it does not exist.
func (i *Inspector) Consumer(name string) *Consumer {
	g := i.state.Group(name)
	if g == nil {
		return nil
	}

	c := &Consumer{
		ConsumerGroup:  i.groups.summary(g),
		RetryMax:       g.RetryMaxTimes,
		Ordered:        g.ConsumeMessageOrderly,
		Broadcast:      g.ConsumeBroadcastEnable,
		Queues:         i.groups.queues(name),
		Members:        convertClients(i.clients.List(name)),
		Subscriptions:  groupSubscriptions(i.clients.Consumers, name),
		Contradictions: i.clients.Consumers.Contradictions(name),
		Instances:      i.clients.Consumers.Describe(i.state, i.settings.Config().Name, name),
	}
	c.Instances.Lags = broadcast.Lags(i.state, i.backlog, i.clients.Consumers, name)
	c.Recorded, c.Start = i.backlog.Subscriptions(name), g.Attributes[topicattr.AttributeStart]
	c.Settings = topicattr.OfGroups.Texts(g.Attributes)

	messages, done := waitingReader(context.Background(), i.state, summaryWait)
	defer done()
	for n := range c.Queues {
		q := &c.Queues[n]
		c.addQueue(q)
		q.Client, _ = i.state.LockHolder(name, q.Topic, q.Queue, i.groupClock.Now())
		i.groups.setOwner(name, q)
		if q.Lag > 0 {
			q.Oldest = i.groups.oldestStoreTime(messages, q)
		}
		if q.Retry {
			c.OldestRetry = earlier(c.OldestRetry, q.Oldest)
		} else {
			c.Oldest = earlier(c.Oldest, q.Oldest)
		}
	}
	return c
}

// earlier returns the earlier of two times, ignoring a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// setOwner fills in which client pulls the queue, and since when.
func (i groupInspector) setOwner(group string, q *GroupQueue) {
	if t := i.state.Topic(q.Topic); t != nil {
		q.Holder, q.Held = i.queueOwners.Owner(group, consumequeue.Key{Topic: t.ID, Queue: q.Queue})
	}
}

// oldestStoreTime returns the store time of the message at q.Offset, or zero if it cannot be read, for example because
// retention has just removed it.
func (i groupInspector) oldestStoreTime(messages state.MessageReader, q *GroupQueue) time.Time {
	t := i.state.Topic(q.Topic)
	if t == nil {
		return time.Time{}
	}
	_, at, err := messages.UnitAndTime(consumequeue.Key{Topic: t.ID, Queue: q.Queue}, offset.Queue(q.Offset))
	if err != nil {
		return time.Time{}
	}
	return time.UnixMilli(at)
}

// LagPoint is one sample of a consumer group's lag.
type LagPoint struct {
	At      time.Time `json:"at"`      // time of the sample
	Lag     int64     `json:"lag"`     // messages not yet consumed, without retries
	Seconds int64     `json:"seconds"` // age of the oldest of those messages
}

// LagHistory returns the lag of a consumer group since this member started, oldest sample first, for at most a week.
// The last hour has one sample per minute. Before that, each sample is the maximum of 15 minutes.
//
// Deprecated: The console's charts have the same data, and keep it across restarts.
func (i *Inspector) LagHistory(group string) []LagPoint {
	points := i.lagHistory.Of(group)
	all := make([]LagPoint, len(points))
	for n, p := range points {
		all[n] = LagPoint(p)
	}
	return all
}

// HiddenMessages counts, by topic, the unread messages that lack of read permission or of read queues keeps from
// consumers.
func (i *Inspector) HiddenMessages() map[string]int64 { return i.backlog.Hidden() }
