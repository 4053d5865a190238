package remoting

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// ask sends a request and waits for the answer.
func ask(t *testing.T, nc net.Conn, size int) {
	t.Helper()
	frame, _ := AppendFrame(nil, &Command{Body: make([]byte, size)})
	nc.Write(frame)
	if got, err := readFrame(nc); err != nil || len(got.Body) != size {
		t.Errorf("%d bytes: %v", len(got.Body), err)
	}
}

// resting counts the connections of a server that rest.
func resting(s *Server) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if c.idle.resting.Load() {
			n++
		}
	}
	return n
}

func TestQuietConnectionsRest(t *testing.T) {
	const count = 200
	s, addr := listen(t, ServerOptions{Handler: HandlerFunc(echo)})
	var clients sync.WaitGroup
	conns := make([]net.Conn, count)
	for i := range conns {
		conns[i] = dial(t, addr)
		clients.Go(func() {
			for size := range 20 { // each may come while the connection is about to rest
				ask(t, conns[i], size*size*size)
			}
		})
	}
	clients.Wait()
	eventually(t, "all rest", func() bool { return resting(s) == count })
	ask(t, conns[0], 1<<20)
	frame, _ := AppendFrame(nil, &Command{Body: make([]byte, 100)})
	conns[1].Write(frame[:50])
	eventually(t, "half a frame is read", func() bool { return resting(s) <= count-1 })
	conns[1].Write(frame[50:])
	if got, err := readFrame(conns[1]); err != nil || len(got.Body) != 100 {
		t.Errorf("in two pieces: %v", err)
	}
	conns[2].Close()
	eventually(t, "who hangs up is gone", func() bool { return s.Stats().Connections.Load() == count-1 })
}

func TestServersSpeakToRestingConnections(t *testing.T) {
	opened := make(chan *Conn, 1)
	s, addr := listen(t, ServerOptions{Handler: HandlerFunc(echo), OnOpen: func(c *Conn) { opened <- c }})
	nc := dial(t, addr)
	ask(t, nc, 10)
	eventually(t, "it rests", func() bool { return resting(s) == 1 })
	if err := (<-opened).Oneway(&Command{Code: 7}); err != nil {
		t.Fatal(err)
	}
	if got, err := readFrame(nc); err != nil || got.Code != 7 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestRestingConnectionsEnd(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, s *Server, c *Conn){
		"closed":  func(_ *testing.T, _ *Server, c *Conn) { c.Close() },
		"drained": func(t *testing.T, s *Server, _ *Conn) { go s.Drain(t.Context()) },
		"idle":    func(*testing.T, *Server, *Conn) {},
	} {
		t.Run(name, func(t *testing.T) {
			o := ServerOptions{Handler: HandlerFunc(echo)}
			if name == "idle" {
				o.Limits.IdleTimeout = time.Second // the client has to speak first, also on a busy machine
			}
			opened := make(chan *Conn, 1)
			o.OnOpen = func(c *Conn) { opened <- c }
			s, addr := listen(t, o)
			nc := dial(t, addr)
			ask(t, nc, 10)
			c := <-opened
			eventually(t, "it rests", func() bool { return c.idle.resting.Load() || c.Closed() })
			end(t, s, c)
			if _, err := nc.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("the client reads: %v", err)
			}
			nc.Close()
			<-c.Done()
			if idle := errors.Is(c.reason, errIdle); idle != (name == "idle") {
				t.Errorf("it ended because: %v", c.reason)
			}
		})
	}
}

// The system may refuse to watch one socket more.
func TestUnwatchedConnectionsAreRead(t *testing.T) {
	_, addr := listen(t, ServerOptions{Handler: HandlerFunc(echo), OnOpen: func(c *Conn) { c.idle.at.ready().epoll.Close() }})
	nc := dial(t, addr)
	nc.SetDeadline(time.Now().Add(time.Minute))
	for range 3 {
		ask(t, nc, 10)
	}
}

