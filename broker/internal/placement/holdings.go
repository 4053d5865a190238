package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/lightqueue"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/statictopic"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// remainingMax is how many kinds of remaining messages are described.
const remainingMax = 20

// subscribers returns, by topic, the consumer groups that have subscribed to it anywhere in the cluster or have offsets in it here, sorted.
func (h *handler) subscribers() map[string][]string {
	all := map[string][]string{}
	for _, rec := range h.State.CatalogCopy().Records(catalogserver.KindSubscription) {
		topic, group, _ := strings.Cut(rec.Name, "/")
		all[topic] = append(all[topic], group)
	}
	groups, _ := h.State.Groups()
	for _, g := range groups {
		subscribed := h.State.SubscribedTopics(g.Name)
		for _, c := range h.State.ConsumerOffsets(g.Name) {
			subscribed = append(subscribed, c.Topic)
		}
		if parent := topics.LiteParent(g); parent != "" {
			subscribed = append(subscribed, parent)
		}
		for _, topic := range slices.Compact(subscribed) {
			all[topic] = append(all[topic], g.Name)
		}
	}
	for topic, names := range all {
		slices.Sort(names)
		all[topic] = slices.Compact(names)
	}
	return all
}

func (h *handler) bounds(t *state.Topic, queue int32) offset.Range {
	return h.State.Range(consumequeue.Key{Topic: t.ID, Queue: queue})
}

// ends returns the offset that the next message of each queue will get.
func (h *handler) ends(t *state.Topic) []int64 {
	ends := make([]int64, t.Queues())
	for queue := range t.Queues() {
		ends[queue] = int64(h.bounds(t, queue).Max)
	}
	return ends
}

// lag returns how far the committed offsets of consumer groups are below ends. A pop consumer's offset passes a message once it and all earlier ones are
// acknowledged.
func (h *handler) lag(t *state.Topic, groups []string, ends []int64) map[string]int64 {
	lag := map[string]int64{}
	for _, group := range groups {
		if offsets.IsLiteGroupOf(h.State, group, t.Name) {
			for queue, of := range offsets.LiteLags(h.State, group, t) {
				if queue < len(ends) && int64(of.Next) < ends[queue] && of.Messages > 0 {
					lag[group] += min(of.Messages, ends[queue]-int64(of.Next))
				}
			}
			continue
		}
		for queue, end := range ends[:min(len(ends), int(t.Queues()))] {
			if next, _ := h.InitialOffsets.Next(group, t.Name, int32(queue)); int64(next) < end { // invariant 2
				lag[group] += end - int64(next)
			}
		}
	}
	return lag
}

func (h *handler) holdings(r *rpc.Request) error {
	if err := cmp.Or(r.RequireSuperUser("retire a broker group"), h.decode(r, &struct{}{})); err != nil {
		return err
	}
	var result placement.Holdings
	all, _ := h.State.Topics()
	subscribers := h.subscribers()
	for _, t := range all {
		ends := h.ends(t)
		for _, end := range ends {
			result.Stored += end
		}
		result.Remaining = append(result.Remaining, h.remaining(t, subscribers[t.Name], ends)...)
		if mapping := statictopic.Of(t.Attributes); mapping.IsStatic() {
			if len(mapping.Hosted()) > 0 {
				result.Topics = append(result.Topics, placement.HeldTopic{Name: t.Name, Static: true})
			}
		} else if t.WriteQueues > 0 && !h.isManaged(t.Name) {
			result.Topics = append(result.Topics, placement.HeldTopic{
				Name: t.Name, Queues: h.queues(t), ReadOnly: t.Perm&protocol.PermWrite == 0, Ordered: h.whyOrdered(t, subscribers[t.Name]),
			})
		}
	}
	slices.SortFunc(result.Topics, func(a, b placement.HeldTopic) int { return cmp.Compare(a.Name, b.Name) })
	if slices.Sort(result.Remaining); len(result.Remaining) > remainingMax {
		result.Remaining = append(result.Remaining[:remainingMax], fmt.Sprintf("and %d more", len(result.Remaining)-remainingMax))
	}
	return reply(r, result)
}

// remaining describes the messages of a topic that have yet to be delivered.
func (h *handler) remaining(t *state.Topic, subscribers []string, ends []int64) (all []string) {
	add := func(n int64, format string, args ...any) {
		if n > 0 {
			all = append(all, fmt.Sprintf(format, append(args, n)...))
		}
	}
	add(lightqueue.Unread(h.State, t.ID), "the light queues of topic %s have %d messages to consume", t.Name)
	switch {
	case t.Name == message.HalfTopic:
		add(h.State.WaitCount(state.HalfMessages, offset.Queue(ends[0])), "%d transactions are open")
	case t.Name == message.TimerTopic:
		add(h.State.WaitCount(state.TimedMessages, offset.Queue(ends[0])), "%d scheduled messages are not due yet")
	case t.Name == message.ScheduleTopic:
		add(h.countFrom(t, func(queue int32) offset.Queue { return h.State.DelayCursor(queue + 1) }), "%d delayed messages or retries are not due yet")
	case t.Compacted():
		add(h.countFrom(t, fromFirst), "compacted topic %s has %d messages", t.Name)
	case len(subscribers) > 0:
		lag := h.lag(t, subscribers, ends)
		for _, group := range slices.Sorted(maps.Keys(lag)) {
			add(lag[group], "in topic %s, consumer group %s has %d messages to consume", t.Name, group)
		}
	case message.IsDLQTopic(t.Name):
		add(h.countFrom(t, fromFirst), "consumer group %s has %d dead letters", strings.TrimPrefix(t.Name, message.DLQPrefix))
	case !h.system[t.Name]:
		add(h.countFrom(t, fromFirst), "topic %s has %d messages and no consumer group", t.Name)
	}
	return all
}

func fromFirst(int32) offset.Queue { return 0 }

// countFrom returns the number of retained messages from an offset of each queue on.
func (h *handler) countFrom(t *state.Topic, from func(queue int32) offset.Queue) (n int64) {
	for queue := range t.Queues() {
		n += offset.Lag(h.bounds(t, queue), from(queue), h.State.HolesFrom(consumequeue.Key{Topic: t.ID, Queue: queue}, from(queue)))
	}
	return n
}
