package continuous

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/release"
	"github.com/raftmq/raftmq/internal/tier/backup"
)

// writer adds to one history during one term.
type writer struct {
	*Task
	history backup.History

	began  time.Time    // the last round
	failed bool         // the last round
	point  offset.Index // the snapshot point that the manifest should have

	// What the object store has. It is unknown until listed is set.
	listed      bool
	listedAt    time.Time
	hasManifest bool
	snapshot    offset.Index    // the snapshot of the newest manifest
	uploaded    offset.Index    // the next chunk follows this entry
	uploadedEnd offset.Physical // the position after that entry; 0 if unknown
	starts      bool            // uploaded is a snapshot point that no chunk reaches
}

// step runs a round if one is due.
func (w *writer) step(ctx context.Context, a *state.Archive) {
	w.point = w.restorePoint(a)
	if w.refresh.Swap(false) {
		w.listed = false
	}
	if !w.due() {
		return
	}
	w.began = time.Now()
	err := w.round(ctx, a)
	w.deps.Archiver().NoteBackup(ctx, err)
	w.failed = err != nil
}

func (w *writer) due() bool {
	since := time.Since(w.began)
	switch {
	case w.failed:
		return since >= logInterval
	case !w.listed || w.needsManifest():
		return true
	case w.uploadsLog():
		if since >= logInterval {
			return true
		}
		return w.uploadedEnd > 0 && w.deps.State.LogEnd()-w.uploadedEnd >= backup.ObjectBytes
	case since >= w.deps.Interval && w.deps.Archiver().IsIdle() && w.deps.Node.Status().CommitIndex > w.uploaded:
		return true // users, topics or offsets have changed, and no snapshot point will follow
	}
	return since >= min(quietInterval, w.deps.KeepFor/2)
}

func (w *writer) needsManifest() bool { return !w.hasManifest || w.point > w.snapshot }

// restorePoint returns the newest snapshot point before which a restore needs no log. That is the end of the archive,
// unless compacted topics or carried messages need older log: the archive has no copies.
func (w *writer) restorePoint(a *state.Archive) offset.Index {
	survivors, carried := w.deps.State.Survivors(), w.deps.State.Carried()
	if !survivors.InUse() && !carried.InUse() {
		return a.Boundary
	}
	point := w.deps.State.Retained()
	for _, b := range w.deps.State.Boundaries() {
		if b.Index > a.Boundary || survivors.Needs(b.End) || carried.Needs(b.End) {
			break
		}
		point = b.Index
	}
	return point
}

// round brings the backup up to the last committed entry, unless it is better to wait for the archive.
func (w *writer) round(ctx context.Context, a *state.Archive) error {
	// a and w.point were read before the commit index, so the state at that entry has archived and compacted at least as
	// much.
	at, status := w.deps.Now(), w.deps.Node.Status()
	through := status.CommitIndex
	if !w.listed || time.Since(w.listedAt) >= relistInterval {
		if err := w.list(ctx); err != nil {
			return err
		}
	}

	if w.uploaded < w.point && !w.canContinue(a, status.FirstIndex) {
		w.uploaded, w.starts = w.point, true
	}
	waitsForArchive := (w.starts || !w.uploadsLog()) && w.archiveLags(a)
	if waitsForArchive || through <= a.Boundary {
		return nil
	}

	for w.uploaded < through {
		if err := w.putChunk(ctx, through); err != nil {
			return err
		}
	}
	if w.needsManifest() {
		if err := w.putManifest(ctx, &backup.Manifest{Snapshot: w.point, Term: status.Term, Through: through}); err != nil {
			return err
		}
	}
	w.noteComplete(w.history, through, at)
	return nil
}

