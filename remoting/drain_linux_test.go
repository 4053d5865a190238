package remoting

import (
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// TestADrainServesWhatABrokenPeerHadSent: a client leaves while the server drains, or does not take its answers.
func TestADrainServesWhatABrokenPeerHadSent(t *testing.T) {
	const oneways = 200
	reset := func(nc *net.TCPConn) {
		nc.SetLinger(0)
		nc.Close()
	}
	for name, tt := range map[string]struct {
		leave func(*net.TCPConn)
		owed  int // bytes that the server has for it
	}{
		"closed":                       {func(nc *net.TCPConn) { nc.Close() }, 8 << 20}, // more than the system takes
		"reset":                        {reset, 8 << 20},
		"reset, with nothing to write": {reset, 0},
		"not read":                     {func(*net.TCPConn) {}, 8 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			begun, goOn := make(chan *Conn), make(chan struct{})
			var done atomic.Int64
			s, addr := listen(t, ServerOptions{Limits: Limits{WriteTimeout: tryToWrite}, Handler: HandlerFunc(func(r *Request) {
				if r.Code == 1 {
					begun <- r.Conn
					<-goOn // nothing is read meanwhile
				}
				done.Add(1)
				r.Discard()
			})})
			nc := dial(t, addr).(*net.TCPConn)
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
			c := <-begun
			write(2, oneways)
			if tt.owed > 0 {
				c.Oneway(&Command{Body: make([]byte, tt.owed)})
			}
			tt.leave(nc)
			drained := make(chan struct{})
			go func() {
				defer close(drained)
				s.Drain(t.Context())
			}()
			eventually(t, "draining", c.draining.Load)
			close(goOn)
			eventually(t, "all is done", func() bool { return done.Load() == 1+oneways })
			nc.Close()
			<-drained
		})
	}
}

// TestADrainEndsWhenAllIsDone: also what came after the server had said that it answers nothing more, and what takes
// its time.
func TestADrainEndsWhenAllIsDone(t *testing.T) {
	var done atomic.Int64
	parked := make(chan *Request)
	s, addr := listen(t, ServerOptions{Handler: HandlerFunc(func(r *Request) {
		if !r.IsOneway() {
			parked <- r
			return
		}
		time.AfterFunc(20*time.Millisecond, func() {
			done.Add(1)
			r.Discard()
		})
	})})
	nc := dial(t, addr)
	frame, _ := AppendFrame(nil, &Command{})
	nc.Write(frame)
	r := <-parked
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		s.Drain(t.Context())
	}()
	eventually(t, "draining", r.Conn.draining.Load)
	frame, _ = AppendFrame(nil, &Command{Flag: FlagOneway})
	nc.Write(frame)
	r.Reply(&Command{})
	if _, err := readFrame(nc); err != nil {
		t.Fatal(err)
	}
	nc.Close()
	<-drained
	if done.Load() != 1 {
		t.Error("it ends before the request does")
	}
}
