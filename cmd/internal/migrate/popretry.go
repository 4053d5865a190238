package migrate

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// RocketMQ 5 commits a group's offset when messages are popped. One that is not acknowledged in time is stored again in
// a pop retry topic, %RETRY%GROUP_TOPIC or %RETRY%GROUP+TOPIC (KeyBuilder, PopReviveService). raftmq has no such
// topics, so their messages are copied to %RETRY%GROUP, which both pop and push consumers read.

// popRetryOf returns the group and the topic whose pop retries a topic holds. Names may contain "_", so the group that
// has an offset in the topic decides.
func (b *broker) popRetryOf(topic string) (of subscription, ok bool) {
	name, isRetry := strings.CutPrefix(topic, message.RetryPrefix)
	if !isRetry {
		return of, false
	}
	_, ordinary := b.groups[name]
	for i, c := range name {
		if c != '_' && c != '+' {
			continue
		}
		s := subscription{topic: name[i+1:], group: name[:i]}
		_, hasGroup := b.groups[s.group]
		_, hasTopic := b.topics[s.topic]
		if _, reads := b.offsets[subscription{topic, s.group}]; reads && hasGroup {
			return s, true
		}
		if c == '+' || (hasGroup && hasTopic && !ordinary) {
			of, ok = s, true
		}
	}
	return of, ok
}

// addPopRetries plans the wanted pop retry topics of an old broker. Those of deleted groups are left out.
func (p *plan) addPopRetries(old, new *broker, wanted map[string]bool) {
	for _, topic := range slices.Sorted(maps.Keys(old.topics)) {
		s, ok := old.popRetryOf(topic)
		if _, hasGroup := old.groups[s.group]; !ok || !hasGroup || !wanted[topic] {
			continue
		}
		retry := message.RetryTopic(s.group)
		_, exists := new.topics[retry]
		if !exists && !slices.ContainsFunc(p.topics[new.name], func(t protocol.TopicConfig) bool { return t.TopicName == retry }) {
			t := old.topics[topic]
			t.TopicName = retry
			t.ReadQueueNums = 1
			t.WriteQueueNums = 1
			p.topics[new.name] = append(p.topics[new.name], t)
		}
		for id := range max(old.topics[topic].ReadQueueNums, old.topics[topic].WriteQueueNums) {
			from := client.Queue{Topic: topic, Broker: old.name, ID: id}
			p.queues[from], p.pops[from] = client.Queue{Topic: retry, Broker: new.name}, s
		}
	}
}

// popProgressGroup is the consumer group whose offset in the new cluster says where the last copy from a pop retry
// queue is.
func popProgressGroup(q client.Queue) string { return hashedProgressGroup(originOf(q)) }

func (l *copier) isPopRetry() bool { return l.pop.group != "" }

// passPopped moves the copier behind the retries that the group has popped in the old cluster: those that fail again
// are stored again. A copier that has caught up waits first, so that consumers which still run there get a retry before
// it is copied.
func (l *copier) passPopped(ctx context.Context) error {
	if is := l.state(); is.reached && is.next >= is.end {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(followEvery):
		}
	}
	read, found, err := l.m.from.CommittedOffset(ctx, l.pop.group, l.from)
	if found {
		l.Lock()
		defer l.Unlock()
		l.next = max(l.next, read)
	}
	return err
}