func TestSlowFarewellsHoldUpNobody(t *testing.T) {
	opened := make(chan *Conn, 2)
	_, addr := listen(t, ServerOptions{Handler: HandlerFunc(echo), OnOpen: func(c *Conn) { opened <- c }})
	nc := dial(t, addr)
	c, blocked, said := <-opened, make(chan struct{}), make(chan struct{})
	defer close(said)
	go c.shutOnce.Do(func() { close(blocked); <-said }) // as a farewell by TLS to who does not read
	<-blocked
	ask(t, nc, 10)
	eventually(t, "it rests", c.idle.resting.Load)

	// The test calls the watch with a time at which the connection is idle. With a short idle timeout, a pause could close
	// a connection before its request.
	var returned atomic.Bool
	go func() {
		c.idle.at.watch.closeIdle(time.Now().Add(24 * time.Hour))
		returned.Store(true)
	}()
	eventually(t, "the watch goes on", returned.Load)
	if c.idle.resting.Load() {
		t.Error("the idle connection still rests")
	}

	nc = dial(t, addr)
	nc.SetDeadline(time.Now().Add(time.Minute))
	for range 3 {
		ask(t, nc, 10)
	}
}

// Each look is at all connections: those of a thousand clients that vanish one after the other must not cost a
// thousand.
func TestIdleConnectionsAreClosedTogether(t *testing.T) {
	now := time.Now()
	c := &Conn{opened: now}
	c.idle.conn = c
	w := &watch{idleTimeout: 100 * time.Second, resting: map[int32]*Conn{1: c}}
	for after, want := range map[time.Duration]time.Duration{
		0:                                 100 * time.Second,
		50 * time.Second:                  50 * time.Second,
		100*time.Second - time.Nanosecond: time.Second,
	} {
		if got := w.closeIdle(now.Add(after)).Sub(now.Add(after)); got != want {
			t.Errorf("after %v it looks again in %v, want %v", after, got, want)
		}
	}
}

// selfSigned are the settings of a TLS server whose certificate nobody checks.
func selfSigned(t *testing.T) *tls.Config {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
}

func TestConnectionsRestBelowTLS(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, config := NewServer(ServerOptions{Handler: HandlerFunc(echo)}), selfSigned(t)
	var served sync.WaitGroup
	served.Go(func() { _ = s.Serve(t.Context(), tls.NewListener(ln, config)) })
	defer served.Wait()
	defer ln.Close()
	nc, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{InsecureSkipVerify: true}) // the server is this test
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	for range 3 {
		ask(t, nc, 100_000)
		two, _ := AppendFrame(nil, &Command{Opaque: 1})
		two, _ = AppendFrame(two, &Command{Opaque: 2}) // in one record: the second is no news for the socket
		nc.Write(two)
		for range 2 {
			if _, err := readFrame(nc); err != nil {
				t.Fatal(err)
			}
		}
		eventually(t, "it rests", func() bool { return resting(s) == 1 })
	}
}

// A client may take its time before it begins the handshake.
func TestLateHandshakes(t *testing.T) {
	config := selfSigned(t)
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		at := &listening{idleTimeout: time.Minute}
		at.conns.Add(1)
		c, err := NewServer(ServerOptions{Handler: HandlerFunc(echo)}).open(tls.Server(theirs, config), netip.Addr{}, at)
		if err != nil {
			t.Fatal(err)
		}
		go c.run()
		time.Sleep(restAfter + time.Second)
		nc := tls.Client(ours, &tls.Config{InsecureSkipVerify: true}) // the server is this test
		ask(t, nc, 10)
		nc.Close()
		at.conns.Wait()
	})
}

func TestFewFramesKeepNoReader(t *testing.T) {
	f := &frameReader{c: &Conn{}}
	for i, tt := range []struct {
		silence time.Duration
		rare    bool
	}{{0, true}, {0, true}, {0, true}, {0, false}, {quietAfter - 1, false}, {quietAfter, true}, {0, true}} {
		f.count(tt.silence)
		if f.rare != tt.rare {
			t.Errorf("frame %d, after %v: rare is %t", i, tt.silence, f.rare)
		}
	}
}
