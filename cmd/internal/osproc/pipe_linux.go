package osproc

import (
	"os"

	"golang.org/x/sys/unix"
)

// IsAbandoned reports whether the last reader of a pipe has closed it and left data unread.
func IsAbandoned(pipe *os.File) (abandoned bool) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // fails only on a closed file, as the next write will
		state := []unix.PollFd{{Fd: int32(fd)}}
		if _, err := unix.Poll(state, 0); err == nil && state[0].Revents&unix.POLLERR != 0 {
			unread, err := unix.IoctlGetUint32(int(fd), unix.TIOCINQ)
			abandoned = err == nil && unread > 0
		}
	})
	return abandoned
}
