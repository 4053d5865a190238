package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	// accessTimeout bounds the few small requests that show whether a member can use the store.
	accessTimeout = 5 * time.Second
	// accessInterval is how often a follower checks that it can use the store. The leader finds out through its uploads.
	accessInterval = time.Minute
)

// checkAccess returns nil if this member can find the archive. If thorough, it must also be able to list, write and
// delete, unless the broker group does not own the archive.
func (a *Archiver) checkAccess(ctx context.Context, thorough bool) error {
	archive := a.State.Archive()
	switch {
	case archive == nil:
		return nil
	case a.Store == nil:
		return errNotConfigured
	}
	ctx, cancel := context.WithTimeout(ctx, accessTimeout)
	defer cancel()
	switch err := a.checkOwner(ctx, archive.Tier); {
	case errors.Is(err, tier.ErrFenced):
		return nil
	case err != nil || !thorough || !archive.OwnedBy(a.Node.Lineage()):
		return err
	}
	if _, err := tier.LastOwner(ctx, a.Store, archive.Name); err != nil {
		return err
	}
	if err := a.Store.Put(ctx, markerName(a.Node.ID()), []byte(a.Node.ID())); err != nil {
		return err
	}
	return a.Store.Delete(ctx, markerName(a.Node.ID()))
}

// NoteReadFailure makes the status show that the store has not returned an object, until it does. It does not block.
func (a *Archiver) NoteReadFailure(object string, err error) {
	if !errors.Is(err, context.Canceled) {
		a.unread.Store(&object)
		a.problems.note(context.Background(), reading, fmt.Errorf("archived messages cannot be read: %v", err))
	}
}

// NoteBackup makes the status show the result of a round of the continuous backup.
func (a *Archiver) NoteBackup(ctx context.Context, err error) { a.problems.note(ctx, backingUp, err) }

// watchAccess keeps the problems current that no other work of this member would find or clear, until ctx ends.
func (a *Archiver) watchAccess(ctx context.Context) {
	var seen *string // a.unread at the last tick; while reads keep failing, the store needs no further request
	for checked := time.Now(); wait.Sleep(ctx, wait.UntilTick(time.Now(), checkInterval)); {
		if object := a.unread.Load(); object != seen {
			seen = object
		} else if object != nil && a.problems.get(reading).err != nil && a.answersAbout(ctx, *object) {
			a.problems.note(ctx, reading, nil)
		}
		p, pause := a.problems.get(checking), time.Since(checked)
		retryIsDue := p.err != nil && pause >= retryPause(p.since)
		if retryIsDue || (a.LeaderTerm() == 0 && pause >= accessInterval) {
			a.problems.note(ctx, checking, a.checkAccess(ctx, p.err != nil))
			checked = time.Now()
		}
	}
}

// answersAbout reports whether a read of an object no longer meets an outage, or is no longer needed.
func (a *Archiver) answersAbout(ctx context.Context, object string) bool {
	if _, needed := locate(a.State.Archive(), object); !needed {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, accessTimeout)
	defer cancel()
	_, err := a.Store.Get(ctx, object, 0, 1)
	return objectstore.Exists(err) || errors.Is(err, objectstore.ErrNotFound)
}
