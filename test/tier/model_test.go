package tier

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// model is the reference of a history: a log without limits. It copies each message from a member while the message is
// still in that member's log, so nothing in it has been through the archive.
type model struct {
	mu      sync.Mutex
	brokers map[*member]*broker.Broker // that are running
	queues  map[consumequeue.Key]modelQueue
	applied offset.Index // all messages up to this entry were copied
}

// modelQueue has all messages of a queue, including expired ones.
type modelQueue struct {
	start    offset.Queue
	messages []modelMessage
}

type modelMessage struct {
	*message.Message
	stored []byte
}

func (q modelQueue) end() offset.Queue { return q.start + offset.Queue(len(q.messages)) }

// between returns the messages in [from, end) that the queue has had.
func (q modelQueue) between(from, end offset.Queue) []modelMessage {
	end = min(max(end, q.start), q.end())
	return q.messages[min(max(from, q.start), end)-q.start : end-q.start]
}

// offsetByTime follows the table at state.State.OffsetByTime, for a queue with the range r.
func (q modelQueue) offsetByTime(r offset.Range, timestamp int64, upper bool) offset.Queue {
	at := r.Min
	for _, m := range q.between(r.Min, r.Max) {
		if m.StoreTimestamp < timestamp || (upper && m.StoreTimestamp == timestamp) {
			at++
		}
	}
	if upper {
		at--
	}
	return max(at, r.Min)
}

func (m modelMessage) property(name string) string {
	value, _ := message.Property(m.Properties, name)
	return value
}

func concatStored(all []modelMessage) (stored []byte) {
	for _, m := range all {
		stored = append(stored, m.stored...)
	}
	return stored
}

func filterMessages(all []modelMessage, keep func(modelMessage) bool) []modelMessage {
	return slices.DeleteFunc(slices.Clone(all), func(m modelMessage) bool { return !keep(m) })
}

// watch makes the model copy from a running member.
func (md *model) watch(m *member) {
	md.mu.Lock()
	defer md.mu.Unlock()
	md.brokers[m] = m.broker
}

// unwatch must precede the crash of a member.
func (md *model) unwatch(m *member) {
	md.mu.Lock()
	defer md.mu.Unlock()
	delete(md.brokers, m)
}

// follow copies new messages several times within localRetention, until done is closed.
func (md *model) follow(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-time.After(localRetention / 8):
			md.update()
		}
	}
}

// update copies the new messages that any member has applied.
func (md *model) update() {
	md.mu.Lock()
	defer md.mu.Unlock()
	for _, b := range md.brokers {
		if b.Inspector() == nil { // it is recovering
			continue
		}
		s, complete := b.State(), true
		applied := s.Applied()
		if applied <= md.applied {
			continue
		}
		topics, _ := s.Topics()
		for _, t := range topics {
			for id := range t.Queues() {
				complete = md.updateQueue(s, t, consumequeue.Key{Topic: t.ID, Queue: id}) && complete
			}
		}
		if complete {
			md.applied = max(md.applied, applied)
		}
	}
}

// updateQueue reports false if s has messages that it could not copy.
func (md *model) updateQueue(s *state.State, t *state.Topic, k consumequeue.Key) bool {
	q, known := md.queues[k]
	if !known {
		q.start = s.Beginning(t.Name)
		if s.TopicByID(t.ID) == nil { // the deletion has changed the beginning
			return true
		}
		md.queues[k] = q
	}
	if s.Range(k).Max <= q.end() {
		return true
	}
	units, unitsErr := s.Units(nil, k, q.end(), math.MaxInt32)
	body, _, err := s.AppendMessages(nil, k, q.end(), units, math.MaxInt)
	if unitsErr != nil || err != nil || s.IsOnlyArchived(k, q.end()) {
		return false
	}
	for len(body) > 0 {
		m, size, err := message.DecodeStored(body)
		if err != nil {
			panic(fmt.Sprint("a stored message does not decode: ", err))
		}
		q.messages, body = append(q.messages, modelMessage{&m, bytes.Clone(body[:size])}), body[size:]
	}
	md.queues[k] = q
	return true
}

// queue returns queue k as it is known now.
func (md *model) queue(k consumequeue.Key) modelQueue {
	md.mu.Lock()
	defer md.mu.Unlock()
	return md.queues[k]
}
