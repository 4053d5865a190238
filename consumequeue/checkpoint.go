package consumequeue

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// Tail is what a checkpoint knows of a queue.
type Tail struct {
	Key   Key
	First offset.Queue // the oldest unit that was kept at the Freeze. Flush brings it up to date
	Next  offset.Queue // what the next append gets
	// Units are the encoded units that end at Next and lie in no file. Flush fills it.
	Units []byte
	// Gone: the queue was dropped; the checkpoint forgets it.
	Gone bool

	queue   *queue
	trimmed offset.Physical // the last Trim before the Freeze
}

// Changed returns how many queues have changed since the last Freeze. It must not run beside Append or Freeze.
func (s *Store) Changed() int { return len(s.changed) }

// Freeze returns the tails of the queues that changed since the last Freeze, for a checkpoint that the caller makes durable
// in this order: Flush(tails), its own commit with the tails in it, Committed(tails). It costs nothing for a queue at rest.
func (s *Store) Freeze() []Tail {
	if len(s.changed) == 0 && len(s.dropped) == 0 {
		return nil
	}
	tails := make([]Tail, 0, len(s.dropped)+len(s.changed))
	trimmed := offset.Physical(s.trimmed.Load())
	for _, q := range s.dropped {
		tails = append(tails, Tail{Key: q.key, Gone: true, queue: q})
	}
	for _, q := range s.changed {
		q.changed = false
		q.mu.Lock()
		if !q.mu.gone {
			tails = append(tails, Tail{Key: q.key, First: q.mu.first, Next: q.mu.next, queue: q, trimmed: trimmed})
		}
		q.mu.Unlock()
	}
	clear(s.dropped)
	clear(s.changed)
	s.changed = s.changed[:0]
	s.dropped = s.dropped[:0]
	return tails
}

// Flush completes tails, which Freeze returned: it writes blocks to files while the tails are longer than a checkpoint may carry, fsyncs
// every file that holds a unit below them, and fills in First and Units. It may run beside Append, Trim and Drop. An error is
// final (ErrFailed), or ErrDamaged if the units of a tail could not be read back.
func (s *Store) Flush(tails []Tail) error {
	if err := s.writer.spill(tails); err != nil {
		return err
	}
	stored, unsynced, dirs := s.writer.takeUnsynced(tails)
	if err := s.writer.syncAll(unsynced, dirs); err != nil {
		return s.flusher.fail(err)
	}
	for i := range tails {
		err := s.complete(&tails[i], stored[i])
		for errors.Is(err, ErrRepairing) { // OnDamage has waited
			err = s.complete(&tails[i], stored[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// spill writes whole blocks to files, the longest tails first, until what stays is half of TailBytesMax or the disk is full.
func (w *fileWriter) spill(tails []Tail) error {
	type held struct {
		q     *queue
		bytes int64
	}
	var all []held
	var total int64
	for _, t := range tails {
		if t.Gone {
			continue
		}
		n := int64(t.queue.tailBytes())
		all = append(all, held{t.queue, n})
		total += n
	}
	if total <= w.store.opts.TailBytesMax {
		return nil
	}
	slices.SortFunc(all, func(a, b held) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, h := range all {
		if total <= w.store.opts.TailBytesMax/2 || h.bytes < sealAt {
			return nil
		}
		switch err := w.writeBlocks(h.q); {
		case vfs.IsFull(err):
			return nil // the checkpoint carries longer tails
		case err != nil:
			return err
		}
		total -= h.bytes / sealAt * sealAt
	}
	return nil
}

// takeUnsynced returns, for each tail, up to where its queue is in files, and the files and directories whose sync makes that true
// after a crash. Both are taken under w.mu, so that they belong together.
func (w *fileWriter) takeUnsynced(tails []Tail) (stored []offset.Queue, files []fileID, dirs []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	stored = make([]offset.Queue, len(tails))
	for i, t := range tails {
		if t.Gone {
			continue
		}
		q := t.queue
		q.mu.Lock()
		stored[i] = q.mu.stored
		for _, first := range q.mu.unsynced {
			files = append(files, fileID{q.key, first})
		}
		q.mu.unsynced = nil
		q.mu.Unlock()
	}
	for d := range w.dirs {
		dirs = append(dirs, d)
	}
	clear(w.dirs)
	return stored, files, dirs
}

// syncersMax is how many fsyncs run at once: they share the file system's journal commits.
const syncersMax = 8

// syncEachMax is how many files and directories are synced one by one. Beyond it the file system is asked once: each fsync of a file that
// has grown makes the log's own fsyncs wait for the journal.
const syncEachMax = 64

func (w *fileWriter) syncAll(files []fileID, dirs []string) error {
	if len(files)+len(dirs) > syncEachMax {
		if err := w.store.dir.fs.SyncAll(w.store.dir.root); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	work := make(chan func() error)
	errs := make([]error, min(syncersMax, len(files)+len(dirs)))
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() {
			for sync := range work {
				if err := sync(); err != nil && errs[i] == nil {
					errs[i] = err
				}
			}
		})
	}
	for _, id := range files {
		work <- func() error { return w.store.files.use(id, false, vfs.File.Sync) }
	}
	for _, d := range dirs {
		work <- func() error { return w.store.dir.fs.SyncDir(d) }
	}
	close(work)
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// complete fills in First and Units of t, whose queue is durable in files up to stored.
func (s *Store) complete(t *Tail, stored offset.Queue) error {
	if t.Gone {
		return nil
	}
	q := t.queue
	var err error
	if t.First, err = s.firstOf(t); err != nil {
		return err
	}
	from := min(stored, blockFloor(t.Next, stored))
	if from >= t.Next {
		return nil
	}
	t.Units, err = s.reader.readEncoded(nil, q, from, t.Next)
	if err != nil {
		return fmt.Errorf("tail of queue %d/%d: %w", t.Key.Topic, t.Key.Queue, err)
	}
	return nil
}

// firstOf returns where the queue of t began at its Freeze. What was trimmed or dropped since is for a later checkpoint, but the files below an
// earlier one's First are gone.
func (s *Store) firstOf(t *Tail) (offset.Queue, error) {
	r, err := s.reader.settle(t.queue)
	if err != nil {
		return 0, err
	}
	if offset.Physical(s.trimmed.Load()) == t.trimmed && r.Max > 0 {
		return min(r.Min, t.Next), nil
	}
	r = offset.Range{Min: min(max(t.First, t.queue.oldest()), t.Next), Max: t.Next}
	return s.reader.search(t.queue, r, func(u Unit) (bool, error) { return u.Position >= t.trimmed, nil })
}

// Committed says that a commit which holds tails is durable. Files that only hold units below its First, and those of dropped queues, are removed.
func (s *Store) Committed(tails []Tail) error {
	s.writer.mu.Lock()
	defer s.writer.mu.Unlock()
	topics := map[uint32]struct{}{} // that lost queues
	for _, t := range tails {
		var err error
		if t.Gone {
			topics[t.Key.Topic] = struct{}{}
			err = s.removeDroppedLocked(t.queue)
		} else {
			err = s.writer.removeBelowLocked(t.queue, t.First)
		}
		if err != nil {
			return s.flusher.fail(err)
		}
	}
	for topic := range topics {
		if err := s.writer.removeTopicLocked(topic); err != nil {
			return s.flusher.fail(err)
		}
	}
	return nil
}
