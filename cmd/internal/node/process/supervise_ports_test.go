package process

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/test/harness"
)

// TestTheNextChildHasThePortsOfTheConfiguration: when the file names another port after a crash, the next child listens
// there and nobody at the old one.
func TestTheNextChildHasThePortsOfTheConfiguration(t *testing.T) {
	before, after := harness.FreeAddress(t), harness.FreeAddress(t)
	var configured atomic.Value
	configured.Store(before)
	env := invocation.Environment{Environ: append(os.Environ(), roleVariable+"=child"), Stdout: io.Discard, Stderr: os.Stderr}
	done := make(chan error, 1)
	s := supervisor{env: env, ports: func() []port { return []port{{"client", configured.Load().(string)}} },
		logger: newLogger(quietLog, io.Discard), stopTime: stopTimeout}
	go func() { done <- supervise(t.Context(), s) }()
	harness.Eventually(t, "the supervisor listens", func() bool { return harness.Listens(before) })
	first := mustChildPID(t, before)
	configured.Store(after)
	if err := syscall.Kill(first, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "the next child has the new port", func() bool { return harness.Listens(after) })
	second := mustChildPID(t, after)
	if harness.Listens(before) {
		t.Error("the old port is still open, and nobody answers there")
	}
	if err := syscall.Kill(second, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Errorf("after a clean end: %v", err)
	}
}

// TestPortsAreLetGoWhileStartsFail: clients are refused instead of waiting for a broker that does not come up, and each
// start has the ports again.
func TestPortsAreLetGoWhileStartsFail(t *testing.T) {
	starts := filepath.Join(t.TempDir(), "starts")
	address, stop, _ := supervisedSteadyAfter(t, time.Hour, "exit 1", startsVariable+"="+starts) // on a busy machine, a failing start can take seconds
	count := func() int { b, _ := os.ReadFile(starts); return strings.Count(string(b), "\n") }
	var ln net.Listener
	harness.Eventually(t, "the port is free", func() (free bool) {
		if count() == 0 {
			return false
		}
		var err error
		ln, err = net.Listen("tcp", address)
		return err == nil
	})
	ln.Close()
	failed := count()
	harness.Eventually(t, "another start, which has the port again", func() bool { return count() > failed })
	stop()
}

// TestASocketCountsWhereItIs: the file may change between the moments in which supervisor and child read it.
func TestASocketCountsWhereItIs(t *testing.T) {
	for _, tt := range []struct {
		handedDown, configured string // %: the port that is handed down
		taken                  bool
	}{
		{"127.0.0.1", "127.0.0.1:%", true},
		{"127.0.0.1", "localhost:%", true},
		{"", ":%", true},
		{"", "0.0.0.0:%", true},
		{"127.0.0.1", "127.0.0.1:1", false},
		{"127.0.0.1", "127.0.0.2:%", false},
		{"127.0.0.1", ":%", false},
		{"", "127.0.0.1:%", false}, // it is to be reached from this machine only
	} {
		ln, err := net.Listen("tcp", tt.handedDown+":0")
		if err != nil {
			t.Fatal(err)
		}
		configured := strings.ReplaceAll(tt.configured, "%", strconv.Itoa(ln.Addr().(*net.TCPAddr).Port))
		if got := isAt(ln.Addr(), configured); got != tt.taken {
			t.Errorf("%s for %s: %v", ln.Addr(), configured, got)
		}
		ln.Close()
	}
}
