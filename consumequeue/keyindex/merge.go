package keyindex

import (
	"container/heap"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/raftmq/raftmq/internal/vfs"
)

// A look-up searches every run, and a terabyte of log has tens of thousands. So neighbouring runs are merged, each
// entry once. A run is freed only when all its messages are gone, so a merged run is a small part of the index.
const (
	mergedRunsPerIndex = 16
	// A merged run has between mergeFactorMin and mergeFactorMax times Options.RunEntries. Runs of at least half the
	// former are not merged again.
	mergeFactorMin = 8
	mergeFactorMax = 64
	// mergeSourcesMax bounds the open files. Each orderly stop leaves a short run.
	mergeSourcesMax = 2 * mergeFactorMax
	// mergeStepBlocks is how many blocks are written and synced at a time, so that the log's fsyncs never wait for more.
	mergeStepBlocks = 1024
	// mergeReadBlocks is how many blocks of a source are read at a time.
	mergeReadBlocks = 16
	// mergeSpaceFactor is the least ratio of the free disk space to the size of a merged run.
	mergeSpaceFactor = 4

	mergingName = "merged" + unfinished
)

// Merge replaces one sequence of short runs by a long one, if that is due and the disk has room, and reports whether it
// has. It calls pause between its steps, and gives up if that returns an error. Calls must not overlap, but may run
// beside all other methods. After ErrDamaged the caller resets the index.
//
//  1. The merged run is written under a name that no run has, and synced.
//  2. It replaces its last source, whose name it gets, and the directory is synced.
//  3. The other sources are removed. After a crash, Open does that.
func (s *Store) Merge(pause func() error) (merged bool, err error) {
	sources := s.dueForMerge()
	if len(sources) == 0 {
		return false, nil
	}
	h := mergedHeader(sources)
	if _, free, err := s.opts.FS.Usage(s.opts.Dir); err != nil || free < mergeSpaceFactor*int64(h.count)*entrySize {
		return false, nil
	}
	name := path.Join(s.opts.Dir, mergingName)
	var replaced []header
	if err = s.writeMerged(name, h, sources, pause); err == nil {
		replaced, err = s.replaceRuns(name, h, sources[len(sources)-1])
	}
	if len(replaced) == 0 {
		_ = s.opts.FS.Remove(name)                        // or else the next merge does
		if err == nil || errors.Is(err, fs.ErrNotExist) { // the sources were trimmed meanwhile
			return false, nil
		}
		return false, fmt.Errorf("key index: %w", err)
	}
	if err := s.removeRuns(replaced[:len(replaced)-1]); err != nil {
		return true, fmt.Errorf("key index: %w", err)
	}
	return true, nil
}

// dueForMerge returns the oldest sequence of short runs that is long enough to be merged, or nil.
func (s *Store) dueForMerge() []header {
	s.mu.RLock()
	runs := s.runs
	s.mu.RUnlock()
	var total int64
	for _, h := range runs {
		total += int64(h.count)
	}
	unit := int64(s.opts.RunEntries)
	wanted := min(total/mergedRunsPerIndex, mergeFactorMax*unit)
	if wanted < mergeFactorMin*unit {
		return nil
	}
	begin, entries := 0, int64(0)
	for i, h := range runs {
		if int64(h.count) >= mergeFactorMin/2*unit {
			begin, entries = i+1, 0
		} else if entries += int64(h.count); entries >= wanted || i+1-begin == mergeSourcesMax {
			return runs[begin : i+1]
		}
	}
	return nil
}

func mergedHeader(sources []header) header {
	h := sources[0]
	for _, s := range sources[1:] {
		h.count, h.next = h.count+s.count, s.next
		h.low, h.high, h.from, h.to = min(h.low, s.low), max(h.high, s.high), min(h.from, s.from), max(h.to, s.to)
	}
	return h
}

