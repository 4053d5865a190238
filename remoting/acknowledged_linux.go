package remoting

import (
	"syscall"

	"golang.org/x/sys/unix"
)

func acknowledged(socket syscall.RawConn) (bytes int64, owes bool) {
	_ = socket.Control(func(fd uintptr) { // a closed socket owes nothing
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			bytes, owes = int64(info.Bytes_acked), info.Unacked > 0 || info.Notsent_bytes > 0
		}
	})
	return bytes, owes
}
