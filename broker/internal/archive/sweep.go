package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/remoting/message"
)

// resweepInterval is the time from the start of a term, a failed sweep or the first sweep of a new owner to the next
// sweep: 10 minutes by default. Other sweeps are DeleteDelay apart.
func (c *cleaner) resweepInterval() time.Duration { return 10 * c.roundInterval() }

// isNewOwner reports whether the archive was claimed so recently that a deletion by its previous owner may still be
// under way.
func (c *cleaner) isNewOwner(archive *state.Archive) bool {
	return archive.Owner > 1 && c.GroupTime()-archive.OwnedSince < c.resweepInterval().Milliseconds()
}

// checkCurrent makes the broker group read-only, and returns errStale, if it runs on an outdated copy of its disks.
// Such a copy has the lineage of the original, so the owner's object does not tell them apart, and it would delete as
// orphans what the original has archived since. The backup does tell: a manifest is written only after its snapshot
// point is archived, so no manifest of this owner is ahead of the true leader.
func (c *cleaner) checkCurrent(ctx context.Context) error {
	listing, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	snapshots, err := backup.History{Store: c.Store, Archive: c.tier.Name, Owner: c.tier.Owner}.Snapshots(listing)
	if err != nil || len(snapshots) == 0 {
		return err
	}
	newest, archive := slices.Max(snapshots), c.State.Archive()
	switch {
	case archive == nil || archive.Tier != c.tier || c.LeaderTerm() != c.term:
		return errStale
	case newest <= archive.Boundary:
		return nil
	}
	readOnly := c.tier
	readOnly.ReadOnly = true
	if err := c.propose(ctx, state.AppendPutTier(nil, readOnly, 0)); err != nil {
		return err
	}
	c.Logger.Error("archive made read-only: it is ahead of this broker group, which runs on an old copy of its disks; "+
		remedy.Advise("stop this copy", remedy.TakeOverArchive),
		"archive", archive.Name, "archived", uint64(newest), "known", uint64(archive.Boundary))
	return errStale
}

