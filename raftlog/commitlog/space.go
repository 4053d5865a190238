package commitlog

import (
	"fmt"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

// spaceInterval is how long the answer of HasSpace is kept: it is asked for each proposal.
const spaceInterval = 100 * time.Millisecond

type spaceCheck struct {
	mu      sync.Mutex
	checked time.Time
	ok      bool
	remark  string
}

// HasSpace reports whether proposals may be accepted: the next segment is preallocated or can be, and free space
// is above ReserveBytes. The remark names the path and the numbers when it is false. The answer may be 100 ms old.
func (l *Log) HasSpace() (ok bool, remark string) {
	l.space.mu.Lock()
	defer l.space.mu.Unlock()
	if now := time.Now(); l.space.checked.IsZero() || now.Sub(l.space.checked) >= spaceInterval {
		l.space.ok, l.space.remark = l.checkSpace()
		l.space.checked = now
	}
	return l.space.ok, l.space.remark
}

func (l *Log) checkSpace() (ok bool, remark string) {
	_, available, err := l.fs.Usage(l.opts.Dir)
	if err != nil {
		return false, fmt.Sprintf("free space of %s is unknown: %v", l.opts.Dir, err)
	}
	need := l.opts.ReserveBytes
	if l.spare.Load() == nil {
		need += l.opts.segmentSize(l.retainedBytes(), available)
	}
	if available < need {
		return false, fmt.Sprintf("%s has %d MiB free, %d MiB are needed", l.opts.Dir, available>>20, need>>20)
	}
	return true, ""
}

// Space describes the files of a log to a caller that must append to a nearly full disk in order to free it. Sizes are in bytes.
type Space struct {
	Preallocated int64           // the rest of the active segment, and the spare
	Free         int64           // of the disk; 0 if it cannot be determined
	Oldest       offset.Physical // where the oldest segment file begins; FirstPosition may be later
	SegmentBytes int64           // the full size of a segment
	ReserveBytes int64
}

// Room is how much may be appended without needing any of the last keep bytes of the disk. The log takes disk space in whole segments, of the smallest size if
// no other fits.
func (s Space) Room(keep int64) int64 {
	step := min(s.SegmentBytes, defaultSegmentBytesMin)
	if step == 0 {
		return s.Preallocated
	}
	return s.Preallocated + max(s.Free-keep, 0)/step*step
}

// Space asks the file system on each call.
func (l *Log) Space() Space {
	s := Space{SegmentBytes: l.opts.SegmentBytes, ReserveBytes: l.opts.ReserveBytes}
	l.mu.RLock()
	active := l.activeLocked()
	s.Oldest = l.segments[0].first.position
	s.Preallocated = max(active.limit-active.size, 0)
	l.mu.RUnlock()
	if spare := l.spare.Load(); spare != nil {
		s.Preallocated += spare.limit
	}
	if _, available, err := l.fs.Usage(l.opts.Dir); err == nil {
		s.Free = available
	}
	return s
}
