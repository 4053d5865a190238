package raftlog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

const (
	watchInterval = 100 * time.Millisecond // while the log grows, or something is wrong; else it is commitlog.StallGap
	stallSuspends = time.Second            // a storage call older than this stops the member's Raft traffic
	stallFatal    = 30 * time.Second       // and one older than this stops the member
)

// watchdog looks at storage (design D12). Raft goes on heart-beating while the leader's disk hangs, so somebody else must make
// the others elect: the watchdog stops this member's Raft traffic in both directions. Nothing that it calls waits for the disk.
type watchdog struct {
	store interface {
		stalled() time.Duration // the age of the oldest storage call under way
		failure() error         // why the log takes nothing any more
	}
	installs func() bool // an image is being installed, which takes as long as it takes
	lease    *lease
	proposer *proposer
	suspend  func(on bool) // of the Raft traffic
	fail     func(error)
	notify   func(Notice)
	logger   hclog.Logger
	pulse    *wait.Pulse // touched when the log grows
	space    *spaceWatch

	resume func()    // the lease; nil while the member takes part. Owned by run.
	since  time.Time // when the call began that does not return
}

// run looks until ctx ends.
func (w *watchdog) run(ctx context.Context) {
	defer w.pulse.Stop()
	for {
		if w.look() {
			w.pulse.Touch()
		}
		w.pulse.Next()
		w.space.due.Ring()
		select {
		case <-w.pulse.C:
		case <-ctx.Done():
			if w.resume != nil {
				w.resume()
			}
			return
		}
	}
}

// look reports whether it has to look again soon.
func (w *watchdog) look() (soon bool) {
	stalled := w.store.stalled()
	err := w.store.failure()
	switch {
	case errors.Is(err, commitlog.ErrFailed):
		// A flush behind the appends (async mode) failed: nobody was waiting for it (design D11).
		w.fail(fmt.Errorf("FATAL the log failed: %w", err))
	case stalled > stallFatal:
		w.fail(fmt.Errorf("FATAL a storage call has been running for %v", stalled.Round(time.Second)))
	case stalled > stallSuspends && w.resume == nil && !w.installs():
		w.leave(stalled)
	case stalled < stallSuspends && w.resume != nil:
		w.comeBack()
	}
	alone := w.resume == nil && w.lease.extend()
	return stalled > 0 || w.resume != nil || alone || w.space.last.Load().Full
}

// leave cuts this member off from its group.
func (w *watchdog) leave(stalled time.Duration) {
	w.logger.Error("storage stalled; suspending Raft participation", "since", stalled)
	w.resume = w.lease.suspend()
	w.suspend(true)
	w.proposer.stall(true)
	w.since = time.Now().Add(-stalled)
	w.notify(Notice{Kind: NoticeDiskStalls, Took: stalled})
}

func (w *watchdog) comeBack() {
	w.logger.Warn("storage responds again; resuming Raft participation")
	w.suspend(false)
	w.proposer.stall(false)
	w.resume()
	w.resume = nil
	w.notify(Notice{Kind: NoticeDiskAnswers, Took: time.Since(w.since)})
}
