package remoting

import (
	"crypto/tls"
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// deaf has the system drop all that comes to a connection, as a firewall does that says nothing.
func deaf(t *testing.T, nc net.Conn) {
	t.Helper()
	raw, err := nc.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var failed error
	if err := raw.Control(func(fd uintptr) {
		// Packets are sent with a lower TTL than this. Unlike a socket filter, the option needs no privilege on any kernel.
		failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, 255)
	}); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
}

func TestWhatASilentPeerOwes(t *testing.T) {
	plain := func(nc net.Conn) net.Conn { return nc }
	for name, tt := range map[string]struct{ server, client func(net.Conn) net.Conn }{
		"plain": {plain, plain},
		"TLS": {
			func(nc net.Conn) net.Conn { return tls.Server(nc, selfSigned(t)) },
			func(nc net.Conn) net.Conn { return tls.Client(nc, &tls.Config{InsecureSkipVerify: true}) }, // the server is this test
		},
	} {
		t.Run(name, func(t *testing.T) {
			opened := make(chan *Conn, 1)
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			s := NewServer(ServerOptions{Handler: HandlerFunc(echo), OnOpen: func(c *Conn) { opened <- c }})
			served := make(chan error, 1)
			go func() {
				nc, err := ln.Accept()
				if err == nil {
					err = s.ServeConn(t.Context(), tt.server(nc))
				}
				served <- err
			}()
			socket := dial(t, ln.Addr().String())
			nc := tt.client(socket)
			ask(t, nc, 1000)
			c := <-opened
			eventually(t, "the answer is acknowledged", func() bool {
				_, owes := c.Acknowledged()
				return !owes
			})
			before, _ := c.Acknowledged()
			if before < 1000 {
				t.Errorf("%d bytes are acknowledged", before)
			}
			deaf(t, socket)
			if err := c.Oneway(&Command{Code: 7}); err != nil {
				t.Fatal(err)
			}
			eventually(t, "it owes something", func() bool {
				acknowledged, owes := c.Acknowledged()
				return owes && acknowledged == before
			})
			c.Abort()
			<-served
			if _, owes := c.Acknowledged(); owes {
				t.Error("a closed connection owes something")
			}
		})
	}
}

func BenchmarkAcknowledged(b *testing.B) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer ln.Close()
	nc, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	defer nc.Close()
	c := &Conn{nc: nc}
	for b.Loop() {
		c.Acknowledged()
	}
}
