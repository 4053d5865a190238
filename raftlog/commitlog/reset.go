package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// firstBytes is the space that a reset reserves for the next append on a disk that has none for a segment.
const firstBytes = 4 << 10

// Reset discards the whole log and makes it continue with an entry at (index, position), which the next Append
// must bring. Only for the install of an image; the old segments are set aside under Dir/reset-* and removed
// after the first append. ErrFull if there is no space for a file or its name; nothing is changed then. Any other error
// latches the Log. A crash leaves the old log or the reset one, never something between.
func (l *Log) Reset(index offset.Index, position offset.Physical) error {
	return l.ResetFor(Entry{Index: index}, position)
}

// ResetFor is Reset for a log that continues with first. ErrFull also if there is no space for that.
func (l *Log) ResetFor(first Entry, position offset.Physical) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.housekeeping.Lock()
	defer l.housekeeping.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	if first.Index < 1 || position < 0 {
		return fmt.Errorf("BUG: reset to index %d, position %d", first.Index, position)
	}
	target, need := place{first.Index, position}, RecordHeaderSize+int64(len(first.Data))
	err := l.resetFor(target, need)
	if err != nil && !errors.Is(err, ErrFull) {
		return l.fail(err)
	}
	return err
}

// isEmptyAt reports whether the log is what a reset to target makes of it. It needs writing.
func (l *Log) isEmptyAt(target place) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.first == target && l.next == target && l.w.active.first == target && l.w.active.written == 0
}

// firstSegment returns the file with which a reset log begins, with space for a record of need bytes.
func (l *Log) firstSegment(need int64) (*spare, error) {
	s, err := l.takeSpare()
	switch smallest := l.opts.smallestSegment(); {
	case err != nil:
	case s.written > 0: // the log may go back to the positions whose records are in there
		s.discard(l.fs)
		s, err = l.makeSpare(smallest)
	case s.limit > smallest: // it was sized for the old log (invariant 9)
		if s = s.shrink(l.fs, smallest); s == nil {
			s, err = l.makeSpare(smallest)
		}
	}
	if errors.Is(err, ErrFull) { // the old segments have the space; until they are gone appends ask for what they need
		if s, err = l.makeSpare(max(need, min(firstBytes, l.opts.SegmentBytes))); err == nil {
			s.limit = l.opts.smallestSegment()
		}
	}
	if err == nil {
		if err = s.reserve(SegmentHeaderSize + need); err != nil {
			s.discard(l.fs)
		}
	}
	return s, err
}

// resetFor makes the log begin at target, with space for a record of need bytes.
func (l *Log) resetFor(target place, need int64) error {
	if l.isEmptyAt(target) { // Open has finished an interrupted reset
		return fullError(l.w.active.file.Preallocate(SegmentHeaderSize + need))
	}
	spare, err := l.firstSegment(need)
	if err != nil {
		return err
	}
	return l.reset(target, spare)
}

// reset follows the pattern of truncate: intent, files, done.
func (l *Log) reset(target place, spare *spare) error {
	aside, err := makeAside(l.fs, l.opts.Dir)
	if err != nil {
		spare.discard(l.fs)
		return err
	}
	err = l.updateSide(false, func(s *sideState) { s.intent, s.target = intentReset, target })
	if err != nil {
		return err
	}

	seg, err := resetFiles(l.fs, l.opts.Dir, aside, l.segmentHeader(target), spare)
	if errors.Is(err, ErrFull) {
		spare.discard(l.fs)
		return l.undoReset(aside, err)
	}
	if err != nil {
		return err
	}
	files, err := list(l.fs, l.opts.Dir)
	if err != nil {
		return err
	}

	l.w.lastTerm = 0
	l.mu.Lock()
	for _, old := range l.segments {
		old.release()
	}
	l.segments = []*segment{seg}
	l.w.active = seg
	l.awake = nil
	l.first, l.flushed, l.next = target, target, target
	l.committed = min(l.committed, target.index-1)
	l.cache = tailCache{limit: l.opts.TailCacheBytes}
	l.setAside = files.setAside
	l.removals++
	l.progressedLocked()
	l.mu.Unlock()

	return l.updateSide(true, func(s *sideState) { s.begin(target) })
}

// undoReset gives the segments in aside their names back, which are free: full says that there is no room for another
// one. Their index files are written again.
func (l *Log) undoReset(aside string, full error) error {
	if err := restoreFiles(l.fs, l.opts.Dir, aside); err != nil {
		return fmt.Errorf("segments not given back after %v: %v", full, err) // not ErrFull, which says that nothing has changed
	}
	l.mu.Lock()
	for _, seg := range l.segments {
		seg.indexed = false
	}
	l.mu.Unlock()
	if err := l.updateSide(true, func(s *sideState) { s.intent, s.target = intentNone, place{} }); err != nil {
		return err
	}
	return full
}

// begin is the state of a log that is empty at a place.
func (s *sideState) begin(at place) {
	s.first = at
	s.mark = at.position
	s.lastSegment = at.position
	s.intent = intentNone
	s.target = place{}
	s.reach = 0
}

// resetFiles moves all segments to aside and makes spare, a preallocated file, the only one, which begins at h.first.
// It may be interrupted and done again like truncateFiles. ErrFull if a directory has no room for a name.
func resetFiles(fsys vfs.FS, dir, aside string, h segmentHeader, spare *spare) (*segment, error) {
	l, err := list(fsys, dir)
	if err != nil {
		return nil, err
	}
	for _, first := range l.indexes {
		if err := vfs.Discard(fsys, indexName(dir, first)); err != nil {
			return nil, fullError(err)
		}
	}
	if err := move(fsys, l.segments, dir, aside); err != nil {
		return nil, err
	}
	return spare.become(fsys, dir, h)
}

// restoreFiles undoes resetFiles.
func restoreFiles(fsys vfs.FS, dir, aside string) error {
	l, err := list(fsys, aside)
	if err != nil {
		return err
	}
	if err := move(fsys, l.segments, aside, dir); err != nil {
		return err
	}
	return vfs.Discard(fsys, aside)
}

// move moves segments from one directory to another, durably.
func move(fsys vfs.FS, segments []offset.Physical, from, to string) error {
	for _, first := range segments {
		if err := fsys.Rename(segmentName(from, first), segmentName(to, first)); err != nil {
			return fullError(err)
		}
	}
	return fullError(errors.Join(fsys.SyncDir(to), fsys.SyncDir(from)))
}

// makeAside makes the first reset-* directory that does not exist yet. ErrFull if there is no room for it; none is left
// behind then.
func makeAside(fsys vfs.FS, dir string) (string, error) {
	for n := 0; ; n++ {
		name := path.Join(dir, fmt.Sprintf("%s%d", resetPrefix, n))
		if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
			err := errors.Join(fsys.MkdirAll(name), fsys.SyncDir(dir))
			if vfs.IsFull(err) {
				_ = fsys.RemoveAll(name) // else the next Open does
			}
			return name, fullError(err)
		} else if err != nil {
			return "", err
		}
	}
}
