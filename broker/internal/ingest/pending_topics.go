package ingest

import (
	"sync"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	// topicsKnownMax is for how many pending messages, the oldest, a TopicCounter keeps the topic in memory.
	topicsKnownMax = 100_000
	// One count reads at most this many messages, and this many bytes. The next one continues.
	topicReadsMax, topicReadBytesMax = 10_000, 32 << 20
)

// TopicCounter counts pending messages by the topic that they are for. No index has that, so it reads each message
// once. It is safe for concurrent use.
type TopicCounter struct {
	Pending Pending

	mu     sync.Mutex // guards the field only; a map is not changed once it is there
	topics map[offset.Queue]string
}

// Count returns the number of pending messages of each topic. "" has those that were not read, or whose topic is gone.
func (c *TopicCounter) Count() map[string]int64 {
	p := &c.Pending
	k, ok := p.Queue()
	if !ok {
		return nil
	}

	c.mu.Lock()
	before := c.topics
	c.mu.Unlock()

	bounds := p.State.Range(k)
	rest := p.State.WaitCount(p.Kind, bounds.Max)
	counts := map[string]int64{}
	topics := map[offset.Queue]string{}
	reads := 0
	bytes := 0
	local := p.State.LocalRange(k).Min // a scrape must not fetch from the object store
	for _, at := range p.State.OpenWaits(nil, p.Kind, bounds.Min, bounds.Max, topicsKnownMax) {
		topic, known := before[at]
		if !known && at >= local && reads < topicReadsMax && bytes < topicReadBytesMax {
			m, _ := p.Read(k, at) // a message that cannot be read has no topic
			name, _ := message.Property(m.Properties, message.PropertyRealTopic)
			if t := p.State.Topic(name); t != nil {
				topic = t.Name
			}
			known = true
			reads++
			bytes += len(m.Body)
		}
		if known {
			topics[at] = topic
			counts[topic]++
			rest--
		}
	}
	if rest > 0 {
		counts[""] += rest
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.topics = topics
	return counts
}
