package remoting

import (
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// A write that has timed out is the last one of a TLS connection, so none may take as long as a large answer does.
func TestSlowLinksBelowTLSAreJudgedByProgress(t *testing.T) {
	config := selfSigned(t)
	synctest.Test(t, func(t *testing.T) {
		const size, rate = 1 << 20, 10 << 10
		ours, theirs := net.Pipe()
		ended := make(chan error, 1)
		go func() {
			handler := HandlerFunc(func(r *Request) { r.Reply(&Command{Body: make([]byte, size)}) })
			ended <- NewServer(ServerOptions{Handler: handler}).ServeConn(t.Context(), tls.Server(theirs, config))
		}()
		nc := tls.Client(&slowConn{Conn: ours, rate: rate}, &tls.Config{InsecureSkipVerify: true}) // the server is this test
		began := time.Now()
		frame, _ := AppendFrame(nil, &Command{})
		nc.Write(frame)
		if got, err := readFrame(nc); err != nil || len(got.Body) != size {
			t.Errorf("%d bytes after %v: %v", len(got.Body), time.Since(began), err)
		}
		nc.Close()
		<-ended
	})
}
