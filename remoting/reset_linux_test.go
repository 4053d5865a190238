package remoting

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
)

func TestOnlyADeliberateCloseEndsWithoutAReset(t *testing.T) {
	for name, tt := range map[string]struct {
		end  func(*Conn)
		want error
	}{
		"the kernel closes the socket of a dead process": {func(c *Conn) { c.nc.Close() }, syscall.ECONNRESET},
		"Abort": {(*Conn).Abort, syscall.ECONNRESET},
		"Close": {func(c *Conn) { c.Close() }, io.EOF},
		"Drain": {(*Conn).drain, io.EOF},
	} {
		t.Run(name, func(t *testing.T) {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			client, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			served := make(chan error)
			go func() { served <- NewServer(ServerOptions{OnOpen: tt.end}).Serve(t.Context(), ln) }()
			t.Cleanup(func() { <-served })
			if _, err := client.Read(make([]byte, 1)); !errors.Is(err, tt.want) {
				t.Errorf("the client reads %v, want %v", err, tt.want)
			}
		})
	}
}
