package lite

import (
	"context"
	"iter"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// 222 INVOKE_BROKER_TO_RESET_OFFSET for a lite group. If its topic is the light queue of a lite topic, it moves the group's offset there. If it is the parent
// topic, it moves the offsets in all lite topics; RocketMQ changes those in the parent's queues, which a lite group does not use.

const (
	// resetsPerEntry bounds the time for which one entry holds up Apply.
	resetsPerEntry = 1024
	// resetTimeMax ends a reset. It goes on after its client has given up, because a repetition would begin with the same lite topics.
	resetTimeMax = 10 * time.Minute
)

// resetTarget splits the topic of a reset. liteTopic is empty if that is the parent topic.
func resetTarget(topic string) (parent, liteTopic string) {
	if parent, liteTopic, _ := topicattr.SplitLiteQueue(topic); liteTopic != "" {
		return parent, liteTopic
	}
	return topic, ""
}

// isLiteReset is false while the member starts. The request's rule is looked up again after that.
func (h *handler) isLiteReset(ext protocol.Fields) bool {
	group, _ := ext.Get("group")
	topic, _ := ext.Get("topic")
	parent, _ := resetTarget(topic)
	return h != nil && parent != "" && offsets.IsLiteGroupOf(h.State, group, parent)
}

var resetPermissions = rpc.AllOf(rpc.OnGroup(access.Update), func(r *rpc.Request, need rpc.Require) {
	topic, _ := r.Ext.Get("topic")
	parent, _ := resetTarget(topic)
	need(rpc.TopicResource(parent), access.Update)
})

func (h *handler) reset(r *rpc.Request) error {
	var header protocol.ResetOffsetHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	parent, liteTopic := resetTarget(header.Topic)
	b, err := bind(h.State, header.Group, parent)
	if err != nil {
		return err
	}
	to := &protocol.LiteOffsetOption{Type: protocol.LiteOffsetTimestamp, Value: header.Timestamp}
	switch {
	case header.QueueID > 0 || header.QueueID == 0 && liteTopic == "":
		return rpc.Refuse(rpc.ErrBadParameter, "lite group %s has no offsets in the queues of topic %s. Reset all its lite topics by time, or one as queue 0 of the topic %s", b.group.Name, b.parent.Name, b.queue("NAME"))
	case header.QueueID == 0 && header.Offset >= 0:
		to = &protocol.LiteOffsetOption{Type: protocol.LiteOffsetAt, Value: header.Offset}
	case header.Timestamp < 0:
		to = &protocol.LiteOffsetOption{Type: protocol.LiteOffsetPolicy, Value: protocol.LitePolicyMax}
	}
	selected := h.State.Light().Progress(light.Filter{Parent: b.parent.ID, Prefix: b.queue("")}, b.group.Name, false)
	if liteTopic != "" {
		selected = func(yield func(light.Progress) bool) { // another broker group may be the one that has the lite topic
			if q, c, started := h.State.Light().Consumer(b.queue(liteTopic), b.group.Name); q.Parent == b.parent.ID {
				yield(light.Progress{Queue: q, Consumer: c, Started: started})
			}
		}
	}
	fanOut, first := h.FanOuts.Join(r, header, 0)
	if done := h.FanOuts.Response(fanOut); !first && done != nil {
		r.Succeed(nil, done)
		return nil
	}
	payer, err := h.ChargedTo(r).AdmitSeries()
	if err != nil {
		return err
	}
	h.Workers.Go(r, time.Now().Add(resetTimeMax), func(ctx context.Context) {
		if err := resetLiteTopics(ctx, h.Deps, payer, &b, selected, to); err != nil {
			h.Gate.RetryOrFail(r, err)
			return
		}
		done := protocol.ResetOffsetBody{}.Encode()
		h.FanOuts.SetResponse(fanOut, done)
		r.Succeed(nil, done)
	})
	return nil
}

func resetLiteTopics(ctx context.Context, d *Deps, payer rpc.Payer, b *binding, selected iter.Seq[light.Progress], to *protocol.LiteOffsetOption) error {
	var commits []light.Commit
	flush := func() error {
		if len(commits) == 0 {
			return nil
		}
		results, err := rpc.ProposeAndWait(ctx, payer.ProposeReserved, light.AppendCommits(nil, commits...), 1)
		if commits = commits[:0]; err != nil {
			return err
		}
		return resultError(results[0])
	}
	for p := range selected {
		at, err := offsetFor(d.State.Blocking(ctx), p.Queue, to)
		if err == nil && (at != p.Consumer.Next || len(p.Consumer.Leases) > 0) {
			commits = append(commits, light.Commit{Queue: p.Queue.Name, Group: b.group.Name, Mode: light.Reset, Offset: at, Parent: b.parent.ID})
		}
		if err == nil && len(commits) == resetsPerEntry {
			err = flush()
		}
		if err != nil {
			return err
		}
	}
	return flush()
}
