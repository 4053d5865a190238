package offsets

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Copying and comparing the offsets of consumer groups: 314 CLONE_GROUP_OFFSET, 308 QUERY_CORRECTION_OFFSET.
//
// Source: AdminBrokerProcessor, ConsumerOffsetManager. Differences: without a topic, 314 copies the offsets of all
// topics, where RocketMQ copies none. The destination group must exist, or be created automatically. Each offset is
// committed as if a consumer had sent it, and the response follows when all are applied.

// cloneHandler serves 314 and 308.
type cloneHandler struct {
	state     *state.State
	consumers clients.Consumers
	committer *Committer
	gate      *rpc.Gate
	light     *lightOffsets
	topics    *topics.Creator
}

func newCloneHandler(d *Deps) *cloneHandler {
	return &cloneHandler{
		state:     d.State,
		consumers: d.Consumers,
		committer: d.Committer,
		gate:      d.Gate,
		light:     newLightOffsets(d),
		topics:    d.Topics,
	}
}

func (h *cloneHandler) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeCloneGroupOffset, Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.clone,
			Note: "Without a topic, copies the offsets of all topics (RocketMQ copies none). Returns 26 if destGroup does not exist and is not created automatically"},
		{Code: protocol.CodeQueryCorrectionOffset, Class: protocol.Query, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.correction},
	}
}

func (h *cloneHandler) clone(r *rpc.Request) error {
	var q protocol.CloneOffsetHeader
	if err := q.Decode(r.Ext); err != nil {
		return err
	}
	if h.state.Group(q.To) == nil {
		return h.topics.CreateGroupForTool(r, q.To)
	}
	isUnknown := q.Topic != "" && h.state.Topic(q.Topic) == nil && !h.light.isLightQueue(q.Topic)
	if isUnknown && r.IsFromOwnClient() { // for other tools there is nothing to copy, as in RocketMQ
		return rpc.Refuse(rpc.ErrNoTopic, "%s", protocol.RemarkNoTopic(q.Topic))
	}
	for _, topic := range h.light.Backlog.Topics(q.From) {
		if cmp.Or(q.Topic, topic) == topic && backlog.IsLiteGroupOf(h.state, q.To, topic) && !h.light.Backlog.ReadsLight(q.From, topic) {
			return rpc.Refuse(rpc.ErrBadParameter, "lite group %s cannot use the offsets that %s has in the queues of topic %s", q.To, q.From, topic)
		}
	}
	return h.light.inBackground(r, func(ctx context.Context, payer rpc.Payer) error {
		committed := func(p light.Progress) (offset.Queue, error) { return p.Consumer.Offset(), nil }
		if err := h.light.set(ctx, r, payer, q.To, h.lightProgress(&q), committed); err != nil {
			return err
		}
		h.cloneQueues(r, &q, payer)
		return nil
	})
}

// lightProgress yields the progress to copy. A lite group without an offset stands at the first message, whereas
// another consumer group has nothing to copy then.
func (h *cloneHandler) lightProgress(q *protocol.CloneOffsetHeader) iter.Seq[light.Progress] {
	return func(yield func(light.Progress) bool) {
		for p := range h.light.Backlog.LightProgress(q.From, q.Topic) {
			parent, _, _ := topicattr.SplitLiteQueue(p.Queue.Name)
			if (p.Started || backlog.IsLiteGroupOf(h.state, q.From, parent)) && !yield(p) {
				return
			}
		}
	}
}

// cloneQueues copies the offsets in the queues of topics, and answers r.
func (h *cloneHandler) cloneQueues(r *rpc.Request, q *protocol.CloneOffsetHeader, payer rpc.Payer) {
	copies := slices.DeleteFunc(h.state.ConsumerOffsets(q.From), func(c state.OffsetCommit) bool {
		isOtherTopic := q.Topic != "" && c.Topic != q.Topic
		if isOtherTopic || h.state.Topic(c.Topic) == nil {
			return true
		}
		return !q.Offline && h.consumers.HasUnsubscribed(q.From, c.Topic)
	})
	if len(copies) == 0 {
		r.Succeed(nil, nil)
		return
	}
	done := &cloneCompletion{Responder: rpc.Responder{Request: r, Gate: h.gate}, remaining: len(copies)}
	for _, c := range copies {
		c.Group = q.To
		if err := h.committer.propose(payer, c, done); err != nil {
			done.Done(raftlog.Outcome{Err: err})
		}
	}
}

// cloneCompletion is the shared completion of the commits of one 314. It responds after the last one: with the first
// failure if all failed, and with a general error if only some did.
type cloneCompletion struct {
	rpc.Responder

	mu        sync.Mutex
	remaining int  // commits without an outcome
	anyCopied bool // at least one commit succeeded
	failed    *raftlog.Outcome
}

func (c *cloneCompletion) Done(o raftlog.Outcome) {
	defer c.Request.Recover()
	c.mu.Lock()
	c.remaining--
	if o.Err == nil && (len(o.Results) == 0 || o.Results[0].Code == state.OK) {
		c.anyCopied = true
	} else if c.failed == nil {
		c.failed = &o
	}
	last, anyCopied, failed := c.remaining == 0, c.anyCopied, c.failed
	c.mu.Unlock()
	switch {
	case !last:
	case failed != nil && anyCopied:
		c.Request.Fail(rpc.Refuse(rpc.ErrSystem, "only some of the offsets were copied, try again"))
	case failed != nil:
		c.Responder.Done(*failed)
	default:
		c.Responder.Done(raftlog.Outcome{})
	}
}

// correction responds with the lowest offset in each queue among the topic's consumer groups, other than filterGroups.
// The value is math.MaxInt64 for a queue in which compareGroup is behind that offset.
func (h *cloneHandler) correction(r *rpc.Request) error {
	var q protocol.CorrectionOffsetHeader
	if err := q.Decode(r.Ext); err != nil {
		return err
	}
	excluded := strings.Split(q.FilterGroups, ",")
	lowest, compared := map[int32]int64{}, map[int32]int64{}
	for _, c := range h.state.ConsumerOffsets("") {
		if c.Topic != q.Topic {
			continue
		}
		if c.Group == q.CompareGroup {
			compared[c.Queue] = int64(c.Offset)
		}
		if low, known := lowest[c.Queue]; !slices.Contains(excluded, c.Group) && (!known || int64(c.Offset) < low) {
			lowest[c.Queue] = int64(c.Offset)
		}
	}
	for queue, at := range compared {
		if low, known := lowest[queue]; known && low > at {
			lowest[queue] = math.MaxInt64
		}
	}
	return r.SucceedWith(protocol.CorrectionOffsets{CorrectionOffsets: lowest})
}
