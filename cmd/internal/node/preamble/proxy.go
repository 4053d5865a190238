package preamble

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"slices"

	"github.com/pires/go-proxyproto"
)

// The framing of a header, from sections 2.1 and 2.2 of HAProxy's proxy-protocol.txt.
const (
	v1Max   = 107 // bytes of the line
	v2Fixed = 16  // bytes before the addresses; the last two give the length of the rest
)

// ListenProxied returns a listener whose connections from the trusted networks may begin with a PROXY protocol header.
// RemoteAddr then returns the client's address. The header is optional, because nodes and commands connect directly,
// often from the load balancer's network. A connection with a malformed header is reported to refused and closed.
func ListenProxied(ln net.Listener, trusted []netip.Prefix, refused func(balancer net.Addr, err error)) net.Listener {
	if len(trusted) == 0 {
		return ln
	}
	return Listen(ln, func(c net.Conn) (net.Conn, error) {
		balancer, ok := c.RemoteAddr().(*net.TCPAddr)
		if !ok || !slices.ContainsFunc(trusted, func(p netip.Prefix) bool { return p.Contains(balancer.AddrPort().Addr().Unmap().WithZone("")) }) {
			return c, nil
		}

		raw, c, err := cutHeader(c)
		if err != nil || raw == nil {
			return c, err
		}
		header, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(raw), len(raw)))
		if err != nil {
			refused(balancer, err)
			return nil, err
		}

		client, _, ok := header.TCPAddrs()
		// A client on the loopback interface of another machine must not get the rights of one on ours.
		isRemoteLoopback := func() bool { return client.IP.IsLoopback() && !balancer.IP.IsLoopback() }
		if !ok || header.Command.IsLocal() || isRemoteLoopback() {
			return c, nil
		}
		if socket, ok := c.(*net.TCPConn); ok {
			return proxiedSocket{socket, client}, nil
		}
		return proxiedConn{c, client}, nil
	})
}

// cutHeader reads exactly the header, or returns nil if there is none. rest yields all other bytes of c.
// The library's own listener reads ahead into a buffer, which would break invariant 3.
func cutHeader(c net.Conn) (header []byte, rest net.Conn, err error) {
	first, c, err := Peek(c)
	if err != nil || (first != proxyproto.SIGV1[0] && first != proxyproto.SIGV2[0]) {
		return nil, c, err
	}
	for n := 1; n > 0; n = missing(header) {
		header = append(header, make([]byte, n)...)
		if _, err := io.ReadFull(c, header[len(header)-n:]); err != nil {
			return nil, c, err
		}
	}
	if !bytes.HasPrefix(header, proxyproto.SIGV1) && !bytes.HasPrefix(header, proxyproto.SIGV2) { // such as "POST"
		return nil, &begun{Conn: c, first: header}, nil
	}
	return header, c, nil
}

// missing returns how many bytes certainly follow b in a header: 0 if b is a whole header, or does not begin one.
func missing(b []byte) int {
	switch {
	case bytes.HasPrefix(b, proxyproto.SIGV2) && len(b) < v2Fixed:
		return v2Fixed - len(b)
	case bytes.HasPrefix(b, proxyproto.SIGV2):
		return v2Fixed + int(binary.BigEndian.Uint16(b[v2Fixed-2:])) - len(b)
	case bytes.HasPrefix(b, proxyproto.SIGV1) && b[len(b)-1] != '\n' && len(b) < v1Max:
		return 1
	case bytes.HasPrefix(proxyproto.SIGV1, b) || bytes.HasPrefix(proxyproto.SIGV2, b):
		return 1
	}
	return 0
}

// proxiedSocket keeps all that a TCP connection can do: vectored writes, half-close and socket options.
type proxiedSocket struct {
	*net.TCPConn
	client net.Addr
}

func (c proxiedSocket) RemoteAddr() net.Addr { return c.client }

// proxiedConn is for systems on which Peek has to wrap the socket.
type proxiedConn struct {
	net.Conn
	client net.Addr
}

func (c proxiedConn) RemoteAddr() net.Addr { return c.client }
