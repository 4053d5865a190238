package migrate

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The new cluster's retention removes copies. They are made again for a consumer group that has not read them, but the
// offset in the old cluster does not say that of a group that has moved. Its offset in the new cluster does, as it is
// stored: a query would raise it to the first message.

// storedOffsets are the offsets of all consumer groups in the queues of the new cluster, the mirror's own included.
type storedOffsets map[reading]offset.Queue

// readStoredOffsets leaves out a broker that does not tell them. Expired copies are then made again for every group.
func (m *Mirror) readStoredOffsets(ctx context.Context, new []broker) *storedOffsets {
	stored := storedOffsets{}
	for _, b := range new {
		var table protocol.ConsumerOffsetTable
		if err := ask(ctx, m.to, b.addr, protocol.CodeGetAllConsumerOffset, nil, &table); err != nil {
			if ctx.Err() == nil && !m.hasWarnedOfOffsets.Swap(true) {
				m.warn(fmt.Sprintf("broker %s does not list its consumer offsets, so consumed copies that have expired there may be made again: %v", b.name, err))
			}
			continue
		}
		for key, queues := range table.OffsetTable {
			topic, group, _ := strings.Cut(key, "@")
			for id, at := range queues {
				stored[reading{group, client.Queue{Topic: topic, Broker: b.name, ID: id}}] = offset.Queue(at)
			}
		}
	}
	return &stored
}

// asStored returns the noted end of the copies, for which a query has returned at. That is higher if direct messages
// behind the last copy have expired too.
func (l *copier) asStored(at offset.Queue) offset.Queue {
	stored, exists := (*l.m.stored.Load())[reading{Group, l.to}]
	if !exists || l.isPopRetry() || l.isCompacted() {
		return at
	}
	return min(at, stored)
}

// overrunGroup is the consumer group that has an offset in each new queue in which retention has removed copies before
// group had read them. Once the group has moved, its own offset no longer shows that.
func overrunGroup(group string) string { return hashedProgressGroup("overrun@" + group) }

// shiftedGroup is the consumer group that records a group's offset in the old queue, plus the shift of the copy. The
// sum is stored because a broker accepts no offset beyond the end of its queue. It is needed only once direct messages
// lie between the group's copies; until then it equals the offset of the progress group.
func shiftedGroup(group string) string { return hashedProgressGroup("shifted@" + group) }

// shift is by how much the offsets of the latest copies exceed those of their originals.
func (p place) shift() offset.Queue { return p.copies - p.next }

// hasConsumedExpired reports whether a group has consumed in the new cluster what is missing there: the messages from
// read, its offset in the old queue, to p.floor. That requires read to be the offset that was carried over.
func (l *copier) hasConsumedExpired(p place, group string, read offset.Queue) bool {
	if from, isKnown := l.consumedFrom.Load(group); isKnown { // the shift may have changed since
		return read >= from.(offset.Queue)
	}
	stored := *l.m.stored.Load()
	own, hasOffset := stored[reading{group, l.to}]
	_, wasOverrun := stored[reading{overrunGroup(group), l.to}]
	if !hasOffset || own < p.floorAt || wasOverrun {
		return false
	}

	shifted, isShifted := stored[reading{shiftedGroup(group), l.to}]
	if !isShifted {
		shifted = stored[reading{progressGroup(group), l.to}]
	}
	if read != max(shifted-p.firstShift, p.first) {
		return false
	}
	l.consumedFrom.Store(group, read)
	return true
}

// endOfGap returns the end of the messages from read on whose copies have expired while this copier ran, or 0. They are
// made again at the next start, so the group must not seem to have had them.
func (l *copier) endOfGap(ctx context.Context, read offset.Queue) (offset.Queue, error) {
	p := l.state().place
	if read = max(read, p.first); read < p.floor || read >= p.next || l.isCompacted() {
		return 0, nil
	}
	oldest, err := l.m.to.MinOffset(ctx, l.to)
	if err != nil || oldest == 0 || (p.rewound == none && oldest <= p.floorAt) {
		return 0, err
	}
	p.rewound = none // so that findFloor looks at the copies
	if err := l.findFloor(ctx, &p); err != nil || read >= p.floor {
		return 0, err
	}
	return p.floor, nil
}

// noteShifted brings the offset of shiftedGroup up to date, after c was carried over for group.
func (l *copier) noteShifted(ctx context.Context, group string, c carried) error {
	is := l.state()
	read := max(c.read, is.first)
	if c.read == none || read > is.next || read < c.gapEnd || is.rewindTo != none || l.isCompacted() {
		return nil
	}
	shifted := read + is.shift()
	recorded, exists := (*l.m.stored.Load())[reading{shiftedGroup(group), l.to}]
	if !exists {
		recorded = c.at
	}
	if shifted == recorded || shifted < 0 {
		return nil
	}

	if !exists {
		if err := l.m.to.Admin().CreateGroup(ctx, "", protocol.DefaultSubscriptionGroupConfig(shiftedGroup(group))); err != nil {
			return err
		}
	}
	return l.m.to.CommitOffset(ctx, shiftedGroup(group), l.to, shifted)
}

// noteOverruns records for which groups retention has removed unread copies.
func (m *Mirror) noteOverruns(ctx context.Context, old []broker) error {
	stored := *m.stored.Load()
	oldest := map[client.Queue]offset.Queue{}
	for r := range readings(old) {
		l := m.copier(r.queue)
		if l == nil || l.isPopRetry() || l.isCompacted() {
			continue
		}
		own, hasOffset := stored[reading{r.group, l.to}]
		if _, isNoted := stored[reading{overrunGroup(r.group), l.to}]; isNoted || !hasOffset || own >= l.state().copies {
			continue
		}

		var err error
		if _, known := oldest[l.to]; !known {
			oldest[l.to], err = m.to.MinOffset(ctx, l.to)
		}
		if err == nil && own < oldest[l.to] {
			err = l.noteOverrun(ctx, r.group, oldest[l.to])
		}
		if err != nil {
			return fmt.Errorf("expired copies of consumer group %s: %w", r.group, err)
		}
	}
	return nil
}

func (l *copier) noteOverrun(ctx context.Context, group string, oldest offset.Queue) error {
	if now, _, err := l.m.to.CommittedOffset(ctx, group, l.to); err != nil || now > oldest {
		return err // it is reading, and may just have passed them
	}
	if err := l.m.to.Admin().CreateGroup(ctx, "", protocol.DefaultSubscriptionGroupConfig(overrunGroup(group))); err != nil {
		return err
	}
	return l.m.to.CommitOffset(ctx, overrunGroup(group), l.to, oldest)
}
