package netsim_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
)

// connect returns both ends of a connection from host a to host b.
func connect(t *testing.T, n *netsim.Network) (near, far net.Conn) {
	t.Helper()
	l, err := n.Host("b").Listen("b:1")
	if err != nil {
		t.Fatal(err)
	}
	near, err = n.Host("a").Dial(t.Context(), "b:1")
	if err != nil {
		t.Fatal(err)
	}
	far, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	return near, far
}

func bubble(t *testing.T, f func(t *testing.T, n *netsim.Network)) {
	synctest.Test(t, func(t *testing.T) { f(t, netsim.New()) })
}

func TestBytesArriveInOrderAfterTheLatency(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		n.SetDefaultLatency(3 * time.Millisecond)
		near, far := connect(t, n)
		began := time.Now()
		want := bytes.Repeat([]byte("0123456789"), 100_000) // beyond the window
		go func() {
			near.Write(want)
			near.Close()
		}()
		got, err := io.ReadAll(far)
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("read %d bytes, %v; want %d", len(got), err, len(want))
		}
		if d := time.Since(began); d < 3*time.Millisecond || d > 20*time.Millisecond {
			t.Errorf("took %v", d)
		}
		far.Close()
		if c := n.Connections(); c != 0 {
			t.Errorf("%d connections left", c)
		}
	})
}

func TestADialIsRefusedWhereNobodyListens(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		_, err := n.Host("a").Dial(t.Context(), "b:1")
		if !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("got %v", err)
		}
	})
}

func TestADialAcrossACutHangsUntilHealOrDeadline(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		l, err := n.Host("b").Listen(":7")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		n.CutOneWay("b", "a") // the answer is lost
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := n.Host("a").Dial(ctx, "b:7"); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v", err)
		}
		time.AfterFunc(5*time.Second, func() { n.Heal("a", "b") })
		began := time.Now()
		c, err := n.Host("a").Dial(t.Context(), "b:7")
		if err != nil || time.Since(began) < 5*time.Second {
			t.Fatalf("got %v after %v", err, time.Since(began))
		}
		c.Close()
	})
}

func TestACutHoldsBytesBackAndAHealDeliversThem(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		near, far := connect(t, n)
		defer near.Close()
		defer far.Close()
		n.CutOneWay("a", "b")
		if _, err := near.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
		far.SetReadDeadline(time.Now().Add(time.Second))
		var b [1]byte
		_, err := far.Read(b[:])
		var timeout net.Error
		if !errors.Is(err, os.ErrDeadlineExceeded) || !errors.As(err, &timeout) || !timeout.Timeout() {
			t.Fatalf("got %v", err)
		}
		far.SetReadDeadline(time.Time{})
		if _, err := far.Write([]byte("y")); err != nil { // the other direction is open
			t.Fatal(err)
		}
		if _, err := near.Read(b[:]); err != nil || b[0] != 'y' {
			t.Fatalf("got %q, %v", b, err)
		}
		n.Heal("a", "b")
		if _, err := far.Read(b[:]); err != nil || b[0] != 'x' {
			t.Fatalf("got %q, %v", b, err)
		}
	})
}

func TestAFullWindowBlocksTheWriterUntilItsDeadline(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		near, far := connect(t, n)
		defer near.Close()
		defer far.Close()
		near.SetWriteDeadline(time.Now().Add(time.Second))
		written, err := near.Write(make([]byte, 1<<20))
		if !errors.Is(err, os.ErrDeadlineExceeded) || written == 0 || written == 1<<20 {
			t.Fatalf("wrote %d, %v", written, err)
		}
	})
}

func TestAKilledProcessResetsItsPeersAndRefusesDials(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		near, far := connect(t, n)
		old := n.Host("b")
		if _, err := old.Listen(":9"); err != nil {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		wg.Go(func() {
			if _, err := near.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("peer got %v", err)
			}
		})
		synctest.Wait()
		old.Kill()
		wg.Wait()
		if _, err := far.Write([]byte("x")); !errors.Is(err, net.ErrClosed) {
			t.Errorf("the dead process wrote: %v", err)
		}
		if _, err := old.Dial(t.Context(), "a:1"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("the dead process dialled: %v", err)
		}
		if _, err := n.Host("a").Dial(t.Context(), "b:9"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dial got %v", err)
		}
		if _, err := n.Host("b").Listen(":9"); err != nil {
			t.Errorf("the next process cannot listen: %v", err)
		}
	})
}

