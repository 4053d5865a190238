package process

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/pod"
	"github.com/raftmq/raftmq/cmd/internal/node/preamble"
)

// staysOff reports whether the supervisor waits for raftmq node start after a child has ended with err. It does so for
// a quarantined node too, whose repair needs a running container.
func (s *supervisor) staysOff(err error) bool {
	if s.power == nil {
		return false
	}
	isQuarantined := invocation.ExitCode(childError(err)) == invocation.ExitQuarantined
	return s.power.AcceptStop() || (isQuarantined && s.power.Quarantine() == nil)
}

// waitWhileOff refuses clients and answers the pod's probes until the broker is to run. It reports whether this process
// was told to end meanwhile.
func (s *supervisor) waitWhileOff(ctx context.Context, signals <-chan os.Signal) (told bool, err error) {
	if s.power == nil || (!s.power.AcceptStop() && !s.power.IsOff()) {
		return false, nil
	}
	s.letGo()
	ln, err := openPort("admin", s.adminAddress())
	if err != nil {
		return false, err
	}
	probes := &http.Server{Handler: http.HandlerFunc(answerWhileOff), ReadHeaderTimeout: healthTimeout}
	served := make(chan error)
	go func() { served <- probes.Serve(preamble.Listen(ln, onlyGET)) }()
	defer func() {
		probes.Close()
		<-served
	}()
	s.logger.Warn("the broker is stopped", "next", "raftmq node start")
	for {
		if err := s.power.ConfirmStop(); err != nil || !s.power.IsOff() {
			return false, err
		}
		if toldWithin(ctx, pod.PollInterval, signals) {
			return true, nil
		}
	}
}

// onlyGET hangs up on a TLS handshake. An HTTP error would tell commands that a node runs here with other certificates.
func onlyGET(c net.Conn) (net.Conn, error) {
	first, c, err := preamble.Peek(c)
	if err == nil && first != http.MethodGet[0] {
		return nil, errors.New("not a probe")
	}
	return c, err
}

// answerWhileOff keeps Kubernetes from restarting the container. To everybody else, the node is down.
func answerWhileOff(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/healthz", "/startupz":
		fmt.Fprintln(w, "ok")
	case "/readyz":
		http.Error(w, "[-] broker: it is stopped until raftmq node start", http.StatusServiceUnavailable)
	default:
		panic(http.ErrAbortHandler)
	}
}
