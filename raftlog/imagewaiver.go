package raftlog

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// snapshotWaiver is the last resort of a member whose disk is too full for the snapshot that would let it delete log:
// it cuts the log without one (design D45). The member is then like one that has lost the snapshot at which its log
// begins. With the room that the cut frees, it gets the snapshot at which the group's log begins.
type snapshotWaiver struct {
	store  *storage
	space  *spaceWatch
	engine *engine
	cut    func(from offset.Index)
}

// try has the log cut at index, a snapshot that this member could not get, if that is needed and safe. It reports
// whether it has.
func (w *snapshotWaiver) try(ctx context.Context, index offset.Index) bool {
	if index != w.space.missedCut() {
		return false
	}
	if w.store.history.save() != nil { // the log may be all that names the members
		return false
	}
	if w.canRebuild(index) && !w.everyMajorityHas(ctx, w.space.groupStart()) {
		return false
	}
	w.cut(index)
	return true
}

// canRebuild reports whether the snapshot at index follows from this member's files. If not, keeping the log before it
// protects nothing.
func (w *snapshotWaiver) canRebuild(index offset.Index) bool {
	first := w.store.log.FirstIndex()
	return first == 1 || slices.ContainsFunc(w.store.images.list(), func(i offset.Index) bool { return first <= i && i < index })
}

// everyMajorityHas reports whether so many other voters have an intact snapshot at index that no loss of a minority
// leaves the group without it.
func (w *snapshotWaiver) everyMajorityHas(ctx context.Context, index offset.Index) bool {
	var holders []ServerID
	voters := 0
	for _, s := range w.engine.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if ServerID(s.ID) != w.engine.self {
			holders = append(holders, ServerID(s.ID))
		}
	}
	majority := voters/2 + 1
	// A snapshot can be large, so its content is read only once enough members offer it.
	for _, check := range []func(*wire.Offer) error{func(*wire.Offer) error { return nil }, verifyOffer} {
		holders = slices.DeleteFunc(holders, func(id ServerID) bool { return w.engine.imageOf(ctx, id, index, check) != nil })
		if voters-len(holders) >= majority {
			return false
		}
	}
	return len(holders) > 0
}

// verifyOffer reads an offered snapshot for its checksum, and stores nothing.
func verifyOffer(o *wire.Offer) error {
	m, err := decodeImageMeta(o.Image)
	if err != nil {
		return err
	}
	sum := sha256.New()
	if err := o.Take(sum, m.stateBytes); err != nil {
		return err
	}
	if [sha256.Size]byte(sum.Sum(nil)) != m.sum {
		return errors.New("the snapshot does not match its checksum")
	}
	return nil
}
