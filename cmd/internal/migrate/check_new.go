package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// CheckNew says whether the new cluster has a client, or a message that would be lost with it. Nothing is copied back,
// so those are all pending and unread messages, except copies whose originals the old cluster still has. Every reader
// also needs an offset in the old cluster. It changes nothing.
func (m *Mirror) CheckNew(ctx context.Context) (*Check, error) {
	old, err := read(ctx, m.from, true)
	if err != nil {
		return nil, fmt.Errorf("the old cluster: %w", err)
	}
	new, err := read(ctx, m.to, true)
	if err != nil {
		return nil, fmt.Errorf("the new cluster: %w", err)
	}
	if err := checkDistinct(old, new); err != nil {
		return nil, err
	}

	back := NewMirror(m.to, m.from, Options{})
	c, err := back.checkClients(ctx, sideNew, new)
	if err != nil {
		return nil, err
	}
	l := &leftovers{
		back:        back,
		old:         old,
		originals:   map[client.Queue]offset.Range{},
		readers:     map[string]map[string]bool{},
		broadcasts:  map[subscription]bool{},
		unread:      map[subscription]int64{},
		unseen:      map[string]string{},
		progress:    map[string]map[subscription]map[int32]int64{},
		generations: map[generation]bool{},
		isInNew:     map[string]bool{},
		firstUnread: map[reading]offset.Queue{},
	}
	waiting := back.census.count(ctx, new) // after the offsets and before the queues, in the order in which a message moves
	if err := l.count(ctx, new); err != nil {
		waiting.unknown = append(waiting.unknown, "unread messages: "+err.Error())
	}

	l.addTo(c, m.opts.IgnoreDeadLetters)
	if err := l.checkReturns(ctx, c); err != nil {
		waiting.unknown = append(waiting.unknown, err.Error())
	}

	r := &Report{Delayed: int64(len(waiting.unknown))}
	r.addWaiting(waiting, m.opts.IgnoreGivenUp)
	c.addPending(r, m.opts.IgnoreGivenUp)
	for _, topic := range names(new, compactedTopics) {
		c.Unseen = append(c.Unseen, "whether the old cluster has the current values of compacted topic "+topic)
	}
	return c, nil
}

func compactedTopics(b *broker) map[string]bool {
	compacted := map[string]bool{}
	for name, t := range b.topics {
		if topicattr.KindOf(name, false, t.Attributes).Is(topicattr.Compacted) {
			compacted[name] = true
		}
	}
	return compacted
}

// nobody stands for the reader of a topic that has no consumer group.
const nobody = ""

// leftovers counts the unread messages that only the new cluster has.
type leftovers struct {
	back       *Mirror // from the new cluster to the old one; it never runs
	old        []broker
	originals  map[client.Queue]offset.Range // what the old queues hold, as far as they were asked
	readers    map[string]map[string]bool    // the consumer groups of each topic, in either cluster
	broadcasts map[subscription]bool
	unread     map[subscription]int64
	unseen     map[string]string // by topic: its readers that have no offsets in its queues

	generations map[generation]bool      // the results of isOfPresentQueue
	isInNew     map[string]bool          // the topics of the new cluster
	firstUnread map[reading]offset.Queue // by old queue: the first original of a copy that a group has not read

	progress map[string]map[subscription]map[int32]int64 // by broker group: the result of readProgress
}

func (l *leftovers) count(ctx context.Context, new []broker) error {
	if err := l.findReaders(ctx, new); err != nil {
		return err
	}

	now, err := read(ctx, l.back.from, false) // a retry or a dead letter may have created its topic meanwhile
	if err != nil {
		return err
	}
	if !slices.EqualFunc(new, now, func(a, b broker) bool { return a.addr == b.addr }) {
		return fmt.Errorf("the leaders at %s changed during the check", strings.Join(l.back.from.NameServers(), ";"))
	}
	for i := range new {
		for topic := range now[i].topics {
			l.isInNew[topic] = true
			if err := l.countTopic(ctx, &source{census: l.back.census, broker: &new[i]}, topic); err != nil {
				return fmt.Errorf("topic %s on broker group %s: %w", topic, new[i].name, err)
			}
		}
	}

	absent, err := l.back.from.Admin().Absent(ctx, "")
	if len(absent) > 0 {
		return fmt.Errorf("broker group %s is not registered", strings.Join(absent, ", "))
	}
	return err
}

