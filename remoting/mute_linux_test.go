package remoting

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// tryToWrite is the write timeout of a server whose client takes nothing. It reads for as long afterwards what had
// come: enough for a busy machine.
const tryToWrite = time.Second

// What a client had written whole is done, whatever becomes of its answers.
func TestABrokenAnswerDropsNoRequest(t *testing.T) {
	const oneways = 100
	config := selfSigned(t)
	reset := func(nc net.Conn) {
		nc.(*net.TCPConn).SetLinger(0)
		nc.Close()
	}
	for name, tt := range map[string]struct {
		secure bool
		leave  func(net.Conn) // what the client does when it has written all; nil: it reads nothing
	}{
		"closed":             {false, func(nc net.Conn) { nc.Close() }},
		"reset":              {false, reset},
		"not read":           {false, nil},
		"reset below TLS":    {true, reset},
		"not read below TLS": {true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			opened, goOn := make(chan *Conn, 1), make(chan struct{})
			var done atomic.Int64
			s := NewServer(ServerOptions{Limits: Limits{WriteTimeout: tryToWrite}, OnOpen: func(c *Conn) { opened <- c }, Handler: HandlerFunc(func(r *Request) {
				if r.Code == 1 {
					<-goOn // nothing is read meanwhile
				}
				done.Add(int64(r.Code))
				r.Discard()
			})})
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				nc, err := ln.Accept()
				if err != nil {
					return
				}
				if tt.secure {
					nc = tls.Server(nc, config)
				}
				s.ServeConn(t.Context(), nc)
			}()
			socket := dial(t, ln.Addr().String())
			nc := socket
			if tt.secure {
				nc = tls.Client(socket, &tls.Config{InsecureSkipVerify: true}) // the server is this test
			}
			write := func(code int32, count int) {
				var b []byte
				for range count {
					b, _ = AppendFrame(b, &Command{Code: code, Flag: FlagOneway})
				}
				if _, err := nc.Write(b); err != nil {
					t.Fatal(err)
				}
			}
			write(1, 1)
			write(2, oneways)
			if tt.leave != nil {
				tt.leave(socket)
			}
			c := <-opened
			eventually(t, "the server cannot write", func() bool {
				c.Oneway(&Command{Body: make([]byte, 1<<20)})
				return c.Closed()
			})
			close(goOn)
			eventually(t, "all is done", func() bool { return done.Load() == 1+2*oneways })
			socket.Close()
			<-ended
		})
	}
}
