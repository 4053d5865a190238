package migrate

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// progressPrefix begins the names of the consumer groups in which the mirror records, in the new cluster, the offsets
// that it has carried over. A group's own offset cannot tell an offset reset in the old cluster from consumption in the
// new one: after either, it is ahead of the old offset.
const progressPrefix = Group + "_"

// progressGroup is the consumer group that records what was carried over for group.
func progressGroup(group string) string {
	if name := progressPrefix + group; message.ValidateGroup(name) == nil {
		return name
	}
	return hashedProgressGroup(group)
}

func hashedProgressGroup(of string) string {
	sum := sha256.Sum256([]byte(of))
	return fmt.Sprintf("%s%x", progressPrefix, sum[:12])
}

// reading is a group in one queue of the old cluster.
type reading struct {
	group string
	queue client.Queue
}

// carried is what was last carried over of a reading.
type carried struct {
	read offset.Queue // the group's offset in the old queue, or none
	at   offset.Queue // the corresponding offset in the new queue, which the progress group has too
	next obstacle     // the message at that offset

	restarts int          // those of the old queue after which read is known to have been committed
	gapEnd   offset.Queue // see endOfGap
}

// obstacle is what keeps a group's offset in the new queue from advancing.
type obstacle int

const (
	noObstacle   obstacle = iota
	unreadCopy            // the group has not read its original in the old cluster
	unreadDirect          // it was sent to the new cluster, and the group has not read it there
)

// readings yields every queue of each topic in which a group has an offset, with the group's offset in that queue or
// none.
func readings(old []broker) iter.Seq2[reading, offset.Queue] {
	all := map[subscription]bool{}
	for _, b := range old {
		for s := range b.offsets {
			if s.group != Group {
				all[s] = true
			}
		}
	}
	return func(yield func(reading, offset.Queue) bool) {
		for s := range all {
			for _, b := range old {
				if b.offsets == nil { // it did not answer
					continue
				}
				t := b.topics[s.topic]
				for id := range max(t.ReadQueueNums, t.WriteQueueNums) {
					read := none
					if at, ok := b.offsets[s][id]; ok && at >= 0 {
						read = offset.Queue(at)
					}
					if !yield(reading{s.group, client.Queue{Topic: s.topic, Broker: b.name, ID: id}}, read) {
						return
					}
				}
			}
		}
	}
}

// follow carries over how the offsets in the old cluster have changed since the last time. It returns the first
// failure, having tried all.
func (m *Mirror) follow(ctx context.Context, old []broker) (failure error) {
	type groupAt struct{ group, broker string }
	moved := map[groupAt]bool{}
	for r, read := range readings(old) {
		l := m.copier(r.queue)
		if l == nil || l.isPopRetry() || !l.state().begun {
			continue
		}
		hasMoved := func() (bool, error) {
			key := groupAt{r.group, l.to.Broker}
			if _, known := moved[key]; !known {
				n, err := consumers(ctx, m.to, r.group, l.to)
				if err != nil {
					return false, err
				}
				moved[key] = n > 0
			}
			return moved[key], nil
		}
		err := m.carry(ctx, l, r, read, hasMoved)
		if err == nil {
			err = l.noteShifted(ctx, r.group, m.carried[r])
		}
		if err != nil && failure == nil {
			failure = fmt.Errorf("offset of consumer group %s: %w", r.group, err)
		}
	}
	return failure
}

// carry brings a group's offset in the new queue in line with read, its offset in the old one. hasMoved reports whether
// it has consumers in the new cluster.
func (m *Mirror) carry(ctx context.Context, l *copier, r reading, read offset.Queue, hasMoved func() (bool, error)) (err error) {
	was, known := m.carried[r]
	isUnchanged := known && was.read == read
	if isUnchanged && (read == none || was.next != noObstacle || was.at >= l.state().copies) {
		return nil
	}

	delete(m.carried, r) // after a failure, the progress group says how far this came
	if !known {
		if was.at, err = l.lastCarried(ctx, r.group); err != nil {
			return err
		}
	}

	// RocketMQ 4 keeps the offsets of a deleted topic. They say nothing about its successor until they change.
	now := carried{read: read, at: was.at, restarts: l.state().restarts, gapEnd: was.gapEnd}
	mayBeFormer := was.restarts != now.restarts && (!known || isUnchanged)
	if read != none {
		if !known || was.read == none || read < was.read {
			if now.at, err = l.followReset(ctx, r.group, was.at, read); err != nil {
				return err
			}
			if now.gapEnd, err = l.endOfGap(ctx, read); err != nil {
				return err
			}
		}
		from := now.at
		if mayBeFormer {
			now.next, now.restarts = unreadCopy, was.restarts
		} else if now.at, now.next, err = l.endOfRead(ctx, r.group, from, read); err != nil {
			return err
		}
		if now.at > from {
			if err := l.advance(ctx, r.group, now.at, hasMoved); err != nil {
				return err
			}
		}
	}
	m.carried[r] = now
	return nil
}

