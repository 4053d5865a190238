package raftlog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
)

const retainRetry = time.Second // while something that was asked for is still pinned

// retention removes log and images below what the state machine asked for, off its goroutine (design D5, D13).
type retention struct {
	store   *storage
	space   *spaceWatch
	pins    pins
	matchOf func(ServerID) offset.Index // how far a member's log is known to reach
	fail    func(error)
	logger  hclog.Logger
	wake    wait.Bell

	mu     sync.Mutex
	wanted offset.Index
	waived offset.Index // the log may begin here without the snapshot

	// Of the loop alone.
	lacking offset.Index // the log would begin here, and waits for the image
	missed  offset.Index // the last result of spaceWatch.missedCut
	refused bool         // old snapshots could not be removed, and the log says so
}

func newRetention(store *storage, space *spaceWatch, matchOf func(ServerID) offset.Index, fail func(error), logger hclog.Logger) *retention {
	return &retention{store: store, space: space, matchOf: matchOf, fail: fail, logger: logger, wake: wait.NewBell()}
}

// ask asks for the removal of everything below from.
func (r *retention) ask(from offset.Index) {
	r.mu.Lock()
	r.wanted = max(r.wanted, from)
	r.mu.Unlock()
	r.wake.Ring()
}

// waive asks for the removal of everything below from at once, although this member lacks the snapshot there.
func (r *retention) waive(from offset.Index) {
	r.mu.Lock()
	r.waived = max(r.waived, from)
	r.mu.Unlock()
	r.wake.Ring()
}

func (r *retention) asked() (wanted, waived offset.Index) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wanted, r.waived
}

// want returns where the log is to begin.
func (r *retention) want() offset.Index {
	wanted, _ := r.asked()
	return max(wanted, r.space.missedCut())
}

// run does what was asked for until ctx ends.
func (r *retention) run(ctx context.Context) {
	tick := wait.NewTicker(retainRetry)
	defer tick.Stop()
	for {
		select {
		case <-r.wake:
		case <-r.space.removed:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if err := errors.Join(r.retain(), r.finishPostponed()); err != nil {
			r.fail(err)
			return
		}
		r.reportMissed()
	}
}

// reportMissed has imageRepair look for a snapshot that this member needs to get room. No entry asks for it if the
// member lacks the room to store that entry.
func (r *retention) reportMissed() {
	missed := r.space.missedCut()
	if missed != 0 && missed != r.missed {
		r.store.images.suspected()
	}
	r.missed = missed
}

func (r *retention) retain() error {
	log, images := r.store.log, r.store.images
	wanted, waived := r.asked()
	early := r.space.earlyCut()
	urgent := max(r.space.urgentCut(), waived)
	if max(wanted, early, urgent) <= log.FirstIndex() || !r.store.installing.TryLock() {
		return nil
	}
	defer r.store.installing.Unlock()
	if early > wanted {
		r.space.opts.Space.Trim(early)
		wanted = early
	}
	if r.space.isNearlyFull() { // a member that catches up can start again from a later snapshot
		r.pins.releaseMembers()
	}
	from := wanted
	if ok, _ := log.HasSpace(); ok { // a backup must not keep the disk full
		from = r.pins.floor(wanted, r.matchOf)
	}
	if urgent > log.FirstIndex() { // it may lack the room to store or checkpoint the entry that removed this log
		r.space.opts.Space.Trim(urgent)
		from = urgent
	}
	if from <= log.FirstIndex() {
		return nil
	}
	if from != waived && !slices.Contains(images.list(), from) {
		if r.lacking != from {
			r.logger.Warn("retention postponed until a snapshot covers the log to be deleted", "index", from)
			r.lacking = from
			images.suspected()
		}
		return nil
	}
	// The log first, so that no crash leaves it without the snapshot at which it begins.
	if err := log.Retain(from); err != nil {
		return err
	}
	return r.removeOldSnapshots()
}

// finishPostponed does what a full disk or a crash has left undone.
func (r *retention) finishPostponed() error {
	if err := r.store.history.save(); err != nil && !vfs.IsFull(err) {
		return err
	}
	return r.removeOldSnapshots()
}

// removeOldSnapshots removes the snapshots that lie before the log.
func (r *retention) removeOldSnapshots() error {
	images, first := r.store.images, r.store.log.FirstIndex()
	if all := images.list(); len(all) == 0 || all[0] >= first {
		return nil
	}
	err := images.retain(first)
	full := vfs.IsFull(err) // some file systems have no room to remove a file when they are full
	if full && !r.refused {
		r.logger.Warn("old snapshots not removed; retrying every second", "error", err)
	}
	if r.refused = full; full {
		return nil
	}
	return err
}
