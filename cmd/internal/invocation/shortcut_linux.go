package invocation

import (
	"net"
	"os"
	"syscall"
)

func listenAbstract(name string) (net.Listener, error) { return net.Listen("unix", name) }

// isTrusted reports whether the other end of a Unix socket runs as root, as this process, or as the owner of a
// directory. With the host's network, any user of the host can listen on an abstract socket.
func isTrusted(conn net.Conn, dir string) bool {
	raw, err := conn.(*net.UnixConn).SyscallConn()
	if err != nil {
		return false
	}
	var peer *syscall.Ucred
	_ = raw.Control(func(fd uintptr) { // after an error of either, peer is nil
		if found, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED); err == nil {
			peer = found
		}
	})

	var stat syscall.Stat_t
	return peer != nil && (peer.Uid == 0 || int(peer.Uid) == os.Geteuid() || (syscall.Stat(dir, &stat) == nil && peer.Uid == stat.Uid))
}
