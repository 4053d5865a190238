package netif

import (
	"encoding/binary"
	"net"
	"net/netip"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func (l *link) Listen(at netip.AddrPort) (net.Listener, error) {
	return net.Listen("tcp4", at.String())
}

// Tickle sends an acknowledgement with wrong sequence numbers. The client answers with the right ones, which the kernel
// needs for a reset that the client accepts.
func (l *link) Tickle(local, client netip.AddrPort) error {
	l.raw.SetWriteDeadline(time.Now().Add(sendTime))
	_, err := l.raw.WriteToIP(bareACK(local, client), &net.IPAddr{IP: client.Addr().AsSlice()})
	return err
}

// bareACK returns an IPv4 packet with an empty TCP segment. The kernel fills in the length and checksum of the IP header.
func bareACK(from, to netip.AddrPort) []byte {
	const headerBytes, flagACK = 20, 0x10
	packet := make([]byte, 2*headerBytes)
	ip, tcp := packet[:headerBytes], packet[headerBytes:]
	ip[0], ip[8], ip[9] = 4<<4|headerBytes/4, 64, unix.IPPROTO_TCP // version and header length, time to live, protocol
	copy(ip[12:], from.Addr().AsSlice())
	copy(ip[16:], to.Addr().AsSlice())
	binary.BigEndian.PutUint16(tcp[0:], from.Port())
	binary.BigEndian.PutUint16(tcp[2:], to.Port())
	tcp[12], tcp[13] = headerBytes/4<<4, flagACK
	binary.BigEndian.PutUint16(tcp[14:], 1024)    // window
	sum := uint32(unix.IPPROTO_TCP + headerBytes) // with both addresses, this is the pseudo-header
	for i := 12; i < len(packet); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(packet[i:]))
	}
	for sum > 0xffff {
		sum = sum&0xffff + sum>>16
	}
	binary.BigEndian.PutUint16(tcp[16:], ^uint16(sum))
	return packet
}

// Reset disconnects the socket, see AF_UNSPEC in connect(2). Closing it would not wake a server that watches the
// descriptor with epoll. IP_TRANSPARENT lets the reset leave even if the address is gone already.
func (l *link) Reset(conn net.Conn) {
	control(conn, func(fd uintptr) {
		unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_TRANSPARENT, 1)
		nowhere := unix.RawSockaddr{Family: unix.AF_UNSPEC}
		if _, _, failed := unix.Syscall(unix.SYS_CONNECT, fd, uintptr(unsafe.Pointer(&nowhere)), unsafe.Sizeof(nowhere)); failed != 0 {
			unix.Shutdown(int(fd), unix.SHUT_RDWR)
		}
	})
}

func (l *link) IsClosed(conn net.Conn) bool { return !control(conn, func(uintptr) {}) }

// control calls f with the descriptor of conn, and reports false if it has none any more.
func control(conn net.Conn, f func(fd uintptr)) bool {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	return err == nil && raw.Control(f) == nil
}
