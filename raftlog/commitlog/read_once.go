package commitlog

import (
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
)

// onceReader reads a long range of records in runs, and leaves the page cache as it found it.
type onceReader struct {
	log   *Log
	sizes []int64 // of the records that next has returned
	buf   []byte
}

// next returns the verified bytes of the records from first on, which are valid until the next call. They end as those
// of Log.Entries do, and errors are the same.
func (r *onceReader) next(first, last offset.Index, bytesMax int64) ([]byte, error) {
	find := func() (f found, err error) {
		f, r.sizes, err = r.log.findRun(first, last, bytesMax)
		return f, err
	}
	return retry(r.log, func() (found, error) { return withPlaces(r.log, find) }, r.read)
}

// read reads and verifies the records of a run. Only damage to the first of them is an error.
func (r *onceReader) read(run found) ([]byte, error) {
	l := r.log
	r.buf = slices.Grow(r.buf[:0], int(run.size))[:run.size]
	call := l.calls.begin()
	n, _ := run.seg.file.ReadOnce(r.buf, run.seg.fileOffset(run.at.position))
	l.calls.end(call)
	if n < len(r.buf) { // the unreadable part may lie behind the first record
		r.sizes = r.sizes[:1]
		if _, err := l.readInto(run, r.buf[:r.sizes[0]]); err != nil {
			return nil, err
		}
	}

	record, end := run, int64(0)
	for i, size := range r.sizes {
		record.size = size
		if _, err := l.checkRecord(record, r.buf[end:end+size]); err != nil && i == 0 {
			return nil, err
		} else if err != nil {
			r.sizes = r.sizes[:i]
			break
		}
		end += size
		record.at = place{record.at.index + 1, record.at.position + offset.Physical(size)}
	}
	return r.buf[:end], nil
}
