package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

const (
	// A step of Verify or BytesByTopic begins no further interval after stepDuration. It always finishes one.
	stepDuration = 2 * time.Second
	// damagedPerStep ends a step of Verify early, so that its report stays small when a whole bucket is lost.
	damagedPerStep = 1000
	// cursorFormat has the last snapshot point that was checked, the last one to check, and the archive.
	cursorFormat = "%d-%d-%s"
)

// Check selects the part of the archive that Verify checks. broker.TierCheck documents the fields.
type Check struct {
	Quick        bool
	Since, Until time.Time
	Cursor       string
}

func (c Check) covers(iv *state.ArchivedInterval) bool {
	return (c.Since.IsZero() || iv.LastStoreTime >= c.Since.UnixMilli()) && (c.Until.IsZero() || iv.FirstStoreTime <= c.Until.UnixMilli())
}

// Report is the result of one step of Verify. broker.TierReport documents the fields.
type Report struct {
	Intervals      int
	Messages       int64
	Bytes          int64
	RemainingBytes int64
	Reached        time.Time
	Damaged        map[string]string
	Cursor         string
	Repairing      int
}

// Verify checks the next intervals for missing objects, and unless c.Quick for damaged ones. The last step also
// checks the continuous backup, unless c.Until is set.
func (a *Archiver) Verify(ctx context.Context, c Check) (Report, error) {
	archive, err := a.openAsLeader(ctx)
	if err != nil {
		return Report{}, err
	}
	after := offset.Index(0)
	through := archive.Boundary
	name := archive.Name
	if c.Cursor != "" {
		if _, err := fmt.Sscanf(c.Cursor, cursorFormat, &after, &through, &name); err != nil || name != archive.Name {
			return Report{}, refusef("cursor %q does not belong to archive %s", c.Cursor, archive.Name)
		}
	}

	if err := a.verifying.enter(ctx); err != nil {
		return Report{}, err
	}
	defer a.verifying.leave()
	if archive = a.State.Archive(); archive == nil || archive.Name != name { // the wait may have been long
		return Report{}, errStale
	}

	r, began := Report{Damaged: map[string]string{}}, time.Now()
	isStepOver := func() bool {
		return r.Intervals > 0 && (time.Since(began) >= stepDuration || len(r.Damaged) >= damagedPerStep)
	}
	for _, iv := range archive.Intervals {
		switch b := iv.Upload.Boundary; {
		case b <= after || b > through || !c.covers(iv):
		case r.Cursor != "" || isStepOver():
			r.RemainingBytes += objectBytes(iv)
			if r.Cursor == "" {
				r.Cursor = fmt.Sprintf(cursorFormat, b-1, through, name)
			}
		default:
			if err := a.checkInterval(ctx, name, iv, c.Quick, &r); err != nil {
				return Report{}, err
			}
		}
	}

	if err := markDamage(ctx, a); err != nil {
		return Report{}, err
	}
	if r.Cursor == "" && c.Until.IsZero() {
		found, err := a.Backup.Verify(ctx, c.Quick)
		if err != nil {
			return Report{}, fmt.Errorf("cannot check the continuous backup: %v", err)
		}
		maps.Copy(r.Damaged, found)
		r.Repairing += len(found)
	}
	return r, nil
}

func objectBytes(iv *state.ArchivedInterval) int64 {
	bytes := iv.IndexBytes
	for _, class := range iv.Classes {
		bytes += class.Bytes
	}
	return bytes
}

// checkInterval adds an interval to r, and updates what the status says about its objects.
func (a *Archiver) checkInterval(ctx context.Context, archive tier.Archive, iv *state.ArchivedInterval, quick bool, r *Report) error {
	found, err := findMissing(ctx, a.Store, archive, iv)
	if err != nil {
		return err
	}
	if !quick {
		messages, err := findDamaged(ctx, a.Store, archive, iv, found)
		if err != nil {
			return err
		}
		r.Messages += messages
		// Without the index, the data objects were not read.
		if found[archive.IndexName(iv.Upload)] == "" && a.damage.forgetOthers(archive, iv, found) {
			a.sweepNow.Ring()
		}
	}
	for name := range found {
		a.NoteDamage(name)
	}
	if len(found) > 0 && slices.ContainsFunc(intervalsInLog(&a.Deps, a.State.Archive()), func(in *state.ArchivedInterval) bool { return in.End == iv.End }) {
		r.Repairing += len(found)
	}
	maps.Copy(r.Damaged, found)
	r.Intervals++
	r.Bytes += objectBytes(iv)
	r.Reached = time.UnixMilli(iv.LastStoreTime)
	return nil
}

// findMissing lists the objects of an interval, and returns the cause for each that is needed but missing.
func findMissing(ctx context.Context, store objectstore.Store, archive tier.Archive, iv *state.ArchivedInterval) (map[string]string, error) {
	missing, _, err := listInterval(ctx, store, archive, iv)
	return missing, err
}

// listInterval is findMissing, and also reports whether the needed objects add up to the recorded size.
func listInterval(ctx context.Context, store objectstore.Store, archive tier.Archive, iv *state.ArchivedInterval) (map[string]string, bool, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	missing, size := map[string]string{}, int64(0)
	for _, o := range iv.ReadableObjects() {
		missing[state.ObjectName(archive, iv.Upload, o)] = objectstore.ErrNotFound.Error()
	}
	for object, err := range store.List(ctx, archive.IntervalsPrefix()+iv.Upload.String()+"/") {
		if err != nil {
			return nil, false, fmt.Errorf("cannot list the archive: %v", err)
		}
		if missing[object.Name] != "" {
			size += object.Size
		}
		delete(missing, object.Name)
	}
	return missing, size == objectBytes(iv), nil
}

// findDamaged reads an interval, and adds its damaged objects to found. Each is left out of a further pass, so that it
// hides no other.
func findDamaged(ctx context.Context, store objectstore.Store, archive tier.Archive, iv *state.ArchivedInterval,
	found map[string]string) (messages int64, err error) {
	for in := iv.Interval; ; {
		messages, err := tier.Verify(ctx, store, archive, &in)
		damage, isDamaged := errors.AsType[*tier.DamagedError](err)
		if !isDamaged {
			return messages, err
		}
		found[damage.Object] = damage.Err.Error()
		_, o, ok := parseName(archive, damage.Object)
		if !ok || o == index || slices.Contains(in.Skipped, o) {
			return 0, nil
		}
		in.Skipped = append(slices.Clip(in.Skipped), o)
	}
}

// turn lets one caller work at a time. Unlike a mutex, the wait ends with the caller's context.
type turn chan struct{}

func (t turn) enter(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t turn) leave() { <-t }
