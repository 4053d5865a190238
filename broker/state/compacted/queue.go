package compacted

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// pageSize is the most survivors in one page. A page is one record of the state, so this is part of the format.
const pageSize = 256

// Survivor says where the copy of a message is.
type Survivor struct {
	Ordinal  offset.Queue
	Position offset.Physical
	TagsCode int64
	Size     uint32 // the size of the command that holds the copy
	KeyHash  uint32
}

// Unit returns the consume queue unit that would point to the copy.
func (s Survivor) Unit() consumequeue.Unit {
	return consumequeue.Unit{Position: s.Position, Size: s.Size, TagsCode: s.TagsCode}
}

// queue is one queue of a compacted topic.
type queue struct {
	first   offset.Queue // the ordinal with which the queue began
	horizon offset.Queue
	marks   []mark  // ascending; each has a next above the horizon
	pages   []*page // ascending; none is empty
}

// mark says that the messages with ordinals below next lie before the position end. Marks are taken at snapshot points,
// because Apply cannot look up positions: a member that has installed a snapshot has no consume queue for the log
// before it.
type mark struct {
	end  offset.Physical
	next offset.Queue
}

// page has the survivors from the ordinal first up to that of the next page.
type page struct {
	first     offset.Queue
	oldest    offset.Physical // the lowest position of its survivors
	survivors []Survivor
}

func (p *page) findOldest() {
	p.oldest = math.MaxInt64
	for i := range p.survivors {
		p.oldest = min(p.oldest, p.survivors[i].Position)
	}
}

// seek returns the page and the index in it of the first survivor at or above an ordinal. The page is len(q.pages) if
// there is none.
func (q *queue) seek(ordinal offset.Queue) (page, index int) {
	page = sort.Search(len(q.pages), func(i int) bool {
		all := q.pages[i].survivors
		return all[len(all)-1].Ordinal >= ordinal
	})
	if page < len(q.pages) {
		index, _ = slices.BinarySearchFunc(q.pages[page].survivors, ordinal, func(s Survivor, o offset.Queue) int { return cmp.Compare(s.Ordinal, o) })
	}
	return page, index
}

// find is seek for the survivor with exactly this ordinal.
func (q *queue) find(ordinal offset.Queue) (page, index int, ok bool) {
	page, index = q.seek(ordinal)
	return page, index, page < len(q.pages) && q.pages[page].survivors[index].Ordinal == ordinal
}

// advance raises the horizon.
func (q *queue) advance(to offset.Queue) {
	q.horizon = to
	for len(q.marks) > 0 && q.marks[0].next <= to {
		q.marks = q.marks[1:]
	}
}

// nextAt returns the ordinal up to which the horizon must rise before the log before end is removed.
func (q *queue) nextAt(end offset.Physical) offset.Queue {
	if n := sort.Search(len(q.marks), func(i int) bool { return q.marks[i].end > end }); n > 0 {
		return q.marks[n-1].next
	}
	return q.horizon
}

func (q *queue) needs(end offset.Physical) bool {
	return q.nextAt(end) > q.horizon || slices.ContainsFunc(q.pages, func(p *page) bool { return p.oldest < end })
}
