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

// FindDamage reads the files of a queue from an offset on, and returns the first damaged block, or nil. Like Repair,
// it must be called before any Append or Trim.
func (s *Store) FindDamage(k Key, from offset.Queue) (*BlockError, error) {
	q := s.lookup(k)
	if q == nil {
		return nil, nil
	}
	q.mu.Lock()
	first, stored := q.mu.first, q.mu.stored
	q.mu.Unlock()

	err := s.reader.walk(q, max(from, first), stored, func([]byte) {})
	if block, ok := errors.AsType[*BlockError](err); ok {
		return block, nil
	}
	return nil, err
}

// Repair writes a damaged block again, together with its damaged neighbours, and syncs them. find returns the units of
// all messages for that queue whose positions lie strictly between two others, at least. If those are more or fewer
// than the blocks have, nothing is written and the error is ErrDamaged. It must be called before any Append or Trim.
func (s *Store) Repair(damage BlockError, find func(after, before offset.Physical) ([]Unit, error)) error {
	q := s.lookup(damage.Queue)
	if q == nil {
		return nil
	}
	q.mu.Lock()
	stored, next := q.mu.stored, q.mu.next
	q.mu.Unlock()
	oldest := q.oldest()
	if damage.First < oldest || damage.First >= stored { // Open has removed the block
		return nil
	}

	// intactFrom returns the first offset from at on, in steps, that can be read or lies outside the queue.
	intactFrom := func(at, step offset.Queue, outside offset.Physical) (offset.Queue, offset.Physical, error) {
		for ; at >= oldest && at < next; at += step {
			u, err := s.reader.unitAt(q, at)
			if !errors.As(err, new(*BlockError)) {
				return at, u.Position, err
			}
		}
		return at, outside, nil
	}
	end, before, err := intactFrom(damage.First, blockUnits, math.MaxInt64)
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
		file, end, _ := q.fileOfLocked(first)
		q.mu.Unlock()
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
