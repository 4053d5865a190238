package offsets

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A consumer that chooses its queues has no active subscription, and on a quiet topic it moves no offset. The leader
// replicates such a use by making the consumer group's latest subscription active for a moment, which renews its time.

// renewUseEvery is how often a use is replicated while it goes on. Its end is replicated by one of the next two sweeps.
const renewUseEvery = time.Hour

// NoteUse is called on the leader for each authorized request, and notes those that use a consumer group.
func (in *Initial) NoteUse(r *rpc.Request) {
	switch r.Code {
	case protocol.CodePullMessage, protocol.CodeLitePullMessage, protocol.CodePopMessage, protocol.CodePopLiteMessage,
		protocol.CodeNotification, protocol.CodeUpdateConsumerOffset:
		group, _ := r.Ext.Get("consumerGroup")
		in.consumers.LastUses.Note(in.State.Group(group))
	}
}

// replicateUses renews the subscriptions of the consumer groups whose last use is known only to this leader.
func (t *sweeps) replicateUses(ctx context.Context) {
	uses := t.consumers.LastUses.All()
	var activations commands
	var renewed []subscription.Record
	for group, at := range uses {
		rec := t.backlog.LatestSubscription(group)
		recorded := time.UnixMilli(rec.LastUsed)
		goesOn := time.Since(at) < sweepInterval || t.consumers.Has(group)
		switch {
		case t.State.Group(group) == nil, rec.Status == subscription.Active, !at.After(recorded):
		case rec.LastUsed == 0, goesOn && at.Sub(recorded) < renewUseEvery, activations.isFull():
			delete(uses, group) // it stays in memory
		default:
			renewed = append(renewed, rec)
			rec.Status = subscription.Active
			activations.add(state.AppendNoteSubscription(nil, rec))
		}
	}
	if activations.count > 0 && t.proposeAsLeader(ctx, activations) != nil {
		return
	}
	t.consumers.LastUses.Forget(uses)

	var ends commands
	for _, before := range renewed {
		rec, _ := t.State.Subscription(before.Group, before.Topic)
		if usage, _ := t.consumers.Usage(rec.Group); usage[rec.Topic].Status != subscription.Active {
			rec.Status = before.Status
			ends.add(state.AppendNoteSubscription(nil, rec))
		}
	}
	if ends.count > 0 {
		_ = t.proposeAsLeader(ctx, ends) // otherwise addEnded finds them
	}
}
