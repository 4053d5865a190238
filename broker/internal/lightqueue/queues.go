package lightqueue

import (
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Queues has what all requests on light queues share.
type Queues struct {
	rpc.Replicated
	auth      *auth.Authorizer
	settings  *settings.Settings
	metrics   *stats.Metrics
	groupTime func() int64 // ms
}

// NewQueues returns the light queues of a member.
func NewQueues(replicated rpc.Replicated, a *auth.Authorizer, s *settings.Settings, metrics *stats.Metrics, groupTime func() int64) *Queues {
	return &Queues{Replicated: replicated, auth: a, settings: s, metrics: metrics, groupTime: groupTime}
}

// IsLight reports whether the topic of a request stands for a light queue. An ordinary topic of that name, which an
// earlier release created, takes precedence.
func IsLight(s *state.State, topic string) bool {
	return strings.HasPrefix(topic, msginfo.LightPrefix) && s.Topic(topic) == nil
}

// claims is the Claims of the rules of this package. s is nil while the member starts; the rule is chosen again
// afterwards.
func (s *Queues) claims(ext protocol.Fields) bool {
	topic, _ := ext.Get("topic")
	if s == nil || !IsLight(s.State, topic) {
		return false
	}
	lite, _ := ext.Get("liteTopic")
	return lite == ""
}

// Queue is a light queue that a client may use. It is empty if it does not exist.
type Queue struct {
	light.Queue
	Topic *state.Topic // the parent; nil until the first message, except for a lite topic

	exists bool
}

// Open validates the name and the queue id of a request, and checks that its client may do one of the actions on the
// parent topic (invariant 1). The rule of the request checks the permission for the name.
func (s *Queues) Open(r *rpc.Request, name string, queueID int32, actions access.Action) (q Queue, err error) {
	if err := s.requireEnabled(); err != nil {
		return q, err
	}
	if err := msginfo.CheckLightName(name); err != nil {
		return q, rpc.Refuse(rpc.ErrBadParameter, "%s", err)
	}
	if queueID != 0 {
		return q, rpc.Refuse(rpc.ErrBadParameter, "queueId[%d] is illegal, a light queue has only queue 0", queueID)
	}
	q.Queue, q.exists = s.State.Light().Queue(name)
	if parent, _, isLite := topicattr.SplitLiteQueue(name); isLite {
		if q.Topic = s.State.Topic(parent); q.Topic == nil {
			return q, rpc.Refuse(rpc.ErrNoTopic, "%s", protocol.RemarkNoTopic(parent))
		}
	} else if q.Topic = s.State.TopicByID(q.Parent); q.Topic == nil {
		return q, nil
	}
	return q, s.auth.May(r, rpc.TopicResource(q.Topic.Name), actions)
}

// MayReceive returns an error unless the client of r may still get the messages that were read from q.
func (s *Queues) MayReceive(r *rpc.Request, q *Queue) error {
	return s.auth.May(r, rpc.TopicResource(q.Topic.Name), access.Sub)
}

// IsParentOf reports whether q has the parent of a queue that was read afterwards. If not, the client's permission has
// to be checked again.
func (q *Queue) IsParentOf(read *state.LightBatch) bool {
	return read.Queue.Parent == 0 || (q.Topic != nil && q.Topic.ID == read.Queue.Parent)
}

// Group returns the consumer group with which a client reads light queues, or nil if it must be created first.
func (s *Queues) Group(name string) *state.Group { return topics.LightReader(s.State, name) }

// Commit proposes a commit to which the client expects no response, unless it changes nothing. Like one for a topic, it
// only raises the offset if it came through another member, and so may be late, or if the consumer group has leases.
// The client repeats a commit that is lost.
func (s *Queues) Commit(r *rpc.Request, q *Queue, group string, at offset.Queue) {
	if !q.exists { // invariant 5
		return
	}
	now, c, started := s.State.Light().Consumer(q.Name, group)
	at = min(max(at, now.First), now.Next)
	if started {
		changesNothing := at == c.Offset() && !s.isNearExpiry(now)
		mayOnlyRaise := r.Forwarded || len(c.Leases) > 0
		if changesNothing || (mayOnlyRaise && at < c.Offset()) {
			return
		}
	}
	if command, err := s.commitCommand(r, q, group, light.Advance, at); err == nil {
		payer := s.commitPayer(r, q, group, at).Deferrable()
		_ = payer.ProposeReserved(command, 1, rpc.OutcomeFunc(func(raftlog.Outcome) {}))
	}
}

// commitPayer returns the Payer for a commit of offset at.
func (s *Queues) commitPayer(r *rpc.Request, q *Queue, group string, at offset.Queue) rpc.Payer {
	now, c, started := s.State.Light().Consumer(q.Name, group)
	return s.ChargedTo(r).ForCommit(!started || min(at, now.Next) > c.Offset())
}

// isNearExpiry reports whether a reader that has nothing to commit should do so anyway, to keep its offset.
func (s *Queues) isNearExpiry(q light.Queue) bool {
	return s.groupTime()-q.LastUse > s.settings.Config().LightQueueIdle.Milliseconds()/2
}

var errNotEnabled = rpc.Refuse(rpc.ErrUnavailable, "%s", rpc.RemarkLightNotEnabled)

// requireEnabled returns an error while a member cannot apply the commands of light queues.
func (s *Queues) requireEnabled() error {
	if s.State.FeatureLevel() < state.LevelTopicKinds {
		return errNotEnabled
	}
	return nil
}

// commitCommand returns the command that sets a consumer offset in a queue that exists.
func (s *Queues) commitCommand(r *rpc.Request, q *Queue, group string, mode light.CommitMode, at offset.Queue) ([]byte, error) {
	if err := r.TakeOffsetShare(s.State, q.Name, group); err != nil {
		return nil, s.metrics.CountLightRefusal(err)
	}
	c := light.Commit{Queue: q.Name, Group: group, Mode: mode, Offset: at}
	if q.Topic != nil {
		c.Parent = q.Topic.ID
	}
	return light.AppendCommits(nil, c), nil
}

// resultError is rpc.ResultError for the commands of light queues.
func (s *Queues) resultError(result raftlog.Result) error {
	if err := s.metrics.LightError(result.Code, s.settings.Config().LightQueuesMax); err != nil {
		return err
	}
	return rpc.ResultError(result)
}

// proposeFor proposes one command for a queue that r has opened, and answers r with the outcome.
func (s *Queues) proposeFor(r *rpc.Request, payer rpc.Payer, command []byte) error {
	return payer.ProposeReserved(command, 1, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		if o.Err != nil {
			s.Gate.RetryOrFail(r, o.Err)
		} else if err := s.resultError(o.Results[0]); err != nil {
			r.Fail(err)
		} else {
			r.Succeed(nil, nil)
		}
	}))
}

// RecordDelivery counts a response with messages for the parent topic. Consumer groups that were never created share
// one counter.
func (s *Queues) RecordDelivery(r *rpc.Request, q *Queue, group string, messages, bytes int) {
	if g := s.State.Group(group); g != nil {
		s.metrics.RecordDelivery(stats.GroupTopic{Group: g.Name, Topic: q.Topic.ID}, messages, bytes, time.Since(r.Received))
	} else {
		s.metrics.RecordOtherDelivery(messages, bytes, time.Since(r.Received))
	}
}

// AppendMessage appends a message as a reader of its light queue gets it: in queue 0, at its offset in the light queue.
// RocketMQ leaves the parent's queue offset there, which push consumers then commit for the light queue. change may be
// nil.
func AppendMessage(dst []byte, read state.LightMessage, change func(m *message.Message)) ([]byte, error) {
	m, _, err := message.DecodeStored(read.Stored)
	if err != nil {
		return dst, err
	}
	m.QueueID, m.QueueOffset = 0, read.Offset
	if change != nil {
		change(&m)
	}
	return message.AppendStored(dst, &m), nil
}
