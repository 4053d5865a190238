package outbound

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"

	"github.com/raftmq/raftmq/internal/machine"
)

// Transport makes one connection for each request: commands make few, to many processes. Proxies of the environment are
// not asked. dial includes any TLS handshake; nil means plain TCP.
func Transport(dial func(ctx context.Context, address string) (net.Conn, error)) *http.Transport {
	return &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		if dial == nil {
			return machine.Dial(ctx, address)
		}
		conn, err := dial(ctx, address)
		return conn, classify(err)
	}}
}

var errHandshake = errors.New("TLS")

// classify tells a rejected certificate from a failure of the network.
func classify(err error) error {
	switch {
	case err == nil, NotSent(err), IsHandshakeFailure(err):
		return err
	case errors.As(err, new(net.Error)) && !errors.As(err, new(*fs.PathError)), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF),
		errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return fmt.Errorf("%w: %w", errHandshake, err)
}

// NotSent reports whether a request failed while connecting, before anything was sent.
func NotSent(err error) bool { return errors.Is(err, errHandshake) || failedAt(err, "dial") }

// IsHandshakeFailure reports whether a process listens, but TLS with it failed. That includes the server's alerts: with
// TLS 1.3, it rejects a client's certificate only after the dial.
func IsHandshakeFailure(err error) bool {
	return errors.Is(err, errHandshake) || failedAt(err, "remote error")
}

func failedAt(err error, op string) bool {
	failure, ok := errors.AsType[*net.OpError](err)
	return ok && failure.Op == op
}
