package commitlog

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sort"

	"github.com/raftmq/raftmq/internal/offset"
)

// pageRecords is of how many records one page of an index file has the places.
const pageRecords = 1024

// placePage describes one page of the index file of a sealed segment. The pages stay in memory when the places do not,
// so that a look-up by position reads and verifies 4 KiB of that file instead of all of it.
type placePage struct {
	first    uint32 // where its first record begins
	checksum uint32 // CRC-32C of its bytes
}

func pagesOf(offsets []uint32) []placePage {
	pages, b := make([]placePage, 0, (len(offsets)+pageRecords-1)/pageRecords), make([]byte, 0, 4*pageRecords)
	for page := range slices.Chunk(offsets, pageRecords) {
		b = b[:0]
		for _, o := range page {
			b = binary.BigEndian.AppendUint32(b, o)
		}
		pages = append(pages, placePage{page[0], crc32.Checksum(b, castagnoli)})
	}
	return pages
}

// findInPage is findRecordAt for a segment whose places are not in memory. ok is false for any other segment, and if
// the page is not known or cannot be read.
func (l *Log) findInPage(pos offset.Physical) (f found, ok bool) {
	l.mu.RLock()
	var seg *segment
	if pos >= l.first.position && pos < l.next.position {
		seg = l.segmentAtLocked(pos)
	}
	if seg == nil || !seg.isAsleep() || len(seg.pages) == 0 {
		l.mu.RUnlock()
		return found{}, false
	}
	seg.acquire()
	pages := seg.pages
	records := seg.asleep
	end := seg.size
	removals := l.removals
	l.mu.RUnlock()

	within := uint32(pos - seg.first.position)
	page := sort.Search(len(pages), func(i int) bool { return pages[i].first > within }) - 1
	b := make([]byte, 4*min(records-page*pageRecords, pageRecords))
	if l.readPage(seg, page, b) != nil || crc32.Checksum(b, castagnoli) != pages[page].checksum {
		seg.release()
		return found{}, false
	}
	begin := func(i int) uint32 { return binary.BigEndian.Uint32(b[4*i:]) }
	n := sort.Search(len(b)/4, func(i int) bool { return begin(i) > within }) - 1
	if n+1 < len(b)/4 {
		end = int64(begin(n + 1))
	} else if page+1 < len(pages) {
		end = int64(pages[page+1].first)
	}
	at := place{seg.first.index + offset.Index(page*pageRecords+n), seg.first.position + offset.Physical(begin(n))}
	return found{seg: seg, at: at, size: end - int64(begin(n)), removals: removals}, true
}

func (l *Log) readPage(seg *segment, page int, into []byte) error {
	call := l.calls.begin()
	defer l.calls.end(call)
	f, err := l.fs.Open(seg.name + indexSuffix)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(into, indexHeaderSize+4*pageRecords*int64(page))
	return err
}
