package tlsport

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/node/preamble"
)

// Mode decides about a connection that begins in plain text. It returns the connection to serve, or nil to refuse it.
type Mode func(net.Conn) net.Conn

// Permissive is the Mode that accepts plain text.
func Permissive(c net.Conn) net.Conn { return c }

// Enforcing is the Mode that refuses plain text.
func Enforcing(net.Conn) net.Conn { return nil }

// ErrPlainText is why a client without TLS was refused.
var ErrPlainText = errors.New("the client sent plain text, but TLS is enforced")

const (
	// handshakeRecord is the first byte of a TLS connection.
	handshakeRecord = 0x16
	// handshakeFor is the time limit of a client's TLS handshake.
	handshakeFor = 10 * time.Second
)

// Listen returns a listener that speaks TLS with who begins it. Connections in plain text are those of ln, or closed,
// as mode has it. failed is told of clients with whom that could not be agreed on.
func Listen(ln net.Listener, mode Mode, server *tls.Config, failed func(client net.Addr, err error)) net.Listener {
	return preamble.Listen(ln, func(c net.Conn) (net.Conn, error) {
		first, c, err := preamble.Peek(c)
		switch {
		case err != nil:
			return nil, err
		case first == handshakeRecord:
			return secure(c, server, failed)
		}
		if admitted := mode(c); admitted != nil {
			return admitted, nil
		}
		failed(c.RemoteAddr(), ErrPlainText)
		return nil, ErrPlainText
	})
}

// secure agrees with a client on how to encrypt.
func secure(c net.Conn, server *tls.Config, failed func(net.Addr, error)) (net.Conn, error) {
	_ = c.SetDeadline(time.Now().Add(handshakeFor))
	t := tls.Server(c, server)
	err := t.Handshake()
	if err != nil {
		if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) { // it went away
			failed(c.RemoteAddr(), explain(err, c.RemoteAddr().String(), "ca_file"))
		}
		c.Close()
	}
	return t, err
}
