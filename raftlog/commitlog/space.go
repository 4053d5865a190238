package commitlog

import (
	"fmt"
	"sort"
	"sync"
	"sync/atomic"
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

	promised atomic.Int64 // see SetPromised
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
	need := l.opts.ReserveBytes + l.space.promised.Load()
	if l.spare.Load() == nil {
		need += l.opts.smallestSegment()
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

// Room is how much may be appended without needing any of the last keep bytes of the disk.
func (s Space) Room(keep int64) int64 { return s.Preallocated + max(s.Free-keep, 0) }

// Space asks the file system on each call.
func (l *Log) Space() Space {
	s := Space{SegmentBytes: l.opts.SegmentBytes, ReserveBytes: l.opts.ReserveBytes}
	_, _, s.Preallocated = l.Extent()
	s.Free, _ = l.FreeBytes()
	s.Oldest, _, _ = l.Extent() // last, so that Free includes no segment from Oldest on
	return s
}

// FreeBytes asks the file system for its free space.
func (l *Log) FreeBytes() (int64, error) {
	_, available, err := l.fs.Usage(l.opts.Dir)
	if err != nil {
		return 0, err
	}
	return available, nil
}

// ReserveBytes returns Options.ReserveBytes, or its default.
func (l *Log) ReserveBytes() int64 { return l.opts.ReserveBytes }

// SetPromised says how much of the free space the logs on the disk have set aside. It counts like the reserve.
func (l *Log) SetPromised(size int64) { l.space.promised.Store(size) }

// Extent returns where the oldest segment begins, where the log ends, and how much is preallocated after that. It does no
// I/O.
func (l *Log) Extent() (oldest, end offset.Physical, preallocated int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.segments) == 0 { // closed
		return l.next.position, l.next.position, 0
	}
	active := l.activeLocked()
	preallocated = max(active.limit-active.size, 0)
	if spare := l.spare.Load(); spare != nil {
		preallocated += spare.limit
	}
	return l.segments[0].first.position, l.next.position, preallocated
}

// SegmentStart returns where the oldest segment would begin after Retain(index). It does no I/O.
func (l *Log) SegmentStart(index offset.Index) offset.Physical {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.segments) == 0 { // closed
		return l.next.position
	}
	after := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].first.index > index })
	return l.segments[max(after-1, 0)].first.position
}

// LargestSegment returns the size of the largest segment, once the active one is full. It does no I/O.
func (l *Log) LargestSegment() (size int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, s := range l.segments {
		size = max(size, s.size, s.limit)
	}
	return size
}
