package archive

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

const (
	// With the default DeleteDelay of 24 hours, there is a round each minute.
	roundsPerDelay = 24 * 60
	// classesPerCommand keeps a dropObjects or forgetObjects command below 10 KiB.
	classesPerCommand = 1000
	// indexCacheBytes is the cache for reading indexes. It is separate from that of the consumers, which it would only
	// disturb.
	indexCacheBytes = 1 << 20
)

// cleaner removes what has expired from the archive during one term.
type cleaner struct {
	*Archiver
	term   offset.Term
	reader *tier.Reader

	tier      state.Tier // to which the rest applies
	witnesses map[state.ClassRef]witness
	nextSweep time.Time
	isCurrent bool // checkCurrent has succeeded

	repairs  uint64                    // begun in this term
	replaced map[tier.Upload]time.Time // see keepsReplaced
}

// witness is a queue whose messages keep a class live. While it does, the index need not be read again.
type witness struct {
	queue consumequeue.Key
	next  offset.Queue // the ordinal after its messages in the class
}

func (c *cleaner) roundInterval() time.Duration {
	return max(c.DeleteDelay/roundsPerDelay, checkInterval)
}

func (c *cleaner) run(ctx context.Context) {
	c.reader = tier.NewReader(tier.ReaderOptions{
		Store:      c.Store,
		CacheBytes: indexCacheBytes,
		OnDamage:   func(e *tier.DamagedError) { c.NoteDamage(e.Object) },
	})
	defer c.reader.Close()
	tick := time.NewTicker(c.roundInterval())
	defer tick.Stop()
	c.replaced = map[tier.Upload]time.Time{}
	for c.round(ctx, false); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			c.round(ctx, false)
		case <-c.sweepNow:
			c.round(ctx, true)
		case <-c.repairNow:
			c.repairAll(ctx)
		}
	}
}

func (c *cleaner) round(ctx context.Context, sweep bool) {
	archive := c.State.Archive()
	if archive == nil || !archive.OwnedBy(c.Node.Lineage()) {
		c.problems.forget(repairing, cleaning, sweeping)
		return
	}
	if archive.Tier != c.tier {
		c.tier = archive.Tier
		c.witnesses = map[state.ClassRef]witness{}
		c.nextSweep = time.Now().Add(c.resweepInterval())
		sweep, c.isCurrent = sweep || c.isNewOwner(archive), false
	}
	if sweep {
		c.nextSweep = time.Now()
	}

	if err := c.checkOwner(ctx, c.tier); err != nil { // even with nothing to delete, so that an idle leader notices that it is fenced
		c.problems.note(ctx, cleaning, err)
		return
	}
	if sweep = !time.Now().Before(c.nextSweep); sweep || !c.isCurrent {
		if err := c.checkCurrent(ctx); err != nil {
			c.problems.note(ctx, cleaning, err)
			return
		}
		c.isCurrent = true
	}

	c.repairAll(ctx)
	if archive = c.State.Archive(); archive == nil || archive.Tier != c.tier || ctx.Err() != nil {
		return
	}

	if sweep {
		err := c.sweep(ctx, archive)
		c.problems.note(ctx, sweeping, err)
		c.nextSweep = time.Now().Add(c.DeleteDelay)
		if err != nil || c.isNewOwner(archive) {
			c.nextSweep = time.Now().Add(c.resweepInterval())
		}
		if archive = c.State.Archive(); archive == nil || archive.Tier != c.tier {
			return
		}
	}
	c.problems.note(ctx, cleaning, errors.Join(c.deleteDropped(ctx, archive), c.dropExpired(ctx, archive)))
}

// isLive reports whether some of the witness's messages in its class have neither expired nor been deleted. Once false,
// it stays false.
func (c *cleaner) isLive(w witness) bool {
	return c.State.TopicByID(w.queue.Topic) != nil && c.State.FirstOrdinal(w.queue) < w.next
}

