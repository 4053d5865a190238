package light

import (
	"strings"
	"sync"

	"github.com/raftmq/raftmq/internal/offset"
)

// FirstReadable returns the first ordinal of a parent topic's queue that retention has not removed.
type FirstReadable func(topic uint32, queue int32) offset.Queue

const (
	// shortWalk is how many references Range examines before it uses a bookmark, and longWalk how many more it examines at
	// most.
	shortWalk, longWalk = 64, 1 << 14
	// bookmarksMax bounds the bookmarks of a Table. All are dropped when it is reached.
	bookmarksMax = 1 << 14
)

// Range returns the offsets of a light queue without the references at its beginning whose messages are gone. Its cost
// is bounded: if there are very many of them, Min is too low, and the next call continues from there. Min is never
// above a readable message.
//
// A binary search could pass over messages, because the queues of a parent topic expire separately.
func (v View) Range(name string, first FirstReadable) offset.Range {
	r, begin := v.skipGone(name, first, 0, shortWalk)
	if r.Min-begin < shortWalk {
		return r
	}
	if gone := v.t.bookmarks.get(name); gone.Min == begin && gone.Max > r.Min {
		// The newest of them are readable again if the archive has got them from another member.
		if last, _ := v.skipGone(name, first, gone.Max-1, 1); last.Min >= gone.Max {
			r = last
		}
	}
	r, _ = v.skipGone(name, first, r.Min, longWalk)
	v.t.bookmarks.set(name, offset.Range{Min: begin, Max: r.Min})
	return r
}

// skipGone passes over up to limit references whose messages are gone, from an offset on. It returns the rest of the
// queue, and the queue's First.
func (v View) skipGone(name string, first FirstReadable, at, limit offset.Queue) (rest offset.Range, begin offset.Queue) {
	var buffer [runLength]Reference
	for count := offset.Queue(1); ; count = min(limit, runLength) {
		references, q := v.References(buffer[:0], name, at, int(count))
		at = max(at, q.First)
		for _, ref := range references {
			if ref.Ordinal >= first(q.Parent, ref.Queue) {
				return offset.Range{Min: at, Max: q.Next}, q.First
			}
			at, limit = at+1, limit-1
		}
		if at >= q.Next || limit == 0 {
			return offset.Range{Min: min(at, q.Next), Max: q.Next}, q.First
		}
	}
}

// bookmarks has, by the name of a queue, the offsets whose messages Range has found to be gone. A bookmark holds only
// while its Min is the queue's First, so a sweep, a removal or a restore ends it. Bookmarks are local to a member, and
// Apply does not use them.
type bookmarks struct {
	mu   sync.Mutex
	gone map[string]offset.Range
}

func (b *bookmarks) get(name string) offset.Range {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.gone[name]
}

func (b *bookmarks) set(name string, gone offset.Range) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.gone == nil || len(b.gone) >= bookmarksMax {
		b.gone = map[string]offset.Range{}
	}
	b.gone[strings.Clone(name)] = gone
}
