package vfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// syncData uses F_FULLFSYNC, because fsync on macOS leaves the data in the drive's cache. Network file systems have
// only fsync.
func syncData(fd int) error {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
	if errors.Is(err, unix.ENOTSUP) {
		return unix.Fsync(fd)
	}
	return err
}
