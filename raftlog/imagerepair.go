package raftlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/smallfile"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

const (
	// imageRetry is how soon a damaged image is asked for again that no other member could give.
	imageRetry = 5 * time.Second
	// imageSoon is how soon it is asked for again when the log was just being replaced or cut.
	imageSoon = 200 * time.Millisecond
)

// imageRepair keeps the images of this member whole.
type imageRepair struct {
	store  *storage
	wanted func() offset.Index                                                                            // where the log is to begin
	others func() []ServerID                                                                              // the other members
	ask    func(ctx context.Context, id ServerID, index offset.Index, take func(*wire.Offer) error) error // for the copy of a member
	rate   int64                                                                                          // how many bytes a second are read for their own sake; 0: none
	notify func(Notice)
	logger hclog.Logger

	rebuilder *snapshotRebuilder // nil: snapshots are only copied
	waiver    *snapshotWaiver

	fetchBytes map[offset.Index]int64 // the sizes of the missing snapshots that other members have offered
}

// run reads the images at the start, with every pass of the scrub, and as soon as one turns out damaged, and replaces what is damaged by
// the copy of another member: all have the same (design D13). Nothing needs them every day, but a member that joins gets the image
// that the log begins with, and this member's own state is made from it when that is lost (R-L7).
//
// A long log has a thousand snapshots. So a pass reads one at a time, and those that are damaged or needed never wait for the others.
func (r *imageRepair) run(ctx context.Context) {
	pass, retry := time.NewTimer(0), time.NewTimer(0)
	defer pass.Stop()
	defer retry.Stop()
	if r.rate <= 0 { // nothing is read for its own sake
		pass.Stop()
	}
	published := r.store.images.list()
	if !slices.ContainsFunc(r.needed(), func(index offset.Index) bool { return !slices.Contains(published, index) }) {
		retry.Stop()
	}
	var unread []offset.Index          // in this pass
	damaged := map[offset.Index]bool{} // true once the log says so
	for {
		var due []offset.Index
		select {
		case <-pass.C:
			if len(unread) == 0 {
				unread = slices.Compact(slices.Sorted(slices.Values(append(r.store.images.list(), r.needed()...))))
			}
			next := min(1, len(unread))
			due, unread = slices.DeleteFunc(unread[:next], r.isGone), unread[next:]
			if pass.Reset(0); len(unread) == 0 {
				pass.Reset(scrubPause)
			}
		case <-retry.C:
			due = r.urgent(damaged)
		case <-r.store.images.suspect:
			due = r.urgent(damaged)
		case <-ctx.Done():
			return
		}
		if pause := r.repairAll(ctx, due, damaged); pause > 0 {
			retry.Reset(pause)
		}
		maps.DeleteFunc(r.fetchBytes, func(index offset.Index, _ int64) bool { return !damaged[index] })
	}
}

// repairAll repairs some snapshots, and keeps damaged up to date. It returns when to try again, or 0 if all are whole.
func (r *imageRepair) repairAll(ctx context.Context, due []offset.Index, damaged map[offset.Index]bool) (pause time.Duration) {
	for _, index := range due {
		err, isLogged := r.repair(ctx, index), damaged[index]
		if err == nil || ctx.Err() != nil {
			delete(damaged, index)
			continue
		}
		pause = cmp.Or(pause, imageRetry)
		if errors.Is(err, errInstalling) {
			damaged[index], pause = isLogged, imageSoon // not tried yet
			continue
		}
		if r.waiver.try(ctx, index) {
			r.logger.Warn("disk full: deleting old log although no snapshot covers it", "index", index, "error", err)
			damaged[index] = false // another attempt follows, with the room that the cut frees
			continue
		}
		if damaged[index] = true; !isLogged {
			r.logger.Error("snapshot is damaged and no other member provided a copy; new members cannot start from it", "index", index, "error", err)
		}
	}
	return pause
}

// needed returns the snapshot that the log begins with, the one at which it is to be cut, and the one that a backup has missed.
func (r *imageRepair) needed() []offset.Index {
	all := []offset.Index{r.store.log.FirstIndex(), r.wanted(), offset.Index(r.store.images.requested.Load())}
	return slices.DeleteFunc(all, func(index offset.Index) bool { return index <= 1 })
}

// isGone reports whether a snapshot is neither published nor needed.
func (r *imageRepair) isGone(index offset.Index) bool {
	return !slices.Contains(r.needed(), index) && !slices.Contains(r.store.images.list(), index)
}