// findReaders includes the consumer groups that have not moved, and those that have subscribed but committed nothing.
func (l *leftovers) findReaders(ctx context.Context, new []broker) error {
	for _, b := range slices.Concat(l.old, new) {
		for s := range b.offsets {
			if s.group != Group {
				l.addReader(s)
			}
		}
	}

	leaders, err := admin.Registered(ctx, l.back.from, "")
	if err != nil {
		return err
	}
	for _, group := range names(new, func(b *broker) map[string]protocol.SubscriptionGroupConfig { return b.groups }) {
		subscriptions, err := leaders.Subscriptions(ctx, group)
		if err != nil {
			return fmt.Errorf("consumer group %s: %w", group, err)
		}
		l.addReader(subscription{message.RetryTopic(group), group})
		for _, s := range subscriptions.All {
			if s.Model == "BROADCASTING" {
				delete(l.readers[s.Topic], group)
				l.broadcasts[subscription{s.Topic, group}] = true
				l.unseen[s.Topic] = "broadcasting consumers"
			} else {
				l.addReader(subscription{s.Topic, group})
			}
		}
	}
	return nil
}

func (l *leftovers) addReader(s subscription) {
	if l.readers[s.topic] == nil {
		l.readers[s.topic] = map[string]bool{}
	}
	l.readers[s.topic][s.group] = true
}

func (l *leftovers) countTopic(ctx context.Context, b *source, topic string) error {
	groups := map[string]map[int32]int64{} // the offsets of the topic's readers
	for group := range l.readers[topic] {
		groups[group] = b.broker.offsets[subscription{topic, group}]
	}
	hasLight, err := l.back.askForLightQueues(ctx, b.addr, topic)
	if hasLight {
		l.unseen[topic] = "consumers of light queues without a consumer group or an offset"
		err = l.addLightReaders(ctx, *b.broker, topic, groups)
	}
	if err != nil {
		return err
	}
	if len(groups) == 0 && l.unseen[topic] == "" {
		groups[nobody] = nil
	}

	queues, err := b.queues(ctx, topic)
	if err != nil {
		return err
	}
	for id, held := range queues {
		next := map[string]offset.Queue{}
		for group, offsets := range groups {
			next[group] = max(held.Min, offset.Queue(offsets[id]))
		}
		if err := l.countQueue(ctx, b.queue(topic, id), next, held.Max); err != nil {
			return err
		}
	}
	return nil
}

// addLightReaders adds the consumer groups that read a topic through its light queues or lite topics. They have no
// offsets in its queues, but their progress shows the first message of each queue that they have not consumed.
func (l *leftovers) addLightReaders(ctx context.Context, b broker, topic string, groups map[string]map[int32]int64) error {
	stored := b.offsets
	if l.progress[b.name] == nil {
		b.offsets = map[subscription]map[int32]int64{}
		if err := b.readProgress(ctx, l.back.from); err != nil {
			return err
		}
		l.progress[b.name] = b.offsets
	}

	for group := range b.groups {
		s := subscription{topic, group}
		if offsets, reads := l.progress[b.name][s]; reads && stored[s] == nil && !l.broadcasts[s] {
			groups[group] = offsets
		}
	}
	return nil
}

