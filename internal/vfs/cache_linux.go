package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// adviceBytesMax is the most that every disk reads on one advice. Linux ignores what exceeds both the disk's read-ahead
// and its largest request.
const adviceBytesMax = 128 << 10

func readCached(fd int, b []byte, off int64) error {
	n, err := unix.Preadv2(fd, [][]byte{b}, off, unix.RWF_NOWAIT)
	switch {
	case err == nil && n == len(b):
		return nil
	case err == unix.EOPNOTSUPP, err == unix.ENOSYS, err == unix.EINVAL, err == unix.EPERM:
		return errors.ErrUnsupported
	}
	return ErrNotCached // the read that follows reports any other error
}

func willNeed(fd int, off, size int64) {
	for end := off + size; off < end; off += adviceBytesMax {
		_ = unix.Fadvise(fd, off, min(end-off, adviceBytesMax), unix.FADV_WILLNEED) // it is only advice
	}
}

func dontNeed(fd int, off, size int64) { _ = unix.Fadvise(fd, off, size, unix.FADV_DONTNEED) } // it is only advice

// uncached returns the runs of pages in a range that the page cache lacks. If the system cannot tell, it returns none.
func uncached(fd int, off, size int64) []Span {
	page := int64(os.Getpagesize())
	first, end := off/page, (off+size+page-1)/page
	runs, err := appendUncached(nil, fd, first, end-first)
	if err == nil {
		return runs
	}

	// Linux before 6.5 cannot count pages, so the two ends stand for all of the range.
	var probe [1]byte
	if readCached(fd, probe[:], off) == ErrNotCached || readCached(fd, probe[:], off+size-1) == ErrNotCached {
		return []Span{{first * page, (end - first) * page}}
	}
	return nil
}

// appendUncached is uncached for count pages from first on. It halves a range that is partly cached.
func appendUncached(runs []Span, fd int, first, count int64) (_ []Span, err error) {
	page := int64(os.Getpagesize())
	var stat unix.Cachestat_t
	if err := unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(first * page), Len: uint64(count * page)}, &stat, 0); err != nil {
		return nil, err
	}
	switch {
	case int64(stat.Cache) >= count:
		return runs, nil
	case stat.Cache == 0:
		return appendSpan(runs, Span{first * page, count * page}), nil
	}
	if runs, err = appendUncached(runs, fd, first, count/2); err != nil {
		return nil, err
	}
	return appendUncached(runs, fd, first+count/2, count-count/2)
}
