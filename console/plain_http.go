package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
)

// upgradeToTLS is the Upgrade header of a refusal of plain HTTP. Its status is 403 rather than 426, because older
// commands would take any other failure for a stopped node.
const upgradeToTLS = "TLS/1.2"

// refusePlain answers a request that must use TLS and does not. A browser is redirected before it shows the login form.
func refusePlain(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet && strings.Contains(r.Header.Get("Accept"), "text/html") {
		http.Redirect(w, r, "https://"+r.Host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
		return
	}
	w.Header().Set("Upgrade", upgradeToTLS)
	reply(w, http.StatusForbidden, failure(errors.New("the port accepts only TLS; use https://"+r.Host+
		". Commands of raftmq 0.8 or later need -c with the cluster file, a context with --tls-ca, or RAFTMQ_TLS_CA")))
}

// RequiresTLS reports whether an admin port refuses plain HTTP. It sends no credentials.
func RequiresTLS(ctx context.Context, address string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, "http://"+address+"/v1/openapi.json", nil)
	if err != nil {
		return false, err
	}
	resp, err := transport(nil).RoundTrip(req)
	if err != nil {
		return false, asDialError(err)
	}
	resp.Body.Close()
	return resp.Header.Get("Upgrade") == upgradeToTLS, nil
}

// errHandshake means that a process listens at an admin port, but no request reached it for want of TLS.
var errHandshake = errors.New("TLS")

// dialError tells a rejected certificate from a failure of the network.
func dialError(err error) error {
	switch {
	case err == nil, isHandshakeFailure(err):
		return err
	case errors.As(err, new(*net.OpError)), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF),
		errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return asDialError(err)
	}
	return fmt.Errorf("%w: %w", errHandshake, err)
}

// asDialError marks a failure of the network before a request was sent.
func asDialError(err error) error {
	if notSent(err) {
		return err
	}
	return &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

// isHandshakeFailure includes the server's alerts: with TLS 1.3, it rejects a client's certificate after the dial.
func isHandshakeFailure(err error) bool {
	alert, ok := errors.AsType[*net.OpError](err)
	return errors.Is(err, errHandshake) || ok && alert.Op == "remote error"
}
