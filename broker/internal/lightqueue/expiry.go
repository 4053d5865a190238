package lightqueue

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	// sweepInterval is the time between two passes over all light queues.
	sweepInterval = 30 * time.Second
	// sweepPause follows each step of a pass, which examines about a thousand queues. A pass over a million takes 20 s
	// longer for it.
	sweepPause = 20 * time.Millisecond
)

// expirer removes idle light queues and lite topics, and the references to messages that retention has removed.
type expirer struct{ *Queues }

func newExpirer(d *Deps) *expirer { return &expirer{d.Queues} }

func (e *expirer) Rules() []rpc.Rule { return nil }

// Lead sweeps until ctx ends. The next pass makes up for a step that fails.
func (e *expirer) Lead(ctx context.Context) {
	for wait.Sleep(ctx, sweepInterval) {
		if e.State.Light().Usage().Queues == 0 {
			continue
		}
		bound := topics.LiteGroups(e.State)
		sweep := light.Sweep{
			GroupTime: e.groupTime(),
			Expired:   func(q light.Queue) bool { return e.isExpired(q, bound) },
			Awaited:   func(q light.Queue) bool { return e.isAwaited(q, bound) },
		}
		for more := true; more && wait.Sleep(ctx, sweepPause); {
			var command []byte
			if command, more = e.State.SweepLight(&sweep); command != nil {
				_, _ = rpc.ProposeAndWait(ctx, e.Proposer.ProposeReserved, command, 1)
			}
		}
	}
}

// isExpired is the rule of docs/topic-kinds.md, section "Let unused queues expire".
func (e *expirer) isExpired(q light.Queue, bound map[string][]*state.Group) bool {
	now := e.groupTime()
	isIdle := now-q.LastUse >= e.settings.Config().LightQueueIdle.Milliseconds()
	_, _, isLite := topicattr.SplitLiteQueue(q.Name)
	if isLite {
		parent := e.State.TopicByID(q.Parent)
		if parent == nil {
			return isIdle
		}
		config := topicattr.LiteConfigOf(parent.Attributes)
		if config.Expiration == 0 {
			return isIdle && q.First == q.Next
		}
		isIdle = now-q.LastWrite >= config.Expiration.Milliseconds()
		if config.ExpireUnread {
			return isIdle
		}
	}
	if !isIdle || q.First == q.Next {
		return isIdle
	}
	reader, lowest := backlog.SlowestReader(e.State.Light(), q)
	hasNoBacklog := lowest >= q.Next || (isLite && reader == "")
	return hasNoBacklog && !e.isAwaited(q, bound) // invariant 3
}

// isAwaited reports whether a consumer group is bound to the parent of a lite topic and has no offset in it yet.
func (e *expirer) isAwaited(q light.Queue, bound map[string][]*state.Group) bool {
	parent, _, _ := topicattr.SplitLiteQueue(q.Name)
	for _, g := range bound[parent] {
		if _, _, started := e.State.Light().Consumer(q.Name, g.Name); !started {
			return true
		}
	}
	return false
}
