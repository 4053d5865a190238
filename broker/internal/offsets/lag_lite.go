package offsets

import (
	"maps"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// A lite group has an offset in each lite topic, and none in the queues of the parent topic. Its lag is nevertheless reported by those queues, so that metrics
// and tools need no row for each lite topic: every unacknowledged message counts in the queue that stores it.

// IsLiteGroupOf reports whether a consumer group reads the lite topics of a topic.
func IsLiteGroupOf(s *state.State, group, topic string) bool {
	g := s.Group(group)
	return g != nil && topics.LiteParent(g) == topic
}

// LiteLags returns the lag of a lite group for each queue of its parent topic. Its cost grows with the number of lite topics and unacknowledged messages.
func LiteLags(s *state.State, group string, parent *state.Topic) []QueueLag {
	lags, retained, origins := make([]QueueLag, parent.Queues()), make([]offset.Range, parent.Queues()), make([]offset.Queue, parent.Queues())
	for queue := range lags {
		k := consumequeue.Key{Topic: parent.ID, Queue: int32(queue)}
		retained[queue], origins[queue] = s.Range(k), s.Origin(k)
		lags[queue] = QueueLag{Next: retained[queue].Max, End: retained[queue].Max}
	}
	var references []light.Reference
	for p := range s.Light().Progress(light.Filter{Parent: parent.ID, Prefix: topicattr.LiteQueue(parent.Name, "")}, group, true) {
		for at := p.Consumer.Offset(); at < p.Queue.Next; {
			var q light.Queue
			if references, q = s.Light().References(references[:0], p.Queue.Name, at, 1024); len(references) == 0 {
				break
			}
			at = max(at, q.First)
			for _, ref := range references {
				leased := p.Consumer.Lease(at) != nil
				if unacked := leased || at >= p.Consumer.Next; unacked && int(ref.Queue) < len(lags) {
					lags[ref.Queue].count(ref.Ordinal+origins[ref.Queue], retained[ref.Queue], leased)
				}
				at++
			}
		}
	}
	for i := range lags {
		lags[i].Acked = int64(lags[i].End-lags[i].Next) - lags[i].Messages
	}
	return lags
}

// count adds an unacknowledged message, unless it has been removed or has arrived since the measurement began.
func (l *QueueLag) count(at offset.Queue, retained offset.Range, leased bool) {
	if at < retained.Min || at >= retained.Max {
		return
	}
	l.Next, l.Messages = min(l.Next, at), l.Messages+1
	if leased {
		l.InFlight++
	}
}

// liteLagCache lets the callers of Initial.Lag, who ask queue by queue, share a measurement.
type liteLagCache struct {
	mu      sync.Mutex // held during a measurement that a caller waits for, which reads only memory
	byGroup map[string]liteMeasurement
}

type liteMeasurement struct {
	parent   *state.Topic
	applied  offset.Index
	until    time.Time // it is used until then even if the state has changed
	lags     []QueueLag
	renewing bool // the next measurement runs in the background
}

const (
	// liteTopicsWaitedFor is the most lite topics for whose measurement a caller waits. With more, it gets the previous one, unless that has been due for
	// liteLagAgeMax.
	liteTopicsWaitedFor = 20_000
	liteLagAgeMax       = time.Minute
)

func (c *liteLagCache) lag(s *state.State, group string, parent *state.Topic, queue int32) QueueLag {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.byGroup[group]; !known {
		maps.DeleteFunc(c.byGroup, func(name string, _ liteMeasurement) bool { return s.Group(name) == nil })
	}
	lags := c.currentLocked(group, parent, s.Applied(), s.Light().Count(parent.ID), func() []QueueLag { return LiteLags(s, group, parent) })
	if queue < 0 || int(queue) >= len(lags) {
		return QueueLag{}
	}
	return lags[queue]
}

// currentLocked returns the lags of a group, and renews them with measure if that is due.
func (c *liteLagCache) currentLocked(group string, parent *state.Topic, applied offset.Index, liteTopics int, measure func() []QueueLag) []QueueLag {
	renew := func() liteMeasurement {
		began := time.Now()
		lags := measure()
		return liteMeasurement{parent: parent, applied: applied, lags: lags, until: time.Now().Add(lagPauseFactor * time.Since(began))}
	}
	m := c.byGroup[group]
	overdue := time.Since(m.until)
	switch isDue := m.applied != applied && overdue >= 0; {
	case m.parent != parent, isDue && (liteTopics <= liteTopicsWaitedFor || overdue > liteLagAgeMax && !m.renewing):
		m = renew()
	case isDue && !m.renewing:
		m.renewing = true
		go func() { // nobody waits for it: it reads only memory, and ends by itself
			next := renew()
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.byGroup[group].renewing && c.byGroup[group].parent == parent {
				c.byGroup[group] = next
			}
		}()
	}
	c.byGroup[group] = m
	return m.lags
}
