package tier

import (
	"sort"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// One call of ReadAhead fetches no block beyond any of these.
const (
	readAheadBytes     = 8 << 20
	readAheadBlocks    = 32
	readAheadIntervals = 8
)

// ReadAhead starts to fetch what a consumer of queue k needs from an ordinal on, and never waits. It leaves out the
// blocks in which wanted accepts no tags code; a nil wanted accepts all. Each call gets one level further down the
// tables, so call it with every read.
func (v View) ReadAhead(k consumequeue.Key, from offset.Queue, wanted func(tagsCode int64) bool) {
	v.ctx = nil
	first, _, err := v.findInterval(k, from, 0)
	if err != nil {
		return
	}

	// Pages are fetched twice as far ahead as blocks, so that each block is known when its turn comes.
	window := min(readAheadBytes, v.reader.cache.capacity/8)
	bytes := window
	blocks := readAheadBlocks
	pageBytes := 2 * window
	var pagesEnd offset.Queue
	v.ahead = func(row []int64) bool {
		return pagesEnd > 0 && queueKeyOf(row) == k && offset.Queue(row[messageOrdinal]) < pagesEnd
	}

	for i := first; i < min(first+readAheadIntervals, v.intervals.Len()) && pageBytes > 0; i++ {
		pagesEnd = 0
		in := v.intervals.At(i)
		q, err := v.Queue(in, k)
		if err != nil || q.First >= q.Next {
			continue
		}
		table, err := v.messageTable(in, q.Class)
		if err != nil {
			continue
		}

		next, meanSize := max(from, q.First), max(q.Bytes/int64(q.Next-q.First), 1)
		pagesEnd, pageBytes = next+offset.Queue(pageBytes/meanSize), pageBytes-meanSize*int64(q.Next-next)
		_, err = v.scan(table, atMessage(k, messageOrdinal, int64(next)), func(leaf *page, row int) bool {
			for row < leaf.rows() && next < q.Next && bytes > 0 && blocks > 0 {
				number := leaf.row(row)[messageBlock]
				if number < 0 || number >= int64(len(leaf.refs)) {
					return false
				}
				rows := sort.Search(min(leaf.rows()-row, int(q.Next-next)), func(i int) bool { return leaf.row(row + i)[messageBlock] > number })
				if !table.isSkipped(leaf.refs[number]) && anyWanted(leaf, row, row+rows, wanted) {
					v.reader.cache.prefetch(table.block(leaf.refs[number]))
				}
				row, next = row+rows, next+offset.Queue(rows)
				bytes, blocks = bytes-int64(leaf.refs[number].rawSize), blocks-1
			}
			return next < q.Next && bytes > 0 && blocks > 0
		})
		if err != nil { // the rest of the queue in this interval counts, although its blocks are not known yet
			bytes -= meanSize * int64(q.Next-next)
		}
	}
}

func anyWanted(leaf *page, from, end int, wanted func(tagsCode int64) bool) bool {
	for i := from; i < end; i++ {
		if wanted == nil || wanted(leaf.row(i)[messageTags]) {
			return true
		}
	}
	return false
}
