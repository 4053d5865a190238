package keyindex

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"sync"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// Options configure a Store.
type Options struct {
	FS  vfs.FS
	Dir string
	// RunEntries is how many entries become a run [262,144: 5 MiB]. So many are added again after a start, unless Flush was called.
	RunEntries int
	// Turn, below 1, is the part of a run that the first one after a start lacks: members whose turns differ write their runs at different moments.
	Turn float64
	// Kept is how many entries stay in memory while no run can be written [all]: the oldest go.
	Kept int
}

const runEntries = 1 << 18

// RunBytes is the size of the entries of a run with the default of Options.RunEntries.
const RunBytes = runEntries * entrySize

// Store is the key index of one group member.
type Store struct {
	opts Options

	mu     sync.RWMutex
	runs   []header // oldest first
	recent []Entry  // after the runs, in the order of the log
	first  offset.Index
	next   offset.Index // the log index that is to be added next
	due    int          // so many recent entries become a run
	merges int          // how often Merge has replaced runs
}

// Open reads the headers of the runs in o.Dir; there need not be any. ErrDamaged: Reset makes the index usable again.
func Open(o Options) (*Store, error) {
	if o.RunEntries <= 0 {
		o.RunEntries = runEntries
	}
	s := &Store{opts: o, due: o.RunEntries - int(o.Turn*float64(o.RunEntries))}
	names, err := o.FS.List(o.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	var covered []header
	for _, name := range names {
		if name == mergingName {
			_ = o.FS.Remove(path.Join(o.Dir, name)) // or else the next merge does
		}
		next, err := strconv.ParseUint(name, 10, 64)
		if err != nil {
			continue // a run that was being written
		}
		h, err := readHeader(o.FS, o.Dir, offset.Index(next))
		if err != nil {
			return s, fmt.Errorf("key index, run %s: %w", name, err)
		}
		for n := len(s.runs); n > 0 && s.runs[n-1].first >= h.first; n-- { // a merge was interrupted
			covered, s.runs = append(covered, s.runs[n-1]), s.runs[:n-1]
		}
		if n := len(s.runs); n > 0 && h.first < s.runs[n-1].next { // one of them could be neither finished nor removed: its entries would be found twice
			return s, fmt.Errorf("%w: runs %d and %s overlap", ErrDamaged, s.runs[len(s.runs)-1].next, name)
		}
		s.runs = append(s.runs, h)
		s.next = h.next
	}
	s.first = s.next
	_ = s.removeRuns(covered) // or else the next Open does
	return s, nil
}

// Next is the index of the log entry that Add expects next, 0 if nothing was ever added.
func (s *Store) Next() offset.Index {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.next
}

// Add adds the keys of the log entry at index, which is not below Next. After an error, that a run was not written, the entries are still found. They are written
// when as many more have come.
func (s *Store) Add(index offset.Index, entries []Entry) error {
	s.mu.Lock()
	if len(s.recent) == 0 {
		s.first = index
	}
	s.recent = append(s.recent, entries...)
	s.next = index + 1
	full := len(s.recent) >= s.due
	s.mu.Unlock()
	if !full {
		return nil
	}
	return s.write()
}

// Refused reports whether Add could not write a run, and nothing has been written since.
func (s *Store) Refused() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.due > s.opts.RunEntries
}

// Retry writes what Add could not write. Who adds much and wants it on disk calls it before.
func (s *Store) Retry() error {
	if !s.Refused() {
		return nil
	}
	return s.write()
}

// Flush writes what is in memory only.
func (s *Store) Flush() error {
	s.mu.RLock()
	none := len(s.recent) == 0
	s.mu.RUnlock()
	if none {
		return nil
	}
	return s.write()
}

// write makes a run of the recent entries.
func (s *Store) write() error {
	s.mu.RLock()
	run, first, next := s.recent, s.first, s.next
	s.mu.RUnlock()
	h, err := writeRun(s.opts.FS, s.opts.Dir, first, next, run)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		if kept := s.opts.Kept; kept > 0 && len(s.recent) > kept {
			s.recent = slices.Clone(s.recent[len(s.recent)-kept:])
		}
		s.due = len(s.recent) + s.opts.RunEntries
		return fmt.Errorf("key index: %w", err)
	}
	s.runs = append(s.runs, h)
	s.recent, s.first, s.due = nil, next, s.opts.RunEntries
	return nil
}

// Find returns the positions of at most max entries of a hash whose store time lies in [begin, end] (ms), newest first. ErrDamaged: Reset.
func (s *Store) Find(hash uint32, begin, end int64, max int) ([]offset.Physical, error) {
	return s.FindAny([]uint32{hash}, begin, end, max)
}

// FindAny is Find for entries of any of several hashes, which ascend.
func (s *Store) FindAny(hashes []uint32, begin, end int64, max int) ([]offset.Physical, error) {
	return s.Search(Query{Hashes: hashes, Begin: begin, End: end, Max: max})
}