// lastCarried returns the offset that was last carried over. A group without an offset in the new queue starts anew,
// whatever its progress group says.
func (l *copier) lastCarried(ctx context.Context, group string) (offset.Queue, error) {
	if existed, err := l.ensureOffset(ctx, group); err != nil {
		return 0, err
	} else if !existed {
		return l.m.to.MinOffset(ctx, l.to)
	}
	at, _, err := l.m.to.CommittedOffset(ctx, progressGroup(group), l.to)
	return at, err
}

// endOfRead returns the end of the run of messages that begins at from and that a group has read: copies whose
// originals lie before read, and direct messages before the group's own offset in the new queue.
func (l *copier) endOfRead(ctx context.Context, group string, from, read offset.Queue) (end offset.Queue, next obstacle, err error) {
	is := l.state()
	end = max(from, is.copies)
	unscanned := is.copies
	if is.latest.count > 0 {
		unscanned = is.latest.at
	}
	var own offset.Queue
	if from < unscanned {
		if own, _, err = l.m.to.CommittedOffset(ctx, group, l.to); err != nil {
			return from, noObstacle, err
		}
	}

	err = scan(ctx, l.m.copies, l.to, from, unscanned, func(m *message.Message) bool {
		switch o := origin(m, originOf(l.from)); {
		case o >= read:
			end, next = m.QueueOffset, unreadCopy
		case o == none && m.QueueOffset >= own:
			end, next = m.QueueOffset, unreadDirect
		}
		return next == noObstacle
	})
	if s := is.latest; next == noObstacle && s.count > 0 && read < s.origin+s.count {
		end, next = max(from, s.at, s.at+read-s.origin), unreadCopy
	}
	return end, next, err
}

// advance moves a group forwards to an offset of the new queue, unless it is further or has consumers there.
func (l *copier) advance(ctx context.Context, group string, to offset.Queue, hasMoved func() (bool, error)) error {
	at, _, err := l.m.to.CommittedOffset(ctx, group, l.to)
	if err != nil {
		return err
	}
	stays := at >= to
	if !stays {
		if stays, err = hasMoved(); err != nil {
			return err
		}
	}
	// The progress group first: only a reset to before its offset is noticed.
	if err := l.m.to.CommitOffset(ctx, progressGroup(group), l.to, to); err != nil || stays {
		return err
	}
	return l.m.to.CommitOffset(ctx, group, l.to, to)
}

// consumers counts the clients of a group at the broker that has q.
func consumers(ctx context.Context, c *client.Client, group string, q client.Queue) (int, error) {
	route, err := c.Route(ctx, q.Topic)
	if err != nil {
		return 0, err
	}
	addr, ok := route.Replica(q.Broker, 0)
	if !ok {
		c.ForgetRoute(q.Topic)
		return 0, fmt.Errorf("broker %s is not in the route of topic %s", q.Broker, q.Topic)
	}
	var list protocol.ConsumerList
	err = ask(ctx, c, addr, protocol.CodeGetConsumerListByGroup, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, &list)
	var refused *client.ResponseError
	switch noConsumers := protocol.RemarkNoConsumers(group); {
	case !errors.As(err, &refused):
	case refused.Remark == noConsumers:
		return 0, nil
	case strings.HasPrefix(refused.Remark, noConsumers+":"): // a raftmq broker that has just started knows a consumer, but perhaps not all
		return 1, nil
	}
	if err != nil {
		c.ForgetRoute(q.Topic)
	}
	return len(list.ConsumerIDList), err
}
