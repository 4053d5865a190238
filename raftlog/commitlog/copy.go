package commitlog

import (
	"bufio"
	"fmt"
	"io"
	"math"

	"github.com/raftmq/raftmq/internal/offset"
)

// Copy writes the records from first to last, both inclusive, as they lie in the log, without what the files have
// around them. Every byte is verified before it is written. ErrNotFound: retention or a reset has taken a record away.
// It leaves the page cache as it found it.
func (l *Log) Copy(w io.Writer, first, last offset.Index) error {
	_, _, err := l.CopyUpTo(w, first, last, math.MaxInt64)
	return err
}

// CopyUpTo is Copy, but stops after the record with which it has written bytesMax. It returns the index of the last
// record that it has written, and their size.
func (l *Log) CopyUpTo(w io.Writer, first, last offset.Index, bytesMax int64) (copied offset.Index, bytes int64, err error) {
	var behind trail
	defer behind.end(l)
	read := func(f found) ([]byte, error) {
		behind.enter(l, f)
		return l.readRecord(f)
	}
	for copied = first - 1; copied < last && (bytes == 0 || bytes < bytesMax); copied++ {
		b, err := retry(l, func() (found, error) { return l.findIndex(copied + 1) }, read)
		if err != nil {
			return copied, bytes, fmt.Errorf("entry %d: %w", copied+1, err)
		}
		if _, err := w.Write(b); err != nil {
			return copied, bytes, err
		}
		bytes += int64(len(b))
	}
	return copied, bytes, nil
}

// readRecord reads and verifies a whole record, and returns its bytes.
func (l *Log) readRecord(f found) ([]byte, error) {
	b, err := l.read(f, f.size)
	if err != nil {
		return nil, err
	}
	h, err := l.checkHeader(f, b)
	if err != nil {
		return nil, err
	}
	if err := h.verifyData(b[RecordHeaderSize:]); err != nil {
		return nil, f.damaged("data: " + err.Error())
	}
	return b, nil
}

// CopyReader reads what Copy has written.
type CopyReader struct {
	src  *bufio.Reader
	seed seed
	next place
}

// NewCopyReader returns a reader of records of group, the first of which has an index and a position.
func NewCopyReader(src io.Reader, group UUID, first offset.Index, at offset.Physical) *CopyReader {
	return &CopyReader{src: bufio.NewReaderSize(src, 1<<20), seed: newSeed(group), next: place{first, at}}
}

// Position is where the next record begins.
func (r *CopyReader) Position() offset.Physical { return r.next.position }

// Next returns the next entry, verified; its Data is the caller's. It returns io.EOF itself behind the last record, and
// an error that wraps ErrCorrupt, ErrLength or ErrMagic if the bytes are not those of the record that belongs there.
func (r *CopyReader) Next() (Entry, error) {
	b, err := r.src.Peek(RecordHeaderSize)
	if len(b) == 0 && err == io.EOF {
		return Entry{}, io.EOF
	}
	h, data, err := r.record(b, err)
	if err != nil {
		return Entry{}, fmt.Errorf("record of index %d at position %d: %w", r.next.index, r.next.position, err)
	}
	r.next = place{r.next.index + 1, r.next.position + offset.Physical(h.size())}
	return h.entry(data), nil
}

// record reads the record whose header was peeked at.
func (r *CopyReader) record(b []byte, peeked error) (header, []byte, error) {
	if peeked != nil && peeked != io.EOF {
		return header{}, nil, peeked
	}
	h, err := decodeHeader(b, r.seed, r.next.position)
	if err != nil {
		return header{}, nil, err
	}
	if h.index != r.next.index {
		return header{}, nil, fmt.Errorf("it has index %d: %w", h.index, ErrCorrupt)
	}
	if _, err := r.src.Discard(RecordHeaderSize); err != nil {
		return header{}, nil, err
	}
	data := make([]byte, h.length)
	if _, err := io.ReadFull(r.src, data); err != nil {
		return header{}, nil, fmt.Errorf("%w: the bytes end within it", err)
	}
	return h, data, h.verifyData(data)
}
