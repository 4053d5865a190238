package state

import (
	"cmp"
	"errors"
	"path"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// ExtractMessages replays the log in the directory of a stopped member, and changes nothing. It calls visit once with
// each message. The copies of messages from before the beginning of the log come first: the survivors of compacted
// queues, and then, in the order of each queue, those that were carried forward. All others follow in the order of the
// log. stored is valid only during the call. The member cannot know whether its last entries were committed, so those
// count too.
func ExtractMessages(fsys vfs.FS, dir string, visit func(stored []byte, at offset.Queue) error) error {
	if err := extractCopies(fsys, dir, visit); err != nil {
		return err
	}
	_, err := replayLog(fsys, dir, func(e commitlog.Entry, results []raftlog.Result) error {
		if len(results) == 0 {
			return nil
		}
		return eachCommand(e.Data, func(i, _ int, sub commitlog.SubRecord) error {
			if Kind(sub.Kind) != KindMessage || results[i].Code != OK {
				return nil
			}
			p, _ := decodeMessage(sub.Payload) // Apply has decoded it
			return visit(p.stored, results[i].Queue)
		})
	})
	return err
}

// replayLog applies the log of a stopped member, and calls applied with each entry and the results of its commands.
func replayLog(fsys vfs.FS, dir string, applied func(commitlog.Entry, []raftlog.Result) error) (*Replay, error) {
	r, isFirst := NewReplay(), true
	_, err := commitlog.Verify(fsys, path.Join(dir, logDir), func(at offset.Physical, e commitlog.Entry) error {
		if isFirst && e.Index > 1 { // the log continues a snapshot
			image, err := raftlog.OpenImage(fsys, dir, e.Index)
			if err != nil {
				return err
			}
			if err := errors.Join(r.Image(e.Index, image), image.Close()); err != nil {
				return err
			}
		}
		isFirst = false
		results, err := r.apply(at, e)
		if err != nil {
			return err
		}
		return applied(e, results)
	})
	return r, err
}

// eachCommand visits the commands of an entry, with their numbers and their offsets within its data.
func eachCommand(data []byte, visit func(i, within int, sub commitlog.SubRecord) error) error {
	batch, err := commitlog.DecodeBatch(data)
	for i := 0; err == nil; i++ {
		sub, within, ok, damage := batch.Next()
		if !ok {
			return damage
		}
		err = visit(i, within, sub)
	}
	return err
}

var errWholeLog = errors.New("the log has all its originals")

// extractCopies visits the copies that a broker would serve at the end of the log in place of their originals. It
// returns only the errors of visit: damage is reported after the originals before it were visited.
func extractCopies(fsys vfs.FS, dir string, visit func(stored []byte, at offset.Queue) error) (failed error) {
	r, _ := replayLog(fsys, dir, func(e commitlog.Entry, _ []raftlog.Result) error {
		if e.Index == 1 {
			return errWholeLog
		}
		return nil
	})
	m := r.machine
	if !survivorsOf(m).InUse() && !carriedOf(m).InUse() {
		return nil
	}

	var carried []SurvivorCopy // they are few, and one that has moved again lies behind later ones
	_, _ = commitlog.Verify(fsys, path.Join(dir, logDir), func(at offset.Physical, e commitlog.Entry) error {
		if e.Type != commandType {
			return nil
		}
		return eachCommand(e.Data, func(_, within int, sub commitlog.SubRecord) error {
			switch c, ok := r.servedCopy(at+offset.Physical(within), sub); {
			case ok && Kind(sub.Kind) == kindCarryMessage:
				c.Stored = slices.Clone(c.Stored)
				carried = append(carried, c)
			case ok:
				failed = visit(c.Stored, c.Ordinal+m.offsetShift(c.Queue))
			}
			return failed
		})
	})

	slices.SortStableFunc(carried, func(a, b SurvivorCopy) int { return cmp.Compare(a.Original, b.Original) })
	for i := 0; failed == nil && i < len(carried); i++ {
		failed = visit(carried[i].Stored, carried[i].Ordinal+m.offsetShift(carried[i].Queue))
	}
	return failed
}

// servedCopy decodes the command at a position if it is the present copy of a message whose original r has not seen.
func (r *Replay) servedCopy(at offset.Physical, sub commitlog.SubRecord) (c SurvivorCopy, ok bool) {
	if !Kind(sub.Kind).isCopy() {
		return c, false
	}
	c, _, ok = decodeCopySurvivor(sub.Payload)
	table := survivorsOf(r.machine)
	if Kind(sub.Kind) == kindCarryMessage {
		table, c.Original = carriedOf(r.machine), offset.Physical(c.Replaces)
	}
	present, found := table.Next(c.Queue, c.Ordinal)
	q := r.queues[c.Queue]
	lacksOriginal := q != nil && c.Ordinal < q.next-offset.Queue(q.messages)
	return c, ok && found && present.Position == at && lacksOriginal
}
