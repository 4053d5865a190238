package consumequeue

import (
	"errors"
	"fmt"
	"math"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// BlockError is the ErrDamaged of a block that does not fit its seal. [Store.Repair] may be able to write it again.
type BlockError struct {
	Queue Key
	First offset.Queue // the first offset of the block
}

func (e *BlockError) Error() string {
	return fmt.Sprintf("block at %d does not fit its seal: %v", e.First, ErrDamaged)
}

func (e *BlockError) Unwrap() error { return ErrDamaged }

// walk is walkAsIs, but gives Options.OnDamage one chance for each damaged block.
func (rd *unitReader) walk(q *queue, from, to offset.Queue, fn func(units []byte)) error {
	for repaired := offset.Queue(math.MinInt64); ; {
		err := rd.walkAsIs(q, from, to, fn)
		if err == nil || rd.store.opts.OnDamage == nil {
			return err
		}
		block, ok := errors.AsType[*BlockError](err)
		if !ok || block.First == repaired {
			return err
		}
		if err := rd.store.opts.OnDamage.Await(*block); err != nil {
			return err
		}
		from, repaired = max(from, block.First), block.First
	}
}

// FindDamage reads the files of a queue from an offset on, and returns the first damaged block, or nil.
func (s *Store) FindDamage(k Key, from offset.Queue) (*BlockError, error) {
	for {
		next, err := s.Check(k, from)
		if block, ok := errors.AsType[*BlockError](err); ok {
			return block, nil
		}
		if err != nil || next == from {
			return nil, err
		}
		from = next
	}
}

// Check verifies the next blocks of a queue from an offset on, about 32 KiB of them, and returns the offset at which to
// continue. That is from itself at the end of the files. A damaged block is a *BlockError; OnDamage is not called.
func (s *Store) Check(k Key, from offset.Queue) (next offset.Queue, err error) {
	q := s.lookup(k)
	if q == nil {
		return from, nil
	}
	q.mu.Lock()
	first, stored := max(from, q.mu.first), q.mu.stored
	q.mu.Unlock()
	if first >= stored {
		return from, nil
	}

	next = min(stored, blockFloor(first, stored)+readBlocksMax*blockUnits)
	err = q.explain(first, s.reader.walkAsIs(q, first, next, func([]byte) {}))
	if errors.Is(err, ErrOutOfRange) {
		return first + 1, nil
	}
	return next, err
}

// Repair writes a damaged block again, together with its damaged neighbours, and syncs them. find returns the units of
// all messages for that queue whose positions lie strictly between two others, at least. If those are more or fewer
// than the blocks have, nothing is written and the error is ErrDamaged.
//
// It may run beside everything but another Repair: a block is written only with the bytes that it once had.
func (s *Store) Repair(damage BlockError, find func(after, before offset.Physical) ([]Unit, error)) error {
	q := s.lookup(damage.Queue)
	if q == nil {
		return nil
	}
	if err := q.explain(damage.First+blockUnits-1, s.repair(q, damage, find)); !errors.Is(err, ErrOutOfRange) {
		return err
	}
	return nil // nobody can read the block any more
}

func (s *Store) repair(q *queue, damage BlockError, find func(after, before offset.Physical) ([]Unit, error)) error {
	q.mu.Lock()
	stored, next, newest := q.mu.stored, q.mu.next, q.mu.lastPosition
	q.mu.Unlock()
	oldest := q.oldest()
	if damage.First < oldest || damage.First >= stored { // the block has been removed
		return nil
	}

	// intactFrom returns the first offset from at on, in steps, that can be read or lies outside the queue.
	intactFrom := func(at, step offset.Queue, outside offset.Physical) (offset.Queue, offset.Physical, error) {
		for ; at >= oldest && at < next; at += step {
			var u Unit
			err := s.reader.walkAsIs(q, at, at+1, func(units []byte) { u = decodeUnit(units) })
			if !errors.As(err, new(*BlockError)) {
				return at, u.Position, err
			}
		}
		return at, outside, nil
	}
	end, before, err := intactFrom(damage.First, blockUnits, newest+1)
	if err != nil || end == damage.First {
		return err
	}
	last, after, err := intactFrom(damage.First-1, -blockUnits, -1)
	if err != nil {
		return err
	}

	units, err := find(after, before)
	if err != nil {
		return err
	}
	if first := last + 1; offset.Queue(len(units)) != end-first {
		return fmt.Errorf("the log has %d messages for the offsets from %d to %d: %w", len(units), first, end, ErrDamaged)
	}
	return s.overwrite(q, last+1, units)
}

// overwrite writes whole blocks of units over those that the files of q have from first on.
func (s *Store) overwrite(q *queue, first offset.Queue, units []Unit) error {
	for len(units) > 0 {
		q.mu.Lock()
		file, end, ok := q.fileOfLocked(first)
		q.mu.Unlock()
		if !ok || end <= first {
			return fmt.Errorf("queue %d/%d: removed during the repair: %w", q.key.Topic, q.key.Queue, ErrOutOfRange)
		}
		count := min(len(units), int(end-first))
		var encoded []byte
		for _, u := range units[:count] {
			encoded = AppendUnit(encoded, u)
		}
		err := s.files.use(fileID{q.key, file}, false, func(f vfs.File) error {
			if _, err := f.WriteAt(appendBlocks(nil, q.key, first, encoded), blocksBytes(first-file)); err != nil {
				return err
			}
			return f.Sync()
		})
		if err != nil {
			return err
		}
		first, units = first+offset.Queue(count), units[count:]
	}
	return nil
}
