package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
)

// A repair cannot reproduce the lost object: messages may have expired since, and retentions may have changed. So it
// uploads the whole interval under a new name, and replaces the record.

// intervalsInLog returns the live intervals that can be uploaded again. archive may be nil.
func intervalsInLog(d *Deps, archive *state.Archive) []*state.ArchivedInterval {
	if archive == nil || archive.ReadOnly {
		return nil
	}
	first := d.State.Retained()
	if s := d.Node.Status(); len(s.Members) == 1 && s.FirstIndex > 1 { // no other member can have more of the log
		first = max(first, s.FirstIndex)
	}
	return archive.IntervalsAfter(first)
}

// awaitingRepair returns the intervals in the log that are known to have a damaged or missing object, oldest first.
func awaitingRepair(a *Archiver) (all []*state.ArchivedInterval) {
	archive := a.State.Archive()
	noted := a.damage.uploads(archive)
	for _, iv := range intervalsInLog(&a.Deps, archive) {
		if iv.Damaged || noted[iv.Upload] {
			all = append(all, iv)
		}
	}
	return all
}

// markDamage replicates which intervals await a repair.
func markDamage(ctx context.Context, a *Archiver) error {
	for _, iv := range awaitingRepair(a) {
		if iv.Damaged || a.State.FeatureLevel() < state.LevelSafeguards {
			continue
		}
		if err := a.propose(ctx, state.AppendMarkDamaged(nil, iv.Upload)); err != nil && !errors.Is(err, errStale) {
			return err
		}
	}
	return nil
}

// watchDamage marks what NoteDamage hears of, and wakes the cleaner, until ctx ends. It never waits for the store.
func watchDamage(ctx context.Context, a *Archiver) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.damageNoted:
		}
		if markDamage(ctx, a) != nil && wait.Sleep(ctx, checkInterval) {
			a.damageNoted.Ring()
		}
		a.repairNow.Ring()
	}
}

// repairAll uploads the damaged intervals again. It runs on the cleaner's goroutine, so that no sweep takes the new
// objects for orphans, and no class is dropped from a new record for what the old index says.
func (c *cleaner) repairAll(ctx context.Context) {
	var failure error
	for _, iv := range awaitingRepair(c.Archiver) {
		if failure = c.repair(ctx, iv); errors.Is(failure, errStale) {
			failure = nil
		} else if failure != nil {
			break
		}
	}
	c.problems.note(ctx, repairing, failure)
}

func (c *cleaner) repair(ctx context.Context, old *state.ArchivedInterval) error {
	archive, boundaries := c.State.Archive(), c.State.Boundaries()
	at := slices.IndexFunc(boundaries, func(b state.Boundary) bool { return b.Index == old.Upload.Boundary })
	switch {
	case archive == nil || archive.Tier != c.tier || !c.isCurrent || at < 0:
		return errStale
	case c.State.FeatureLevel() < state.LevelSafeguards:
		return fmt.Errorf("interval %s has lost an object, and is uploaded again once all members run release 0.8", old.Upload)
	}

	u := &uploader{Archiver: c.Archiver, term: c.term}
	if err := errors.Join(u.checkLogBegins(old.After), c.checkOwner(ctx, c.tier)); err != nil {
		return err
	}

	c.repairs++
	in := old.Interval
	in.Upload = tier.RepairUpload(c.tier.Owner, c.term, old.Upload.Boundary, c.repairs)
	queues, err := u.plan(in)
	if err != nil {
		return err
	}
	iv := &state.ArchivedInterval{Retentions: assignClasses(queues), GroupTime: old.GroupTime}

	t := &transfer{
		uploader:     u,
		task:         repairing,
		tier:         c.tier,
		endGroupTime: old.GroupTime,
		endWallTime:  boundaries[at].WallTime,
	}
	t.pacer.currentRate = func() int64 { return c.UploadRate }
	t.isObsolete = func() bool {
		return !slices.ContainsFunc(awaitingRepair(c.Archiver), func(other *state.ArchivedInterval) bool { return other.Upload == old.Upload })
	}
	if iv.Interval, err = t.write(ctx, in, queues); err != nil {
		return err
	}

	maps.DeleteFunc(c.witnesses, func(ref state.ClassRef, _ witness) bool { return ref.Boundary == in.Upload.Boundary })
	if err := t.persist(ctx, func() error { return c.checkOwner(ctx, c.tier) }); err != nil {
		return err
	}
	if err := c.replace(ctx, iv); err != nil {
		return err
	}

	c.Logger.Info("damaged interval uploaded again", "archive", archive.Name, "damaged", old.Upload, "new", in.Upload)
	c.Backup.Refresh() // a restore must find the new record
	c.sweepNow.Ring()
	return nil
}

// replace proposes the record of a repair until the outcome is known, or the term ends.
func (c *cleaner) replace(ctx context.Context, iv *state.ArchivedInterval) error {
	if err := c.replacing.enter(ctx); err != nil {
		return err
	}
	defer c.replacing.leave()
	for {
		if now := c.State.Archive(); now == nil || now.Tier != c.tier {
			return errStale
		}
		err := c.propose(ctx, state.AppendReplaceInterval(nil, iv))
		if _, isRecorded := locate(c.State.Archive(), c.tier.Name.IndexName(iv.Upload)); err == nil || isRecorded {
			return nil
		}
		if errors.Is(err, errStale) {
			return err
		}
		c.problems.note(ctx, repairing, err)
		if !wait.Sleep(ctx, checkInterval) {
			return ctx.Err()
		}
	}
}

// keepsReplaced reports whether a repair has replaced u so recently that backups and read-only copies of the broker
// group may still read its intact objects. The time counts from the first sweep of this term that met u.
func (c *cleaner) keepsReplaced(archive *state.Archive, u tier.Upload) bool {
	if iv := archive.Record(u.Boundary); iv == nil || !iv.Upload.IsRepair() {
		return false
	}
	if c.replaced[u].IsZero() {
		c.replaced[u] = time.Now()
	}
	return time.Since(c.replaced[u]) < c.DeleteDelay
}