// Query selects entries.
type Query struct {
	Hashes     []uint32        // ascending
	Begin, End int64           // of the store time, in ms and inclusive
	From       offset.Physical // the lowest position
	Max        int
}

func (q *Query) covers(e Entry) bool {
	return e.StoreTime >= q.Begin && e.StoreTime <= q.End && e.Position >= q.From
}

func (q *Query) hasHash(hash uint32) bool {
	if len(q.Hashes) == 1 {
		return hash == q.Hashes[0]
	}
	_, ok := slices.BinarySearch(q.Hashes, hash)
	return ok
}

// Search returns the positions of the newest entries that q selects, newest first. ErrDamaged: Reset.
func (s *Store) Search(q Query) ([]offset.Physical, error) {
	for len(q.Hashes) > 0 {
		s.mu.RLock()
		recent, runs, merges := s.recent, s.runs, s.merges // neither is changed in place
		s.mu.RUnlock()
		found, err := s.search(&q, recent, runs)
		s.mu.RLock()
		isValid := s.merges == merges // else files were replaced meanwhile
		s.mu.RUnlock()
		if isValid {
			return found, err
		}
	}
	return nil, nil
}

func (s *Store) search(q *Query, recent []Entry, runs []header) (found []offset.Physical, _ error) {
	lowest, span := q.Hashes[0], q.Hashes[len(q.Hashes)-1]-q.Hashes[0] // rule most entries out at once
	for i := len(recent) - 1; i >= 0 && len(found) < q.Max && recent[i].Position >= q.From; i-- {
		if e := &recent[i]; e.Hash-lowest <= span && q.hasHash(e.Hash) && q.covers(*e) {
			found = append(found, e.Position)
		}
	}
	r := &runReader{}
	for i := len(runs) - 1; i >= 0 && len(found) < q.Max; i-- {
		if runs[i].from > q.End || runs[i].to < q.Begin || runs[i].high < q.From {
			continue
		}
		entries, err := s.inRun(r, &runs[i], q)
		if errors.Is(err, fs.ErrNotExist) {
			continue // trimmed meanwhile
		}
		if err != nil {
			return nil, err
		}
		for _, e := range entries[:min(len(entries), q.Max-len(found))] {
			found = append(found, e.Position)
		}
	}
	return found, nil
}

// inRun returns at least the newest q.Max entries of a run that q selects, newest first. It uses the memory of r.
func (s *Store) inRun(r *runReader, h *header, q *Query) ([]Entry, error) {
	f, err := s.opts.FS.Open(runName(s.opts.Dir, h.next))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r.file, r.count, r.block = f, int(h.count), r.block[:0]
	entries, err := r.find(nil, q)
	if err != nil {
		return nil, fmt.Errorf("key index, run %d: %w", h.next, err)
	}
	if len(q.Hashes) > 1 {
		slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(b.Position, a.Position) })
	}
	return entries, nil
}

// BytesBefore returns at least the size of the entries whose messages lie below end.
func (s *Store) BytesBefore(end offset.Physical) int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	entries := int64(len(s.recent)) // they are written with the next run, wherever their messages lie
	for _, run := range s.runs {
		if run.low < end {
			entries += int64(run.count)
		}
	}
	return entries * entrySize
}

// Trim removes the runs all of whose messages lie below first, and such entries that are in memory only.
func (s *Store) Trim(first offset.Physical) error {
	s.mu.Lock()
	for len(s.recent) > 0 && s.recent[0].Position < first && s.due <= s.opts.RunEntries { // a refused run stays, for Retry
		s.recent = s.recent[1:]
	}
	s.mu.Unlock()
	for {
		s.mu.Lock()
		if len(s.runs) == 0 || s.runs[0].high >= first {
			s.mu.Unlock()
			return nil
		}
		next := s.runs[0].next
		s.runs = slices.Clone(s.runs[1:])
		s.mu.Unlock()
		if err := s.opts.FS.Remove(runName(s.opts.Dir, next)); err != nil {
			return fmt.Errorf("key index: %w", err)
		}
	}
}

// Cut removes, durably, the runs that know entries from end on, which the log has lost. It is called before the first Add.
func (s *Store) Cut(end offset.Index) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.next > end {
		if err := s.opts.FS.Remove(runName(s.opts.Dir, s.next)); err != nil {
			return fmt.Errorf("key index: %w", err)
		}
		s.runs = s.runs[:len(s.runs)-1]
		s.next = 0
		if n := len(s.runs); n > 0 {
			s.next = s.runs[n-1].next
		}
	}
	s.first = s.next
	return s.opts.FS.SyncDir(s.opts.Dir)
}

// Reset forgets everything: Next is 0 afterwards.
func (s *Store) Reset() error {
	s.mu.Lock()
	s.runs, s.recent, s.first, s.next, s.due = nil, nil, 0, 0, s.opts.RunEntries
	s.mu.Unlock()
	if err := s.opts.FS.RemoveAll(s.opts.Dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("key index: %w", err)
	}
	return nil
}
