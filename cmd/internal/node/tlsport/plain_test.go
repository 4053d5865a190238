package tlsport

import (
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

func TestPlainClientsAreListedAndThenShutOut(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var plain PlainClients
	var admitted atomic.Int32
	plain.Admitted = func(string, string) { admitted.Add(1) }
	plain.Allow(true)
	refused := make(chan error, 1)
	port := Listen(ln, plain.Mode("client"), nil, func(_ net.Addr, err error) { refused <- err })
	defer port.Close()
	dial := func() net.Conn {
		c, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(time.Minute))
		io.WriteString(c, "x")
		return c
	}
	dial()
	gone, _ := port.Accept()
	gone.Close()
	client := dial()
	served, _ := port.Accept()
	defer served.Close()
	asked := time.Now()
	if all := plain.List(); len(all) != 1 || all[0].Connections != 2 || all[0].Last.Before(asked) || len(plain.open) != 1 {
		t.Errorf("listed %+v, with %d open connections", all, len(plain.open))
	}
	if since := plain.Since(); admitted.Load() != 1 || since.IsZero() || since.After(asked) {
		t.Errorf("%d clients were announced, and the list is complete since %v", admitted.Load(), since)
	}
	plain.Allow(false)
	if _, err := client.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the admitted connection was not ended: %v", err)
	}
	dial()
	if <-refused != ErrPlainText {
		t.Error("a new connection was refused for another reason")
	}
}
