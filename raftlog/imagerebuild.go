package raftlog

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// Replay is a temporary state machine that gives the same results as the Applier, and has no side effects.
type Replay interface {
	BackupVisitor
	// WriteSnapshot writes the state after the last entry, with the bytes that the Applier writes for that entry.
	WriteSnapshot(w io.Writer) error
}

// rebuildPauseFactor limits the cost of rebuilds that keep failing, as on a full disk: the pause after one is this many
// times as long as it took.
const rebuildPauseFactor = 5

// rebuild derives the snapshot at index, a committed snapshot point, from an earlier snapshot and the log. Disks of the
// same size fill up together, so all members may have failed to write it, and none could delete the log before it.
func (r *imageRepair) rebuild(ctx context.Context, index offset.Index) error {
	began := time.Now()
	maps.DeleteFunc(r.nextRebuild, func(_ offset.Index, at time.Time) bool { return !began.Before(at) })
	if _, postponed := r.nextRebuild[index]; postponed {
		return errors.New("its rebuild is postponed after a failure")
	}
	if !r.store.installing.TryLock() {
		return errInstalling
	}
	defer r.store.installing.Unlock()
	replay, images := r.newReplay(), r.store.images
	err := r.store.replayThrough(ctx, replay, index)
	if err == nil {
		err = images.write(replay, index)
	}
	if vfs.IsFull(err) && index == r.wanted() && images.removeOneAfter(index) {
		err = images.write(replay, index)
	}
	if err != nil {
		r.nextRebuild[index] = time.Now().Add(rebuildPauseFactor * time.Since(began))
	}
	return err
}

// removeOneAfter makes room for the snapshot at index, without which nothing else can be deleted, and reports whether
// it has. It removes the next snapshot, which can be rebuilt in its turn, but not the newest, which a start may need.
func (s *imageStore) removeOneAfter(index offset.Index) bool {
	all := s.list()
	next, _ := slices.BinarySearch(all, index+1)
	return next < len(all)-1 && s.removeWhere(func(i offset.Index) bool { return i == all[next] }) == nil
}

// write publishes the state of replay as the snapshot at index.
func (s *imageStore) write(replay Replay, index offset.Index) error {
	w, err := s.create(index)
	if err != nil {
		return err
	}
	if err := replay.WriteSnapshot(w); err != nil {
		w.Abort()
		return err
	}
	return w.Commit()
}

// replayThrough brings a new Replay to the state after the entry at last.
func (s *storage) replayThrough(ctx context.Context, replay Replay, last offset.Index) error {
	base, err := s.loadSnapshotBefore(replay, last)
	if err != nil {
		return err
	}
	for index := base + 1; index <= last && ctx.Err() == nil; index++ {
		e, err := s.log.Entry(index)
		if err != nil {
			return err
		}
		at, err := s.log.DataPosition(index)
		if err != nil {
			return err
		}
		if err := replay.Entry(at, e); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// loadSnapshotBefore gives replay the newest intact snapshot before index that the log continues, and returns its
// index. Without one, it returns 0 if the log still has its first entry.
func (s *storage) loadSnapshotBefore(replay Replay, index offset.Index) (offset.Index, error) {
	first := s.log.FirstIndex()
	for _, base := range slices.Backward(s.images.list()) {
		if base < first || base >= index || s.images.verify(base, io.Discard) != nil {
			continue
		}
		image, err := s.images.open(base)
		if err != nil {
			return 0, err
		}
		return base, errors.Join(replay.Image(base, image), image.Close())
	}
	if first != 1 {
		return 0, errors.New("there is no earlier snapshot to rebuild it from")
	}
	return 0, nil
}
