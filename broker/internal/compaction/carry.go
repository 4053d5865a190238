package compaction

import (
	"cmp"
	"context"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/message"
)

// indexOverhead is the disk space for two entries of the key index.
const indexOverhead = 40

// CarryGrowth returns how much more disk space messages take after their first copy, and in each later snapshot.
func (c *Compactor) CarryGrowth(messages int64) (copies, perSnapshot int64) {
	return messages * (copyOverhead + 2*snapshotBytesPerKey), messages * snapshotBytesPerKey // the pages of state.db may be half empty
}

// CarryCost returns the disk space for the copies that Carry would make. ok is false if more than firstCopiesMax
// messages would be copied for the first time. It reads the consume queues, but not the log.
func (c *Compactor) CarryCost(from map[consumequeue.Key]offset.Queue, end offset.Physical, firstCopiesMax int64) (bytes int64, ok bool, err error) {
	originals := make(map[consumequeue.Key]offset.Range, len(from))
	for k, first := range from {
		if originals[k], err = c.uncarried(k, first, end); err != nil {
			return 0, false, c.explain(k, err)
		}
		firstCopiesMax -= int64(originals[k].Max - originals[k].Min)
	}
	if firstCopiesMax < 0 {
		return 0, false, nil
	}
	for k, first := range from {
		size, err := c.copyBytes(k, originals[k])
		if err != nil {
			return 0, false, err
		}
		bytes += size + int64(originals[k].Max-originals[k].Min)*indexOverhead
		for s := range c.State.Carried().Before(k, end) {
			if s.Ordinal >= first {
				bytes += int64(s.Size) + indexOverhead
			}
		}
	}
	return bytes, true, nil
}

// uncarried returns the ordinals of queue k, from first on, that lie before end and have not been carried forward.
func (c *Compactor) uncarried(k consumequeue.Key, first offset.Queue, end offset.Physical) (offset.Range, error) {
	if c.State.Archive() != nil {
		return offset.Range{}, nil // they stay readable there
	}
	if _, horizon, ok := c.State.Carried().OldestFrom(k, first); ok {
		first = horizon
	}
	present, err := c.State.OrdinalsIn(k, 0, end)
	first = max(first, present.Min)
	return offset.Range{Min: first, Max: max(first, present.Max)}, err
}

// Carry copies messages that lie before end to the end of the log: those of each queue in from, starting at the given
// ordinal, and the pending ones. After an error, the next call continues where this one stopped, also on another
// leader.
func (c *Compactor) Carry(ctx context.Context, from map[consumequeue.Key]offset.Queue, pending []state.PendingQueue, end offset.Physical) error {
	b := &batch{ctx: ctx, writer: c.Writer}
	for _, q := range pending {
		if err := c.carryPending(b, q, end); err != nil {
			return c.explain(q.Key, err)
		}
	}
	for k, first := range from {
		if err := c.carryQueue(b, k, first, end); err != nil {
			return c.explain(k, err)
		}
	}
	return b.flush()
}

func (c *Compactor) carryQueue(b *batch, k consumequeue.Key, first offset.Queue, end offset.Physical) error {
	originals, err := c.uncarried(k, first, end)
	for s := range c.State.Carried().Before(k, end) {
		if err == nil && s.Ordinal >= first {
			err = c.carryAgain(b, k, s)
		}
	}
	if err != nil {
		return err
	}
	return c.carryOriginals(b, k, originals)
}

func (c *Compactor) carryPending(b *batch, q state.PendingQueue, end offset.Physical) error {
	var runs []offset.Range
	err := q.Originals(end, func(at offset.Queue, _ consumequeue.Unit) bool {
		if len(runs) == 0 || runs[len(runs)-1].Max != at {
			runs = append(runs, offset.Range{Min: at})
		}
		runs[len(runs)-1].Max = at + 1
		return true
	})
	if err != nil {
		return err
	}
	q.Copies(end, func(s compacted.Survivor) bool {
		err = c.carryAgain(b, q.Key, s)
		return err == nil
	})
	for i := 0; i < len(runs) && err == nil; i++ {
		err = c.carryOriginals(b, q.Key, runs[i])
	}
	return err
}

func (c *Compactor) carryAgain(b *batch, k consumequeue.Key, s compacted.Survivor) error {
	moved, err := c.State.ReadSurvivor(k, s)
	if err != nil {
		return err
	}
	moved.Horizon = -1
	return b.carry(moved, s.Position)
}

func (c *Compactor) carryOriginals(b *batch, k consumequeue.Key, ordinals offset.Range) (err error) {
	readErr := c.State.ExportMessages(k, ordinals, true, func(m tier.Message) bool {
		err = b.carry(state.SurvivorCopy{
			Queue:       k,
			Ordinal:     m.Ordinal,
			Original:    m.Unit.Position,
			AgesSince:   m.GroupTime,
			TagsCode:    m.Unit.TagsCode,
			StoreTime:   m.StoreTime,
			IndexHashes: m.KeyHashes,
			Stored:      m.Stored,
		}, m.Unit.Position)
		return err == nil
	})
	return cmp.Or(readErr, err)
}

func (b *batch) carry(c state.SurvivorCopy, from offset.Physical) error {
	return b.add(ingest.Record{Command: state.AppendCarryMessage(nil, c), Msg: message.Message{PhysicalOffset: from}})
}
