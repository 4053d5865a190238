package pop

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// departedFilters remembers the filters that were in force until their last instance left. The messages that had been
// waiting for such a filter are skipped next, and have to be counted. It is safe for concurrent use.
type departedFilters struct {
	state     *state.State
	consumers clients.Consumers

	mu      sync.Mutex
	byTopic map[groupTopic][]departedFilter // the slices are replaced, never changed
}

type departedFilter struct {
	instances.Filter
	selector selector.Selector
	clients  []string
	topicID  uint32
	ends     []offset.Queue // the ends of the topic's queues when the filter ended
}

// add records that a filter ends now. ids name its last instances, if they are known.
func (d *departedFilters) add(f topicFilter, ids []string) {
	t := d.state.Topic(f.Topic)
	parsed, err := selector.Parse(f.Type, f.Expression)
	if t == nil || err != nil {
		return
	}
	if len(ids) == 0 {
		ids = []string{"filter " + f.Expression}
	}
	one := departedFilter{Filter: f.Filter, selector: parsed, clients: ids, topicID: t.ID}
	for queue := range t.Queues() {
		one.ends = append(one.ends, d.state.Range(consumequeue.Key{Topic: t.ID, Queue: queue}).Max)
	}
	key := groupTopic{f.Group, f.Topic}
	d.mu.Lock()
	defer d.mu.Unlock()
	others := slices.DeleteFunc(slices.Clone(d.byTopic[key]), func(other departedFilter) bool { return other.Filter == f.Filter })
	d.byTopic[key] = append(others[max(len(others)-instances.FiltersMax, 0):], one)
}

// forgetPassed forgets the filters whose messages the consumer group has passed, or can no longer get.
func (d *departedFilters) forgetPassed() {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.byTopic, func(key groupTopic, all []departedFilter) bool {
		last := all[len(all)-1] // it has the highest ends
		for queue, end := range last.ends {
			next, _, ok := d.state.ConsumerOffset(key.group, key.topic, int32(queue))
			if held := d.state.Range(consumequeue.Key{Topic: last.topicID, Queue: int32(queue)}); ok && max(next, held.Min) < min(end, held.Max) {
				return false
			}
		}
		return true
	})
}

func (d *departedFilters) of(b *batch) []departedFilter {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.byTopic[groupTopic{b.reader, b.topic.Name}]
}

// appendCounts appends a command for each part of b that skips messages of departed filters, and returns their number.
func (d *departedFilters) appendCounts(commands []byte, b *batch) (_ []byte, count int) {
	filters := d.of(b)
	if len(filters) == 0 {
		return commands, 0
	}
	by := []string{cmp.Or(d.consumers.ClientID(b.group.Name, clients.OriginOf(b.rpc)), b.rpc.Client.String())}
	for _, part := range b.parts {
		skips := instances.CountSkips{Generation: part.Generation, Retained: d.state.Range(part.queue.key).Min, By: by}
		for _, passed := range part.Passed {
			d.findSkips(&skips, filters, part.queue.key, passed)
		}
		if len(skips.Offsets) > 0 {
			slices.Sort(skips.Offsets)
			skips.Offsets = slices.Compact(skips.Offsets)
			commands, count = state.AppendChangeInstances(commands, part.GroupQueue, &skips, 0), count+1
		}
	}
	return commands, count
}

// findSkips adds the messages in passed that had been waiting for one of the filters. If some cannot be read now, it
// adds them all: the count is an upper bound, and must not hold the consumer group up.
func (d *departedFilters) findSkips(skips *instances.CountSkips, filters []departedFilter, k consumequeue.Key, passed offset.Range) {
	endOf := func(f *departedFilter) offset.Queue {
		if f.topicID != k.Topic || int(k.Queue) >= len(f.ends) {
			return 0
		}
		return f.ends[k.Queue]
	}
	passed.Max = min(passed.Max, endOf(&filters[len(filters)-1]))
	mayMatch := func(tagsCode int64) bool {
		return slices.ContainsFunc(filters, func(f departedFilter) bool { return f.selector.MayMatch(tagsCode) })
	}
	err := backlog.EachMessage(d.state, d.state.NonBlocking(), k, passed, mayMatch, func(at offset.Queue, stored []byte) {
		waited := false
		for i := range filters {
			if f := &filters[i]; at < endOf(f) && f.selector.Selects(message.StoredProperties(stored)) {
				waited, skips.For = true, instances.JoinNames(skips.For, f.clients)
			}
		}
		if waited {
			skips.Offsets = append(skips.Offsets, at)
		}
	})
	for at := passed.Min; err != nil && at < passed.Max; at++ {
		skips.Offsets, skips.For = append(skips.Offsets, at), instances.JoinNames(skips.For, filters[len(filters)-1].clients)
	}
}