// urgent returns the snapshots that are needed or known to be damaged, oldest first. It removes those that are gone from damaged.
func (r *imageRepair) urgent(damaged map[offset.Index]bool) []offset.Index {
	maps.DeleteFunc(damaged, func(index offset.Index, _ bool) bool { return r.isGone(index) })
	all := slices.Concat(r.needed(), slices.DeleteFunc(r.store.images.takeDamaged(), r.isGone), slices.Collect(maps.Keys(damaged)))
	slices.Sort(all)
	return slices.Compact(all)
}

// repair returns nil if the image is whole now, or needed no more.
func (r *imageRepair) repair(ctx context.Context, index offset.Index) error {
	damage := r.store.images.verify(index, &pacedDiscard{ctx: ctx, rate: r.rate})
	if damage == nil || index < r.store.log.FirstIndex() {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	from, err := r.fetch(ctx, index)
	if err != nil && !errors.Is(err, errInstalling) && r.rebuilder != nil {
		failure := r.rebuilder.rebuild(ctx, index, index == r.wanted())
		if failure == nil {
			r.logger.Warn("snapshot rebuilt from the log", "index", index, "damage", damage)
			return nil
		}
		err = errors.Join(err, failure)
	}
	if err != nil {
		return errors.Join(damage, err)
	}
	r.logger.Warn("damaged snapshot replaced with a copy from another member", "index", index, "from", from, "damage", damage)
	r.notify(Notice{Kind: NoticeRepaired, Member: from, Text: damage.Error()})
	return nil
}

func isDamagedImage(err error) bool {
	return errors.Is(err, smallfile.ErrDamaged) || errors.Is(err, errImage) || errors.Is(err, fs.ErrNotExist)
}

// pacedDiscard takes what is read for its checksum only, at no more than rate bytes a second; 0 is no limit.
type pacedDiscard struct {
	ctx  context.Context
	rate int64
}

func (d *pacedDiscard) Write(b []byte) (int, error) {
	if d.rate > 0 {
		timer := time.NewTimer(time.Duration(len(b)) * time.Second / time.Duration(d.rate))
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-d.ctx.Done():
		}
	}
	return len(b), d.ctx.Err()
}

// errInstalling: log and images are being changed by an install or by retention, which may take as long as the disk does.
var errInstalling = errors.New("the log is being replaced or cut")

// fetch replaces an image by the copy of the first member that has it whole.
func (r *imageRepair) fetch(ctx context.Context, index offset.Index) (from ServerID, err error) {
	if !r.store.installing.TryLock() {
		return "", errInstalling
	}
	defer r.store.installing.Unlock()
	errs := []error{errors.New("there is no other member")}
	for _, id := range r.others() {
		if !r.hasRoomFor(index) {
			return "", errNoRoom
		}
		err := r.fetchFrom(ctx, id, index)
		if err == nil {
			return id, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", id, err))
	}
	return "", errors.Join(errs[min(1, len(errs)-1):]...)
}

var errNoRoom = errors.New("the disk has no room for a copy")

// hasRoomFor reports false if a snapshot that was offered before would not fit on the disk.
func (r *imageRepair) hasRoomFor(index offset.Index) bool {
	free, err := r.store.log.FreeBytes()
	return err != nil || free >= r.fetchBytes[index]
}

func (r *imageRepair) fetchFrom(ctx context.Context, id ServerID, index offset.Index) error {
	return r.ask(ctx, id, index, func(o *wire.Offer) error {
		m, err := decodeImageMeta(o.Image)
		if err == nil {
			err = r.store.continues(m, index)
		}
		if err != nil {
			return err
		}
		if r.fetchBytes[index] = m.stateBytes + int64(len(o.Image)); !r.hasRoomFor(index) {
			return errNoRoom
		}
		w, err := r.store.images.take(o, m)
		if err != nil {
			return err
		}
		if err := r.store.images.publish(w.tmp, index); err != nil {
			return errors.Join(err, vfs.Discard(r.store.fs, w.tmp)) // it is fetched again in a moment
		}
		return nil
	})
}

// continues reports whether the log here goes on from an image of another member.
func (s *storage) continues(m *imageMeta, index offset.Index) error {
	e, err := s.log.Header(index)
	if err != nil {
		return err
	}
	data, err := s.log.DataPosition(index)
	if err != nil {
		return err
	}
	if m.index() != index || m.boundary.Term != e.Term || m.position != data-commitlog.RecordHeaderSize {
		return fmt.Errorf("%w: it is of entry %d, term %d, position %d", errImage, m.index(), m.boundary.Term, m.position)
	}
	return nil
}
