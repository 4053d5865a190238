package errno

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// nativeCodes returns the Windows codes for a POSIX code. An overlapped socket call may report a Win32 code instead of
// the Winsock one.
func nativeCodes(posix syscall.Errno) []syscall.Errno {
	switch posix {
	case syscall.ECONNREFUSED:
		return []syscall.Errno{windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED}
	case syscall.ECONNRESET:
		return []syscall.Errno{windows.WSAECONNRESET, windows.ERROR_NETNAME_DELETED}
	case syscall.EADDRINUSE:
		return []syscall.Errno{windows.WSAEADDRINUSE}
	case syscall.EADDRNOTAVAIL:
		return []syscall.Errno{windows.WSAEADDRNOTAVAIL}
	case syscall.EACCES:
		return []syscall.Errno{windows.WSAEACCES, windows.ERROR_ACCESS_DENIED}
	case syscall.EPIPE:
		return []syscall.Errno{windows.ERROR_BROKEN_PIPE, windows.ERROR_NO_DATA}
	case syscall.ENOSPC:
		return []syscall.Errno{windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL}
	case syscall.EDQUOT:
		return []syscall.Errno{windows.ERROR_DISK_QUOTA_EXCEEDED}
	}
	return nil
}
