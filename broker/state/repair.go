package state

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// ErrInterrupted ends a Start that was reading the log when [State.Interrupt] was called. The next Start continues a
// rebuild where this one has stopped.
var ErrInterrupted = errors.New("the rebuild of the state was interrupted")

// rebuildProgress is how far Start has read the log for a rebuild or a repair.
type rebuildProgress struct {
	done, total atomic.Int64 // entries
	interrupted atomic.Bool
}

// advance notes that the entries from first to last are read up to index.
func (p *rebuildProgress) advance(first, index, last offset.Index) error {
	p.done.Store(int64(index - first))
	p.total.Store(int64(last + 1 - first))
	if p.interrupted.Load() {
		return ErrInterrupted
	}
	return nil
}

// Rebuilding returns how many of the log's entries Start has read in order to rebuild or repair the state and the
// consume queues, and how many it must. total is 0 unless Start is doing that.
func (s *State) Rebuilding() (done, total int64) {
	return s.rebuilding.done.Load(), s.rebuilding.total.Load()
}

// Interrupt makes a Start that rebuilds or repairs the state fail with ErrInterrupted. It has no other effect.
func (s *State) Interrupt() { s.rebuilding.interrupted.Store(true) }

// repairQueues repairs all damaged blocks, because one fault seldom hits only the block that a read has met. Its
// arguments and errors are those of repairQueue. It gives up once it has read as much of the log as a rebuild would.
func (s *State) repairQueues(store *consumequeue.Store, applied offset.Index) error {
	entriesLeft := int64(applied+1) - int64(s.host.Log().FirstIndex())
	for _, k := range store.Keys() {
		if s.rebuilding.interrupted.Load() {
			return ErrInterrupted
		}
		block, err := store.FindDamage(k, 0)
		for ; block != nil; block, err = store.FindDamage(k, block.First) {
			if entriesLeft <= 0 {
				return fmt.Errorf("too many blocks to repair one by one: %w", consumequeue.ErrDamaged)
			}
			s.opts.Logger.Warn("repairing a consume queue from the log", "topicId", k.Topic, "queueId", k.Queue, "ordinal", int64(block.First))
			if err := s.repairQueue(store, *block, applied); err != nil {
				return err
			}
			entriesLeft -= max(s.rebuilding.total.Load(), 1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// repairQueue writes the damaged blocks of a consume queue again from the part of the log that they cover. The queues
// stand at the entry applied. The error is consumequeue.ErrDamaged if that takes a rebuild: the blocks begin before the
// log, or not all messages in that part were accepted, which only Apply can tell.
func (s *State) repairQueue(store *consumequeue.Store, damage consumequeue.BlockError, applied offset.Index) error {
	log := s.host.Log()
	indexAt := func(p offset.Physical, outside offset.Index) (offset.Index, error) {
		e, err := log.EntryAt(p)
		if errors.Is(err, commitlog.ErrNotFound) {
			return outside, nil
		}
		return e.Index, err
	}

	return store.Repair(damage, func(after, before offset.Physical) (units []consumequeue.Unit, err error) {
		first, err := indexAt(after, log.FirstIndex())
		if err != nil {
			return nil, err
		}
		if first > 1 && after < log.FirstPosition() {
			return nil, fmt.Errorf("the blocks may begin before the log: %w", consumequeue.ErrDamaged)
		}
		last, err := indexAt(before, applied)
		for index := max(first, 1); err == nil && index <= last; index++ {
			if err = s.rebuilding.advance(first, index, last); err == nil {
				err = s.eachUnit(index, damage.Queue, func(u consumequeue.Unit) {
					if u.Position > after && u.Position < before {
						units = append(units, u)
					}
				})
			}
		}
		return units, err
	})
}

// eachUnit calls visit for the messages for queue k in an entry, whether Apply has accepted them or not.
func (s *State) eachUnit(index offset.Index, k consumequeue.Key, visit func(consumequeue.Unit)) error {
	c, ok, err := committedAt(s.host, index)
	if !ok {
		return err
	}
	batch, err := commitlog.DecodeBatch(c.Data)
	for err == nil {
		sub, at, more, err := batch.Next()
		if !more || err != nil {
			return err
		}
		if Kind(sub.Kind) != KindMessage {
			continue
		}
		if m, ok := decodeMessage(sub.Payload); ok && m.key == k {
			visit(consumequeue.Unit{Position: c.Position + offset.Physical(at), Size: sub.Size, TagsCode: m.tagsCode})
		}
	}
	return err
}
