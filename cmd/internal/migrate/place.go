package migrate

import (
	"context"
	"fmt"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// place is the progress of a queue's copy. It is not stored as a whole: locate derives it from the two clusters.
type place struct {
	first, end offset.Queue // the old queue's bounds, as far as they are known
	floor      offset.Queue // an offset in the old queue: the messages from here to next have been copied, in their order
	next       offset.Queue // an offset in the old queue: the next message to copy
	rewound    offset.Queue // an offset in the old queue: where the copy last started again, or none
	copies     offset.Queue // an offset in the new queue: behind the last copy
	floorAt    offset.Queue // an offset in the new queue: the copies of messages before floor lay before it
	firstShift offset.Queue // the shift when the place was located

	last, verified landmark     // the last message that was copied, and the one that verify compares
	restarts       int          // how often the old queue is known to have issued offsets again
	anewAt         offset.Queue // an offset in the new queue: the copies before it are of a former old queue
}

// noteGroup is the consumer group whose offset in the new queue says where the last copy is.
func (l *copier) noteGroup() string {
	if l.isPopRetry() { // it shares its new queue with other copiers
		return popProgressGroup(l.from)
	}
	return Group
}

// begin finds where the copy goes on, or begins it. groups are those of the topic with what they have read, noted is
// the offset of Group in the old queue.
func (l *copier) begin(ctx context.Context, groups map[string]offset.Queue, noted offset.Queue) error {
	p, resumed, err := l.locate(ctx, groups, noted)
	if err != nil {
		return err
	}
	if !resumed {
		for group := range groups {
			if _, err := l.ensureOffset(ctx, group); err != nil {
				return err
			}
		}
		if err := l.m.from.CommitOffset(ctx, Group, l.from, p.next); err != nil {
			return err
		}
		if err := l.m.to.CommitOffset(ctx, l.noteGroup(), l.to, p.copies); err != nil { // last: from here on the copy has begun
			return err
		}
		noted = p.next
	}
	if p.restarts > 0 && !p.last.isSet {
		l.warnOfRestart(p)
	}
	l.noted = noted
	l.Lock()
	defer l.Unlock()
	l.place, l.begun = p, true
	return nil
}

// ensureOffset gives a group that has no offset in the new queue that of the oldest message. Without an offset, its
// consumers would start at the end.
func (l *copier) ensureOffset(ctx context.Context, group string) (existed bool, err error) {
	if _, found, err := l.m.to.CommittedOffset(ctx, group, l.to); err != nil || found {
		return found, err
	}
	oldest, err := l.m.to.MinOffset(ctx, l.to)
	if err == nil && oldest > 0 { // so that the group does not seem to have consumed what has expired
		err = l.m.to.CommitOffset(ctx, progressGroup(group), l.to, oldest)
	}
	if err != nil {
		return false, err
	}
	return false, l.m.to.CommitOffset(ctx, group, l.to, oldest)
}

// locate finds where the copy goes on if it has begun, which resumed says, and else where it begins. It changes
// nothing.
func (l *copier) locate(ctx context.Context, groups map[string]offset.Queue, noted offset.Queue) (p place, resumed bool, err error) {
	if p, err = l.beginning(ctx, groups); err != nil {
		return p, false, err
	}
	at, found, err := l.m.to.CommittedOffset(ctx, l.noteGroup(), l.to)
	if err != nil {
		return p, false, err
	}
	end, err := l.m.to.MaxOffset(ctx, l.to)
	if err != nil || !found || l.anew {
		p.copies, p.floorAt = end, end
		p.firstShift = p.shift()
		return p, false, err
	}

	// Without a note in the old cluster, its topic may have been deleted. Only a copy can say where to go on then.
	p.next, p.copies = noted, l.asStored(at)
	if noted == none {
		p.next = p.first
	}
	if err := l.findLastCopy(ctx, &p, end); err != nil {
		return p, true, err
	}
	if err := l.findFloor(ctx, &p); err != nil {
		return p, true, err
	}
	p.firstShift, p.verified = p.shift(), p.last
	if hasRestarted, err := l.verify(ctx, &p); err != nil || hasRestarted {
		return p, true, err
	}
	return p, true, l.passSuperseded(ctx, &p, noted)
}

// beginning is the place of a copy that begins now: the first message that one of the groups has not read. A queue
// without groups is copied whole: dead letters, and what is read by clients that keep their own offsets.
func (l *copier) beginning(ctx context.Context, groups map[string]offset.Queue) (p place, err error) {
	if p.first, p.end, err = l.oldBounds(ctx); err != nil {
		return p, err
	}
	p.next = p.first
	isWhole := l.kind.Is(topicattr.Lite | topicattr.Compacted) // the offsets in its queues do not say what is still needed
	if !l.m.opts.All && !isWhole && len(groups) > 0 {
		slowest := p.end
		for _, read := range groups {
			slowest = min(slowest, read)
		}
		if slowest > p.first {
			if has, err := l.mayHaveLightQueues(ctx); err != nil {
				return p, err
			} else if !has {
				p.next = slowest
			}
		}
	}
	p.floor, p.rewound = p.next, none
	return p, nil
}

func (l *copier) oldBounds(ctx context.Context) (first, end offset.Queue, err error) {
	held, err := l.m.originals.bounds(ctx, l.from)
	if err == nil && held.Min > 0 && l.kind.Is(topicattr.Compacted) {
		held.Min, err = l.firstSurvivor(ctx, held.Min)
	}
	return held.Min, held.Max, err
}

// firstSurvivor returns where a compacted queue begins. RocketMQ reports the minimum offset of its common log, but
// serves pulls from a separate one, which retention spares. Source: CompactionLog.
func (l *copier) firstSurvivor(ctx context.Context, reported offset.Queue) (offset.Queue, error) {
	got, err := l.pullOne(ctx, 0)
	if err != nil || len(got.Messages) == 0 {
		return reported, err
	}
	return min(reported, got.Messages[0].QueueOffset), nil
}

// findLastCopy reads the new queue from the noted place to end, because the last copy may be later than the note. The
// copy continues behind its original, also if the note in the old cluster is further: that may be from before the
// copier was rewound, or before a restore of the new cluster. A restore of the old cluster renumbers its queue, so that
// the original seems to lie before the first message; then the queue is copied again, since its groups will pass all
// earlier copies.
func (l *copier) findLastCopy(ctx context.Context, p *place, end offset.Queue) error {
	var moved error
	earliest := min(p.next, p.first)
	err := scan(ctx, l.m.copies, l.to, max(0, p.copies-1), end, func(m *message.Message) bool {
		last := origin(m, originOf(l.from))
		if last == none {
			if source := originBroker(m, l.from.Topic); l.m.isMissing(source) {
				moved = fmt.Errorf("queue %d of %s has copies from broker %s, which is missing in the old cluster", l.to.ID, l.to.Broker, source)
			}
			return moved == nil
		}
		p.next = max(last+1, earliest)
		p.copies = m.QueueOffset + 1
		p.rewound = rewoundTo(m)
		p.last = landmarkOfCopy(m, last)
		if anewAt := offsetIn(m, propertyAnewAt); anewAt != none {
			p.anewAt, p.restarts = anewAt, 1
		}
		return true
	})
	if err != nil {
		return err
	}
	return moved
}

// findFloor finds the original of the oldest copy.
func (l *copier) findFloor(ctx context.Context, p *place) error {
	if p.rewound != none {
		p.floor, p.floorAt = p.rewound, p.copies
		return nil
	}
	p.floor, p.floorAt = p.next, p.copies
	return scan(ctx, l.m.copies, l.to, 0, p.copies, func(m *message.Message) bool {
		oldest := origin(m, originOf(l.from))
		if oldest != none {
			p.floor, p.floorAt = oldest, m.QueueOffset
		}
		return oldest == none
	})
}
