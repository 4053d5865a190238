package commitlog

import "github.com/raftmq/raftmq/internal/offset"

// Entries returns consecutive entries from first on, with at most one read of the disk. They end with last, with the
// record that reaches bytesMax, with their segment, or before a damaged record, but there is at least one. Data and
// errors are as with Entry. It is for a member that catches up, so a series of calls leaves the page cache as it found
// it, apart from the last few MiB.
func (l *Log) Entries(first, last offset.Index, bytesMax int64) ([]Entry, error) {
	if e, ok := l.cachedEntry(first); ok {
		return []Entry{e}, nil
	}
	var sizes []int64
	find := func() (f found, err error) {
		f, sizes, err = l.findRun(first, last, bytesMax)
		return f, err
	}
	return retry(l, func() (found, error) { return withPlaces(l, find) }, func(f found) ([]Entry, error) { return l.readRun(f, sizes) })
}

// findRun looks up the records that Entries reads, and returns their range and the size of each.
func (l *Log) findRun(first, last offset.Index, bytesMax int64) (run found, sizes []int64, err error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if run, err = l.findIndexLocked(first); err != nil {
		return found{}, nil, err
	}
	sizes, last = []int64{run.size}, min(last, run.seg.end().index-1)
	for index := first + 1; index <= last && run.size < bytesMax; index++ {
		_, size := run.seg.record(int(index - run.seg.first.index))
		sizes, run.size = append(sizes, size), run.size+size
	}
	return run, sizes, nil
}

// readRun reads and verifies the records of a run. Only damage to the first of them is an error.
func (l *Log) readRun(run found, sizes []int64) ([]Entry, error) {
	l.catchUp.Lock()
	l.catchUp.enter(l, run)
	l.catchUp.Unlock()

	record := run
	b, err := l.read(run, run.size)
	if err != nil { // the unreadable part may lie behind the first record
		if b, err = l.read(run, sizes[0]); err != nil {
			return nil, err
		}
		sizes = sizes[:1]
	}
	entries := make([]Entry, 0, len(sizes))
	for _, size := range sizes {
		record.size = size
		e, err := l.checkRecord(record, b[:size:size])
		if err != nil && len(entries) == 0 {
			return nil, err
		} else if err != nil {
			break
		}
		entries, b = append(entries, e), b[size:]
		record.at = place{record.at.index + 1, record.at.position + offset.Physical(size)}
	}
	return entries, nil
}
