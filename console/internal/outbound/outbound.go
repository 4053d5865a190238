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
func Transport(dial func(ctx context.Context, address string) (net.Conn, error)) http.RoundTripper {
	return transport(dial)
}

type transport func(ctx context.Context, address string) (net.Conn, error)

// RoundTrip dials with the context of req. That of net/http outlives the request, so that another one could use the
// connection, and a dial to a silent host would go on for minutes.
func (dial transport) RoundTrip(req *http.Request) (*http.Response, error) {
	one := &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			if dial == nil {
				return machine.Dial(req.Context(), address)
			}
			conn, err := dial(req.Context(), address)
			return conn, classify(err)
		},
	}
	resp, err := one.RoundTrip(req)
	if cause := context.Cause(req.Context()); err != nil && cause != nil {
		return nil, cause // whichever noticed it first, the dial or net/http
	}
	return resp, err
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