// countQueue reads a queue once for all consumer groups, of which next has the offsets.
func (l *leftovers) countQueue(ctx context.Context, q client.Queue, next map[string]offset.Queue, end offset.Queue) error {
	from := end
	for _, at := range next {
		from = min(from, at)
	}
	_, hasNoReader := next[nobody]

	var failure error
	err := scan(ctx, l.back.census.reader, q, from, end, func(m *message.Message) bool {
		original, at, isSafe := originalOf(m)
		if original.Topic != q.Topic && !message.IsRetryTopic(q.Topic) && !message.IsDLQTopic(q.Topic) {
			isSafe = false // an application has sent a new message with the properties of a copy
		}
		mayExpire := hasNoReader && original.Topic == q.Topic // as it would have without a migration
		if isSafe && !mayExpire {
			isSafe, failure = l.oldHas(ctx, original, at)
		}
		if isSafe && !mayExpire && original.Topic == q.Topic {
			isSafe, failure = l.isOfPresentQueue(ctx, m, original, at)
		}
		for group, first := range next {
			earlier, hasEarlier := l.firstUnread[reading{group, original}]
			switch {
			case m.QueueOffset < first:
			case !isSafe:
				l.unread[subscription{q.Topic, group}]++
			case !hasEarlier || at < earlier:
				l.firstUnread[reading{group, original}] = at
			}
		}
		return failure == nil
	})
	if failure != nil {
		return fmt.Errorf("the old cluster: %w", failure)
	}
	return err
}

// oldHas reports whether the old cluster still has a message.
func (l *leftovers) oldHas(ctx context.Context, q client.Queue, at offset.Queue) (has bool, err error) {
	if held := l.originals[q]; held.Max > 0 && at >= held.Max { // a running mirror may have copied it since
		delete(l.originals, q)
	}
	held, err := l.oldBounds(ctx, q)
	return held.Min <= at && at < held.Max, err
}

// generation is an old queue from one of its starts to the next.
type generation struct {
	queue  client.Queue
	anewAt offset.Queue
}

// isOfPresentQueue reports whether a copy is not that of a former queue with the same offsets. It compares one copy of
// each generation with its original.
func (l *leftovers) isOfPresentQueue(ctx context.Context, m *message.Message, q client.Queue, at offset.Queue) (bool, error) {
	g := generation{q, offsetIn(m, propertyAnewAt)}
	if isPresent, known := l.generations[g]; known {
		return isPresent, nil
	}
	isPresent := true // compaction may have removed the original, and the next copy then decides
	err := scan(ctx, newCensus(l.back.to).reader, q, at, at+1, func(original *message.Message) bool {
		isPresent = landmarkOfCopy(original, original.QueueOffset) == landmarkOfCopy(m, at)
		l.generations[g] = isPresent
		return false
	})
	return isPresent, err
}

// oldBounds returns what a queue of the old cluster holds, which is nothing if it does not exist.
func (l *leftovers) oldBounds(ctx context.Context, q client.Queue) (held offset.Range, err error) {
	held, known := l.originals[q]
	i := slices.IndexFunc(l.old, func(b broker) bool { return b.name == q.Broker })
	if known || i < 0 || l.old[i].topics[q.Topic].ReadQueueNums <= q.ID {
		return held, nil
	}
	b := source{census: newCensus(l.back.to), broker: &l.old[i]}
	if held, err = b.bounds(ctx, q.Topic, q.ID); err == nil {
		l.originals[q] = held
	}
	return held, err
}

func (l *leftovers) addTo(c *Check, ignoreDeadLetters bool) {
	var needs []Need
	for s, count := range l.unread {
		n := Need{Kind: needUnread, Count: count}
		switch owner, isDead := strings.CutPrefix(s.topic, message.DLQPrefix); {
		case s.group != nobody:
			n.Text = "consumer group " + s.group + " has unread messages in topic " + s.topic
		case isDead:
			n.Kind = needDead
			n.Text = "consumer group " + owner + " has dead letters"
			n.Ignored = ignoreDeadLetters
		default:
			n.Text = "no consumer group has read topic " + s.topic
		}
		needs = append(needs, n)
	}
	slices.SortFunc(needs, func(a, b Need) int { return strings.Compare(a.Text, b.Text) })
	for _, n := range needs {
		c.add(n)
	}

	for _, topic := range slices.Sorted(maps.Keys(l.unseen)) {
		c.Unseen = append(c.Unseen, "what "+l.unseen[topic]+" have read of topic "+topic)
	}
}