func (s *Store) writeMerged(name string, h header, sources []header, pause func() error) error {
	var all cursors
	for i, source := range sources {
		f, err := s.opts.FS.Open(runName(s.opts.Dir, source.next))
		if err != nil {
			return err
		}
		defer f.Close()
		c := &cursor{file: f, rank: i, unread: int(source.count), at: headerSize}
		if err := c.fill(); err != nil {
			return err
		}
		if len(c.entries) > 0 {
			all = append(all, c)
		}
	}
	heap.Init(&all)

	if err := vfs.Discard(s.opts.FS, name); err != nil {
		return err
	}
	f, err := s.opts.FS.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()

	var block []Entry
	for b, written := h.append(nil), int64(0); len(all) > 0; b, written = b[:0], written+int64(len(b)) {
		for len(all) > 0 && len(b) < mergeStepBlocks*blockSize {
			if block, err = all.take(block[:0]); err != nil {
				return err
			}
			b = appendBlock(b, block)
		}
		if _, err := f.WriteAt(b, written); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
		if err := pause(); err != nil {
			return err
		}
	}
	return nil
}

// replaceRuns puts the merged run h, which is in the file name, in the place of the runs that it covers, and returns
// those. There are none if its last source is gone.
func (s *Store) replaceRuns(name string, h, last header) (replaced []header, err error) {
	s.mu.Lock() // also over the rename, so that no look-up takes the new file for the old one without noticing
	defer s.mu.Unlock()
	end := slices.Index(s.runs, last) + 1
	if end == 0 {
		return nil, nil
	}
	if err := s.opts.FS.Rename(name, runName(s.opts.Dir, h.next)); err != nil {
		return nil, err
	}
	begin := slices.IndexFunc(s.runs, func(r header) bool { return r.first >= h.first })
	replaced = s.runs[begin:end]
	s.runs = slices.Concat(s.runs[:begin], []header{h}, s.runs[end:])
	s.merges++
	return replaced, nil
}

// removeRuns removes the files of runs that a merged one covers.
func (s *Store) removeRuns(covered []header) error {
	if len(covered) == 0 {
		return nil
	}
	if err := s.opts.FS.SyncDir(s.opts.Dir); err != nil {
		return err
	}
	for _, h := range covered {
		if err := vfs.Discard(s.opts.FS, runName(s.opts.Dir, h.next)); err != nil {
			return err
		}
	}
	return nil
}

// cursor reads the entries of a run in their order.
type cursor struct {
	file    vfs.File
	rank    int // the rank of the run among the sources
	unread  int // entries in the file from at on
	at      int64
	entries []Entry // that were read and not yet taken
	decoded []Entry
	bytes   []byte
}

// fill reads the next entries, if there are any.
func (c *cursor) fill() (err error) {
	count := min(c.unread, mergeReadBlocks*blockEntries)
	if count == 0 {
		return nil
	}
	size := count*entrySize + (count+blockEntries-1)/blockEntries*(blockSize-blockEntries*entrySize)
	c.bytes, c.decoded = slices.Grow(c.bytes[:0], size)[:size], c.decoded[:0]
	if _, err := c.file.ReadAt(c.bytes, c.at); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	for block := range slices.Chunk(c.bytes, blockSize) {
		if c.decoded, err = decodeBlock(c.decoded, block); err != nil {
			return err
		}
	}
	c.entries = c.decoded
	c.unread -= count
	c.at += int64(size)
	return nil
}

// cursors is a heap of the cursors that have entries left, by their next hash and then by the age of their run.
type cursors []*cursor

func (h cursors) Len() int      { return len(h) }
func (h cursors) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *cursors) Push(c any)   { *h = append(*h, c.(*cursor)) }

func (h cursors) Less(i, j int) bool {
	a, b := h[i].entries[0].Hash, h[j].entries[0].Hash
	return a < b || (a == b && h[i].rank < h[j].rank)
}

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// take fills a block with the next entries.
func (h *cursors) take(block []Entry) ([]Entry, error) {
	for len(block) < blockEntries && len(*h) > 0 {
		c := (*h)[0]
		if block, c.entries = append(block, c.entries[0]), c.entries[1:]; len(c.entries) == 0 {
			if err := c.fill(); err != nil {
				return nil, err
			}
		}
		if len(c.entries) == 0 {
			heap.Pop(h)
		} else {
			heap.Fix(h, 0)
		}
	}
	return block, nil
}
