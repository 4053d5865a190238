package process

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/pod"
	"github.com/raftmq/raftmq/test/harness"
)

type testPod struct {
	t             *testing.T
	power         *pod.Switch
	client, admin string
}

func newTestPod(t *testing.T) *testPod {
	return &testPod{t, pod.SwitchOf(filepath.Join(t.TempDir(), "n0")), harness.FreeAddress(t), harness.FreeAddress(t)}
}

// startContainer runs a supervisor until end is called.
func (p *testPod) startContainer(environ ...string) (end func() error) {
	ctx, cancel := context.WithCancel(p.t.Context())
	result := make(chan error, 1)
	go func() {
		result <- supervise(ctx, supervisor{
			env: invocation.Environment{Environ: append(os.Environ(), environ...)}, logger: newLogger(quietLog, io.Discard), stopTime: stopTimeout,
			ports: func() []port { return []port{{"client", p.client}} }, power: p.power, adminAddress: func() string { return p.admin },
		})
	}()
	end = sync.OnceValue(func() error { cancel(); return <-result })
	p.t.Cleanup(func() { _ = end() })
	return end
}

func (p *testPod) probe(path string) int {
	resp, err := http.Get("http://" + p.admin + path)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

func (p *testPod) awaitOff() {
	p.t.Helper()
	harness.Eventually(p.t, "the supervisor answers the probes", func() bool { return p.probe("/healthz") == http.StatusOK })
	if got := fmt.Sprint(p.probe("/startupz"), p.probe("/readyz?pod"), p.probe("/v1/status"), harness.Listens(p.client)); got != "200 503 0 false" {
		p.t.Errorf("start-up, readiness, API and client port: %s", got)
	}
	if _, err := tls.Dial("tcp", p.admin, nil); err == nil || errors.As(err, new(tls.RecordHeaderError)) {
		p.t.Errorf("a TLS client gets an answer: %v", err)
	}
}

func TestAStoppedBrokerKeepsItsPodAndWaitsForItsStart(t *testing.T) {
	p := newTestPod(t)
	end := p.startContainer(roleVariable + "=child")
	harness.Eventually(t, "the supervisor listens", func() bool { return harness.Listens(p.client) })
	child := mustChildPID(t, p.client)
	harness.Must(t, p.power.Stop(t.Context()))
	if dev.Alive(child) {
		t.Error("Stop has returned, and the broker runs")
	}
	p.awaitOff()
	harness.Must(t, end())
	p.startContainer(roleVariable + "=child")
	p.awaitOff()
	harness.Must(t, p.power.Stop(t.Context()))
	harness.Must(t, p.power.Start())
	harness.Eventually(t, "the supervisor listens again", func() bool { return harness.Listens(p.client) })
	mustChildPID(t, p.client)
}

func TestAQuarantinedBrokerKeepsItsPod(t *testing.T) {
	p, starts := newTestPod(t), filepath.Join(t.TempDir(), "starts")
	p.startContainer(fmt.Sprint(roleVariable, "=exit ", invocation.ExitQuarantined), startsVariable+"="+starts)
	p.awaitOff()
	harness.Must(t, p.power.Start())
	harness.Eventually(t, "a second start", func() bool { b, _ := os.ReadFile(starts); return strings.Count(string(b), "\n") == 2 })
}

func TestAStopThatNobodyAcceptsIsWithdrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		power := pod.SwitchOf(filepath.Join(t.TempDir(), "n0"))
		if err := power.Stop(t.Context()); !errors.Is(err, pod.ErrNoSupervisor) || power.AcceptStop() {
			t.Errorf("%v, or a later supervisor would stop", err)
		}
	})
}
