package process

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/harness"
)

var quietLog = config.Log{Level: "error"}

// supervised runs supervise with children in a role and returns its address and a way to stop it and get its error.
func supervised(t *testing.T, role string, environ ...string) (address string, stop func() error, done <-chan error) {
	t.Helper()
	return supervisedSteadyAfter(t, steadyAfter, role, environ...)
}

// supervisedSteadyAfter is supervised for children that count as steady only after steadyTime.
func supervisedSteadyAfter(t *testing.T, steadyTime time.Duration, role string, environ ...string) (address string, stop func() error, done <-chan error) {
	t.Helper()
	address = harness.FreeAddress(t)
	env := invocation.Environment{Environ: append(append(os.Environ(), roleVariable+"="+role), environ...), Stdout: io.Discard, Stderr: os.Stderr}
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() {
		result <- supervise(ctx, supervisor{env: env, ports: func() []port { return []port{{"client", address}} }, logger: newLogger(quietLog, io.Discard), stopTime: stopTimeout, steadyTime: steadyTime})
	}()
	return address, func() error { cancel(); return <-result }, result
}

// childPID dials once, which must succeed, and reads the pid that the child answers with.
func childPID(t *testing.T, address string) int {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatalf("a connection was refused: %v", err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(harness.Patience))
	line, err := bufio.NewReader(c).ReadString('\n')
	if err != nil {
		return 0 // it died while it had our connection
	}
	pid, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// mustChildPID is childPID for a child that is to get a signal. A signal to pid 0 would reach the whole process group, including go test.
func mustChildPID(t *testing.T, address string) int {
	t.Helper()
	pid := childPID(t, address)
	if pid == 0 {
		t.Fatalf("no child answers at %s", address)
	}
	return pid
}

func TestACrashRefusesNoConnection(t *testing.T) {
	address, stop, _ := supervised(t, "child")
	harness.Eventually(t, "the supervisor listens", func() bool { return harness.Listens(address) })
	for range 5 {
		first := mustChildPID(t, address)
		killed := time.Now()
		if err := syscall.Kill(first, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		second := 0
		harness.Eventually(t, "another child answers", func() bool { second = childPID(t, address); return second != 0 && second != first })
		t.Logf("served again after %v", time.Since(killed))
	}
	if err := stop(); err != nil {
		t.Errorf("after SIGTERM the child ended with 0, supervise with %v", err)
	}
}

func TestSomeEndsAreFinal(t *testing.T) {
	for code, want := range map[int]int{0: 0, invocation.ExitUsage: invocation.ExitUsage, invocation.ExitQuarantined: invocation.ExitQuarantined} {
		starts := filepath.Join(t.TempDir(), "starts")
		_, _, done := supervised(t, "exit "+strconv.Itoa(code), startsVariable+"="+starts)
		if got := invocation.ExitCode(<-done); got != want {
			t.Errorf("child ended with %d: supervisor with %d", code, got)
		}
		if b, _ := os.ReadFile(starts); strings.Count(string(b), "\n") != 1 {
			t.Errorf("child ended with %d and was started %d times", code, strings.Count(string(b), "\n"))
		}
	}
}

func TestAFailingChildIsStartedAgain(t *testing.T) {
	for _, role := range []string{"exit 1", "panic"} {
		t.Run(role, func(t *testing.T) {
			starts := filepath.Join(t.TempDir(), "starts")
			_, stop, _ := supervised(t, role, startsVariable+"="+starts)
			harness.Eventually(t, "three starts", func() bool { b, _ := os.ReadFile(starts); return strings.Count(string(b), "\n") >= 3 })
			stop()
		})
	}
}

func TestBackOff(t *testing.T) {
	var s supervisor
	wait := time.Duration(0)
	for _, want := range []time.Duration{50, 100, 200, 400, 800, 1600, 3200, 5000, 5000} {
		if wait = s.backOff(wait, 10*time.Millisecond); wait != want*time.Millisecond {
			t.Errorf("got %v, want %v ms", wait, int(want))
		}
	}
	if wait = s.backOff(wait, time.Minute); wait != 0 {
		t.Errorf("after a steady run: %v", wait)
	}
}

// supervisorProcess starts a supervisor of a child in a process of its own and returns it with the pid of the child.
func supervisorProcess(t *testing.T) (supervisor *harness.Process, child int) {
	t.Helper()
	address := harness.FreeAddress(t)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), roleVariable+"=supervisor", addressVariable+"="+address)
	supervisor = harness.Start(t, cmd)
	harness.Eventually(t, "the child answers", func() bool {
		if harness.Listens(address) {
			child = childPID(t, address)
		}
		return child != 0
	})
	return supervisor, child
}

func TestTheChildDiesWithItsSupervisor(t *testing.T) {
	supervisor, child := supervisorProcess(t)
	_ = supervisor.Stop(syscall.SIGKILL) // Kill would end the child too
	harness.Eventually(t, "the child is gone", func() bool { return !dev.Alive(child) })
}

// How a member stops depends on the signal: SIGINT does not wait for its clients.
func TestSignalsReachTheChildAsTheyCame(t *testing.T) {
	for sig, want := range map[syscall.Signal]int{syscall.SIGTERM: 0, syscall.SIGINT: interruptedCode} {
		supervisor, _ := supervisorProcess(t)
		got := 0
		if exit, failed := errors.AsType[*exec.ExitError](supervisor.Stop(sig)); failed {
			got = exit.ExitCode()
		}
		if got != want {
			t.Errorf("%v: the supervisor ended with %d, want %d", sig, got, want)
		}
	}
}
