package process

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/pod"
	"github.com/raftmq/raftmq/cmd/internal/osproc"
)

const (
	// steadyAfter is how long a child must have lived for its death to be a crash that a new start may cure at once.
	steadyAfter  = time.Second
	backOffFirst = 50 * time.Millisecond
	backOffMax   = 5 * time.Second
	// holdMax is the longest pause between two children in which clients are kept waiting. In a longer one they are refused, and go elsewhere.
	holdMax = time.Second
)

// port is a listening socket that a supervisor holds for its child.
type port struct{ name, address string }

// supervisor restarts a child process and keeps its sockets open meanwhile, so that a crash refuses no connection: the kernel keeps
// them until the next child accepts.
type supervisor struct {
	env  invocation.Environment
	args []string // of the child, without the program
	// ports are those of the next child, by the configuration of that moment.
	ports  func() []port
	logger hclog.Logger
	// stopTime is how long a child may take to stop before it is killed.
	stopTime time.Duration
	// steadyTime replaces steadyAfter if it is not 0.
	steadyTime time.Duration
	// power is nil outside a pod.
	power *pod.Switch
	// adminAddress is where the probes of the pod arrive.
	adminAddress func() string

	held []held
}

// held is an open port.
type held struct {
	port
	socket *os.File
}

// supervise holds the ports and runs children until one ends cleanly or in a way that a restart cannot cure, or this process is told to stop
// by SIGINT, SIGTERM or the end of ctx, which counts as SIGTERM; signals are passed on, and the child is waited for. The calling goroutine stays on its thread: the kernel kills the child when that thread ends.
func supervise(ctx context.Context, s supervisor) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	slackTimers()
	defer s.letGo()
	if err := s.hold(); err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	signals := make(chan os.Signal, 8)
	stopSignals := osproc.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
	defer stopSignals()
	var wait time.Duration
	for {
		if told, err := s.waitWhileOff(ctx, signals); told || err != nil {
			return err
		}
		started := time.Now()
		told, err := s.next(ctx, program, signals)
		if !told && s.staysOff(err) {
			continue
		}
		if told || final(err) {
			return childError(err)
		}
		wait = s.backOff(wait, time.Since(started))
		s.logger.Warn("the broker exited; restarting it", "reason", err, "after", time.Since(started).Round(time.Millisecond), "in", wait)
		if wait > holdMax {
			s.letGo()
		}
		if toldWithin(ctx, wait, signals) {
			return nil
		}
	}
}

// toldWithin waits before the next start and reports whether this process was told to stop meanwhile. A child that starts reads its
// configuration anyway, so that SIGHUP means nothing.
func toldWithin(ctx context.Context, wait time.Duration, signals <-chan os.Signal) bool {
	over := time.After(wait)
	for {
		select {
		case <-ctx.Done():
			return true
		case sig := <-signals:
			if sig != syscall.SIGHUP {
				return true
			}
		case <-over:
			return false
		}
	}
}

// backOff is the pause before the next start: none after a child that had been steady, else doubling.
func (s *supervisor) backOff(last, lived time.Duration) time.Duration {
	if lived >= cmp.Or(s.steadyTime, steadyAfter) {
		return 0
	}
	return min(max(2*last, backOffFirst), backOffMax)
}

// hold opens the ports of the next child, as far as they are not open, and closes those that it does not use.
func (s *supervisor) hold() error {
	wanted := s.ports()
	open := map[port]*os.File{}
	for _, h := range s.held {
		if slices.Contains(wanted, h.port) {
			open[h.port] = h.socket
		} else {
			h.socket.Close()
		}
	}
	s.held = nil
	var failed error
	for _, p := range wanted {
		f, err := open[p], error(nil)
		if f == nil {
			f, err = openSocket(p)
		}
		if err != nil {
			failed = err
			continue
		}
		s.held = append(s.held, held{p, f})
	}
	return failed
}

// letGo closes all ports: who dials them is refused.
func (s *supervisor) letGo() {
	for _, h := range s.held {
		h.socket.Close()
	}
	s.held = nil
}

// openSocket listens on a port and returns the socket as a file to hand down.
func openSocket(p port) (*os.File, error) {
	ln, err := openPort(p.name, p.address)
	if err != nil {
		return nil, err
	}
	defer ln.Close() // the file keeps the socket open
	return ln.(*net.TCPListener).File()
}

// next runs one child to its end, on the ports that the configuration names now.
func (s *supervisor) next(ctx context.Context, program string, signals <-chan os.Signal) (told bool, err error) {
	if err := s.hold(); err != nil {
		return false, err
	}
	return s.runChild(ctx, program, signals)
}

// runChild runs one child to its end. It returns whether the child was told to end, and what ended it, nil for exit code 0.
func (s *supervisor) runChild(ctx context.Context, program string, signals <-chan os.Signal) (told bool, err error) {
	cmd := exec.Command(program, s.args...)
	cmd.Args[0] = "raftmq" // the program may have the name of one of RocketMQ's scripts, which would be read as a command
	names := make([]string, len(s.held))
	for i, h := range s.held {
		names[i] = h.name
		cmd.ExtraFiles = append(cmd.ExtraFiles, h.socket)
	}
	cmd.Env = withoutListenFDs(s.env.Environ)
	if len(names) > 0 {
		cmd.Env = append(cmd.Env, "LISTEN_FDS="+strconv.Itoa(len(names)), "LISTEN_FDNAMES="+strings.Join(names, ":"))
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.env.Stdin, s.env.Stdout, s.env.Stderr
	cmd.SysProcAttr = diesWithParent()
	if err := cmd.Start(); err != nil {
		return ctx.Err() != nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	return s.watch(ctx, cmd.Process, ended, signals)
}

// watch passes signals on until the child ends. A child that was told to end and does not is killed.
func (s *supervisor) watch(ctx context.Context, child *os.Process, ended <-chan error, signals <-chan os.Signal) (told bool, err error) {
	over := ctx.Done()
	var late, poll <-chan time.Time
	if s.power != nil {
		poll = time.Tick(pod.PollInterval)
	}
	for {
		sig := os.Signal(syscall.SIGTERM)
		select {
		case err := <-ended:
			return told, err
		case <-late:
			child.Kill()
			return told, <-ended
		case <-poll:
			if late == nil && s.power.AcceptStop() {
				osproc.SignalChild(child, syscall.SIGTERM)
				late = time.After(s.stopTime)
			}
			continue
		case <-over:
			over = nil
		case sig = <-signals:
		}
		osproc.SignalChild(child, sig)
		if sig != syscall.SIGHUP && !told {
			notifierOf(s.env.Environ).stopping()
			told, late = true, time.After(s.stopTime)
		}
	}
}

// final reports whether a restart cannot help: a clean end, a wrong command line or configuration, a quarantined member.
func final(err error) bool {
	if err == nil {
		return true
	}
	var exit *exec.ExitError
	return errors.As(err, &exit) && (exit.ExitCode() == invocation.ExitUsage || exit.ExitCode() == invocation.ExitQuarantined)
}

// childError passes the child's exit code on; the child has said why.
func childError(err error) error {
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return &invocation.ExitError{Code: max(exit.ExitCode(), invocation.ExitFailed)}
	}
	return err
}

func withoutListenFDs(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(entry string) bool { return strings.HasPrefix(entry, "LISTEN_") })
}
