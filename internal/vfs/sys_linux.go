package vfs

import "golang.org/x/sys/unix"

func syncData(fd int) error { return unix.Fdatasync(fd) }

// startSync leaves what fails to syncData, which hears of it.
func startSync(fd int, off, size int64) {
	_ = unix.SyncFileRange(fd, off, size, unix.SYNC_FILE_RANGE_WRITE)
}

func alone(fd int) bool {
	var st unix.Stat_t
	return unix.Fstat(fd, &st) == nil && st.Nlink == 1 && isOnlyDescriptor(fd)
}

// isOnlyDescriptor asks for a lease on the file, which the kernel refuses when another descriptor is open.
func isOnlyDescriptor(fd int) bool {
	if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return false
	}
	_, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_UNLCK)
	return err == nil
}

// syncAll reports what could not be written since Linux 5.8.
func syncAll(fd int) error { return unix.Syncfs(fd) }

func lockFile(fd int) error { return unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB) }

// seekData returns where a file has data at or behind off; none: there is no more. What was preallocated and not written counts as none.
func seekData(fd int, off int64) (at int64, none bool, err error) {
	at, err = unix.Seek(fd, off, unix.SEEK_DATA)
	return at, err == unix.ENXIO, err
}

// deviceOf returns the number of the device that holds dir, or 0 if that is unknown.
func deviceOf(dir string) uint64 {
	var st unix.Stat_t
	_ = unix.Stat(dir, &st)
	return uint64(st.Dev)
}

func usage(dir string) (total, available int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, err
	}
	total, available = space(&st)
	return total, available, nil
}

// space is what a file system has and what is free, in bytes. It counts blocks of f_frsize; f_bsize is how much to read or write at once, and larger on FUSE.
func space(st *unix.Statfs_t) (total, available int64) {
	block := st.Frsize
	if block == 0 {
		block = st.Bsize
	}
	return int64(st.Blocks) * block, int64(st.Bavail) * block
}

// ReleaseMapped takes pages out of the process's resident memory. They stay in the page cache and are mapped again when they are read. The range must lie
// within a shared mapping of a file, and begin at a page: other memory would be zeroed. It does nothing on systems other than Linux.
func ReleaseMapped(address uintptr, size int64) {
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, address, uintptr(size), unix.MADV_DONTNEED) // if it fails, they merely stay
}
