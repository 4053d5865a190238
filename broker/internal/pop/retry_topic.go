package pop

import (
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// reserveFromRetryTopic reserves messages in a queue of the retry topic that came from b's topic. Topics with equal
// hashes share a lane, so the topic name in each message is checked as well.
func (sc *scanner) reserveFromRetryTopic(b *batch, q *queue, end offset.Queue) ([]candidate, error) {
	for {
		candidates, err := sc.reserveRetryLane(b, q, end)
		if len(candidates) == 0 {
			return nil, err
		}
		if candidates, err = sc.releaseForeign(b, q, candidates); len(candidates) > 0 || err != nil {
			return candidates, err
		}
		if b.timeSliceOver() {
			b.incomplete = true
			return nil, nil
		}
	}
}

// releaseForeign releases the candidates that came from a topic other than b's, and returns the rest. It records their
// original topic so that they are not reserved for b's topic again.
func (sc *scanner) releaseForeign(b *batch, q *queue, candidates []candidate) (own []candidate, err error) {
	origins := map[offset.Queue]string{}
	for _, cand := range candidates {
		_, err := sc.readLanes(q, cand.offset, 1, func(properties string) uint32 {
			if topic, _ := message.Property(properties, message.PropertyRetryTopic); topic != b.topic.Name {
				origins[cand.offset] = strings.Clone(topic)
			}
			return 0
		})
		if err != nil {
			b.release(q, candidates)
			return nil, err
		}
	}
	floor, _, _ := sc.state.ConsumerOffset(q.Group, q.Topic, q.Queue)
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.origins, func(at offset.Queue, _ string) bool { return at < floor })
	maps.Copy(q.origins, origins)
	for i, cand := range candidates {
		if q.isFromOtherTopic(cand.offset, b) {
			b.releaseLocked(q, candidates[i:i+1])
		} else {
			own = append(own, cand)
		}
	}
	return own, nil
}

// isFromOtherTopic reports whether a message in a retry topic is known to come from a topic other than b's. q.mu must
// be held.
func (q *queue) isFromOtherTopic(at offset.Queue, b *batch) bool {
	topic, known := q.origins[at]
	return known && topic != b.topic.Name
}

// reserveRetryLane reserves messages in the lane of b's topic: those with an expired lease if there are any, otherwise
// never-delivered ones.
func (sc *scanner) reserveRetryLane(b *batch, q *queue, end offset.Queue) (candidates []candidate, err error) {
	if candidates = sc.reserveExpired(b, q); len(candidates) > 0 {
		return candidates, nil
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	sc.lanesOf(q)
	for {
		l := q.lanes
		for _, at := range slices.Clone(l.byLane[b.retryLane]) {
			if len(candidates) == b.remaining {
				return candidates, nil
			}
			if status, _ := sc.state.Standing(q.GroupQueue, at); status != state.Fresh {
				l.remove(at, b.retryLane)
			} else if b.mustLeave(at) {
				continue
			} else if !q.reservedOffsets[at] && !q.isFromOtherTopic(at, b) && (len(candidates) == 0 || at-candidates[0].offset <= OffsetSpanMax) {
				q.reservedOffsets[at] = true
				candidates = append(candidates, candidate{offset: at, lane: b.retryLane})
			}
		}
		if len(candidates) > 0 {
			return candidates, nil
		}

		if more, err := sc.lookAhead(q, end, originLane); !more {
			return nil, err
		}
		if b.timeSliceOver() {
			b.incomplete = true
			return nil, nil
		}
	}
}
