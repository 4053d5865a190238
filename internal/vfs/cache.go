package vfs

import (
	"errors"
	"sync"

	"github.com/raftmq/raftmq/internal/diskshare"
)

// ErrNotCached is the error of ReadCached for bytes that have to come from the disk.
var ErrNotCached = errors.New("not in the page cache")

// Span is a range of bytes in a file.
type Span struct{ Offset, Size int64 }

// appendSpan appends s, or extends the last of all if s follows it directly.
func appendSpan(all []Span, s Span) []Span {
	if last := len(all) - 1; last >= 0 && all[last].Offset+all[last].Size == s.Offset {
		all[last].Size += s.Size
		return all
	}
	return append(all, s)
}

func (f *osFile) ReadCached(b []byte, off int64) error {
	if f.hidesCache.Load() {
		return errors.ErrUnsupported
	}
	err := readCached(f.fd, b, off)
	if err == errors.ErrUnsupported {
		f.hidesCache.Store(true)
	}
	return err
}

func (f *osFile) IsCached(off, size int64) bool { return len(uncached(f.fd, off, size)) == 0 }

func (f *osFile) Uncached(off, size int64) []Span { return uncached(f.fd, off, size) }

func (f *osFile) Evict(off, size int64) { dontNeed(f.fd, off, size) }

func (f *osFile) Prefetch(off, size int64) { willNeed(f.fd, off, size) }

func (f *osFile) ReadOnce(b []byte, off int64) (int, error) {
	runs := uncached(f.fd, off, int64(len(b)))
	for _, run := range runs {
		willNeed(f.fd, run.Offset, run.Size) // a read that misses would make the kernel read on, beyond b
	}
	n, err := f.ReadAt(b, off)
	if len(runs) == 0 || !f.IsCached(off, int64(n)) { // a stacked file system shows no page as cached, not even now
		return n, err
	}
	for _, run := range runs {
		dontNeed(f.fd, run.Offset, run.Size)
	}
	return n, err
}

// disks has a *diskshare.Disk for each device number. Like the devices, it belongs to the whole process.
var disks sync.Map

func (osFS) Disk(dir string) *diskshare.Disk {
	disk, _ := disks.LoadOrStore(deviceOf(dir), new(diskshare.Disk))
	return disk.(*diskshare.Disk)
}
