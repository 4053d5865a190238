package commitlog

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

const (
	// stretchesKept is how many stretches of a log wait for others who read there, and stretchesMax those of all logs of a
	// process: 32 and 64 MiB. Of eight consumers that drained eight queues together each log byte was read 1.1 times with
	// 32 MiB, and 2.4 times with 8.
	stretchesKept = 256
	stretchesMax  = 512
	// stretchesIdle is the time without a read after which their memory is released.
	stretchesIdle = 2 * time.Second
)

// stretchesHeld counts the stretches that all logs of this process keep.
var stretchesHeld atomic.Int64

// stretches are parts of segments that were read once for all who read messages near each other. Each is up to
// ReadAhead long and begins at a multiple of that in its file, so that all readers ask for the same ones. What they
// hold is not verified yet.
type stretches struct {
	mu    sync.Mutex
	kept  map[stretchKey]*stretch
	order []*stretch // that are kept, oldest first
	read  int        // how many were ever read
	timer *time.Timer
}

type stretchKey struct {
	seg      *segment
	at       offset.Physical
	size     int64
	removals uint64 // what was read before a truncation may have been replaced
}

type stretch struct {
	stretchKey
	buf  *[ReadAhead]byte
	done chan struct{} // closed when it was read
	n    int           // bytes of buf that were
	refs int           // the number of readers, and one while it is kept; stretches.mu protects it
}

// stretchAround returns the stretch that holds the byte at pos, nil if none can be had. The caller releases it. If it
// is not there yet, it is read only if read says so.
func (l *Log) stretchAround(pos offset.Physical, read bool) *stretch {
	f, err := l.findStretch(pos)
	if err != nil {
		return nil
	}
	defer f.seg.release()
	s, own := l.stretches.take(f, read)
	if own {
		call, b := l.calls.begin(), s.buf[:f.size]
		s.n = l.readAhead(f, b, f.seg.file.ReadCached(b, f.seg.fileOffset(f.at.position)))
		l.calls.end(call)
		close(s.done)
	}
	if s != nil {
		<-s.done
	}
	return s
}

// findStretch looks up the range of the stretch that holds the byte at pos, as far as the log reaches.
func (l *Log) findStretch(pos offset.Physical) (found, error) {
	f, err := l.findUpTo(pos, 1)
	if err != nil {
		return f, err
	}
	defer f.seg.release()
	within := f.seg.fileOffset(pos) % ReadAhead
	start := max(pos-offset.Physical(within), f.seg.first.position)
	return l.findUpTo(start, int64(pos-start)+ReadAhead-within)
}

// take returns a stretch with a hold on it for the caller, who must read it if own says so.
func (s *stretches) take(f found, read bool) (st *stretch, own bool) {
	key := stretchKey{f.seg, f.at.position, f.size, f.removals}
	s.mu.Lock()
	defer s.mu.Unlock()
	if st = s.kept[key]; st != nil {
		st.refs++
		return st, false
	}
	if !read {
		return nil, false
	}
	st = &stretch{stretchKey: key, buf: readBuffers.Get().(*[ReadAhead]byte), done: make(chan struct{}), refs: 2}
	s.keepLocked(st)
	s.read++
	if s.timer == nil {
		seen := s.read
		s.timer = time.AfterFunc(stretchesIdle, func() { s.expire(seen) })
	}
	return st, true
}

// expire drops all if no more was read than seen.
func (s *stretches) expire(seen int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if seen == s.read {
		s.dropLocked(len(s.order))
		s.timer = nil
		return
	}
	seen = s.read
	s.timer = time.AfterFunc(stretchesIdle, func() { s.expire(seen) })
}

// clear drops all.
func (s *stretches) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked(len(s.order))
}

// keepLocked keeps st, and fewer of the others if there are too many.
func (s *stretches) keepLocked(st *stretch) {
	if s.kept == nil {
		s.kept = map[stretchKey]*stretch{}
	}
	s.kept[st.stretchKey] = st
	s.order = append(s.order, st)
	if stretchesHeld.Add(1) > stretchesMax || len(s.order) > stretchesKept {
		s.dropLocked(min(2, len(s.order)-1))
	}
}

// dropLocked ceases to keep the n oldest.
func (s *stretches) dropLocked(n int) {
	for i, st := range s.order[:n] {
		delete(s.kept, st.stretchKey)
		s.releaseLocked(st)
		s.order[i] = nil
	}
	s.order = s.order[n:]
	stretchesHeld.Add(int64(-n))
}

func (s *stretches) release(st *stretch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseLocked(st)
}

func (s *stretches) releaseLocked(st *stretch) {
	if st.refs--; st.refs == 0 {
		readBuffers.Put(st.buf)
	}
}
