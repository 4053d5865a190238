package backlog

import (
	"strconv"
	"strings"
	"sync"
	"time"
	"unique"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// A member that has many delayed messages to read does so for backOffTurn at a time, with backOffPause in between.
const (
	backOffTurn  = 250 * time.Millisecond
	backOffPause = time.Second
)

// backOffs counts the retries that wait among the delayed messages. It reads each delayed message at most once.
type backOffs struct {
	mu      sync.Mutex // held while the local log is read
	levels  map[consumequeue.Key]*delayLevel
	counts  map[retryQueue]int64
	applied offset.Index // up to which counts is complete
	resume  time.Time
}

type retryQueue struct {
	topic string
	queue int32
}

type delayLevel struct {
	unread  offset.Queue
	retries []delayedRetry // in the order of their release
}

type delayedRetry struct {
	at offset.Queue
	to unique.Handle[retryQueue]
}

// count returns how many delayed messages will be released into a queue of a retry topic.
func (b *backOffs) count(s *state.State, q retryQueue) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if t, applied := s.Topic(message.ScheduleTopic), s.Applied(); t != nil && applied != b.applied && !time.Now().Before(b.resume) {
		deadline, complete := time.Now().Add(backOffTurn), true
		for queue := range t.Queues() {
			complete = b.followLocked(s, keyOf(t, queue), deadline) && complete
		}
		if complete {
			b.applied = applied
		} else {
			b.resume = time.Now().Add(backOffPause)
		}
	}
	return b.counts[q]
}

// followLocked drops the released messages of a delay level and reads its new ones. It reports whether it read all.
func (b *backOffs) followLocked(s *state.State, k consumequeue.Key, deadline time.Time) bool {
	if b.levels == nil {
		b.levels, b.counts = map[consumequeue.Key]*delayLevel{}, map[retryQueue]int64{}
	}
	if b.levels[k] == nil {
		b.levels[k] = &delayLevel{}
	}
	l, stored := b.levels[k], s.Range(k)
	first := max(stored.Min, s.DelayCursor(k.Queue+1))

	for ; len(l.retries) > 0 && l.retries[0].at < first; l.retries = l.retries[1:] {
		to := l.retries[0].to.Value()
		if b.counts[to]--; b.counts[to] == 0 {
			delete(b.counts, to)
		}
	}

	var buffer []byte
	for l.unread = max(l.unread, first); l.unread < stored.Max; l.unread++ {
		units, err := s.NonBlocking().Units(nil, k, l.unread, 1)
		if err == nil {
			buffer, _, _, err = s.AppendWanted(buffer[:0], k, l.unread, units, 1, nil)
		}
		if err != nil || time.Now().After(deadline) {
			return false
		}
		if len(buffer) == 0 {
			continue
		}
		if topic, queue := destinationOf(message.StoredProperties(buffer)); message.IsRetryTopic(topic) {
			to := unique.Make(retryQueue{strings.Clone(topic), queue})
			l.retries = append(l.retries, delayedRetry{l.unread, to})
			b.counts[to.Value()]++
		}
	}
	return true
}

// destinationOf returns the queue into which a pending message with these properties will be released.
func destinationOf(properties string) (topic string, queue int32) {
	topic, _ = message.Property(properties, message.PropertyRealTopic)
	text, _ := message.Property(properties, message.PropertyRealQueueID)
	id, _ := strconv.ParseInt(text, 10, 32) // the broker wrote it
	return topic, int32(id)
}
