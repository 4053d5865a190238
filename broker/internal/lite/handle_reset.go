package lite

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// 222 INVOKE_BROKER_TO_RESET_OFFSET for a lite group and its parent topic, which moves the group's offsets in all lite topics. RocketMQ changes offsets in the
// parent's queues, which a lite group does not use. The reset of one lite topic names its light queue, and is served by package lightqueue.

const (
	// resetsPerEntry bounds the time for which one entry holds up Apply.
	resetsPerEntry = 1024
	// resetTimeMax ends a reset. It goes on after its client has given up, because a repetition would begin with the same lite topics.
	resetTimeMax = 10 * time.Minute
)

// isResetOfParent is false while the member starts. The request's rule is looked up again after that.
func (h *handler) isResetOfParent(ext protocol.Fields) bool {
	if h == nil {
		return false
	}
	group, _ := ext.Get("group")
	topic, _ := ext.Get("topic")
	return topic != "" && offsets.IsLiteGroupOf(h.State, group, topic)
}

func (h *handler) resetAll(r *rpc.Request) error {
	var header protocol.ResetOffsetHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	b, err := bind(h.State, header.Group, header.Topic)
	if err != nil {
		return err
	}
	if header.QueueID >= 0 {
		return rpc.Refuse(rpc.ErrBadParameter, "lite group %s has no offsets in the queues of topic %s. Reset all its lite topics by time, or one as the topic %s", b.group.Name, b.parent.Name, b.queue("NAME"))
	}
	to := &protocol.LiteOffsetOption{Type: protocol.LiteOffsetTimestamp, Value: header.Timestamp}
	if header.Timestamp < 0 {
		to = &protocol.LiteOffsetOption{Type: protocol.LiteOffsetPolicy, Value: protocol.LitePolicyMax}
	}
	fanOut, first := h.FanOuts.Join(r, header, 0)
	if done := h.FanOuts.Response(fanOut); !first && done != nil {
		r.Succeed(nil, done)
		return nil
	}
	h.Workers.Go(r, time.Now().Add(resetTimeMax), func(ctx context.Context) {
		if err := resetLiteTopics(ctx, h.Deps, &b, to); err != nil {
			h.Gate.RetryOrFail(r, err)
			return
		}
		done := protocol.ResetOffsetBody{}.Encode()
		h.FanOuts.SetResponse(fanOut, done)
		r.Succeed(nil, done)
	})
	return nil
}

func resetLiteTopics(ctx context.Context, d *Deps, b *binding, to *protocol.LiteOffsetOption) error {
	var commits []light.Commit
	flush := func() error {
		if len(commits) == 0 {
			return nil
		}
		results, err := rpc.ProposeAndWait(ctx, d.Proposer.ProposeReserved, light.AppendCommits(nil, commits...), 1)
		if commits = commits[:0]; err != nil {
			return err
		}
		return resultError(results[0])
	}
	for p := range d.State.Light().Progress(light.Filter{Parent: b.parent.ID, Prefix: b.queue("")}, b.group.Name, false) {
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
