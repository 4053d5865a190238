package preamble

import (
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
)

// scripted is a connection that yields its bytes one at a time.
type scripted struct {
	net.Conn
	from string
	data io.Reader
}

func (c scripted) Read(b []byte) (int, error) { return iotest.OneByteReader(c.data).Read(b) }
func (c scripted) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.from))
}
func (scripted) SetReadDeadline(time.Time) error { return nil }
func (scripted) SetDeadline(time.Time) error     { return nil }
func (scripted) Close() error                    { return nil }

type backlog chan net.Conn

func (backlog) Addr() net.Addr { return nil }
func (b backlog) Close() error { close(b); return nil }
func (b backlog) Accept() (net.Conn, error) {
	if c, ok := <-b; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func TestProxyProtocol(t *testing.T) {
	const (
		balancer, stranger = "10.0.0.5:1", "10.0.1.5:1"
		v1                 = "PROXY TCP4 192.0.2.7 10.0.0.5 258 10911\r\n"
		v2                 = "\r\n\r\n\x00\r\nQUIT\n"
		addresses          = "\xc0\x00\x02\x07\x0a\x00\x00\x05\x01\x02\x2a\x9f"
	)
	for _, tt := range []struct{ name, from, header, payload, client string }{ // no client: the connection is closed
		{"version 1", balancer, v1, "data", "192.0.2.7:258"},
		{"version 1 with IPv6", balancer, "PROXY TCP6 2001:db8::7 2001:db8::1 258 1\r\n", "data", "[2001:db8::7]:258"},
		{"version 2", balancer, v2 + "\x21\x11\x00\x0c" + addresses, "data", "192.0.2.7:258"},
		{"version 2 with an extension", balancer, v2 + "\x21\x11\x00\x10" + addresses + "\xea\x00\x01x", "data", "192.0.2.7:258"},
		{"a dual-stack socket", "[::ffff:10.0.0.5]:1", v1, "data", "192.0.2.7:258"},
		{"a health check", balancer, v2 + "\x20\x11\x00\x0c" + addresses, "data", balancer},
		{"an unknown client", balancer, "PROXY UNKNOWN\r\n", "data", balancer},
		{"the balancer's loopback is not ours", balancer, "PROXY TCP4 127.0.0.1 127.0.0.1 258 1\r\n", "data", balancer},
		{"a second header is data", balancer, v1, "PROXY TCP4 10.0.0.9 10.0.0.5 1 1\r\n", "192.0.2.7:258"},
		{"a header from another network is data", stranger, "", v1, stranger},
		{"a frame without a header", balancer, "", "\x00\x00\x00\x04", balancer},
		{"HTTP/2 without a header", balancer, "", "PRI * HTTP/2.0", balancer},
		{"a bad address", balancer, "PROXY TCP4 x y 1 1\r\n", "data", ""},
		{"an endless line", balancer, "PROXY " + strings.Repeat("x", 200), "", ""},
		{"a truncated header", balancer, v2 + "\x21\x11\xff\xff", "data", ""},
		{"an unknown version", balancer, v2 + "\x31\x11\x00\x0c" + addresses, "data", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				silence, end := io.Pipe()
				defer end.Close()
				waiting := make(backlog, 2)
				waiting <- scripted{from: balancer, data: silence} // invariant 1
				waiting <- scripted{from: tt.from, data: strings.NewReader(tt.header + tt.payload)}
				ln := ListenProxied(waiting, []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}, func(net.Addr, error) {})
				defer ln.Close()
				var client string
				go func() {
					if c, err := ln.Accept(); err == nil {
						client = c.RemoteAddr().String()
						if got, _ := io.ReadAll(c); string(got) != tt.payload {
							t.Errorf("the server reads %q, want %q", got, tt.payload)
						}
					}
				}()
				synctest.Wait()
				if client != tt.client {
					t.Errorf("client %q, want %q", client, tt.client)
				}
			})
		})
	}
}
