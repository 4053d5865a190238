package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/raftlog"
)

// Options describe the restore of one broker group.
type Options struct {
	Store   objectstore.Store
	Archive tier.Archive
	Member  raftlog.Options // the options of the first member, as for raftlog.BackupReader.Restore

	ReadOnly    bool // the restored broker group only reads the archive
	KeepOffsets bool // the queues are not renumbered
	SkipDamaged bool // restore the newest state that needs no unusable object

	At time.Time // unless zero, what the leader appended later is left out
}

// Result describes a finished restore.
type Result struct {
	Archive      tier.Archive `json:"archive"`
	Owner        uint32       `json:"owner"` // that the restore has claimed; 0 if it is read-only
	Lineage      string       `json:"lineage"`
	ReadOnly     bool         `json:"read_only"`
	KeepOffsets  bool         `json:"keep_offsets"`
	FirstIndex   offset.Index `json:"first_index"`
	LastIndex    offset.Index `json:"last_index"`
	LastAppended time.Time    `json:"last_appended"` // the broker group is restored up to this time, by its leader's clock
	Warnings     []string     `json:"warnings,omitempty"`
	At           time.Time    `json:"at,omitzero"` // Options.At
}

// Finished returns the result of the restore that has created the directory of member, or nil if there was none or the
// broker group has started since.
func Finished(member raftlog.Options) *Result {
	result := &Result{}
	if json.Unmarshal([]byte(raftlog.RestoreNote(member)), result) != nil {
		return nil
	}
	return result
}

// Run creates the member's directory. If it fails or is interrupted, the directory does not exist, and the restore can
// be repeated.
func (r *Restore) Run(ctx context.Context) (*Result, error) {
	for {
		result, culprit, err := r.attempt(ctx)
		switch {
		case errors.Is(err, errFallBack):
			continue
		case r.point.isFallback && isUnusable(err): // the newest point is still there
			r.unusable[culprit] = true
		case err == nil || !r.skip(err, culprit):
			return result, err
		}
		if err := r.selectPoint(ctx); err != nil {
			return nil, err
		}
	}
}

// attempt restores the selected point. If an object is unusable, culprit names the manifest or chunk that another
// attempt must do without.
func (r *Restore) attempt(ctx context.Context) (_ *Result, culprit string, err error) {
	h, m := r.point.history, r.point.manifest
	replay := state.NewReplay()
	member, err := raftlog.NewRestorer(r.opts.Member, replay)
	if err != nil {
		return nil, "", err
	}
	defer func() { err = errors.Join(err, member.Close()) }()
	member.Copy = r.opts.ReadOnly

	manifest := h.ManifestName(m.Snapshot)
	if m.Snapshot > 0 {
		if err := h.ReadSnapshot(ctx, m, member.Snapshot); err != nil {
			return nil, manifest, blame(manifest, err)
		}
	}
	if culprit, err := r.replayLog(ctx, member); err != nil {
		return nil, culprit, err
	}
	archive := replay.Archive()
	if archive == nil || archive.Name != h.Archive || archive.Owner != h.Owner || archive.Boundary < m.Snapshot {
		return nil, manifest, &backup.ObjectError{
			Name: manifest,
			Err:  errors.New("the state that it leads to does not own this archive up to its snapshot"),
		}
	}
	if r.inspect != nil {
		r.inspect(replay)
		return nil, "", nil
	}
	gaps, err := findGaps(ctx, r.opts.Store, archive)
	if err != nil {
		return nil, "", err
	}
	last, _ := member.Last()
	if err := r.fallBack(ctx, gaps, replay.Retained(), last); err != nil {
		return nil, "", err
	}
	result, err := r.finish(ctx, member, replay, gaps)
	return result, "", err
}

// replayLog adds the chunks of the selected point, up to Options.At.
func (r *Restore) replayLog(ctx context.Context, member *raftlog.Restorer) (culprit string, err error) {
	h := r.point.history
	member.StopAt(r.opts.At, r.point.manifest.Through)
	for _, c := range r.point.chain.Chunks {
		err := h.ReadChunk(ctx, c, member.Log)
		if errors.Is(err, raftlog.ErrTimeReached) {
			return "", nil
		}
		if last, _ := member.Last(); err == nil && last != c.Last {
			err = fmt.Errorf("%w: it ends with entry %d", raftlog.ErrBackup, last)
		}
		if err != nil {
			return h.ChunkName(c), blame(h.ChunkName(c), err)
		}
	}
	if _, last := member.Last(); !r.opts.At.IsZero() {
		err = r.endsEarly(last)
	}
	return "", err
}

// blame names the object if its content has caused err.
func blame(name string, err error) error {
	if errors.Is(err, raftlog.ErrBackup) {
		return &backup.ObjectError{Name: name, Err: err}
	}
	return err
}

// finish ends the restored log, which has led to the state replay, and takes its archive over.
func (r *Restore) finish(ctx context.Context, member *raftlog.Restorer, replay *state.Replay, gaps []gap) (*Result, error) {
	o := r.opts
	snapshot := r.point.manifest.Snapshot
	archive := replay.Archive()
	result := &Result{
		Archive:     archive.Name,
		Lineage:     member.Lineage(),
		ReadOnly:    o.ReadOnly,
		KeepOffsets: o.KeepOffsets,
		FirstIndex:  max(snapshot, 1),
	}
	result.LastIndex, result.LastAppended = member.Last()
	result.LastAppended, result.At = result.LastAppended.UTC(), o.At.UTC()

	// The old members may have had log before the snapshot. The new ones do not, so they must read those messages from the
	// archive.
	subs, count := r.appendGapCommands(state.AppendRetain(nil, snapshot), replay, gaps)
	count++
	if o.ReadOnly {
		readOnly := archive.Tier
		readOnly.ReadOnly = true
		subs, count = state.AppendPutTier(subs, readOnly, 0), count+1
	}
	if err := member.Append(subs, count); err != nil {
		return nil, err
	}
	newest, err := tier.LastOwner(ctx, o.Store, archive.Name)
	if err != nil {
		return nil, err
	}
	if newest > archive.Owner && o.At.IsZero() {
		r.warn(fmt.Sprintf("this is the backup of owner %d; owner %d, an earlier restore or recovery, has left no usable one", archive.Owner, newest))
	}
	result.Warnings = r.warnings
	return result, member.Finish(o.KeepOffsets, func() (_ string, err error) {
		// The first leader repeats the claim, gets the same number, and writes it into the log.
		if !o.ReadOnly {
			if result.Owner, err = tier.Claim(ctx, o.Store, archive.Name, archive.Owner, result.Lineage); err != nil {
				return "", fmt.Errorf("cannot take over archive %s: %w", archive.Name, err)
			}
		}
		note, err := json.Marshal(result)
		return string(note), err
	})
}
