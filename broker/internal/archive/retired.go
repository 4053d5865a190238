package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/internal/wait"
)

// With the default DeleteDelay, the catalog group looks for the archives of retired broker groups every hour.
const retiredRoundsPerDelay = 24

// expireRetired deletes the archives of retired broker groups, which have no leader to do that, until ctx ends.
func (a *Archiver) expireRetired(ctx context.Context) {
	pause := max(a.DeleteDelay/retiredRoundsPerDelay, checkInterval)
	for next := min(pause, time.Minute); a.Settings.Config().Name == a.CatalogGroup && wait.Sleep(ctx, next); next = pause {
		own := a.State.Archive()
		if own == nil || !own.OwnedBy(a.Node.Lineage()) || len(a.Settings.RetiredGroups()) == 0 {
			continue
		}
		round, cancel := context.WithTimeout(ctx, max(pause, stepTimeout)) // the next round continues
		if err := a.deleteRetired(round, own.Tier); err != nil && round.Err() == nil {
			a.Logger.Warn("objects of a retired broker group not deleted; retrying", "error", err)
		}
		cancel()
	}
}

func (a *Archiver) deleteRetired(ctx context.Context, own state.Tier) error {
	entries, err := backup.ReadEntries(ctx, a.Store)
	i := slices.IndexFunc(entries, func(e backup.Entry) bool { return e.Archive == own.Name })
	if err != nil || i < 0 {
		return err
	}
	for _, e := range entries {
		if slices.Contains(a.Settings.RetiredGroups(), e.Group) && hasExpired(e, entries[i], time.Now().Add(-a.DeleteDelay)) {
			err = errors.Join(err, a.deleteArchive(ctx, own, e))
		}
	}
	return err
}

// hasExpired reports whether the broker group of e was both retired and stopped by a time, given the entry of the
// catalog group. Until then, a restore to an earlier time may need its archive.
func hasExpired(e, catalog backup.Entry, by time.Time) bool {
	retired, ok := catalog.Retired[e.Group]
	isSameCluster := e.Cluster != "" && e.Cluster == catalog.Cluster
	hasEnded := ok && retired.Before(by) && e.Alive.Before(by)
	return isSameCluster && e.Group != catalog.Group && hasEnded
}

// deleteArchive deletes the entry last, so that it can be repeated. It stops if a restore claims either archive.
func (a *Archiver) deleteArchive(ctx context.Context, own state.Tier, e backup.Entry) error {
	remove := func(name string) error {
		if err := tier.CheckOwner(ctx, a.Store, e.Archive, e.Owner, e.Lineage); err != nil && !errors.Is(err, tier.ErrNoArchive) {
			return err
		}
		if err := a.checkOwner(ctx, own); err != nil {
			return err
		}
		return a.Store.Delete(ctx, name)
	}
	if err := remove(backup.PointerName(e.Group, e.Archive)); err != nil {
		return err
	}
	for object, err := range a.Store.List(ctx, string(e.Archive)+"/") { // the backup comes first, and the owners last
		if err == nil {
			err = remove(object.Name)
		}
		if err != nil {
			return fmt.Errorf("archive %s: %w", e.Archive, err)
		}
	}
	a.Logger.Info("archive of a retired broker group deleted", "archive", e.Archive)
	return remove(backup.EntryName(e.Archive))
}
