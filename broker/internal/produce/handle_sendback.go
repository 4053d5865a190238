package produce

import (
	"bytes"
	"cmp"
	"errors"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Sending back: 36 CONSUMER_SEND_MSG_BACK.
//
// Source: AbstractSendMessageProcessor#consumerSendMsgBack.

// firstRetryLevel is the delay level of the first redelivery; each next one is one higher.
const firstRetryLevel = 3

// redelivery stores consumed messages again for a later delivery, or as dead letters.
type redelivery struct {
	rpc.Replicated
	writer   *ingest.Writer
	topics   *topics.Creator
	host     func() netip.AddrPort
	delays   message.DelayLevels
	settings *settings.Settings
	auth     *auth.Authorizer
	traffic  *stats.Traffic
	counts   *stats.RocketMQCounts
}

func newRedelivery(d *Deps) *redelivery {
	return &redelivery{Replicated: d.Replicated, writer: d.Writer, topics: d.Topics, host: d.Host, delays: d.Router.Delays, settings: d.Settings, auth: d.Auth, traffic: &d.Metrics.Traffic, counts: d.Metrics.RocketMQ}
}

func (s *redelivery) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeConsumerSendMsgBack, Class: protocol.Consume, Needs: rpc.OnGroup(access.Sub), Follower: rpc.FollowerForwards, ReadsDisk: true, StoresMessage: true, Handle: s.sendBack, ErrorDelay: sendBackErrorDelay,
			Note: "Go clients treat an error response as success, so errors are delayed by 3.5 s, until the call has timed out"},
	}
}

func (s *redelivery) sendBack(r *rpc.Request) error {
	var h protocol.SendBackHeader
	if err := h.Decode(r.Ext); err != nil {
		return err
	}
	g := s.State.Group(h.Group)
	if g == nil {
		return s.topics.CreateGroup(r, h.Group)
	}
	if err := s.settings.RequirePermission(protocol.PermWrite, "sending message"); err != nil {
		return err
	}
	if err := s.settings.RequireOpen(message.RetryTopic(g.Name)); err != nil {
		return err
	}
	if g.RetryQueueNums <= 0 {
		r.Succeed(nil, nil)
		return nil
	}
	m, err := msginfo.Read(s.State, offset.Physical(h.Offset))
	if errors.Is(err, commitlog.ErrNotFound) && !r.SearchesKeys { // it moves to the workers for searches
		r.SearchesKeys = true
		s.Gate.Retry(r)
		return nil
	}
	if errors.Is(err, commitlog.ErrNotFound) {
		m, err = s.findMoved(r, &h)
	}
	if errors.Is(err, commitlog.ErrNotFound) {
		return rpc.Refuse(rpc.ErrSystem, "%s", protocol.RemarkSendBackMissing(h.Offset))
	}
	if err != nil {
		return err
	}
	if err := s.auth.MayRead(r, &m); err != nil { // first, because the comparison below would confirm guesses about m
		return err
	}
	if msginfo.IsOtherMessage(s.State, &m, h.OriginTopic, h.OriginMsgID) {
		return rpc.Refuse(rpc.ErrSystem, "%s", protocol.RemarkSendBackMissing(h.Offset))
	}
	return s.store(r, g, &h, &m)
}

// findMoved finds a message of a compacted topic by its id, after compaction has moved it from the position at which
// the consumer got it. The error is commitlog.ErrNotFound unless the id names one message.
func (s *redelivery) findMoved(r *rpc.Request, h *protocol.SendBackHeader) (found message.Message, _ error) {
	t := s.State.Topic(h.OriginTopic)
	if namespace, _, ok := strings.Cut(h.Group, "%"); ok { // clients omit it from the topic
		t = cmp.Or(s.State.Topic(namespace+"%"+h.OriginTopic), t)
	}
	if t == nil || !t.Compacted() || s.auth.Check(r.Account, r.Client.Addr(), rpc.TopicResource(t.Name), access.Sub).Denied() {
		return found, commitlog.ErrNotFound
	}
	positions, whole, err := s.State.FindEver(msginfo.KeyHash(t.Name, h.OriginMsgID), msginfo.KeyLookupMax)
	if err != nil || !whole {
		return found, cmp.Or(err, ingest.ErrKeyIndexIncomplete)
	}
	missing := commitlog.ErrNotFound
	for _, at := range positions {
		m, err := msginfo.Read(s.State, at)
		switch id, _ := message.Property(m.Properties, message.PropertyUniqueKey); {
		case err != nil && !errors.Is(err, commitlog.ErrNotFound):
			return found, err
		case m.Topic != t.Name || id != h.OriginMsgID:
		case m.QueueOffset >= s.State.DenseFrom(consumequeue.Key{Topic: t.ID, Queue: m.QueueID}): // it has never moved
		case missing == nil && (m.Properties != found.Properties || !bytes.Equal(m.Body, found.Body)):
			return found, commitlog.ErrNotFound
		default:
			found, missing = m, nil
		}
	}
	return found, missing
}

