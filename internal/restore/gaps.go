package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/tier"
)

// A leader writes a manifest after the intervals before its snapshot. But the replica of a bucket gets the objects in
// any order, so a manifest does not prove that those intervals are there. A restore therefore compares the recent
// intervals with a listing. For an interval that lacks objects, it begins at an older snapshot if the backup
// has the whole log from there on. The restored broker group then has the messages in its log, and uploads them again.

// gap is an archived interval that lacks objects.
type gap struct {
	interval *state.ArchivedInterval
	missing  []tier.DataObject
}

// recentIntervals is how many of the newest intervals are compared with the store, so that the time of a restore does
// not depend on the size of the archive. With the default settings they cover a day, or 100 GiB of a busy log.
const recentIntervals = 100

// findGaps returns the recent intervals whose unexpired objects are not all in the store, oldest first.
func findGaps(ctx context.Context, store objectstore.Store, archive *state.Archive) (gaps []gap, err error) {
	for _, iv := range archive.Intervals[max(0, len(archive.Intervals)-recentIntervals):] {
		present := map[string]bool{}
		for object, err := range store.List(ctx, archive.Name.IntervalsPrefix()+iv.Upload.String()+"/") {
			if err != nil {
				return nil, fmt.Errorf("cannot list archive %s: %w", archive.Name, err)
			}
			present[object.Name] = true
		}
		missing := slices.DeleteFunc(iv.ReadableObjects(), func(o tier.DataObject) bool {
			return present[state.ObjectName(archive.Name, iv.Upload, o)] || hasExpired(iv, o.Class)
		})
		if len(missing) > 0 {
			gaps = append(gaps, gap{iv, missing})
		}
	}
	return gaps, nil
}

// hasExpired reports whether the old owner may have deleted a class after the backup was made.
func hasExpired(iv *state.ArchivedInterval, class uint8) bool {
	if class == state.IndexClass {
		return !slices.ContainsFunc(iv.Classes, func(c tier.Class) bool { return !hasExpired(iv, c.ID) })
	}
	age := time.Since(time.UnixMilli(iv.LastStoreTime))
	return int(class) < len(iv.Retentions) && iv.Retentions[class] > 0 && iv.Retentions[class] < age
}

// errFallBack means that fallBack has selected another point.
var errFallBack = errors.New("an older snapshot has more of the messages")

// fallBack selects an older snapshot whose log has the oldest gap that any snapshot can fill, and returns errFallBack.
// It loses nothing, because that log must reach the entry last too. Retention has removed the log up to retained.
func (r *Restore) fallBack(ctx context.Context, gaps []gap, retained, last offset.Index) error {
	p := r.point
	for _, g := range gaps {
		if g.interval.After < retained || g.interval.After >= p.manifest.Snapshot {
			continue
		}
		for _, snapshot := range slices.Backward(p.listing.Snapshots) {
			if snapshot > g.interval.After || r.unusable[p.history.ManifestName(snapshot)] {
				continue
			}
			chain := p.listing.ChainAfter(snapshot)
			if chain.Last < last {
				break
			}
			m, err := p.history.Manifest(ctx, snapshot)
			if isUnusable(err) {
				continue
			} else if err != nil {
				return err
			}
			r.point.manifest = m
			r.point.chain = chain
			r.point.isFallback = true
			return errFallBack
		}
	}
	return nil
}

// appendGapCommands says in a warning what becomes of each gap, and appends the count commands that this needs.
func (r *Restore) appendGapCommands(dst []byte, replay *state.Replay, gaps []gap) (_ []byte, count int) {
	archive, logStart := replay.Archive().Name, max(r.point.manifest.Snapshot, replay.Retained())
	var inLog, lost []gap
	for _, g := range gaps {
		if g.interval.After >= logStart {
			inLog = append(inLog, g)
		} else {
			lost = append(lost, g)
		}
	}

	if len(inLog) > 0 {
		r.warn(describeGaps(archive, inLog) + "; those messages are restored from the backup of the log")
	}
	for _, g := range inLog {
		if replay.FeatureLevel() >= state.LevelSafeguards && !r.opts.ReadOnly { // the first leader uploads it again
			dst, count = state.AppendMarkDamaged(dst, g.interval.Upload), count+1
		}
	}

	switch {
	case len(lost) == 0:
	case r.opts.SkipDamaged:
		r.warn(describeGaps(archive, lost) + "; the messages of those objects are skipped")
		for _, g := range lost {
			var n int
			dst, n = g.appendSkips(dst)
			count += n
		}
	default:
		r.warn(describeGaps(archive, lost) + "; consumers wait at those messages: " + remedy.Advise("put the objects back", remedy.SkipObject))
	}
	return dst, count
}

// appendSkips appends the commands that give up the missing objects, or the whole interval if its index is missing.
func (g gap) appendSkips(dst []byte) (_ []byte, count int) {
	boundary := g.interval.Upload.Boundary
	if g.missing[0].Class == state.IndexClass {
		var classes []state.ClassRef
		for _, class := range g.interval.Classes {
			classes = append(classes, state.ClassRef{Boundary: boundary, Class: class.ID})
		}
		return state.AppendDropObjects(dst, classes), 1
	}
	for _, o := range g.missing {
		dst = state.AppendSkipObject(dst, boundary, o)
	}
	return dst, len(g.missing)
}

func describeGaps(archive tier.Archive, gaps []gap) string {
	first := gaps[0]
	last := gaps[len(gaps)-1]
	objects := 0
	for _, g := range gaps {
		objects += len(g.missing)
	}
	name := state.ObjectName(archive, first.interval.Upload, first.missing[0])
	if objects > 1 {
		name = fmt.Sprintf("%s and %d more", name, objects-1)
	}
	format := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	from, to := format(first.interval.FirstStoreTime), format(last.interval.LastStoreTime)
	return fmt.Sprintf("the bucket lacks %s, with messages stored between %s and %s", name, from, to)
}
