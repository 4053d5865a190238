package commitlog

import (
	"errors"
	"io/fs"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// reachBytes is how far beyond the last record a segment's reach is set. Recovery after a crash reads at most this much
// beyond the end.
const reachBytes = 32 << 20

// reuse makes a segment that retention has taken off the list, and that nobody reads, the next spare. An fsync takes
// half as long where a file was written before. What is in there never passes for a record: its header is seeded with
// another position. The file is removed instead if someone else has it, as a copy made of hard links does, or if the
// log has outgrown its size. It has its new name first, so that nobody can come to it by the old one.
func (l *Log) reuse(seg *segment) error {
	s := &spare{file: seg.file, name: spareName(l.opts.Dir, l.spareNumber.Add(1))}
	switch err := l.fs.Rename(seg.name, s.name); {
	case vfs.IsFull(err), errors.Is(err, fs.ErrNotExist): // no room for another name, or somebody has deleted the file
		seg.release()
		return l.discard(seg.name)
	case err != nil:
		return err
	}
	size, err := s.file.Size()
	s.limit = min(size-SegmentHeaderSize, l.opts.SegmentBytes)
	if err != nil || !s.file.Alone() || s.limit < l.nextSegmentSize(0) || s.reserve(SegmentHeaderSize+s.limit) != nil {
		seg.release()
		return l.discard(s.name)
	}
	s.allocated, s.written = max(s.allocated, size), size
	if replaced := l.spare.Swap(s); replaced != nil { // in one step, so that an append finds one of the two
		replaced.discard(l.fs)
	}
	return nil
}

// extendReach makes sure that a record of size ends below the reach of a segment that is written over.
func (l *Log) extendReach(size int64) error {
	seg, end := l.w.active, l.w.end.position+offset.Physical(size)
	if seg.reach == 0 || end <= seg.reach {
		return nil
	}
	seg.reach = end + reachBytes
	return l.updateSide(false, func(s *sideState) { s.reach = seg.reach })
}
