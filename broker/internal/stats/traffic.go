package stats

import (
	"sync"
	"sync/atomic"
	"time"
)

// countersMax is how many keys of one Counters get a counter of their own. Further keys share Counters.Others until a
// topic or consumer group is deleted.
const countersMax = 5000

// Traffic counts what this member stored and delivered, by topic and by consumer group.
type Traffic struct {
	In       Counters[uint32]     // stored, by topic id
	Out      Counters[GroupTopic] // delivered
	SentBack Counters[GroupTopic] // sent back by consumers that failed to process them
	reads    Counters[groupQueue] // the read time of pulls that found messages; the message count holds microseconds
}

// GroupTopic identifies a consumer group's consumption of one topic.
type GroupTopic struct {
	Group string
	Topic uint32 // the topic id
}

// groupQueue identifies a consumer group's consumption of one queue.
type groupQueue struct {
	GroupTopic
	queue int32
}

// sample adds a sample to every counter, and drops the counters whose topic or consumer group no longer exists.
func (t *Traffic) sample(now time.Time, topicExists func(id uint32) bool, groupExists func(name string) bool) {
	known := func(r GroupTopic) bool { return topicExists(r.Topic) && groupExists(r.Group) }
	t.In.sample(now, topicExists)
	t.Out.sample(now, known)
	t.SentBack.sample(now, known)
	t.reads.sample(now, func(r groupQueue) bool { return known(r.GroupTopic) })
}

// Rate returns the messages per second that were delivered to r during the last minute.
func (t *Traffic) Rate(r GroupTopic, now time.Time) float64 { return t.Out.Get(r).Rate(now) }

// Rate returns the messages per second that c counted during the last minute, or 0 if c is nil.
func (c *Counter) Rate(now time.Time) float64 {
	if c == nil {
		return 0
	}
	by, seconds := c.history.delta(lastMinute, now, c.count())
	return float64(by.messages) / seconds
}

// Counters holds one Counter for each of up to 5,000 keys. The zero value is ready for use, and it is safe for
// concurrent use.
type Counters[K comparable] struct {
	byKey  sync.Map // K → *Counter
	count  atomic.Int64
	Others Counter // shared by the keys beyond the limit
}

// For returns the counter of k, and creates it if necessary. If the limit is reached, it returns Others.
func (cs *Counters[K]) For(k K) *Counter {
	if c := cs.Get(k); c != nil {
		return c
	}
	if cs.count.Add(1) > countersMax {
		cs.count.Add(-1)
		return &cs.Others
	}
	c, known := cs.byKey.LoadOrStore(k, &Counter{})
	if known {
		cs.count.Add(-1)
	}
	return c.(*Counter)
}

// Get returns the counter of k, or nil if k has none of its own.
func (cs *Counters[K]) Get(k K) *Counter {
	if c, ok := cs.byKey.Load(k); ok {
		return c.(*Counter)
	}
	return nil
}

func (cs *Counters[K]) each(do func(K, *Counter)) {
	cs.byKey.Range(func(k, c any) bool {
		do(k.(K), c.(*Counter))
		return true
	})
}

func (cs *Counters[K]) sample(now time.Time, known func(K) bool) {
	cs.each(func(k K, c *Counter) {
		c.history.record(now, c.count())
		if !known(k) {
			cs.byKey.Delete(k)
			cs.count.Add(-1)
		}
	})
}
