package schedule

import (
	"context"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
)

// leaveToArchiveTask reports whether a level is released by a goroutine of its own, and starts one if the level's next
// message is only in the archive. So an outage of the object store delays no other level.
func (d *Delays) leaveToArchiveTask(ctx context.Context, level int32, k consumequeue.Key) bool {
	if task := d.archiveTasks[level]; task != nil {
		select {
		case <-task:
			delete(d.archiveTasks, level)
		default:
			return true
		}
	}
	if !d.state.IsOnlyArchived(k, d.state.DelayCursor(level)) {
		return false
	}
	blocking, ended := *d, make(chan struct{})
	blocking.messages = d.state.Blocking(ctx)
	blocking.overdueAt = map[int32]int64{}
	blocking.archiveTasks = nil
	d.archiveTasks[level] = ended
	go func() {
		blocking.releaseArchived(ctx, level, k)
		close(ended)
		blocking.wake.Ring()
	}()
	return true
}

// releaseArchived releases the messages of a level when they are due, until its next message is in the log or ctx ends.
func (d *Delays) releaseArchived(ctx context.Context, level int32, k consumequeue.Key) {
	for d.state.IsOnlyArchived(k, d.state.DelayCursor(level)) {
		pause, err := d.releaseLevel(ctx, level, k)
		if err != nil {
			if !rpc.IsTransient(err) {
				d.logger.Error("archived delayed messages not released", "level", level, "error", err)
			}
			pause = tier.RetryPause
		} else if pause <= prefetchAhead {
			d.prefetch(level, k)
		}
		if ctx.Err() != nil || !wait.Sleep(ctx, min(pause, ReleaseInterval)) {
			return
		}
	}
}

// prefetch brings into the cache what the next releases of a level need. They report any errors.
func (d *Delays) prefetch(level int32, k consumequeue.Key) {
	cursor, soon := d.state.DelayCursor(level), d.wall().Add(prefetchAhead).UnixMilli()
	d.state.ReadAhead(k, cursor, func(due int64) bool { return due <= soon })
	if next, _ := d.messages.Units(nil, k, cursor, 1); len(next) == 1 {
		_, _ = d.messages.PendingGroupTime(next[0].Position)
	}
}
