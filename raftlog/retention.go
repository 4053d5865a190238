package raftlog

import (
	"context"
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

	lacking offset.Index // the log would begin here, and waits for the image; of the loop alone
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

func (r *retention) want() offset.Index {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wanted
}

// run does what was asked for until ctx ends.
func (r *retention) run(ctx context.Context) {
	tick := wait.NewTicker(retainRetry)
	defer tick.Stop()
	for {
		select {
		case <-r.wake:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if err := r.retain(); err != nil {
			r.fail(err)
			return
		}
	}
}

func (r *retention) retain() error {
	log, images, wanted := r.store.log, r.store.images, r.want()
	urgent := r.space.urgentCut()
	if max(wanted, urgent) <= log.FirstIndex() || !r.store.installing.TryLock() {
		return nil
	}
	defer r.store.installing.Unlock()
	from := wanted
	if ok, _ := log.HasSpace(); ok { // a member that catches up must not fill the disk
		from = r.pins.floor(wanted, r.matchOf)
	}
	if urgent > log.FirstIndex() { // it may lack the room to store or checkpoint the entry that removed this log
		r.space.opts.Space.Trim(urgent)
		from = urgent
	}
	if from <= log.FirstIndex() {
		return nil
	}
	if !slices.Contains(images.list(), from) {
		if r.lacking != from {
			r.logger.Warn("retention postponed until a snapshot covers the log to be deleted", "index", from)
			r.lacking = from
			images.suspected()
		}
		return nil
	}
	// Images first: an image without its boundary in the log serves nobody, a log without an image in front only waits.
	if err := images.retain(from); vfs.IsFull(err) {
		r.logger.Warn("old snapshots not removed; retrying at the next retention run", "error", err) // some file systems have no room to remove a file when they are full
	} else if err != nil {
		return err
	}
	return log.Retain(from)
}
