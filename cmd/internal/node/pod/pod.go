package pod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/wait"
)

// Variable is set in the containers of the Helm chart.
const Variable = "NODE_POD"

// Is reports whether a process with this environment runs in a pod.
func Is(environ []string) bool { return invocation.EnvValue(environ, Variable) != "" }

const (
	// PollInterval is how often commands and the supervisor look at a Switch.
	PollInterval = 500 * time.Millisecond
	// acceptTimeout covers the supervisor's longest pause between two starts of a failing broker.
	acceptTimeout = 15 * time.Second
)

const (
	requested   = ".stop"
	stopping    = ".stopping"
	stopped     = ".stopped"
	quarantined = ".quarantined"
)

// ErrNoSupervisor means that nothing has accepted a request to stop, which was therefore withdrawn.
var ErrNoSupervisor = errors.New("the node does not run here with --supervise and the variable " + Variable +
	"; on a machine, use systemctl stop or docker stop")

// Switch says whether the broker of a node is to run.
type Switch struct{ dir string }

// SwitchOf returns the switch of the node that has this directory.
func SwitchOf(nodeDir string) *Switch { return &Switch{nodeDir} }

// IsOff reports whether the broker has ended, and waits for Start.
func (s *Switch) IsOff() bool { return s.is(stopped) || s.is(quarantined) }

// Stop asks the supervisor to stop the broker, and waits until that has ended.
func (s *Switch) Stop(ctx context.Context) error {
	if err := s.create(requested); err != nil {
		return err
	}
	for start := time.Now(); s.is(requested) || s.is(stopping); {
		goesOn := wait.Sleep(ctx, PollInterval)
		isLate := !goesOn || time.Since(start) >= acceptTimeout
		if isLate && os.Remove(s.dir+requested) == nil {
			return ErrNoSupervisor
		}
		if !goesOn {
			return fmt.Errorf("the broker is still stopping: %w", context.Cause(ctx))
		}
	}
	return nil
}

// Start lets the supervisor start the broker, and does not wait for that.
func (s *Switch) Start() error {
	if s.is(requested) || s.is(stopping) {
		return errors.New("the broker is still stopping; raftmq node stop waits for that")
	}
	return errors.Join(s.remove(stopped), s.remove(quarantined))
}

// AcceptStop reports whether a command has asked for a stop, which it can then no longer withdraw.
func (s *Switch) AcceptStop() bool { return s.move(requested, stopping) == nil || s.is(stopping) }

// ConfirmStop completes a stop, if a command has asked for one. Call it while no broker runs.
func (s *Switch) ConfirmStop() error {
	if !s.AcceptStop() {
		return nil
	}
	return s.move(stopping, stopped)
}

// Quarantine notes that the broker has ended because all its members are quarantined.
func (s *Switch) Quarantine() error { return s.create(quarantined) }

// ForgetQuarantine lets a new container try again, since it may have another program or configuration.
func (s *Switch) ForgetQuarantine() error {
	if !s.is(quarantined) {
		return nil
	}
	return s.remove(quarantined)
}

func (s *Switch) is(state string) bool {
	_, err := os.Stat(s.dir + state)
	return err == nil
}

func (s *Switch) create(state string) error  { return os.WriteFile(s.dir+state, nil, 0o644) }
func (s *Switch) move(from, to string) error { return os.Rename(s.dir+from, s.dir+to) }

func (s *Switch) remove(state string) error {
	if err := os.Remove(s.dir + state); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
