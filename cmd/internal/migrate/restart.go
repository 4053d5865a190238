package migrate

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// An old queue issues offsets a second time if its topic is deleted and created again, or if its broker loses the
// newest messages in a crash. Its bounds show that only until it has grown back. So the copy keeps a landmark: while
// the old queue has the same message at that offset, it has issued no offset up to there again (invariant 8).

// clockSkewMax is how far the clock of an old broker may be behind that of the one that it has replaced.
const clockSkewMax = time.Minute

// landmark identifies a message of the old queue. The zero value identifies none.
type landmark struct {
	isSet  bool
	at     offset.Queue
	born   int64
	sum    uint32 // of the body
	stored int64  // by the old broker's clock; 0 if the landmark was taken from a copy
}

func landmarkOfCopy(m *message.Message, origin offset.Queue) landmark {
	return landmark{isSet: true, at: origin, born: m.BornTimestamp, sum: crc32.ChecksumIEEE(m.Body)}
}

func landmarkOf(original *message.Message) landmark {
	mark := landmarkOfCopy(original, original.QueueOffset)
	mark.stored = original.StoreTimestamp
	return mark
}

// finding is what the old queue has at the offset of a landmark.
type finding int

const (
	sameMessage finding = iota
	otherMessage
	beyondEnd
	expired       // retention has removed the message
	compactedAway // compaction has
)

func (f finding) provesRestart() bool { return f == otherMessage || f == beyondEnd }

// pullOne pulls the message at an offset of the old queue. Before the copy has begun, it does so as a consumer group
// that every broker has, because a dry run must not create one.
func (l *copier) pullOne(ctx context.Context, at offset.Queue) (client.PullResult, error) {
	r := client.NewPullRequest(l.from, at)
	r.LeaderOnly, r.AsStored = true, true
	r.Max = 1
	if !l.state().begun {
		got, err := l.m.census.reader.Pull(ctx, r)
		if !client.IsCode(err, protocol.NoPermission) { // a copy needs no other consumer group than its own
			return got, err
		}
	}
	return l.m.originals.Pull(ctx, r)
}

// lookUp compares a landmark with the old queue, and returns the landmark of what it has found there.
func (l *copier) lookUp(ctx context.Context, mark landmark) (finding, landmark, error) {
	got, err := l.pullOne(ctx, mark.at)
	if errors.Is(err, errNotOnDisk) {
		return expired, landmark{}, nil
	}
	if err != nil {
		return 0, landmark{}, fmt.Errorf("read from the old cluster: %w", err)
	}
	for _, m := range got.Messages {
		if m.QueueOffset != mark.at {
			continue
		}
		found := landmarkOf(m)
		if found.born != mark.born || found.sum != mark.sum {
			return otherMessage, found, nil
		}
		return sameMessage, found, nil
	}

	switch {
	case mark.at < got.Bounds.Min:
		return expired, landmark{}, nil
	case mark.at < got.Bounds.Max:
		return compactedAway, landmark{}, nil
	case got.Status == client.NoMatch: // a follower that stands in for its leader may be behind
		return 0, landmark{}, fmt.Errorf("%s cannot say what queue %d has at offset %d", got.Addr, l.from.ID, mark.at)
	}
	return beyondEnd, landmark{}, nil
}

// verify checks that the old queue is still the one that the copy has read up to p.next. If not, it moves p back to
// the first message that may lack a copy, and reports that.
func (l *copier) verify(ctx context.Context, p *place) (hasRestarted bool, err error) {
	hasRestarted = p.next > p.end
	if p.verified.isSet {
		found, _, err := l.lookUp(ctx, p.verified)
		if err != nil {
			return false, err
		}
		hasRestarted = hasRestarted || found.provesRestart()
	}
	if !hasRestarted {
		if p.last.isSet {
			p.verified = p.last
		} else if !p.verified.isSet && p.next > p.first { // nothing is copied yet, so any message can be the landmark
			_, p.verified, err = l.lookUp(ctx, landmark{at: p.next - 1})
		}
		return false, err
	}

	if p.first, p.end, err = l.oldBounds(ctx); err != nil {
		return false, err
	}
	next, err := l.findContinuation(ctx, p)
	if err != nil {
		return false, err
	}
	p.verified, p.last = landmark{}, landmark{}
	p.next = min(p.next, max(next, p.first))
	p.floor = min(p.floor, p.next)
	p.restarts++
	if next <= p.first { // no earlier copy is of this queue
		p.floor, p.rewound, p.anewAt = p.next, p.next, p.copies
	}
	return true, nil
}

// findContinuation returns an offset before which the old queue has nothing but what the copy has seen. It bisects the
// copies for the last one whose original is still there. Without one, it goes by the time of the landmark, because
// every other message was stored later.
func (l *copier) findContinuation(ctx context.Context, p *place) (offset.Queue, error) {
	low, err := l.m.to.MinOffset(ctx, l.to)
	if err != nil {
		return 0, err
	}
	next := none
	for high := p.copies; low < high; {
		middle := low + (high-low)/2
		var mark landmark
		var markAt offset.Queue
		err := scanBack(ctx, l.m.copies, l.to, low, middle+1, func(m *message.Message) bool {
			if o := origin(m, originOf(l.from)); o != none {
				mark, markAt = landmarkOfCopy(m, o), m.QueueOffset
			}
			return !mark.isSet
		})
		found := expired
		if err == nil && mark.isSet {
			found, _, err = l.lookUp(ctx, mark)
		}

		switch {
		case err != nil:
			return 0, err
		case found == sameMessage:
			next, low = mark.at+1, middle+1
		case found == expired:
			low = middle + 1
		default:
			high = markAt
		}
	}

	if next == none && p.verified.stored != 0 {
		return l.m.from.OffsetAt(ctx, l.from, time.UnixMilli(p.verified.stored).Add(-clockSkewMax))
	}
	return next, nil
}

// checkForRestart is verify for a copier that runs.
func (l *copier) checkForRestart(ctx context.Context) (hasRestarted bool, err error) {
	p := l.state().place
	if hasRestarted, err = l.verify(ctx, &p); err != nil {
		return false, err
	}
	l.verifiedAt = time.Now()
	if hasRestarted {
		l.warnOfRestart(p)
	}

	l.Lock()
	defer l.Unlock()
	if hasRestarted {
		l.place, l.latest, l.reached = p, span{}, false
	}
	l.verified = p.verified
	return hasRestarted, nil
}

func (l *copier) warnOfRestart(p place) {
	l.m.warn(fmt.Sprintf("queue %d of topic %s on old broker %s was created again or has lost messages; it is copied again from offset %d",
		l.from.ID, l.from.Topic, l.from.Broker, p.next))
}
