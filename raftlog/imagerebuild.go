package raftlog

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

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

// snapshotRebuilder derives a snapshot from an earlier one and the log. Disks of the same size fill up together, so all
// members may have failed to write a snapshot, and none could delete the log before it.
type snapshotRebuilder struct {
	store     *storage
	newReplay func() Replay

	retryAt     map[offset.Index]time.Time // the next attempts of the snapshots whose rebuild has just failed
	madeRoomFor offset.Index               // the last snapshot for which another was removed
}

// newSnapshotRebuilder returns nil if newReplay is nil.
func newSnapshotRebuilder(store *storage, newReplay func() Replay) *snapshotRebuilder {
	if newReplay == nil {
		return nil
	}
	return &snapshotRebuilder{store: store, newReplay: newReplay, retryAt: map[offset.Index]time.Time{}}
}

// rebuild publishes the snapshot at index, a committed snapshot point. Calls must not overlap.
func (b *snapshotRebuilder) rebuild(ctx context.Context, index offset.Index, blocksRetention bool) error {
	began := time.Now()
	maps.DeleteFunc(b.retryAt, func(_ offset.Index, at time.Time) bool { return !began.Before(at) })
	if _, postponed := b.retryAt[index]; postponed {
		return errors.New("its rebuild is postponed after a failure")
	}
	if !b.store.installing.TryLock() {
		return errInstalling
	}
	defer b.store.installing.Unlock()
	r := &logReplay{store: b.store, state: b.newReplay()}
	err := r.runThrough(ctx, index)
	if err == nil {
		err = r.publish()
	}
	if vfs.IsFull(err) && blocksRetention && b.makeRoom(index) {
		err = r.publish()
	}
	if err != nil {
		b.retryAt[index] = time.Now().Add(rebuildPauseFactor * time.Since(began))
	}
	return err
}

// makeRoom removes a later snapshot, which can be rebuilt in its turn, and reports whether it has. It takes the second
// newest: a start may need the newest, and retention reaches the others sooner. It does so once for each index, because
// something else may keep taking the room.
func (b *snapshotRebuilder) makeRoom(index offset.Index) bool {
	all := b.store.images.list()
	if b.madeRoomFor == index || len(all) < 2 || all[len(all)-2] <= index {
		return false
	}
	b.madeRoomFor = index
	return b.store.images.removeWhere(func(i offset.Index) bool { return i == all[len(all)-2] }) == nil
}

// logReplay is the state and the configuration after the entry at index.
type logReplay struct {
	store   *storage
	index   offset.Index
	state   Replay
	members configuration
}

// runThrough brings a new logReplay to the entry at last.
func (r *logReplay) runThrough(ctx context.Context, last offset.Index) error {
	err := r.loadSnapshotBefore(last)
	for err == nil && r.index < last {
		err = errors.Join(r.applyNext(), ctx.Err())
	}
	return err
}

// loadSnapshotBefore loads the newest intact snapshot before index that the log continues. None is needed while the log
// has its first entry.
func (r *logReplay) loadSnapshotBefore(index offset.Index) error {
	first, images := r.store.log.FirstIndex(), r.store.images
	for _, base := range slices.Backward(images.list()) {
		if base < first || base >= index || images.verify(base, io.Discard) != nil {
			continue
		}
		image, err := images.open(base)
		if err != nil {
			return err
		}
		r.index, r.members = base, image.meta.configuration
		return errors.Join(r.state.Image(base, image), image.Close())
	}
	if first != 1 {
		return errors.New("there is no earlier snapshot to rebuild it from")
	}
	return nil
}

func (r *logReplay) applyNext() error {
	r.index++
	e, err := r.store.log.Entry(r.index)
	if err != nil {
		return err
	}
	if raft.LogType(e.Type) == raft.LogConfiguration {
		c, err := decodeConfiguration(e.Data)
		if err != nil {
			return err
		}
		r.members = configuration{Index: e.Index, Servers: c.Servers}
	}
	at, err := r.store.log.DataPosition(r.index)
	if err != nil {
		return err
	}
	return r.state.Entry(at, e)
}

func (r *logReplay) publish() error {
	w, err := r.store.images.create(r.index)
	if err != nil {
		return err
	}
	w.history = &confHistory{known: []configuration{r.members}} // the member's own may not reach back so far
	if err := r.state.WriteSnapshot(w); err != nil {
		w.Abort()
		return err
	}
	return w.Commit()
}
