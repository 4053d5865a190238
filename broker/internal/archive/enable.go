package archive

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

// While the tier is off, each member that has a store probes it and writes a marker object. The leader deletes the
// markers, and turns the tier on when it finds them all again. That proves that every member reaches the same bucket
// and prefix, and did so recently.

// startsPerCommand keeps a putArchiveStarts command below 32 KiB.
const startsPerCommand = 2000

func markerName(member raftlog.ServerID) string {
	sum := sha256.Sum256([]byte(member))
	return fmt.Sprintf("_members/%x", sum[:16])
}

// Run checks on every member that it reaches the archive, or could reach one. It ends with ctx.
func (a *Archiver) Run(ctx context.Context) {
	if a.Store == nil {
		if archive := a.State.Archive(); archive != nil {
			a.Logger.Error("this member cannot read archived messages, and as the leader would neither archive nor remove log",
				"archive", archive.Name, "error", errNotConfigured)
		}
		return
	}
	var watch sync.WaitGroup
	defer watch.Wait()
	watch.Go(func() { a.watchAccess(ctx) })
	var found tier.Archive // in this member's store
	for since := time.Now(); wait.Sleep(ctx, retryPause(since)); {
		switch archive := a.State.Archive(); {
		case archive == nil && a.State.FeatureLevel() >= state.LevelArchive:
			if found != "" {
				found, since = "", time.Now()
			}
			a.problems.note(ctx, reaching, a.writeMarker(ctx))
		case archive != nil && archive.Name != found:
			err := a.findArchive(ctx, archive.Tier)
			a.problems.note(ctx, reaching, err)
			if err == nil {
				found = archive.Name
			}
		}
	}
}

// findArchive returns nil if this member's store has the archive, whoever owns it.
func (a *Archiver) findArchive(ctx context.Context, t state.Tier) error {
	if err := a.checkOwner(ctx, t); !errors.Is(err, tier.ErrFenced) {
		return err
	}
	return nil
}

func (a *Archiver) writeMarker(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	name := markerName(a.Node.ID())
	if _, err := a.Store.Get(ctx, name, 0, objectstore.ToEnd); !errors.Is(err, objectstore.ErrNotFound) {
		return err
	}
	if err := objectstore.Probe(ctx, a.Store, name); err != nil {
		return err
	}
	return a.Store.Put(ctx, name, []byte(a.Node.ID()))
}

// enable turns the tier on if the broker group is ready for it.
func (u *uploader) enable(ctx context.Context) error {
	if u.State.FeatureLevel() < state.LevelArchive {
		return fmt.Errorf("%w: the leader has not yet heard from every member that it runs release 0.6 or later", errNotYet)
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	members := u.Node.Status().Members
	if u.newName == "" {
		if err := u.deleteMarkers(ctx, members); err != nil {
			return err
		}
		u.newName = tier.Archive(u.Settings.Config().Name + "/" + strings.ToLower(rand.Text()[:16]))
	}
	if err := u.findMarkers(ctx, members); err != nil {
		return err
	}

	t := state.Tier{Name: u.newName, Owner: 1, Lineage: u.Node.Lineage()}
	if err := tier.Create(ctx, u.Store, t.Name, t.Lineage); err != nil {
		return err
	}

	from := u.State.Retained()
	if err := u.checkLogBegins(from); err != nil {
		return err
	}
	for starts := range slices.Chunk(u.State.QueueStarts(), startsPerCommand) {
		if err := u.propose(ctx, state.AppendPutArchiveStarts(nil, from, starts)); err != nil {
			return err
		}
	}
	if err := u.propose(ctx, state.AppendPutTier(nil, t, from)); err != nil {
		return err
	}

	u.newName = ""
	u.unsealed.Store(true) // a backup needs a snapshot that knows the archive
	u.Logger.Info("tier turned on", "archive", t.Name, "index", uint64(from))
	_ = u.deleteMarkers(ctx, members) // one that stays does no harm
	return nil
}

func (u *uploader) deleteMarkers(ctx context.Context, members []raftlog.Member) error {
	for _, m := range members {
		if err := u.Store.Delete(ctx, markerName(m.ID)); err != nil {
			return err
		}
	}
	return nil
}

func (u *uploader) findMarkers(ctx context.Context, members []raftlog.Member) error {
	var missing []string
	for _, m := range members {
		if _, err := u.Store.Get(ctx, markerName(m.ID), 0, objectstore.ToEnd); errors.Is(err, objectstore.ErrNotFound) {
			missing = append(missing, m.ID.Name())
		} else if err != nil {
			return err
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("%w: waiting for %s to reach the same bucket and prefix as the leader", errNotYet, strings.Join(missing, ", "))
	}
	return nil
}

// claim makes this history of the broker group the owner of the archive, with a number above after. That fences the
// history that has owned it so far.
func (a *Archiver) claim(ctx context.Context, name tier.Archive, after uint32) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	t := state.Tier{Name: name, Lineage: a.Node.Lineage()}
	var err error
	if t.Owner, err = tier.Claim(ctx, a.Store, name, after, t.Lineage); err != nil {
		return err
	}
	if err := a.propose(ctx, state.AppendPutTier(nil, t, 0)); err != nil {
		return err
	}
	a.Logger.Info("archive claimed", "archive", name, "owner", t.Owner)
	a.unsealed.Store(true) // the new owner's backup needs a snapshot
	a.sweepNow.Ring()
	return nil
}