// store puts m into the group's retry topic by way of the schedule topic, or into its dead-letter topic.
func (s *redelivery) store(r *rpc.Request, g *state.Group, h *protocol.SendBackHeader, m *message.Message) error {
	wanted := topics.Retry(g)
	level := s.level(r, g, h, m)
	if level < 0 {
		wanted = topics.DeadLetter(g.Name)
	}
	target := s.State.Topic(wanted.Name)
	if target == nil {
		return s.topics.CreateFor(r, []state.Topic{wanted}, nil)
	}
	if target.Perm&protocol.PermWrite == 0 {
		return rpc.Refuse(rpc.ErrNoPermission, "the topic[%s] sending message is forbidden", target.Name)
	}
	ingest.Redeliver(m, target, s.host())
	topic, delay := target, int64(0)
	if level > 0 {
		if topic = s.State.Topic(message.ScheduleTopic); topic == nil {
			return rpc.Refuse(rpc.ErrUnavailable, "topic %s does not exist yet", message.ScheduleTopic)
		}
		m.Properties = message.SetProperty(m.Properties, message.PropertyDelay, strconv.Itoa(int(level)))
		ingest.ToSchedule(m, level)
		delay = s.delays.Delay(level)
	}
	next := ingest.NewRecord(topic, *m)
	next.Delay = delay
	return s.propose(r, next, s.sentBackCounter(g, m))
}

// sentBackCounter returns the counter of the messages that consumer group g sends back from the original topic of m.
func (s *redelivery) sentBackCounter(g *state.Group, m *message.Message) *stats.Counter {
	name, _ := message.Property(m.Properties, message.PropertyRetryTopic)
	if t := s.State.Topic(name); t != nil {
		return s.traffic.SentBack.For(stats.GroupTopic{Group: g.Name, Topic: t.ID})
	}
	return &s.traffic.SentBack.Others
}

// level is the delay level of the next delivery, -1 for the dead-letter topic.
func (s *redelivery) level(r *rpc.Request, g *state.Group, h *protocol.SendBackHeader, m *message.Message) int32 {
	limit := g.RetryMaxTimes
	if r.Version >= protocol.VersionReconsumeTimes && h.MaxReconsumeTimes >= 0 {
		limit = h.MaxReconsumeTimes
	}
	switch {
	case m.ReconsumeTimes >= limit || h.DelayLevel < 0:
		return -1
	case h.DelayLevel == 0:
		return s.delays.Clamp(firstRetryLevel + m.ReconsumeTimes)
	default:
		return s.delays.Clamp(h.DelayLevel)
	}
}

func (s *redelivery) propose(r *rpc.Request, next ingest.Record, back *stats.Counter) error {
	// The added properties may not fit into a message that was already at RocketMQ's limit. Its consumer then retries it locally.
	if err := ingest.CheckProperties(next.Msg.Properties); err != nil {
		return err
	}
	done := &sentBack{Responder: rpc.Responder{Request: r, Gate: s.Gate}, counters: [2]*stats.Counter{back, s.traffic.In.For(next.Topic.ID)}, bytes: len(next.Msg.Body)}
	if group, isDLQ := strings.CutPrefix(next.Topic.Name, message.DLQPrefix); isDLQ {
		done.deadLetters = s.counts.DeadLetters(s.State.Topic(msginfo.OriginTopic(&next.Msg)), group)
	}
	return s.writer.PutSentBack(s.ChargedTo(r), next, done)
}

// sentBack is the completion of a send-back's proposal.
type sentBack struct {
	rpc.Responder
	counters    [2]*stats.Counter
	bytes       int
	deadLetters *stats.Histogram // nil for a retry
}

// Done counts the message if it was stored, and answers the request. It runs on a goroutine of the raftlog.Node.
func (b *sentBack) Done(o raftlog.Outcome) {
	if o.Err == nil && rpc.ResultError(o.Results[0]) == nil {
		b.deadLetters.Observe(1, 0)
		for _, t := range b.counters {
			t.Add(1, b.bytes)
		}
	}
	b.Responder.Done(o)
}

// sendBackErrorDelay is rpc.DelayForGoClient, except that the error for a message that retention has removed is not delayed. That message is gone whatever the
// client does, and a client that kept a message which it cannot consume would block its queue.
func sendBackErrorDelay(r *rpc.Request, resp *remoting.Command) time.Duration {
	if strings.HasPrefix(resp.Remark, protocol.SendBackMissing) {
		return 0
	}
	return rpc.DelayForGoClient(r, resp)
}