// sweep deletes orphans, drops what an earlier owner has deleted, and returns an error if other objects are missing.
func (c *cleaner) sweep(ctx context.Context, archive *state.Archive) error {
	earlierExpired := c.earlierOwnersExpired(archive)
	orphans := 0
	missing, err := c.compare(ctx, archive, func(name string, u tier.Upload) error {
		isLaterRepair := u.IsRepair() && u.Owner == archive.Owner && u.LeaderTerm() > c.term
		if isLaterRepair || c.keepsReplaced(archive, u) {
			return nil // a deposed leader does not know the repairs of its successors
		}
		// An upload of this owner can no longer be committed once a later term has begun, or the archive has passed its
		// snapshot point.
		isAbandoned := u.Owner == archive.Owner && (u.Term < uint64(c.term) || u.Boundary <= archive.Boundary)
		isOfExpiredOwner := u.Owner < archive.Owner && earlierExpired
		if isAbandoned || isOfExpiredOwner {
			orphans++
			return c.delete(ctx, name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if orphans > 0 {
		c.Logger.Info("orphaned objects deleted", "archive", archive.Name, "objects", orphans)
	}

	var deleted []state.ClassRef
	var lost []string
	for _, m := range missing {
		gone, err := c.deletedByEarlierOwner(ctx, archive, m)
		if err != nil {
			return err
		}
		deleted = append(deleted, gone...)
		for _, o := range m.objects {
			isGone := slices.Contains(gone, state.ClassRef{
				Boundary: m.interval.Upload.Boundary,
				Class:    o.Class,
			}) || len(gone) == len(m.interval.Classes)
			if !isGone {
				lost = append(lost, state.ObjectName(archive.Name, m.interval.Upload, o))
			}
		}
	}

	if err = c.drop(ctx, deleted); err == nil && len(deleted) > 0 {
		c.Logger.Info("expired messages dropped, which an earlier owner of the archive had deleted", "archive", archive.Name, "classes", len(deleted))
	}
	for _, name := range lost {
		c.NoteDamage(name)
	}
	if len(lost) > 0 {
		err = errors.Join(err, fmt.Errorf("%d objects of the archive are missing, the first is %s", len(lost), lost[0]))
	}
	return err
}

// earlierOwnersExpired reports whether all that earlier owners have uploaded is beyond every retention. Until then the
// objects that this history does not name are kept: they may be the only copy of what was lost in the restore, and the
// earlier owner may yet take the archive back.
func (c *cleaner) earlierOwnersExpired(archive *state.Archive) bool {
	owned := time.Duration(c.GroupTime()-archive.OwnedSince)*time.Millisecond - c.DeleteDelay
	topics, _ := c.State.Topics()
	return !slices.ContainsFunc(topics, func(t *state.Topic) bool { return c.retentionOf(t) > owned })
}

// deletedByEarlierOwner returns the classes of an interval that a restored or recovered broker group still names
// although their absence is in order: they were uploaded by an earlier owner, have no object left, and are beyond their
// retention by the wall clock. Group time would not tell, because it stood still since the backup. If the index
// remains, it must also show no pending message and no retention that has been raised. Anything else that is missing is
// for an operator to put back or skip.
func (c *cleaner) deletedByEarlierOwner(ctx context.Context, archive *state.Archive, m missingObjects) (classes []state.ClassRef, err error) {
	iv := m.interval
	age := c.Now().Sub(time.UnixMilli(iv.LastStoreTime))
	for _, class := range iv.Classes {
		expired := int(class.ID) < len(iv.Retentions) && iv.Retentions[class.ID] > 0 && iv.Retentions[class.ID] < age
		remains := slices.ContainsFunc(iv.ReadableObjects(), func(o tier.DataObject) bool { return o.Class == class.ID && !slices.Contains(m.objects, o) })
		if iv.Upload.Owner < archive.Owner && expired && !remains {
			classes = append(classes, state.ClassRef{Boundary: iv.Upload.Boundary, Class: class.ID})
		}
	}
	if len(classes) == 0 || slices.Contains(m.objects, index) {
		return classes, nil
	}
	err = c.reader.View(archive.Name, nil).Waiting(ctx).Queues(&iv.Interval, func(q tier.Queue) bool {
		t := c.State.TopicByID(q.Key.Topic)
		hasMessages := t != nil && q.First < q.Next
		isRetained := hasMessages && (c.retentionOf(t) >= age || c.hasPending(t, q))
		if isRetained && c.isLive(witness{q.Key, q.Next}) {
			classes = slices.DeleteFunc(classes, func(ref state.ClassRef) bool { return ref.Class == q.Class })
		}
		return true
	})
	if tier.IsDamage(err) {
		return nil, nil
	}
	return classes, err
}

// hasPending reports whether q, a queue of topic t, has a delayed, scheduled or half message that has not ended.
func (c *cleaner) hasPending(t *state.Topic, q tier.Queue) bool {
	switch t.Name {
	case message.ScheduleTopic:
		return c.State.DelayCursor(q.Key.Queue+1) < q.Next
	case message.TimerTopic:
		return len(c.State.OpenWaits(nil, state.TimedMessages, q.First, q.Next, 1)) > 0
	case message.HalfTopic:
		return len(c.State.OpenWaits(nil, state.HalfMessages, q.First, q.Next, 1)) > 0
	}
	return false
}

// missingObjects lists the objects of an interval that are needed but not in the store.
type missingObjects struct {
	interval *state.ArchivedInterval
	objects  []tier.DataObject
}

// compare lists the objects of the archive's intervals. It calls unnamed for each that no record names, and returns
// those that are missing.
func (a *Archiver) compare(ctx context.Context, archive *state.Archive, unnamed func(name string, u tier.Upload) error) (missing []missingObjects, err error) {
	// A listing may be long, so the timeout is for each object.
	listing, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(stepTimeout, func() { cancel(context.DeadlineExceeded) })
	defer silence.Stop()
	present := map[*state.ArchivedInterval][]tier.DataObject{}
	for object, err := range a.Store.List(listing, archive.Name.IntervalsPrefix()) {
		if err != nil {
			return nil, fmt.Errorf("cannot list the archive: %v", errors.Join(err, context.Cause(listing)))
		}
		silence.Stop()
		if u, o, ok := parseName(archive.Name, object.Name); ok {
			if iv := archive.Record(u.Boundary); iv != nil && iv.Upload == u && names(iv, o) {
				present[iv] = append(present[iv], o)
			} else if err := unnamed(object.Name, u); err != nil {
				return nil, err
			}
		}
		silence.Reset(stepTimeout)
	}
	for _, iv := range archive.Intervals {
		if objects := slices.DeleteFunc(iv.ReadableObjects(), func(o tier.DataObject) bool { return slices.Contains(present[iv], o) }); len(objects) > 0 {
			missing = append(missing, missingObjects{iv, objects})
		}
	}
	return missing, nil
}

// index stands for the index of an interval among its data objects.
var index = tier.DataObject{Class: state.IndexClass}

// names reports whether an object belongs to a live or dropped class of an interval.
func names(iv *state.ArchivedInterval, o tier.DataObject) bool {
	has := func(class tier.Class) bool { return class.ID == o.Class && o.Number < class.Objects }
	return o == index || slices.ContainsFunc(iv.Classes, has) || slices.ContainsFunc(iv.Dropped, func(d state.DroppedClass) bool { return has(d.Class) })
}

// parseName is the inverse of state.ObjectName. ok is false for any other name.
func parseName(archive tier.Archive, name string) (u tier.Upload, o tier.DataObject, ok bool) {
	// A scan that fails leaves values from which a different name is made.
	var last string
	_, _ = fmt.Sscanf(strings.TrimPrefix(name, archive.IntervalsPrefix()), "%d/%d/%d/%s", &u.Owner, &u.Term, &u.Boundary, &last)
	if _, err := fmt.Sscanf(last, "data-%d-%d", &o.Class, &o.Number); err != nil {
		o = index
	}
	return u, o, name == state.ObjectName(archive, u, o)
}
