package commitlog

import (
	"math"
	"slices"
	"sort"

	"github.com/raftmq/raftmq/internal/vfs"
)

const (
	// placesKept is how many record positions of sealed segments stay in memory, at four bytes each; a log may have
	// billions. The most recently read ones stay.
	placesKept = 2 << 20
	// awakeMin is of how many segments they stay in any case when one more is read, so that readers do not evict each
	// other.
	awakeMin = 4
)

// errAsleep says that the places of the records of a segment have to be read first. It holds the segment.
type errAsleep struct {
	*segment
	removals uint64
}

func (errAsleep) Error() string { return "the places of the records are not in memory" }

// isAsleep reports whether the places of the records are on disk only. It needs Log.mu.
func (s *segment) isAsleep() bool { return s.offsets == nil && s.asleep > 0 }

// awakeLocked returns errAsleep if the places of the records of seg are not in memory. It needs mu.
func (l *Log) awakeLocked(seg *segment) error {
	if !seg.isAsleep() {
		return nil
	}
	seg.acquire()
	return errAsleep{seg, l.removals}
}

// withPlaces returns what find does, which is called again when the places have been read that it needs, or when a
// truncation took them away meanwhile.
func withPlaces[T any](l *Log, find func() (T, error)) (T, error) {
	for {
		v, err := find()
		asleep, is := err.(errAsleep)
		if !is {
			return v, err
		}
		_, err = l.wake(asleep.segment)
		asleep.release()
		if err != nil && !l.removedSince(asleep.removals) {
			return v, err
		}
	}
}

// wake returns where the records of seg begin, and keeps that in memory.
func (l *Log) wake(seg *segment) ([]uint32, error) {
	l.mu.RLock()
	offsets := seg.offsets
	end := seg.end()
	removals := l.removals
	l.mu.RUnlock()
	if offsets != nil {
		return offsets, nil
	}
	offsets, indexed, err := l.readPlaces(seg, end)
	if err != nil {
		return nil, err
	}
	pages := pagesOf(offsets)
	l.mu.Lock()
	defer l.mu.Unlock()
	if seg.isAsleep() && l.removals == removals { // still, with the same records
		seg.offsets, seg.pages = offsets, pages
		l.keepLocked(seg, awakeMin)
		if !indexed {
			seg.indexed = false
			l.keeper.nudge()
		}
	}
	return offsets, nil
}

// readPlaces reads the index file of a sealed segment, or follows the records if it is of no use: then indexed is
// false.
func (l *Log) readPlaces(seg *segment, end place) (offsets []uint32, indexed bool, err error) {
	call := l.calls.begin()
	b, err := readIndexFile(l.fs, seg.name+indexSuffix, uint64(end.index-seg.first.index))
	l.calls.end(call)
	if err == nil {
		if offsets, err := decodeIndex(b, l.opts.Group, seg.first, end); err == nil {
			return offsets, true, nil
		}
	}

	s, err := newScanner(watchedReads{seg.file, &l.calls}, l.seed, seg.first.position)
	if err != nil {
		return nil, false, err
	}
	offsets, got, _, bad, err := s.walk(nil, seg.first, end.position, math.MaxInt64)
	switch {
	case err != nil:
		return nil, false, &DamageError{
			File:     seg.name,
			Position: got.position,
			Reason:   "cannot be read: " + err.Error(),
			Cause:    err,
		}
	case bad != nil || got != end:
		return nil, false, &DamageError{
			File:     seg.name,
			Position: got.position,
			Reason:   "the segment cannot be followed to its end",
		}
	}
	return offsets, false, nil
}

// watchedReads has each read of a file count as a storage call of its own: following the records of a whole segment may
// take long.
type watchedReads struct {
	vfs.File
	calls *storageCalls
}

func (w watchedReads) ReadAt(b []byte, at int64) (int, error) {
	call := w.calls.begin()
	defer w.calls.end(call)
	return w.File.ReadAt(b, at)
}

// keepLocked notes that the places of a sealed segment, which are on disk, too, are in memory, and lets go of others.
// Those of at least segmentsMin segments stay. It needs mu.
func (l *Log) keepLocked(seg *segment, segmentsMin int) {
	l.awake = append(slices.DeleteFunc(l.awake, func(other *segment) bool { return other == seg || other.isAsleep() }), seg)
	l.forgetLocked()
	places := 0
	for _, kept := range l.awake {
		places += len(kept.offsets)
	}
	for places > l.placesMax && len(l.awake) > segmentsMin {
		old := l.awake[0]
		places -= len(old.offsets)
		if old != l.activeLocked() && old.offsets != nil { // a truncation may have made it the newest again
			old.asleep, old.offsets = len(old.offsets), nil
		}
		l.awake = slices.Delete(l.awake, 0, 1)
	}
}

// forgetLocked lets go of the places of segments that are no part of the log any more. It needs mu.
func (l *Log) forgetLocked() {
	l.awake = slices.DeleteFunc(l.awake, func(seg *segment) bool {
		n := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].first.position >= seg.first.position })
		return n == len(l.segments) || l.segments[n] != seg
	})
}
