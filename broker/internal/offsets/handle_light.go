package offsets

import (
	"cmp"
	"context"
	"iter"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// 222 INVOKE_BROKER_TO_RESET_OFFSET for lite topics and light queues. If its topic is one of those, it moves the
// consumer group's offset there. If it is their parent topic, it moves the offsets in all that the group reads;
// RocketMQ changes those in the parent's queues, which such a group does not use.

const (
	// resetsPerEntry bounds the time for which one entry holds up Apply.
	resetsPerEntry = 1024
	// resetTimeMax ends a reset. It goes on after its client has given up, because a repetition would begin with the
	// same light queues.
	resetTimeMax = 10 * time.Minute
)

// lightOffsets sets consumer offsets in light queues for an administrator.
type lightOffsets struct{ *Deps }

func newLightOffsets(d *Deps) *lightOffsets { return &lightOffsets{d} }

func (h *lightOffsets) Rules() []rpc.Rule {
	return []rpc.Rule{{
		Code: protocol.CodeInvokeBrokerToResetOffset, Claims: h.claims, Class: protocol.Admin, Needs: rpc.OnTopicAndGroup(access.Update),
		Follower: rpc.FollowerForwards, ConfirmLeader: true, SearchesArchive: true, Handle: h.reset,
	}}
}

// claims is false while the member starts. The request's rule is looked up again after that.
func (h *lightOffsets) claims(ext protocol.Fields) bool {
	group, _ := ext.Get("group")
	topic, _ := ext.Get("topic")
	switch queue, _ := ext.Get("queueId"); {
	case h == nil:
		return false
	case h.State.Topic(topic) == nil:
		return h.isLightQueue(topic)
	case queue != "" && queue[0] != '-': // any other consumer group may be about to read the parent itself
		return backlog.IsLiteGroupOf(h.State, group, topic)
	}
	return h.Backlog.ReadsLight(group, topic)
}

// isLightQueue is also true for a missing lite topic of an existing parent, which another broker group may have.
func (h *lightOffsets) isLightQueue(name string) bool {
	_, exists := h.State.Light().Queue(name)
	parent, _, _ := topicattr.SplitLiteQueue(name)
	return h.State.Topic(name) == nil && (exists || h.State.Topic(parent) != nil)
}

func (h *lightOffsets) reset(r *rpc.Request) error {
	var header protocol.ResetOffsetHeader
	switch err := header.Decode(r.Ext); {
	case err != nil:
		return err
	case topics.LightReader(h.State, header.Group) == nil:
		return rpc.Refuse(rpc.ErrNoGroup, "%s", protocol.RemarkNoSubscriptionGroup(rpc.Truncate(header.Group)))
	case header.QueueID > 0 || (header.QueueID == 0 && !h.isLightQueue(header.Topic)):
		return rpc.Refuse(rpc.ErrBadParameter, "consumer group %s has no offsets in the queues of topic %s. Reset all its lite topics or light queues "+
			"by time, or one as queue 0 of the topic %%LMQ%%$%[2]s$NAME or %%LMQ%%NAME", header.Group, rpc.Truncate(header.Topic))
	}

	fanOut, first := h.FanOuts.JoinChange(r, header)
	if done := h.FanOuts.Response(fanOut); !first && done != nil {
		r.Succeed(nil, done)
		return nil
	}
	return h.inBackground(r, func(ctx context.Context, payer rpc.Payer) error {
		selected := h.Backlog.LightProgress(header.Group, header.Topic)
		if err := h.checkReset(r, header.Group, selected); err != nil {
			return err
		}
		err := h.set(ctx, r, payer, header.Group, selected, func(p light.Progress) (offset.Queue, error) {
			switch {
			case header.QueueID == 0 && header.Offset >= 0:
				return offset.Queue(header.Offset), nil
			case header.Timestamp < 0:
				return p.Queue.Next, nil
			}
			return h.State.Blocking(ctx).LightOffsetByTime(p.Queue.Name, header.Timestamp)
		})
		if err == nil {
			done := protocol.ResetOffsetBody{}.Encode()
			h.FanOuts.SetResponse(fanOut, done)
			r.Succeed(nil, done)
		}
		return err
	})
}

// checkReset requires the permission for each light queue and its parent. It refuses a reset that a connected 4.x
// consumer would undo with its next commit.
func (h *lightOffsets) checkReset(r *rpc.Request, group string, selected iter.Seq[light.Progress]) error {
	for p := range selected {
		parent := h.State.TopicByID(p.Queue.Parent)
		if parent == nil {
			continue
		}
		err := cmp.Or(h.Auth.May(r, rpc.TopicResource(parent.Name), access.Update), h.Auth.May(r, rpc.TopicResource(p.Queue.Name), access.Update))
		if err != nil || backlog.IsLiteGroupOf(h.State, group, parent.Name) { // the parent stands for all its lite topics
			return err
		}
		if h.Consumers.Subscription(group, p.Queue.Name).Subscription != nil {
			return rpc.Refuse(rpc.ErrBadParameter, "a client of consumer group %s reads light queue %s and would undo the reset; stop it first", group, p.Queue.Name)
		}
	}
	return nil
}

// inBackground runs a series of proposals for r on a goroutine of its own. serve answers r or returns an error.
func (h *lightOffsets) inBackground(r *rpc.Request, serve func(context.Context, rpc.Payer) error) error {
	payer, err := h.ChargedTo(r).AdmitSeries()
	if err == nil {
		h.Workers.Go(r, time.Now().Add(resetTimeMax), func(ctx context.Context) {
			if err := serve(ctx, payer); err != nil {
				h.Gate.RetryOrFail(r, err)
			}
		})
	}
	return err
}

// set sets a consumer group's offset in each of the selected light queues, and ends its leases there.
func (h *lightOffsets) set(ctx context.Context, r *rpc.Request, payer rpc.Payer, group string, selected iter.Seq[light.Progress],
	target func(light.Progress) (offset.Queue, error)) error {
	var commits []light.Commit
	var replayed [][]byte // the commands that end the counts of skips
	flush := func() error {
		if len(commits) == 0 {
			return nil
		}
		results, err := rpc.ProposeAndWait(ctx, payer.ProposeReserved, light.AppendCommits(nil, commits...), 1)
		commits = commits[:0]
		if err != nil {
			return err
		}
		return LightResultError(results[0])
	}

	for p := range selected {
		at, err := target(p)
		_, c, started := h.State.Light().Consumer(p.Queue.Name, group)
		isUnrecorded := p.Started && !started
		if at != c.Next || len(c.Leases) > 0 || isUnrecorded {
			err = cmp.Or(err, r.TakeOffsetShare(h.State, p.Queue.Name, group))
			commits = append(commits, light.Commit{
				Queue:  p.Queue.Name,
				Group:  group,
				Mode:   light.Reset,
				Offset: at,
				Parent: p.Queue.Parent,
			})
		}

		row := state.GroupQueue{Group: group, Topic: p.Queue.Name}
		if skips := h.State.Instances(row).Skips; skips.Count > 0 && at <= max(skips.First, h.State.LightRange(row.Topic).Min) {
			replayed = append(replayed, state.AppendChangeInstances(nil, row, &instances.ForgetSkips{Count: skips.Count}, 0))
		}
		if err == nil && len(commits) == resetsPerEntry {
			err = flush()
		}
		if err != nil {
			return err
		}
	}

	err := flush()
	for i := 0; i < len(replayed) && err == nil; i++ {
		_, err = rpc.ProposeAndWait(ctx, payer.ProposeReserved, replayed[i], 1)
	}
	return err
}

// LightResultError is rpc.ResultError for the commands of light queues.
func LightResultError(r raftlog.Result) error {
	if r.Code == light.Full {
		return rpc.Refuse(rpc.ErrLightLimit, "the consumer offsets of this broker group's light queues have reached their limit of %d MiB; delete lite topics or let them expire", light.ConsumerBytesMax>>20)
	}
	return rpc.ResultError(r)
}