// dropExpired drops the classes that have no live message. An interval with a damaged index does not hold up the
// others. A new leader has to read every index, which may take longer than it leads, so what is found is dropped at
// least once in each roundInterval.
func (c *cleaner) dropExpired(ctx context.Context, archive *state.Archive) (failure error) {
	var expired []state.ClassRef
	lastDrop := time.Now()
	for _, iv := range archive.Intervals {
		if len(expired) > 0 && time.Since(lastDrop) >= c.roundInterval() {
			if err := c.drop(ctx, expired); err != nil {
				return errors.Join(failure, err)
			}
			expired, lastDrop = nil, time.Now()
		}
		found, err := c.expiredClasses(ctx, iv)
		if err != nil && (failure == nil || !tier.IsDamage(err)) {
			failure = err
		}
		if err != nil && !tier.IsDamage(err) {
			break
		}
		expired = append(expired, found...)
	}
	return errors.Join(failure, c.drop(ctx, expired))
}

func (c *cleaner) expiredClasses(ctx context.Context, iv *state.ArchivedInterval) (expired []state.ClassRef, err error) {
	if !slices.ContainsFunc(iv.Classes, func(class tier.Class) bool {
		w, known := c.witnesses[state.ClassRef{Boundary: iv.Upload.Boundary, Class: class.ID}]
		return !known || !c.isLive(w)
	}) {
		return nil, nil
	}
	// The witness of a class is the queue that is likely to expire last.
	witnesses, longest := map[state.ClassRef]witness{}, map[uint8]time.Duration{}
	err = c.reader.View(c.tier.Name, nil).Waiting(ctx).Queues(&iv.Interval, func(q tier.Queue) bool {
		t, w := c.State.TopicByID(q.Key.Topic), witness{q.Key, q.Next}
		if t != nil && q.First < q.Next && c.isLive(w) && c.retentionOf(t) >= longest[q.Class] {
			witnesses[state.ClassRef{Boundary: iv.Upload.Boundary, Class: q.Class}], longest[q.Class] = w, c.retentionOf(t)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	maps.Copy(c.witnesses, witnesses)
	for _, class := range iv.Classes {
		ref := state.ClassRef{Boundary: iv.Upload.Boundary, Class: class.ID}
		if _, live := witnesses[ref]; !live {
			expired = append(expired, ref)
		}
	}
	return expired, nil
}

// drop proposes to drop classes of the archive that the cleaner has examined.
func (c *cleaner) drop(ctx context.Context, classes []state.ClassRef) error {
	for chunk := range slices.Chunk(classes, classesPerCommand) {
		if now := c.State.Archive(); now == nil || now.Tier != c.tier {
			return errStale
		}
		if err := c.propose(ctx, state.AppendDropObjects(nil, chunk)); err != nil {
			return err
		}
		c.unsealed.Store(true) // the newest snapshot in a backup must not name these objects when they are deleted
	}
	return nil
}

// deleteDropped deletes the objects of the classes that were dropped DeleteDelay ago, and forgets the classes. The
// delay protects reads in progress, read-only copies of the broker group and recent backups.
func (c *cleaner) deleteDropped(ctx context.Context, archive *state.Archive) error {
	var deleted []state.ClassRef
	forget := func() error {
		if len(deleted) == 0 {
			return nil
		}
		for _, ref := range deleted {
			delete(c.witnesses, ref)
		}
		command := state.AppendForgetObjects(nil, deleted)
		deleted = nil
		return c.propose(ctx, command)
	}

	due := c.GroupTime() - c.DeleteDelay.Milliseconds()
	for _, iv := range archive.Records {
		for _, d := range iv.Dropped {
			isNewestIndex := d.ID == state.IndexClass && iv.Upload.Boundary == archive.Boundary
			if d.GroupTime > due || isNewestIndex {
				continue
			}
			for number := range d.Objects {
				if err := c.delete(ctx, state.ObjectName(archive.Name, iv.Upload, tier.DataObject{Class: d.ID, Number: number})); err != nil {
					return errors.Join(err, forget())
				}
			}
			if deleted = append(deleted, state.ClassRef{Boundary: iv.Upload.Boundary, Class: d.ID}); len(deleted) == classesPerCommand {
				if err := forget(); err != nil {
					return err
				}
			}
		}
	}
	return forget()
}

// delete is the only place where an object of the archive is deleted (invariant 3).
func (c *cleaner) delete(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := c.checkOwner(ctx, c.tier); err != nil {
		return err
	}
	return c.Store.Delete(ctx, name)
}
