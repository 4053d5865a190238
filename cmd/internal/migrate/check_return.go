package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// checkReturns adds the readers that have no offset at which to continue in the old cluster. Their consumers would
// start at the end there, and miss what producers have sent since they went back.
func (l *leftovers) checkReturns(ctx context.Context, c *Check) error {
	for _, topic := range slices.Sorted(maps.Keys(l.readers)) {
		if message.IsRetryTopic(topic) { // consumers read it from its first message
			continue
		}
		for _, group := range slices.Sorted(maps.Keys(l.readers[topic])) {
			if err := l.checkReturn(ctx, c, subscription{topic, group}); err != nil {
				return fmt.Errorf("consumer group %s in the old cluster: %w", group, err)
			}
		}
	}
	return nil
}

func (l *leftovers) checkReturn(ctx context.Context, c *Check, s subscription) error {
	queues, hasAny := l.returnPoints(s)
	if len(queues) == 0 && l.isInNew[s.topic] {
		c.Unseen = append(c.Unseen, "where consumer group "+s.group+" will start in topic "+s.topic+", which the old cluster lacks")
	}
	if !l.isInNew[s.topic] || !slices.ContainsFunc(queues, func(q returnPoint) bool { return !q.hasOffset }) {
		return nil
	}

	if hasAny {
		return l.checkQueues(ctx, c, s, queues)
	}

	since, err := l.returnTime(ctx, queues)
	if err != nil {
		return err
	}
	first := ""
	if !slices.ContainsFunc(l.old, func(b broker) bool { return b.groups[s.group].GroupName != "" }) {
		first = "create it there, and "
	}
	text := fmt.Sprintf("consumer group %s has no offset in topic %s of the old cluster; %srun %s",
		s.group, s.topic, first, l.resetCommand(s, "--to "+since))
	c.add(Need{Kind: needOffset, Text: text})
	return nil
}

// checkQueues is for a group that has offsets in some queues of a topic, which its remedy must leave alone.
func (l *leftovers) checkQueues(ctx context.Context, c *Check, s subscription, queues []returnPoint) error {
	for _, q := range queues {
		held, err := l.oldBounds(ctx, q.queue)
		if err != nil {
			return err
		}
		if !q.hasOffset && held.Min < held.Max {
			name := fmt.Sprint(q.queue.Broker, "/", q.queue.ID)
			where := fmt.Sprintf("--queue %s --to %d", shell.Quote(name), min(max(q.at, held.Min), held.Max))
			text := fmt.Sprintf("consumer group %s has no offset in queue %s of topic %s of the old cluster; run %s",
				s.group, name, s.topic, l.resetCommand(s, where))
			c.add(Need{Kind: needOffset, Text: text})
		}
	}
	return nil
}

// returnTime returns what a reset must go to so that it passes no return point: the store time of the earliest message
// at one, or else that of the newest message of all.
func (l *leftovers) returnTime(ctx context.Context, queues []returnPoint) (string, error) {
	var needed, newest []int64
	for _, q := range queues {
		held, err := l.oldBounds(ctx, q.queue)
		if err != nil {
			return "", err
		}
		if held.Max <= held.Min {
			continue
		}

		at := min(max(q.at, held.Min), held.Max-1)
		var stored int64 // stays 0 if the message has just expired
		err = scan(ctx, newCensus(l.back.to).reader, q.queue, at, at+1, func(m *message.Message) bool {
			stored = m.StoreTimestamp
			return false
		})
		switch {
		case err != nil:
			return "", err
		case q.at < held.Max:
			needed = append(needed, stored)
		default:
			newest = append(newest, stored)
		}
	}

	since := slices.Max(append(newest, 0))
	if len(needed) > 0 {
		since = slices.Min(needed)
	}
	if since == 0 {
		return "first", nil
	}
	return time.UnixMilli(since).UTC().Format(time.RFC3339), nil
}

// returnPoint is where a consumer group has to continue in a queue of the old cluster.
type returnPoint struct {
	queue     client.Queue
	at        offset.Queue
	hasOffset bool // at is its offset. Otherwise it is the first original that the group has not read a copy of
}

// returnPoints returns one for each old queue of a topic, and whether the group has an offset in any.
func (l *leftovers) returnPoints(s subscription) (all []returnPoint, hasAny bool) {
	for _, b := range l.old {
		t := b.topics[s.topic]
		isLite := topicattr.KindOf(s.topic, false, t.Attributes).Is(topicattr.Lite) // its readers have no offsets in its queues
		for id := range t.ReadQueueNums {
			q := client.Queue{Topic: s.topic, Broker: b.name, ID: id}
			own, hasOffset := b.offsets[s][id]
			point := returnPoint{queue: q, at: offset.Queue(own), hasOffset: isLite || (hasOffset && own >= 0)}
			if !point.hasOffset {
				point.at = offset.Queue(b.offsets[subscription{s.topic, Group}][id])
				if unread, ok := l.firstUnread[reading{s.group, q}]; ok {
					point.at = min(point.at, unread)
				}
			}
			all = append(all, point)
			hasAny = hasAny || point.hasOffset
		}
	}
	return all, hasAny
}

func (l *leftovers) resetCommand(s subscription, where string) string {
	return fmt.Sprintf("raftmq group reset %s --topic %s %s -n %s", shell.Quote(s.group), shell.Quote(s.topic), where, shell.Quote(l.back.to.NameServers()[0]))
}
