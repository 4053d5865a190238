package dev

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/osproc"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/wait"
)

// Kill sends sig to id and returns its pid. It waits for the end that KILL, TERM and INT bring.
func (d *Cluster) Kill(ctx context.Context, id string, sig syscall.Signal) (pid int, err error) {
	if err := osproc.CheckSignal(sig); err != nil {
		return 0, err
	}
	pid = d.PID(id)
	graceful := sig == syscall.SIGTERM || sig == syscall.SIGINT
	signalled := d.signal(id, sig, graceful)
	if len(signalled) == 0 {
		return 0, d.deadError(id)
	}
	if sig == syscall.SIGKILL || graceful {
		ctx, cancel := context.WithTimeout(ctx, d.Config.Linger+stopWait)
		defer cancel()
		if err := d.waitGone(ctx, id, signalled); err != nil {
			return pid, fmt.Errorf("%s did not exit; last lines of its log:\n%s", id, d.LogTail(id))
		}
	}
	return pid, nil
}

// Crash kills the child of a supervisor and returns its pid. Between two children it waits for the next one.
func (d *Directory) Crash(ctx context.Context, id string) (pid int, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := wait.Until(ctx, func() bool { pid = d.PID(id); return pid != 0 && pid != d.Parent(id) }); err != nil {
		return 0, d.deadError(id)
	}
	if err := osproc.Signal(pid, syscall.SIGKILL); err != nil {
		return 0, fmt.Errorf("crash %s (pid %d): %w", id, pid, err)
	}
	return pid, nil
}

func (d *Directory) deadError(id string) error {
	return fmt.Errorf("%s is not running; start it with: raftmq dev start %s --dir %s", id, id, shell.Quote(d.Dir))
}
