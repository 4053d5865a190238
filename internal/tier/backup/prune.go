package backup

import (
	"context"
	"errors"

	"github.com/raftmq/raftmq/internal/offset"
)

// Prune deletes everything before the oldest manifest to keep, and with earlierOwners also the backups of those. That
// manifest is the newest one that has a successor and was written at group time writtenBy (ms) or earlier. Prune calls
// owns before each deletion, and stops at its error. An interrupted Prune can be repeated.
func (h History) Prune(ctx context.Context, writtenBy int64, earlierOwners bool, owns func(context.Context) error) error {
	keep, ok, err := h.oldestToKeep(ctx, writtenBy)
	if err != nil || !ok {
		return err
	}
	for _, dir := range []string{manifestsDir, snapshotsDir, chunksDir} { // manifests first, so that each one that remains is usable
		objects, err := list(ctx, h.Store, h.Archive, dir, dirName(h.Archive, dir))
		if err != nil {
			return err
		}
		for _, l := range objects {
			replaced := l.index < keep
			if dir == chunksDir {
				replaced = l.chunk.Last <= keep
			}
			isPrunable := (l.owner == h.Owner && replaced) || (l.owner < h.Owner && earlierOwners)
			if !isPrunable {
				continue
			}
			if err := owns(ctx); err != nil {
				return err
			}
			if err := h.Store.Delete(ctx, l.name); err != nil {
				return err
			}
		}
	}
	return nil
}

// oldestToKeep returns the snapshot of the oldest manifest to keep. ok is false if everything is to be kept. A damaged
// manifest replaces nothing.
func (h History) oldestToKeep(ctx context.Context, writtenBy int64) (snapshot offset.Index, ok bool, err error) {
	manifests, err := list(ctx, h.Store, h.Archive, manifestsDir, h.dir(manifestsDir))
	if err != nil || len(manifests) == 0 {
		return 0, false, err
	}
	for _, l := range manifests[:len(manifests)-1] {
		m, err := h.Manifest(ctx, l.index)
		var unusable *ObjectError
		if errors.As(err, &unusable) {
			continue
		}
		if err != nil {
			return 0, false, err
		}
		if m.GroupTime > writtenBy {
			break
		}
		snapshot, ok = l.index, true
	}
	return snapshot, ok, nil
}
