package commitlog

import (
	"cmp"
	"math"
	"path/filepath"

	"github.com/raftmq/raftmq/internal/vfs"
)

// defaultSegmentBytesMin is the size of the first segments. The spare is at least this large, so this much can still be
// appended after another process has filled the disk: elections, offsets, and the entries with which retention frees
// space.
const defaultSegmentBytesMin = 16 << 20

// lastSegmentBytes is the size of a segment on a disk that has almost no space left.
const lastSegmentBytes = 16 << 10

// SegmentsPerLog is the least number of segments of a long log that fills its disk.
const SegmentsPerLog = 128

// segmentsPerFreeSpace bounds the segments of a log that has yet to fill its disk, which other logs may share.
const segmentsPerFreeSpace = 512

// smallestSegment returns the size of the first segments of a log.
func (o *Options) smallestSegment() int64 {
	return min(cmp.Or(o.segmentBytesMin, defaultSegmentBytesMin), o.SegmentBytes)
}

// fitSmallestSegment lowers the smallest size on a disk of less than 8 GiB, down to 1 MiB.
func (o *Options) fitSmallestSegment() {
	total, _, err := o.FS.Usage(o.Dir)
	if err != nil { // a new log has no directory yet
		total, _, err = o.FS.Usage(filepath.Dir(o.Dir))
	}
	size := int64(defaultSegmentBytesMin)
	for err == nil && size > 1<<20 && size*segmentsPerFreeSpace > total {
		size /= 2
	}
	o.segmentBytesMin = cmp.Or(o.segmentBytesMin, vfs.InitialFileBytes(o.FS), size)
}

// segmentSize returns the size of a new segment that may take logBytes of its log (see segmentShare), on a disk with
// freeBytes (invariant 9).
//
// A log of at least SegmentBytes gets segments of that size while they leave the reserve.
// Otherwise it gets the smallest size, doubled as often as the result exceeds neither the log nor
// half of the free space above the reserve. The first bound keeps preallocated space in proportion to the log, and
// gives retention sealed segments to remove. The second leaves the reserve, and room to grow, to the other logs on the
// disk. Doubling makes the sizes repeat, so that removed segments can be reused.
func (o *Options) segmentSize(logBytes, freeBytes int64) int64 {
	if logBytes >= o.SegmentBytes && freeBytes-o.ReserveBytes >= o.SegmentBytes {
		return o.SegmentBytes
	}
	size := o.smallestSegment()
	for 2*size <= min(logBytes, (freeBytes-o.ReserveBytes)/2) {
		size *= 2
	}
	return size
}

// segmentShare returns the part of a log of logBytes that one segment may take. Space is freed and preallocated in
// whole segments, so those of all logs on a disk must be a small part of it.
func segmentShare(logBytes, freeBytes int64) int64 {
	return min(logBytes, logBytes/SegmentsPerLog+freeBytes/segmentsPerFreeSpace)
}

// freeBytes returns the free space of the disk. If that is unknown it sets no bound, and the preallocation decides.
func (o *Options) freeBytes() int64 {
	_, free, err := o.FS.Usage(o.Dir)
	if err != nil {
		return math.MaxInt64
	}
	return free
}

// resumedSegmentSize returns the size of the newest segment after a start. It holds usedBytes, and its file has room
// for fileBytes of records. Of that room it keeps at least as much as the smallest segment has, because the disk may
// have no space for a spare. It takes space from the reserve only to reach the smallest size.
func (o *Options) resumedSegmentSize(logBytes, usedBytes, fileBytes int64) int64 {
	kept := min(fileBytes, usedBytes+o.smallestSegment())
	free := o.freeBytes()
	return min(max(o.segmentSize(segmentShare(logBytes, free), free), kept), o.SegmentBytes)
}

// retainedBytes returns the size of the log from its first retained record on.
func (l *Log) retainedBytes() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return int64(l.next.position - l.first.position)
}

// nextSegmentSize returns the size that a spare would get now, in place of a file of heldBytes. A segment that comes
// out of the reserve takes at most a quarter of the free space, so that snapshots and other logs still find room, and
// so that the last bytes of the disk can be used.
func (l *Log) nextSegmentSize(heldBytes int64) int64 {
	free := min(l.opts.freeBytes(), math.MaxInt64-heldBytes) + heldBytes
	size := l.opts.segmentSize(segmentShare(l.retainedBytes(), free), free-l.space.promised.Load())
	if size > heldBytes && size > free-l.opts.ReserveBytes {
		return min(size, max(free/4, heldBytes, lastSegmentBytes))
	}
	return size
}

// shrinkSpare frees the part of the spare that the log no longer needs after retention.
func (l *Log) shrinkSpare() {
	l.preparing.Lock()
	defer l.preparing.Unlock()
	s := l.spare.Load()
	if s == nil {
		return
	}
	limit := l.nextSegmentSize(s.limit)
	if s.limit <= limit || !l.spare.CompareAndSwap(s, nil) {
		return
	}
	if s = s.shrink(l.fs, limit); s == nil {
		l.keeper.nudge()
		return
	}
	l.offerSpare(s)
}

// shrink shortens the file to a segment of limit bytes, and returns the spare that replaces s. If that fails, it
// discards the file and returns nil.
func (s *spare) shrink(fsys vfs.FS, limit int64) *spare {
	size := SegmentHeaderSize + limit
	if err := s.file.Truncate(size); err != nil {
		s.discard(fsys)
		return nil
	}
	return &spare{
		file:      s.file,
		name:      s.name,
		limit:     limit,
		allocated: min(s.allocated, size),
		written:   min(s.written, size),
	}
}