// canContinue reports whether the chunks should go on without a gap although the archive has overtaken them, given the
// first entry of the log. An unbroken chain lets a restore fall back on an older snapshot without a loss. That is worth
// uploading a part of the newest interval again, or of one that little log has followed, as at a restart.
func (w *writer) canContinue(a *state.Archive, first offset.Index) bool {
	newest := a.Record(w.point)
	if !w.uploadsLog() || w.starts || newest == nil || w.uploaded < first {
		return false
	}
	boundaries := w.deps.State.Boundaries()
	next := slices.IndexFunc(boundaries, func(b state.Boundary) bool { return b.Index >= w.uploaded })
	fitsOneObject := next >= 0 && newest.End-boundaries[next].End <= backup.ObjectBytes
	return w.uploaded >= newest.After || (!w.failed && fitsOneObject)
}

// archiveLags reports whether more than one interval waits to be archived, as after an outage or in an old broker group
// whose tier is new. Chunks would then have to repeat all that log before the backup became usable, and would only slow
// the archive down.
func (w *writer) archiveLags(a *state.Archive) bool {
	boundaries := w.deps.State.Boundaries()
	return len(boundaries) > 1 && boundaries[len(boundaries)-2].Index > a.Boundary
}

// list finds out what the store has, so that the round uploads the rest.
func (w *writer) list(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	if err := w.checkOwner(ctx, w.history); err != nil {
		return err
	}
	if err := w.history.PutPointer(ctx, w.deps.Group); err != nil {
		return err
	}

	l, err := w.history.List(ctx)
	if err != nil {
		return err
	}
	damage, err := w.history.Check(ctx, l, true)
	if err != nil {
		return err
	}
	if len(damage.Objects) > 0 {
		w.deps.Logger.Warn("backup is damaged; uploading it again", "objects", len(damage.Objects), "first", damage.Objects[0])
	}

	w.uploaded = l.ChainAfter(w.point).Last
	w.starts = w.uploaded == w.point
	if w.hasManifest = len(l.Snapshots) > 0 && !damage.Snapshot; w.hasManifest {
		w.snapshot = l.Snapshots[len(l.Snapshots)-1]
		if w.starts { // no chunk follows the archive's end, so continue from the manifest
			w.uploaded, w.starts = l.ChainAfter(w.snapshot).Last, false
		}
	}
	w.listed, w.listedAt = true, time.Now()
	return nil
}

// putChunk uploads the next chunk, which ends at the entry through or earlier.
func (w *writer) putChunk(ctx context.Context, through offset.Index) error {
	if err := w.checkOwner(ctx, w.history); err != nil {
		return err
	}
	var end offset.Physical
	c, err := w.history.PutChunk(ctx, w.uploaded+1, w.starts, func(to io.Writer) (last offset.Index, err error) {
		last, end, err = w.deps.Node.CopyLog(to, w.uploaded+1, through, backup.ObjectBytes)
		return last, err
	})
	if err == nil {
		w.uploaded = c.Last
		w.uploadedEnd = end
		w.starts = false
	}
	return err
}

// putManifest uploads the snapshot of m, and then m.
func (w *writer) putManifest(ctx context.Context, m *backup.Manifest) error {
	if err := w.checkOwner(ctx, w.history); err != nil {
		return err
	}
	if m.Snapshot > 0 {
		err := w.history.PutSnapshot(ctx, m, backup.ObjectBytes, func(to io.Writer) error { return w.deps.Node.CopySnapshot(to, m.Snapshot) })
		if err != nil {
			return err
		}
	}
	m.Level = w.deps.State.FeatureLevel()
	m.Version = release.Version()
	m.NameServers = w.deps.NameServers()
	m.Members = map[string]string{}
	for _, member := range w.deps.Node.Status().Members {
		m.Members[member.ID.Name()] = member.Address
	}
	m.Created, m.GroupTime = w.deps.Now().UTC().Truncate(time.Second), w.deps.GroupTime()
	if err := w.history.PutManifest(ctx, m); err != nil {
		return err
	}
	w.hasManifest, w.snapshot = true, m.Snapshot
	return nil
}