func TestAWriterHearsOfTheEndAfterTheLatency(t *testing.T) {
	for name, tt := range map[string]struct {
		ends        func(n *netsim.Network, far net.Conn)
		read, write error
	}{
		"kill":  {func(n *netsim.Network, _ net.Conn) { n.Host("b").Kill() }, syscall.ECONNRESET, syscall.ECONNRESET},
		"close": {func(_ *netsim.Network, far net.Conn) { far.Close() }, io.EOF, syscall.EPIPE},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, n *netsim.Network) {
				const latency = 5 * time.Millisecond
				n.SetDefaultLatency(latency)
				near, far := connect(t, n)
				defer near.Close()
				tt.ends(n, far)
				ended := time.Now()
				if _, err := near.Write([]byte("into the void")); err != nil {
					t.Errorf("a write before the end has arrived: %v", err)
				}
				if _, err := near.Read(make([]byte, 1)); !errors.Is(err, tt.read) || time.Since(ended) != latency {
					t.Errorf("a read ends after %v with %v", time.Since(ended), err)
				}
				if _, err := near.Write([]byte("x")); !errors.Is(err, tt.write) {
					t.Errorf("a write after that: %v", err)
				}
			})
		})
	}
}

func TestAKillBehindACutIsSeenAfterTheHeal(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		near, _ := connect(t, n)
		n.Cut("a", "b")
		n.Host("b").Kill()
		near.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("got %v", err)
		}
		n.HealAll()
		near.SetReadDeadline(time.Time{})
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Fatalf("got %v", err)
		}
	})
}

func TestARefusingLinkRefusesAlthoughTheProcessLives(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		near, _ := connect(t, n)
		if _, err := n.Host("b").Listen(":9"); err != nil {
			t.Fatal(err)
		}
		n.Refuse("a", "b")
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("connection got %v", err)
		}
		if _, err := n.Host("a").Dial(t.Context(), "b:9"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dial got %v", err)
		}
	})
}

func TestPartitionAndIsolate(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		for _, h := range []string{"a", "b", "c"} {
			if _, err := n.Host(h).Listen(":1"); err != nil {
				t.Fatal(err)
			}
		}
		reach := func(from, to string) bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			c, err := n.Host(from).Dial(ctx, to+":1")
			if err == nil {
				c.Close()
			}
			return err == nil
		}
		n.Partition([]string{"a"}, []string{"b", "c"})
		if reach("a", "b") || reach("c", "a") || !reach("b", "c") {
			t.Error("the partition is not what was asked for")
		}
		n.HealAll()
		n.Isolate("b")
		if reach("a", "b") || reach("b", "c") || !reach("a", "c") {
			t.Error("the isolation is not what was asked for")
		}
	})
}

func TestConnectionsShareTheRateOfTheirLink(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		n.SetRate("a", "b", 100_000)
		began := time.Now()
		var all sync.WaitGroup
		for range 2 {
			near, far := connect(t, n)
			all.Go(func() {
				near.Write(make([]byte, 50_000))
				near.Close()
			})
			all.Go(func() {
				if got, err := io.ReadAll(far); err != nil || len(got) != 50_000 {
					t.Errorf("read %d bytes, %v", len(got), err)
				}
				far.Close()
			})
		}
		all.Wait()
		if d := time.Since(began); d < time.Second || d > time.Second+10*time.Millisecond {
			t.Errorf("100,000 bytes took %v", d)
		}
		n.SetRate("a", "b", 0)
		near, far := connect(t, n)
		defer near.Close()
		defer far.Close()
		near.Write([]byte("x"))
		began = time.Now()
		if _, err := far.Read(make([]byte, 1)); err != nil || time.Since(began) > 10*time.Millisecond {
			t.Errorf("without a rate: %v after %v", err, time.Since(began))
		}
	})
}

func TestOnlyWhatArrivedIsAcknowledged(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		n.SetDefaultLatency(3 * time.Millisecond)
		near, far := connect(t, n)
		defer near.Close()
		defer far.Close()
		want := func(what string, bytes int64, owes bool) {
			t.Helper()
			if b, o := near.(*netsim.Conn).Acknowledged(); b != bytes || o != owes {
				t.Errorf("%s: %d bytes, owes more %v", what, b, o)
			}
		}
		near.Write([]byte("one"))
		time.Sleep(5 * time.Millisecond)
		want("on its way back", 0, true)
		time.Sleep(time.Millisecond)
		want("nobody has read it", 3, false)
		n.CutOneWay("b", "a")
		near.Write([]byte("four"))
		if _, err := io.ReadFull(far, make([]byte, 7)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		want("the way back is cut", 3, true)
		n.HealAll()
		want("healed", 7, false)
	})
}

func TestADialEndsWithItsContextWhileTheAnswerTravels(t *testing.T) {
	bubble(t, func(t *testing.T, n *netsim.Network) {
		n.SetDefaultLatency(time.Second)
		ln, err := n.Host("b").Listen("b:1")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		for _, address := range []string{"b:1", "b:2"} { // accepted, refused
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			began := time.Now()
			if _, err := n.Host("a").Dial(ctx, address); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Millisecond {
				t.Errorf("%s: %v after %v", address, err, time.Since(began))
			}
			cancel()
		}
	})
}
