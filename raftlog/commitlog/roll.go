package commitlog

import (
	"errors"

	"github.com/raftmq/raftmq/internal/vfs"
)

// roll ends the active segment and begins the next one with a spare that reserve has taken:
//
//  1. what was written so far is published and durable, and the file cut to its content;
//  2. the spare gets its header, fsync, its name, fsync of the directory;
//  3. the side file says that the newest segment begins there, and that everything before is durable;
//  4. readers see the new segment.
//
// After a crash between 2 and 3 an empty segment is there that the side file does not know; after 3 a missing
// one is noticed. Every sealed segment lies below the durable mark.
func (l *Log) roll() error {
	if err := l.commit(); err != nil {
		return err
	}
	if err := l.flush(); err != nil {
		return err
	}
	if err := l.trimActive(); err != nil && !vfs.IsFull(err) { // nothing reads beyond the last record of a sealed segment
		return err
	}
	var seg *segment
	err := l.calls.watch(func() (err error) {
		seg, err = l.w.spares[0].become(l.fs, l.opts.Dir, l.segmentHeader(l.next))
		return err
	})
	if err != nil {
		return err
	}
	l.w.spares = l.w.spares[1:]
	err = l.updateSide(false, func(s *sideState) {
		s.mark, s.lastSegment, s.reach = seg.first.position, seg.first.position, seg.reach
	})
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.segments = append(l.segments, seg)
	l.mu.Unlock()
	l.w.active, l.w.limit = seg, seg.limit
	l.w.at = SegmentHeaderSize
	l.keeper.nudge()
	return nil
}

// trimActive gives back what was preallocated beyond the last record.
func (l *Log) trimActive() error {
	seg := l.w.active
	used := SegmentHeaderSize + seg.size
	if seg.allocated <= used {
		return nil
	}
	err := l.calls.watch(func() error { return seg.file.Truncate(used) })
	if err == nil {
		seg.allocated = used
	}
	return err
}

// takeSpare returns the file that the keeper has preallocated, or makes one: of the smallest size, if the disk has no space for more. A follower can therefore
// store what its leader has stored on an equal disk, however their segments are cut. ErrFull if there is no space.
func (l *Log) takeSpare() (*spare, error) {
	if s := l.spare.Swap(nil); s != nil {
		return s, nil
	}
	l.preparing.Lock()
	defer l.preparing.Unlock()
	if s := l.spare.Swap(nil); s != nil {
		return s, nil
	}
	size := l.nextSegmentSize(0)
	s, err := l.makeSpare(size)
	if smallest := l.opts.smallestSegment(); errors.Is(err, ErrFull) && size > smallest {
		return l.makeSpare(smallest)
	}
	return s, err
}

func (l *Log) makeSpare(size int64) (*spare, error) {
	return newSpare(l.fs, l.opts.Dir, l.spareNumber.Add(1), size)
}

// returnSpares keeps one of the spares that an append without space has taken and frees the others.
func (l *Log) returnSpares() {
	for _, s := range l.w.spares {
		l.offerSpare(s)
	}
	l.w.spares = nil
}

func (l *Log) offerSpare(s *spare) {
	if !l.spare.CompareAndSwap(nil, s) {
		s.discard(l.fs)
	}
}

func (l *Log) segmentHeader(first place) segmentHeader {
	return segmentHeader{group: l.opts.Group, instance: l.opts.Instance, first: first}
}
