package state

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

// rebuild makes state and queues from the oldest base that there is and runs Apply over the log to target. Images up to newest exist.
func (s *State) rebuild(target, newest offset.Index) error {
	records, err := s.oldestBase()
	if err != nil {
		return err
	}
	store, err := consumequeue.Open(s.opts.Queues, nil)
	if err != nil {
		return err
	}
	s.store = store
	m, tails, err := fromImage(store, records)
	if err != nil {
		return err
	}
	if err := s.store.Reset(tails); err != nil {
		return err
	}
	if err := s.db.replace(records, tails); err != nil {
		return err
	}
	s.begin(m, store)
	if err := s.unmark(); err != nil { // from here on, state.db and the queues are whole at each checkpoint
		return err
	}
	s.repairer.start(false)
	return s.replayUpTo(target, newest)
}

// replayUpTo runs Apply over the log to target. A start that follows an interruption continues at the last checkpoint.
func (s *State) replayUpTo(target, newest offset.Index) error {
	log, base := s.host.Log(), s.live.Load().meta.applied
	s.opts.Logger.Info("rebuilding the state from the log", "image", base, "index", target)
	for first, index := min(log.FirstIndex(), base+1), base+1; index <= target; index++ {
		if err := s.rebuilding.advance(first, index, target); err != nil {
			return errors.Join(err, s.checkpoint(true))
		}
		if err := s.replay(index, index > newest); err != nil {
			return err
		}
		if s.apply.bytes >= s.opts.CheckpointBytes {
			s.opts.Logger.Info("rebuilding the state from the log", "applied", index, "index", target, "end", log.LastIndex())
			if err := s.checkpoint(true); err != nil {
				return err
			}
		}
	}
	return s.checkpoint(true)
}

// oldestBase returns the oldest state that the log continues, so that the queues get all that is retained: nothing at all, at index 0, if
// the log goes back to its first entry, else the oldest image.
func (s *State) oldestBase() ([]record, error) {
	log := s.host.Log()
	if log.FirstIndex() == 1 {
		return nil, nil
	}
	open := s.host.OldestImage
	if log.LastIndex() == 0 {
		open = s.host.NewestImage // it was installed, and the log has not got its first entry yet
	}
	index, image, ok, err := open()
	if err != nil {
		return nil, err
	}
	if ok {
		defer image.Close()
		records, err := readImage(image, index)
		if err != nil {
			err = fmt.Errorf("%w: state and consume queues must be rebuilt, but snapshot %d, at which the log begins, is unusable too: %w", raftlog.ErrQuarantined, index, err)
		}
		return records, err
	}
	if first := log.FirstIndex(); first > 1 {
		return nil, fmt.Errorf("%w: the log begins at entry %d, and there is no snapshot of the state before it", raftlog.ErrQuarantined, first)
	}
	return nil, nil
}

// replay applies the entry at index from the log, without telling anyone.
func (s *State) replay(index offset.Index, images bool) error {
	c, ok, err := committedAt(s.host, index)
	if err != nil || !ok {
		return err
	}
	m, out := s.live.Load(), &s.apply.out
	if c.Index <= m.meta.applied {
		return nil
	}
	out.reset()
	if _, err := m.apply(&c, out); err != nil {
		return err
	}
	s.apply.bytes += int64(len(c.Data))
	if out.boundary && images {
		s.freezeLocked(true)
		return s.checkpoint(false)
	}
	return nil
}

const commandType = 0 // hashicorp/raft's LogCommand

func committedAt(h raftlog.Host, index offset.Index) (c raftlog.Committed, ok bool, err error) {
	e, err := h.Log().Entry(index)
	if err != nil {
		return c, false, fmt.Errorf("entry %d: %w", index, err)
	}
	if e.Type != commandType {
		return c, false, nil
	}
	at, err := h.Log().DataPosition(index)
	return raftlog.Committed{Index: e.Index, Term: e.Term, Position: at, AppendedAt: e.AppendedAt, Data: e.Data}, err == nil, err
}

// ErrInterrupted ends a Start that was reading the log when [State.Interrupt] was called. The next Start continues a
// rebuild where this one has stopped.
var ErrInterrupted = errors.New("the rebuild of the state was interrupted")

// rebuildProgress is how far Start has read the log for a rebuild.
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

// Rebuilding returns how many of the log's entries Start has read in order to rebuild the state and the
// consume queues, and how many it must. total is 0 unless Start is doing that.
func (s *State) Rebuilding() (done, total int64) {
	return s.rebuilding.done.Load(), s.rebuilding.total.Load()
}

// Interrupt makes a Start that rebuilds the state fail with ErrInterrupted. It has no other effect.
func (s *State) Interrupt() { s.rebuilding.interrupted.Store(true) }
