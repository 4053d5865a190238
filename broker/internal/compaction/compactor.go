package compaction

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// TombstoneLife is how long a tombstone stays readable at least, after retention has passed. A consumer that has read
// the old value has this long to reach it.
const TombstoneLife = 24 * time.Hour

// Compactor implements retention.Compactor. All exported fields must be set.
type Compactor struct {
	State     *state.State
	Writer    *ingest.Writer
	Status    func() raftlog.Status
	GroupTime func() int64 // ms
	Logger    hclog.Logger

	sizes map[uncompacted]int64 // the sizes of their copies; owned by PassCosts
}

// CompactLog copies all that compacted queues need of the log before end, which is the end of a snapshot point.
func (c *Compactor) CompactLog(ctx context.Context, end offset.Physical) error {
	backlog := c.State.Survivors().Backlog(end)
	if err := c.CompactQueues(ctx, backlog); err != nil { // first, so that no survivor is moved that is about to be replaced
		return err
	}
	b := &batch{ctx: ctx, writer: c.Writer}
	for k := range backlog {
		for s := range c.State.Survivors().Before(k, end) {
			if err := c.move(b, k, s); err != nil {
				return c.explain(k, err)
			}
		}
	}
	return b.flush()
}

// CompactQueues raises the horizon of each compacted queue to the given ordinal.
func (c *Compactor) CompactQueues(ctx context.Context, to map[consumequeue.Key]offset.Queue) error {
	if s := c.Status(); c.needsLogBefore(s.FirstIndex) {
		if len(s.Members) > 1 { // invariant 5
			return fmt.Errorf("the log of this member begins at entry %d, but compaction needs it from entry %d; transfer the leadership to a member that has it", s.FirstIndex, c.State.Retained())
		}
		c.Logger.Error("messages of compacted topics lost: they lie before the log of this member, and no other member has a copy", "firstIndex", s.FirstIndex)
	}
	b := &batch{ctx: ctx, writer: c.Writer}
	for k, end := range to {
		for {
			_, horizon, ok := c.State.Survivors().Bounds(k)
			if !ok || horizon >= end {
				break
			}
			reached, err := c.compactWindow(b, k, offset.Range{Min: horizon, Max: end})
			if err == nil && reached < end {
				err = b.flush() // the next window looks at the survivors of this one
			}
			if err != nil {
				return c.explain(k, err)
			}
			if reached == end {
				break
			}
		}
	}
	return b.flush()
}

// needsLogBefore reports whether the broker group retains log before the entry first, which is a snapshot point, and a
// compacted queue needs some of it.
func (c *Compactor) needsLogBefore(first offset.Index) bool {
	return first > c.State.Retained() && slices.ContainsFunc(c.State.Boundaries(), func(b state.Boundary) bool {
		return b.Index == first && c.State.Survivors().Needs(b.End)
	})
}

// move adds to b the command that moves a survivor to the end of the log, or drops it if it is an old tombstone.
func (c *Compactor) move(b *batch, k consumequeue.Key, s compacted.Survivor) error {
	moved, err := c.State.ReadSurvivor(k, s)
	if err != nil {
		return c.giveUp(b, k, s.Ordinal, err)
	}
	if compacted.IsTombstone(message.StoredProperties(moved.Stored)) && s.Ordinal+c.State.Origin(k) < c.State.DenseFrom(k) {
		switch now := c.GroupTime(); {
		case moved.AgesSince == 0:
			moved.AgesSince = now
		case now-moved.AgesSince >= TombstoneLife.Milliseconds():
			return b.drop(k, offset.Range{Min: s.Ordinal, Max: s.Ordinal + 1})
		}
	}
	moved.Horizon, moved.Replaces = -1, -1
	return b.copy(&moved, s.Position)
}

// giveUp drops a survivor, or the message at the horizon, whose read has failed with cause. It returns cause unless the
// message is lost for good.
func (c *Compactor) giveUp(b *batch, k consumequeue.Key, ordinal offset.Queue, cause error) error {
	status := c.Status() // before the survivor, so that one which has just moved is not taken for lost
	switch s, ok := c.State.Survivors().Next(k, ordinal); {
	case len(status.Members) > 1: // this member leaves over damage, and the next leader has an intact copy
		return cause
	case ok && s.Ordinal == ordinal && s.Position < status.FirstPosition: // CompactQueues has logged this loss
	case errors.Is(cause, commitlog.ErrCorrupt):
		c.Logger.Error("message of a compacted topic lost: it cannot be read, and no other member has a copy",
			"topicId", k.Topic, "queueId", k.Queue, "queueOffset", int64(ordinal+c.State.Origin(k)), "error", cause)
	default:
		return cause
	}
	return b.drop(k, offset.Range{Min: ordinal, Max: ordinal + 1})
}

// explain names the queue in an error.
func (c *Compactor) explain(k consumequeue.Key, err error) error {
	t := c.State.TopicByID(k.Topic)
	if t == nil {
		return errChanged
	}
	return fmt.Errorf("queue %d of topic %s: %w", k.Queue, t.Name, err)
}

// BytesBefore returns the disk space that CompactLog needs for the log before end if no message is superseded. It reads
// the consume queues, but not the log.
func (c *Compactor) BytesBefore(end offset.Physical) (total int64, err error) {
	table := c.State.Survivors()
	for k := range table.Backlog(math.MaxInt64) {
		for s := range table.Before(k, end) {
			total += int64(s.Size) + ingest.MessageOverhead
		}
		_, horizon, _ := table.Bounds(k)
		ordinals, err := c.State.OrdinalsIn(k, 0, end)
		if err != nil && !errors.Is(err, consumequeue.ErrOutOfRange) {
			return 0, c.explain(k, err)
		}
		ordinals.Min = min(max(ordinals.Min, horizon), ordinals.Max)
		size, err := c.copyBytes(k, ordinals)
		if err != nil {
			return 0, err
		}
		total += size + int64(ordinals.Max-ordinals.Min)*ingest.MessageOverhead
	}
	return total + min(c.State.KeyIndexBytesBefore(end), total*indexBytesPerByte), nil
}

// indexBytesPerByte bounds the key index of copies: a key takes at least 6 bytes of its message, and 20 of the index.
const indexBytesPerByte = 4

// copyOverhead is by how many bytes a copy is at most larger than its original.
const copyOverhead = 36
