package vfs

import (
	"io"
	"io/fs"
	"syscall"

	"github.com/raftmq/raftmq/internal/diskshare"
	"github.com/raftmq/raftmq/internal/errno"
)

// File is an open file. Offsets and sizes are bytes. ReadAt and WriteAt may be called concurrently on
// ranges that do not overlap.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// ReadCached fills b if that needs no wait for the disk. Otherwise it returns ErrNotCached, and the disk may have begun
	// to read b. Where the system cannot tell, it returns errors.ErrUnsupported.
	ReadCached(b []byte, off int64) error
	// IsCached reports whether the page cache has all of a range. It is true where the system cannot tell.
	IsCached(off, size int64) bool
	// Uncached returns the runs of pages in a range that the page cache lacks, or none where the system cannot tell.
	Uncached(off, size int64) []Span
	// Evict advises the page cache to drop the whole pages of a range.
	Evict(off, size int64)
	// Prefetch asks the disk for what the page cache lacks of a range, and does not wait for it.
	Prefetch(off, size int64)
	// ReadOnce is ReadAt for bytes that are not needed again. On Linux it leaves the page cache as it found it.
	ReadOnce(b []byte, off int64) (int, error)
	// Sync makes written data and the size durable (fdatasync). An error is final for the file: the page
	// cache may have lost what it held, so callers latch and never retry (design D11).
	Sync() error
	// StartSync has the disk begin to write size bytes from off on, and waits for nothing. Sync, which must follow, then takes less time.
	StartSync(off, size int64)
	Truncate(size int64) error
	// Preallocate reserves disk space for the first size bytes and extends the file to it with zeros. It
	// writes no byte of user data, so ENOSPC here is not a failed write (design D10).
	Preallocate(size int64) error
	Size() (int64, error)
	// Alone reports whether the file has one name and is open nowhere else, so that nobody notices when it is written over. False where that cannot be told.
	Alone() bool
	// NextData returns the first offset from off on at which something may have been written, the size of the file if there is none. All before it are zeros.
	NextData(off int64) (int64, error)
}

// IsFull reports whether an error says that there is no disk space.
func IsFull(err error) bool { return errno.Is(err, syscall.ENOSPC) || errno.Is(err, syscall.EDQUOT) }

// FS is a directory tree. Paths are slash-separated and absolute or relative to the process. Missing files
// yield an error for which errors.Is(err, fs.ErrNotExist) holds.
type FS interface {
	// Create makes a new file open for reading and writing; it fails if the name exists.
	Create(name string) (File, error)
	// Open opens an existing file for reading.
	Open(name string) (File, error)
	// OpenReadWrite opens an existing file for reading and writing.
	OpenReadWrite(name string) (File, error)
	// Rename replaces newName if it exists. On Windows that file must not be open, and neither may a file in a renamed directory.
	Rename(oldName, newName string) error
	Remove(name string) error
	// RemoveAll may return a few seconds before the space of a large file is free, unless the disk is nearly full.
	RemoveAll(name string) error
	// Link makes newName a hard link to oldName.
	Link(oldName, newName string) error
	MkdirAll(dir string) error
	// List returns the names (not paths) in dir, sorted.
	List(dir string) ([]string, error)
	Stat(name string) (fs.FileInfo, error)
	// SyncDir makes creations, renames and removals in dir durable.
	SyncDir(dir string) error
	// SyncAll makes everything durable that is written on the file system of dir, names too: for when thousands of files would have to be
	// synced one by one. It waits for what others wrote there. errors.ErrUnsupported where the system has no such call.
	SyncAll(dir string) error
	// Lock takes an exclusive lock on name, creating it; it fails at once if another process or FS user
	// holds it. Closing the result releases it.
	Lock(name string) (io.Closer, error)
	// Usage returns the total and the available bytes of the file system that holds dir.
	Usage(dir string) (total, available int64, err error)
	// Disk returns the account of the disk that holds dir, which all its users in this process share.
	Disk(dir string) *diskshare.Disk
}
