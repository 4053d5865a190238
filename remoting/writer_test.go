package remoting

import (
	"bytes"
	"io"
	"net"
	"testing"
	"testing/synctest"
)

// vectoredConn counts the vectored writes to a connection.
type vectoredConn struct {
	net.Conn
	writes int
}

func (c *vectoredConn) WriteBuffers(pieces *net.Buffers) (int64, error) {
	c.writes++
	return pieces.WriteTo(c.Conn)
}

func TestAWrappedConnectionGetsABacklogInOneWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 100 // they fill several write buffers
		body := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 1000) }
		near, far := net.Pipe()
		wrapper := &vectoredConn{Conn: near}
		c := NewConn(wrapper, ClientOptions{})
		for i := range requests {
			if err := c.Oneway(&Command{Body: body(i)}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // the writer blocks on the first request, and the others queue up
		}
		go c.Drain(t.Context())
		stream, err := io.ReadAll(far)
		if err != nil {
			t.Fatal(err)
		}
		<-c.Done()
		if wrapper.writes != 1 {
			t.Errorf("%d vectored writes, want 1", wrapper.writes)
		}
		for i := range requests {
			got, size, err := DecodeFrame(stream, Limits{})
			if err != nil || !bytes.Equal(got.Body, body(i)) {
				t.Fatalf("request %d did not arrive intact: %v", i, err)
			}
			stream = stream[size:]
		}
	})
}
