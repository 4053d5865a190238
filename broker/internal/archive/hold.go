package archive

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/retention"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

const (
	// listingWait is how long retention waits for a listing. The result of a slower one serves a later round.
	listingWait = 500 * time.Millisecond
	// listingLife is for how long the result of a listing counts.
	listingLife = 5 * time.Second
	// listingPatience is how long an unresponsive object store may hold back retention when the disk is short of space.
	listingPatience = 3 * time.Second
)

// LogHold keeps the last local copy of an interval until a listing has shown its objects (invariant 5).
//
// Known damage holds the log however full the disk is, like log that was never archived. A store that does not answer
// is no sign of damage, and holds the log only while the disk has space.
type LogHold struct {
	archiver *Archiver
	requests chan *listing // to Lead, one at a time

	// Owned by the goroutine of retention.
	last       *listing
	unanswered time.Time // since when no listing has succeeded; zero if the last one has
}

// listing is one look at the objects of the intervals up to a snapshot point.
type listing struct {
	archive *state.Archive
	through offset.Index
	suspect atomic.Bool // the store has answered, with a sign of damage that is being examined

	done  chan struct{} // closed once the rest is set
	ended time.Time
	err   error
}

// NewLogHold returns the hold of an archiver, which need not have a store.
func NewLogHold(a *Archiver) *LogHold { return &LogHold{archiver: a, requests: make(chan *listing)} }

// Oldest implements retention.Hold. Without an archive there is nothing to hold.
func (h *LogHold) Oldest() (offset.Physical, error) { return 0, nil }

// PermitRemoval implements retention.Evicter.
func (h *LogHold) PermitRemoval(ctx context.Context, limits retention.Limits, v retention.LogView, due bool) bool {
	if !due {
		return false
	}
	a := h.archiver
	archive := a.State.Archive()
	end, _ := v.OldestInterval()
	loses := func(all []*state.ArchivedInterval) bool { return len(all) > 0 && all[0].Upload.Boundary <= end.Index }
	if !loses(intervalsInLog(&a.Deps, archive)) {
		return true
	}
	if loses(awaitingRepair(a)) {
		return false
	}
	_, diskShort := limits.IgnoringHolds(v)
	urgent := (diskShort || a.Node.Status().SendsRefused != "") && !h.unanswered.IsZero() && time.Since(h.unanswered) >= listingPatience
	err := h.list(ctx, archive, end.Index)
	if loses(awaitingRepair(a)) || (h.last != nil && h.last.suspect.Load()) {
		return false
	}
	if err != nil && urgent {
		a.Logger.Warn("disk space is short: removing archived log although its objects cannot be listed", "index", uint64(end.Index), "error", err)
	}
	return err == nil || urgent
}

var errNoAnswer = errors.New("the store has not answered yet")

// list returns the result of a recent listing of the intervals up to a snapshot point, and starts one if need be.
func (h *LogHold) list(ctx context.Context, archive *state.Archive, through offset.Index) error {
	if h.unanswered.IsZero() {
		h.unanswered = time.Now()
	}
	l := h.last
	if l == nil || (l.isDone() && l.isOutdated(archive, through)) {
		l = &listing{archive: archive, through: through, done: make(chan struct{})}
		select {
		case h.requests <- l:
			h.last = l
		case <-ctx.Done():
			return ctx.Err()
		}
		select {
		case <-l.done:
		case <-time.After(listingWait):
		}
	}
	if !l.isDone() || l.through != through {
		return errNoAnswer
	}
	if l.err == nil {
		h.last, h.unanswered = nil, time.Time{}
	}
	return l.err
}

// isOutdated reports whether a finished listing is too old, or was made for another snapshot point or tier.
func (l *listing) isOutdated(archive *state.Archive, through offset.Index) bool {
	return l.through != through || l.archive.Tier != archive.Tier || time.Since(l.ended) > listingLife
}

func (l *listing) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// Lead implements rpc.LeaderTask. It makes the listings, so that a store that hangs does not stop retention.
func (h *LogHold) Lead(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case l := <-h.requests:
			l.err = h.noteMissing(ctx, l)
			l.ended = time.Now()
			close(l.done)
		}
	}
}

// noteMissing returns nil only if all objects are there.
func (h *LogHold) noteMissing(ctx context.Context, l *listing) error {
	a := h.archiver
	if a.Store == nil {
		return errNotConfigured
	}
	for _, iv := range intervalsInLog(&a.Deps, l.archive) {
		if iv.Upload.Boundary > l.through {
			break
		}
		found, sizesMatch, err := listInterval(ctx, a.Store, l.archive.Name, iv)
		l.suspect.Store(err == nil && !sizesMatch)
		if err == nil && len(found) == 0 && !sizesMatch {
			_, err = findDamaged(ctx, a.Store, l.archive.Name, iv, found)
		}
		if err != nil {
			return err
		}

		if len(found) == 0 {
			continue
		}
		if _, err := a.open(ctx); errors.Is(err, tier.ErrNoArchive) {
			return err
		}
		for name := range found {
			a.NoteDamage(name)
		}
		return errors.New("objects are damaged or missing")
	}
	return nil
}
