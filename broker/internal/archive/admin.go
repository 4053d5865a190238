package archive

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog"
)

// broker.TierAdmin documents the methods in this file, and those in verify.go, loss.go and sizes.go.

// ErrRefused means that a request does not fit the archive, such as skipping an intact object. Nothing has changed.
var ErrRefused = errors.New("the request does not fit the archive")

// refusal is an ErrRefused with a text of its own.
type refusal string

func (r refusal) Error() string { return string(r) }
func (refusal) Unwrap() error   { return ErrRefused }

func refusef(format string, args ...any) error { return refusal(fmt.Sprintf(format, args...)) }

const errNoTier = refusal("the broker group has no archive")

// open returns the archive if this member's store has it. Without this check, a changed bucket would look like an
// archive whose objects are all lost.
func (a *Archiver) open(ctx context.Context) (*state.Archive, error) {
	archive := a.State.Archive()
	switch {
	case archive == nil:
		return nil, errNoTier
	case a.Store == nil:
		return nil, errNotConfigured
	}
	return archive, a.findArchive(ctx, archive.Tier)
}

// Skip gives up the messages in a damaged or missing object.
func (a *Archiver) Skip(ctx context.Context, name string) error {
	d, iv, _, err := a.confirmDamage(ctx, name)
	if err != nil {
		return err
	}
	if err := a.replacing.enter(ctx); err != nil {
		return err
	}
	defer a.replacing.leave()
	if !d.isNeeded(a.State.Archive()) { // the check took time
		return errStale
	}
	u, o := d.upload, d.object
	command := state.AppendSkipObject(nil, u.Boundary, o)
	if o == index {
		var classes []state.ClassRef
		for _, class := range iv.Classes {
			classes = append(classes, state.ClassRef{Boundary: u.Boundary, Class: class.ID})
		}
		command = state.AppendDropObjects(nil, classes)
	}
	if err := a.propose(ctx, command); err != nil {
		return err
	}
	a.Logger.Warn("archived object skipped; its messages are lost", "object", name)
	a.damageNoted.Ring() // the skip has cleared the mark, but the interval may have more damage
	a.sweepNow.Ring()
	return nil
}

func (a *Archiver) openAsLeader(ctx context.Context) (*state.Archive, error) {
	if !a.Node.LeaseValid() {
		return nil, raftlog.ErrNotLeader
	}
	return a.open(ctx)
}

// TakeOver makes a fenced or read-only broker group the owner of its archive.
func (a *Archiver) TakeOver(ctx context.Context) error {
	archive, err := a.openAsLeader(ctx)
	if err != nil {
		return err
	}
	last, err := tier.LastOwner(ctx, a.Store, archive.Name)
	if err != nil || (last == archive.Owner && archive.OwnedBy(a.Node.Lineage())) {
		return err
	}
	return a.claim(ctx, archive.Name, max(last, archive.Owner))
}

// Discard gives up the named archive. It does not need the store.
func (a *Archiver) Discard(ctx context.Context, name string) error {
	switch archive := a.State.Archive(); {
	case !a.Node.LeaseValid():
		return raftlog.ErrNotLeader
	case archive == nil:
		return errNoTier
	case string(archive.Name) != name:
		return refusef("the archive of the broker group is %s, not %s", archive.Name, name)
	}
	if err := a.propose(ctx, state.AppendRemoveTier(nil, tier.Archive(name))); err != nil {
		return err
	}
	a.Logger.Warn("archive discarded; its objects stay in the store", "archive", name)
	return nil
}
