package pull

import (
	"errors"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/lightqueue"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// decode reads and bounds the header.
func (q *pull) decode(r *rpc.Request) error {
	if err := q.header.Decode(r.Ext); err != nil {
		return err
	}
	h := &q.header
	if h.MaxMsgNums <= 0 { // the Go client's pull consumer leaves the batch size to the broker
		h.MaxMsgNums = DefaultBatchSize
	}
	q.from, q.max = offset.Queue(h.QueueOffset), int(min(h.MaxMsgNums, pullMessages))
	q.bytesMax = BytesMax
	return nil
}

// isLite reports whether a lite pull consumer has sent the pull. Older clients set only the flag.
func (q *pull) isLite(r *rpc.Request) bool {
	return r.Code == protocol.CodeLitePullMessage || q.header.SysFlag&protocol.PullLite != 0
}

// check makes the checks of PullMessageProcessor in their order and fills q.
func (p *puller) check(r *rpc.Request, q *pull) error {
	h := &q.header
	if p.settings.Permission()&protocol.PermRead == 0 {
		return rpc.Forbidden(protocol.ForbiddenBroker, "the broker["+p.settings.Config().Advertise+"] pulling message is forbidden")
	}
	isLight := q.light != nil || q.topic == nil && lightqueue.IsLight(p.State, h.Topic)
	if q.group = p.State.Group(h.ConsumerGroup); isLight {
		q.group = p.lightQueues.Group(h.ConsumerGroup)
	}
	if q.group == nil {
		if q.leads && p.settings.CreatesGroup(h.ConsumerGroup) {
			return topics.ErrGroupMissing
		}
		return rpc.Refuse(rpc.ErrNoGroup, "%s", protocol.RemarkNoSubscriptionGroup(h.ConsumerGroup))
	}
	if !q.group.ConsumeEnable {
		return rpc.Forbidden(protocol.ForbiddenGroup, "subscription group no permission, "+h.ConsumerGroup)
	}
	if topics.LiteParent(q.group) != "" {
		return rpc.Forbidden(protocol.ForbiddenGroup, topics.RemarkLiteGroup(q.group))
	}
	q.instance = p.consumers.Puller(h.ConsumerGroup, h.Topic, clients.OriginOf(r), h.SubVersion)
	// A 4.x consumer may pull before its heartbeat has said whether it broadcasts.
	if topicattr.Broadcasts(q.group.Attributes) && !q.instance.Broadcasting && q.instance.ClientID != "" {
		return rpc.Forbidden(protocol.ForbiddenGroup, topics.RemarkBroadcasts(q.group))
	}
	if isLight {
		if err := q.checkLight(p, r); err != nil {
			return err
		}
		return p.subscribe(r, q)
	}
	if q.topic = p.State.Topic(h.Topic); q.topic == nil {
		return rpc.Refuse(rpc.ErrNoTopic, "%s", protocol.RemarkNoTopic(h.Topic))
	}
	if q.topic.Perm&protocol.PermRead == 0 {
		return rpc.Forbidden(protocol.ForbiddenTopic, "the topic["+h.Topic+"] pulling message is forbidden")
	}
	if h.QueueID < 0 || h.QueueID >= q.topic.ReadQueues {
		return rpc.Refuse(rpc.ErrBadParameter, "queueId[%d] is illegal, topic:[%s] topicConfig.readQueueNums:[%d] consumer:[%s]", h.QueueID, h.Topic, q.topic.ReadQueues, r.Client)
	}
	q.key = consumequeue.Key{Topic: q.topic.ID, Queue: h.QueueID}
	q.limitBatchByBytes(r)
	if from := p.State.Translate(q.key, q.from); from != q.from { // the client got its offset before a restore or a recovery
		q.from = max(from, p.State.Range(q.key).Min)
	}
	return p.subscribe(r, q)
}

// subscribe finds the filter: in the request, or in the heartbeats of its connection. All messages pass while the client's subscription is still to
// come: the client looks at the tags again, so too much is right, and too little would be lost. RocketMQ answers 24 or 25 then, and the client waits: a
// broker that was restarted knows no consumer until their next heartbeats, up to 30 s later, and Java clients of 5.x often change their
// subscription just when a heartbeat is under way. A consumer that filters by SQL92 expression does wait. A Go client sends TAG and no version
// whatever its subscription is, so the use of expressions is recorded on the consumer group (selector.AttributeFilters).
func (p *puller) subscribe(r *rpc.Request, q *pull) (err error) {
	h := &q.header
	if h.SysFlag&protocol.PullSubscription != 0 {
		q.filter, err = selector.Parse(h.ExpressionType, h.Subscription)
		if err == nil && q.isLite(r) && q.instance.Subscription == nil && !q.instance.Broadcasting {
			q.instance.Variants = p.assigners.record(r, q, time.Now())
		}
		return err
	}
	byTag := selector.IsTagExpression(h.ExpressionType)
	s := &q.instance
	s.ConsiderAbsent(p.State, h.ConsumerGroup, h.Topic)
	switch {
	case s.Broadcasting && !q.group.ConsumeBroadcastEnable:
		return rpc.Forbidden(protocol.ForbiddenBroadcast, "the consumer group["+h.ConsumerGroup+"] can not consume by broadcast way")
	case (!s.Known || s.Ambiguous) && byTag && (h.SubVersion != 0 || !selector.UsesExpressions(q.group)):
		q.filter = selector.All
	case !s.Known || s.Ambiguous:
		return errNoExpression
	case s.Subscription == nil:
		return rpc.Refuse(rpc.ErrNoSubscription, "the consumer's subscription not exist")
	case !byTag && (s.Version < h.SubVersion || s.Subscription.Filter.Expression == nil && s.Subscription.Err == nil):
		p.consumers.AwaitSubscription(h.ConsumerGroup, s.ClientID)
		return errNoExpression
	case s.Version < h.SubVersion:
		q.filter, q.tags = selector.All, s.Subscription.Data.SubString
	default:
		q.filter, q.tags = s.Subscription.Filter, s.Subscription.Data.SubString
		return s.Subscription.Err
	}
	return nil
}

// errNoExpression is the response to a pull by SQL92 expression whose heartbeat has not arrived in time.
var errNoExpression = rpc.Refuse(rpc.ErrFilterUnknown, "the consumer's subscription has not arrived with a heartbeat, the broker does not know its filter expression")

// isFinal reports whether err may be returned to the client. Only the leader knows for certain that something does not exist, and even the leader waits
// for the heartbeat that carries a filter expression.
func (q *pull) isFinal(err error) bool {
	return !mayNotKnowYet(err) || q.leads && !errors.Is(err, rpc.ErrFilterUnknown)
}

// mayNotKnowYet reports whether a check failed on something that the leader may know and this member not yet.
func mayNotKnowYet(err error) bool {
	for _, e := range []error{rpc.ErrNoGroup, rpc.ErrNoTopic, rpc.ErrBadParameter, rpc.ErrNoSubscription, rpc.ErrFilterUnknown} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
