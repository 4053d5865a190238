package commitlog

import (
	"errors"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// directBytes is the size from which data is written from where it is instead of being copied into the buffer:
// the copy then costs more than one more system call.
const directBytes = 32 << 10

// pageBytes is what the page cache reads from the disk if only a part of it is written.
const pageBytes = 4 << 10

// zeroBytes is shared by all logs and never written to.
var zeroBytes [1 << 20]byte

// startBytes is the size up to which the disk begins with an append before the flusher does.
const startBytes = 32 << 10

// writer is what Append keeps between calls. Log.writing protects it.
type writer struct {
	lastTerm offset.Term // 0 if unknown
	active   *segment    // the last of Log.segments

	// buf holds bytes that go to the file of the active segment at offset at.
	buf []byte
	at  int64
	// The records that are in buf or in the file but not published: entries[from:], at offsets within the segment.
	entries []Entry
	offsets []uint32
	end     place // behind the last of them

	synced bool // the append under way fsyncs before it publishes

	zeros  []byte // what is written ahead of small appends; none in FlushAsync, where few fsyncs carry much
	recent recentAppends

	limit  int64    // the size at which this Append ends the active segment
	spares []*spare // for the rolls of this Append
}

// Append writes entries, whose indexes continue the log, and returns when they are durable (FlushSync) or
// written (FlushAsync). Any error but ErrFull latches the Log: later calls return ErrFailed. ErrFull means that
// nothing was written. Entries become readable only when Append returns, in FlushSync not before they are durable.
// The Log keeps references to Data in its tail cache; the caller must not change it afterwards.
func (l *Log) Append(entries []Entry) error {
	return l.append(entries, l.opts.Flush == FlushSync)
}

// AppendUnsynced is Append that does not wait for the fsync, which begins at once in the background; AwaitFlushed waits for it. Its failure
// latches the Log. The entries are readable before they are durable.
func (l *Log) AppendUnsynced(entries []Entry) error {
	return l.append(entries, false)
}

func (l *Log) append(entries []Entry, synced bool) error {
	if len(entries) == 0 {
		return nil
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	l.w.synced = synced
	if err := l.Err(); err != nil {
		return err
	}
	if err := l.checkSequence(entries); err != nil {
		return l.fail(err)
	}
	if err := l.reserve(entries); err != nil {
		l.returnSpares()
		if errors.Is(err, ErrFull) {
			return err
		}
		return l.fail(err)
	}
	begin := l.next
	if err := l.write(entries); errors.Is(err, ErrFull) {
		return l.takeBack(begin, err)
	} else if err != nil {
		return l.fail(err)
	}
	l.keeper.appended(l)
	return nil
}

// takeBack removes what an append has written since begin, which met a directory without room for the name of the next segment. It returns full, the reason.
func (l *Log) takeBack(begin place, full error) error {
	l.returnSpares()
	if l.next == begin {
		return full
	}
	l.housekeeping.Lock()
	defer l.housekeeping.Unlock()
	if err := l.truncate(begin); err != nil {
		return l.fail(err)
	}
	return full
}

// checkSequence refuses what would break the log. All of it is a mistake of ours, not of a client.
func (l *Log) checkSequence(entries []Entry) error {
	index, term := l.next.index, l.w.lastTerm
	for i := range entries {
		e := &entries[i]
		switch {
		case e.Index != index:
			return fmt.Errorf("BUG: entry of index %d appended where %d belongs", e.Index, index)
		case e.Term < term:
			return fmt.Errorf("BUG: entry %d of term %d appended after term %d", e.Index, e.Term, term)
		case len(e.Data) > DataBytesMax:
			return fmt.Errorf("BUG: entry %d has %d bytes: %w", e.Index, len(e.Data), ErrLength)
		case e.Type > typeMax:
			return fmt.Errorf("BUG: entry %d has type %d", e.Index, e.Type)
		}
		index, term = index+1, e.Term
	}
	return nil
}

// reserve makes sure that every byte of the append has disk space before the first is written (design D12).
// If there is no space for the next segment, a small active segment grows beyond its limit instead, up to the full size.
func (l *Log) reserve(entries []Entry) error {
	limit := l.w.active.limit
	err := l.reserveSegments(entries, limit)
	if errors.Is(err, ErrFull) && limit < l.opts.SegmentBytes {
		l.returnSpares()
		return l.reserveSegments(entries, l.opts.SegmentBytes)
	}
	return err
}

// reserveSegments reserves space in the active segment, which is full at limit, and takes spares for the remaining entries.
func (l *Log) reserveSegments(entries []Entry, limit int64) error {
	entries, err := l.reserveActive(entries, limit)
	for err == nil && len(entries) > 0 {
		var s *spare
		if s, err = l.takeSpare(); err == nil {
			l.w.spares = append(l.w.spares, s)
			n, size := fillSegment(entries, 0, s.limit)
			entries, err = entries[n:], s.reserve(SegmentHeaderSize+size)
		}
	}
	return err
}

// reserveActive reserves space for the entries that go into the active segment, and returns the others. The last record of a segment reaches beyond what was
// preallocated. If the disk has no space for that, the segment ends before this record, so that a full disk does not keep the log from using its spare.
func (l *Log) reserveActive(entries []Entry, limit int64) (rest []Entry, err error) {
	active := l.w.active
	l.w.limit = limit
	n, size := fillSegment(entries, active.size, limit)
	if need := SegmentHeaderSize + size; need > active.allocated {
		switch err := active.file.Preallocate(need); {
		case err == nil:
			active.allocated = need
		case !vfs.IsFull(err):
			return nil, err
		default:
			for ; n > 0 && SegmentHeaderSize+size > active.allocated; n-- {
				size -= entries[n-1].recordSize()
			}
			if size == 0 { // the next segment would have the same name
				return nil, fullError(err)
			}
			l.w.limit = size
		}
	}
	return entries[n:], l.zeroAhead(SegmentHeaderSize + size)
}

// fillSegment returns how many of entries go into a segment that holds size bytes and is full at limit, and its size with them.
func fillSegment(entries []Entry, size, limit int64) (n int, filled int64) {
	for ; n < len(entries) && size < limit; n++ {
		size += entries[n].recordSize()
	}
	return n, size
}

func (e *Entry) recordSize() int64 { return RecordHeaderSize + int64(len(e.Data)) }

// write writes the records, fsyncs and publishes: once for all, or where a segment ends, or where more than W
// bytes would be unsynced (design D10).
func (l *Log) write(entries []Entry) error {
	l.begin(entries)
	for i := range entries {
		if l.segmentFull() {
			if err := l.roll(); err != nil {
				return err
			}
		}
		size := entries[i].recordSize()
		if err := l.boundUnsynced(size); err != nil {
			return err
		}
		if err := l.extendReach(size); err != nil {
			return err
		}
		if err := l.add(&entries[i]); err != nil {
			return err
		}
	}
	l.w.lastTerm = entries[len(entries)-1].Term
	err := l.commit()
	l.w.entries = nil // they are the caller's and the cache's
	return err
}

// begin starts the buffer at the end of the active segment.
func (l *Log) begin(entries []Entry) {
	w := &l.w
	w.entries, w.offsets, w.end = entries, w.offsets[:0], l.next
	w.buf, w.at = w.buf[:0], l.w.active.fileOffset(l.next.position)
}

func (l *Log) segmentFull() bool {
	return int64(l.w.end.position-l.w.active.first.position) >= l.w.limit
}

// boundUnsynced makes room for a record of size in the W bytes that may be unsynced.
func (l *Log) boundUnsynced(size int64) error {
	unsynced := l.unsynced()
	if unsynced == 0 || unsynced+size <= l.opts.UnsyncedBytesMax {
		return nil
	}
	if err := l.commit(); err != nil {
		return err
	}
	return l.flush()
}

// unsynced returns how many bytes of records are written and not fsynced. It needs writing.
func (l *Log) unsynced() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return int64(l.w.end.position - l.flushed.position)
}

// add puts one record into the buffer, or into the file if its data is large.
func (l *Log) add(e *Entry) error {
	w := &l.w
	w.buf = appendHeader(w.buf, headerOf(e), l.seed, w.end.position)
	w.offsets = append(w.offsets, uint32(w.end.position-l.w.active.first.position))
	w.end = place{e.Index + 1, w.end.position + RecordHeaderSize + offset.Physical(len(e.Data))}
	if len(e.Data) < directBytes {
		w.buf = append(w.buf, e.Data...)
		return nil
	}
	head, end := 0, len(e.Data)
	if w.active.reach != 0 { // whole pages go to the file, see fillPage
		head = int(-(w.at + int64(len(w.buf))) & (pageBytes - 1))
		end -= (end - head) & (pageBytes - 1)
	}
	w.buf = append(w.buf, e.Data[:head]...)
	if err := l.drain(); err != nil {
		return err
	}
	err := l.writeAt(e.Data[head:end], w.at)
	w.at += int64(end - head)
	w.buf = append(w.buf, e.Data[end:]...)
	return err
}

// fillPage adds zeros up to the end of the page in a segment that is written over: the kernel would read what is there from the disk, to keep the rest of
// it. It returns how many.
func (l *Log) fillPage() int64 {
	w := &l.w
	if w.active.reach == 0 {
		return 0
	}
	end := w.at + int64(len(w.buf))
	n := min(-end&(pageBytes-1), max(0, w.active.allocated-end))
	w.buf = append(w.buf, zeroBytes[:n]...)
	return n
}

// drain writes the buffer to the file.
func (l *Log) drain() error {
	w := &l.w
	if len(w.buf) == 0 {
		return nil
	}
	err := l.writeAt(w.buf, w.at)
	w.at += int64(len(w.buf))
	w.buf = w.buf[:0]
	return err
}

func (l *Log) writeAt(b []byte, at int64) error {
	file := l.w.active.file
	call := l.calls.begin()
	_, err := file.WriteAt(b, at)
	l.calls.end(call)
	return err
}

// commit writes what is buffered, makes it durable if the append is a synced one, and publishes it.
func (l *Log) commit() error {
	if len(l.w.offsets) == 0 {
		return nil
	}
	filled := l.fillPage()
	if err := l.drain(); err != nil {
		return err
	}
	l.w.at -= filled
	if !l.w.synced && l.opts.Flush == FlushSync {
		l.startSync()
	}
	if l.w.synced {
		l.syncing.Lock()
		err := l.syncLocked(l.w.active)
		l.syncing.Unlock()
		if err != nil {
			return err
		}
	}
	l.publish()
	return nil
}

// startSync has the disk write a small append while the caller sends it to the followers: the flusher may get to run only after that.
// A large one would hold the caller up, and behind an append that is being flushed the flusher comes back by itself.
func (l *Log) startSync() {
	l.mu.RLock()
	flushing := l.flushed != l.next
	l.mu.RUnlock()
	from := l.w.active.fileOffset(l.next.position)
	if size := l.w.at - from; !flushing && size <= startBytes {
		call := l.calls.begin()
		l.w.active.file.StartSync(from, size)
		l.calls.end(call)
	}
}

// publish makes the written records readable.
func (l *Log) publish() {
	w, now := &l.w, time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	seg := l.w.active
	for i, o := range w.offsets {
		l.cache.add(w.entries[i], seg.first.position+offset.Physical(o), now)
	}
	seg.offsets = append(seg.offsets, w.offsets...)
	seg.size = int64(w.end.position - seg.first.position)
	l.next = w.end
	if l.w.synced { // the fsync took along what was written to the segment before, and the segments before were flushed at their roll
		l.flushed = l.next
		l.progressedLocked()
	}
	w.entries = w.entries[len(w.offsets):]
	w.offsets = w.offsets[:0]
}
