package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// The pause before a failed member starts again doubles from restartPauseMin to restartPauseMax. It is reset once the
// member has run for restartPauseMax.
const (
	restartPauseMin = time.Second
	restartPauseMax = 30 * time.Second
)

// serve runs a member and its leader balancing until ctx ends. A member that moves away stops earlier.
func (ms *members) serve(ctx context.Context, m *member) error {
	running, cancel := context.WithCancel(ctx)
	defer context.AfterFunc(m.removed, cancel)()
	var balancing sync.WaitGroup
	balancing.Go(func() { _ = (&preference{member: m, logger: ms.process.logger}).run(running) }) // it never fails
	err := ms.run(running, m, m.runInstance)
	cancel()
	balancing.Wait()
	close(m.stopped)
	if m.removed.Err() == nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// run runs a member until ctx ends. A failure stops only that member, which starts again after a pause or a reload. A
// quarantined member waits for the reload, because its files do not heal. If no other member is left, run returns the
// error, which ends the process. runInstance is m.runInstance.
func (ms *members) run(ctx context.Context, m *member, runInstance func(ctx context.Context, first bool) error) error {
	var pause time.Duration
	var cause error // the last failure other than a locked directory
	for first := true; ; first = false {
		began := time.Now()
		err := runInstance(ctx, first)
		runsInOtherProcess := first && errors.Is(err, vfs.ErrLocked)
		if err == nil || ctx.Err() != nil || runsInOtherProcess {
			return ms.advise(m, err)
		}

		if errors.Is(err, vfs.ErrLocked) { // an instance that hangs in a storage call keeps the lock, which keeps the next one away from its files
			err = fmt.Errorf("%v; it cannot restart while its directory is locked, as it is until a hung storage call returns", cause)
		} else {
			cause = err
		}
		if last := ms.fail(m, err); last != nil {
			return last
		}

		if time.Since(began) >= restartPauseMax {
			pause = 0
		}
		pause = min(max(2*pause, restartPauseMin), restartPauseMax)
		var due <-chan time.Time
		logger := m.process.logger.With("brokerName", m.group.Name, "error", ms.advise(m, err))
		if errors.Is(err, raftlog.ErrQuarantined) {
			logger.Error("a member is quarantined; the node continues with its other broker groups")
		} else {
			logger.Error("a member has failed and will be restarted; the node continues with its other broker groups", "in", pause)
			due = time.After(pause)
		}

		if !m.awaitRestart(ctx, due) {
			return nil
		}
		for ms.leaving.Load() { // it would enter the routes and accept leadership just before the process ends
			if !m.awaitRestart(ctx, nil) {
				return nil
			}
		}
	}
}

// runInstance runs one broker to its end. The first one was opened with the process.
func (m *member) runInstance(ctx context.Context, first bool) error {
	if !first {
		if err := m.open(); err != nil {
			return err
		}
	}
	in, failure := m.current()
	if in == nil {
		return failure
	}
	if resume, err := m.runUntilPaused(ctx, in); !resume {
		return err
	}
	return m.runInstance(ctx, false)
}

// fail records the failure of m, unless all other members have failed too. Then it returns the error with which the
// process ends. Its exit code tells supervisors to give up only if every member is quarantined. Once commands place the
// members, a node never ends so, because it must report the failure and can get other members.
func (ms *members) fail(m *member, err error) error {
	ms.failing.Lock()
	defer ms.failing.Unlock()
	if !isSeeded(ms.process.current().Layout()) {
		m.setFailure(err)
		return nil
	}
	all, quarantined := []error{ms.advise(m, err)}, errors.Is(err, raftlog.ErrQuarantined)
	for _, other := range ms.list() {
		if other == m {
			continue
		}
		_, failure := other.current()
		if failure == nil {
			m.setFailure(err)
			return nil
		}
		all = append(all, fmt.Errorf("broker %s: %w", other.group.Name, ms.advise(other, failure)))
		quarantined = quarantined && errors.Is(failure, raftlog.ErrQuarantined)
	}
	if quarantined {
		return errors.Join(all...)
	}
	return &invocation.ExitError{Code: invocation.ExitFailed, Err: errors.Join(all...)}
}

// advise adds to the error of a quarantined member what to do next.
func (ms *members) advise(m *member, err error) error {
	if !errors.Is(err, raftlog.ErrQuarantined) {
		return err
	}
	g := m.currentGroup()
	if errors.Is(err, raftlog.ErrSuperseded) {
		return fmt.Errorf("%w\nits data is unchanged; set that aside and join the others with: %s", err,
			ms.process.howToRun(cmp.Or(ms.rejoin, "raftmq raft rejoin")+" --group "+g.Name))
	}
	if ms.rejoin == "" || len(g.Peers) < 2 {
		return fmt.Errorf("%w\nnothing was changed in %s, and this broker group has no other member to restore from: restore a backup, or move the directory away to start empty", err, ms.process.config.MemberDir(ms.node, g.Name))
	}
	next := ms.rejoin
	if len(ms.list()) > 1 {
		next += " --group " + g.Name
	}
	return fmt.Errorf("%w\nnothing was changed on disk; next step, while the other members serve: %s", err, ms.process.howToRun(next))
}

// awaitRestart waits until due, a reload or the end of a pause, and reports false if ctx ends first. Meanwhile it
// closes the connections to inherited ports: a supervisor keeps those open, so clients would otherwise wait for their
// timeouts instead of trying another member.
func (m *member) awaitRestart(ctx context.Context, due <-chan time.Time) bool {
	var closing sync.WaitGroup
	defer closing.Wait()
	for _, at := range m.ports() {
		if !m.process.ports.isInherited(at.name) || m.process.floatingAddresses.owns(at.name) {
			continue
		}
		if ln, err := m.process.ports.listen(at.name, at.address); err == nil { // the restart reports an error
			defer ln.Close()
			closing.Go(func() { closeConnections(ln) })
		}
	}
	select {
	case <-ctx.Done():
		return false
	case <-due:
	case <-m.restart:
	case asked := <-m.pauses:
		return asked.grant(ctx)
	}
	return true
}

// closeConnections closes every connection to ln, until ln is closed.
func closeConnections(ln net.Listener) {
	for {
		switch conn, err := ln.Accept(); {
		case err == nil:
			conn.Close()
		case errors.Is(err, net.ErrClosed):
			return
		default:
			time.Sleep(backOffFirst) // for example, no descriptor is free
		}
	}
}
