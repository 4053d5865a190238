package broker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/message"
)

// Kinds of pending messages, the values of Waiting.Kind and Ended.Kind.
const (
	WaitsForLevel       = "delay"       // a delayed message, waiting for the delay of its level to pass
	WaitsForTime        = "time"        // a scheduled message, waiting for the time that its producer chose
	WaitsForTransaction = "transaction" // a half message, waiting for a commit or rollback
)

// Waiting describes a pending message: a delayed, scheduled or half message that is stored in a system topic and not
// yet visible to consumers.
type Waiting struct {
	Kind     string    `json:"kind"`               // one of the WaitsFor constants
	Topic    string    `json:"topic"`              // destination topic
	Position int64     `json:"position"`           // physical offset, for Inspector.Message
	Keys     string    `json:"keys,omitempty"`     // the message's KEYS property
	Stored   time.Time `json:"stored"`             // store time
	Due      time.Time `json:"due,omitzero"`       // when it becomes visible to consumers; zero for a half message
	Producer string    `json:"producer,omitempty"` // producer group of a half message
	Checks   int       `json:"checks,omitempty"`   // transaction checks of a half message so far
}

// WaitingMessages summarizes the pending messages of a broker group.
type WaitingMessages struct {
	Counts map[string]int64 `json:"counts"` // number of pending messages by kind; kinds without any are absent
	First  []Waiting        `json:"first"`  // the delayed and scheduled messages due next, by due time, then the oldest half messages
}

// scheduledScanMax is how many pending scheduled messages, oldest first, are examined to find those that are due next.
const scheduledScanMax = 1 << 16

// pendingMessage locates a pending message in its system topic.
type pendingMessage struct {
	kind   string            // one of the WaitsFor constants
	unit   consumequeue.Unit // TagsCode is the due time of a delayed or scheduled message, in Unix milliseconds
	checks int               // transaction checks so far
}

// Waiting counts the pending messages and lists up to limit of each kind; a negative limit counts as 0. Of the
// scheduled messages, only the 65,536 that were stored first are candidates for the list. Archived messages that cannot
// be read are counted but not listed.
func (i *Inspector) Waiting(limit int) (*WaitingMessages, error) {
	result := &WaitingMessages{Counts: map[string]int64{}, First: []Waiting{}}
	for _, find := range []func(*state.State, *WaitingMessages, int) ([]pendingMessage, error){firstDelayed, firstScheduled, firstHalfMessages} {
		found, err := find(i.state, result, max(limit, 0))
		if err != nil {
			return nil, err
		}
		for _, p := range found {
			m, err := i.Message(p.unit.Position)
			if errors.Is(err, tier.ErrUnavailable) {
				break // each further read might wait as long
			}
			if err != nil {
				continue // it has been released or removed by retention in the meantime
			}
			result.First = append(result.First, p.describe(m))
		}
	}
	slices.SortStableFunc(result.First, func(a, b Waiting) int {
		if a.Due.IsZero() || b.Due.IsZero() {
			return cmp.Compare(dueRank(a), dueRank(b))
		}
		return a.Due.Compare(b.Due)
	})
	return result, nil
}

// Held returns what m is waiting for if it is a pending message, and nil otherwise.
func (i *Inspector) Held(m *message.Message) (*Waiting, error) {
	p, pending := pendingMessage{}, false
	switch m.Topic {
	case message.ScheduleTopic:
		p.kind, pending = WaitsForLevel, m.QueueOffset >= i.state.DelayCursor(m.QueueID+1)
	case message.TimerTopic:
		p.kind = WaitsForTime
		_, pending = i.state.Waits(state.TimedMessages, m.QueueOffset)
	case message.HalfTopic:
		p.kind = WaitsForTransaction
		p.checks, pending = i.state.Waits(state.HalfMessages, m.QueueOffset)
	}
	t := i.state.Topic(m.Topic)
	if !pending || t == nil {
		return nil, nil
	}
	messages, done := waitingReader(context.Background(), i.state, rpc.ArchiveWaitMax)
	defer done()
	units, err := messages.Units(nil, consumequeue.Key{Topic: t.ID, Queue: m.QueueID}, m.QueueOffset, 1)
	if err != nil || len(units) == 0 {
		return nil, err
	}
	p.unit = units[0]
	w := p.describe(m)
	return &w, nil
}

// Ended is the outcome of a message that is no longer pending. Topic and Position are zero if it was rolled back or
// recalled.
type Ended struct {
	Kind     string `json:"kind"`               // one of the WaitsFor constants
	Topic    string `json:"topic,omitempty"`    // topic of the message that was stored in its place
	Position int64  `json:"position,omitempty"` // physical offset of that message
}

// Ended returns the outcome of a delayed, scheduled or half message. Call it only after Held has returned nil for m. It
// returns nil for any other message, and when the outcome cannot be determined: m has no producer-assigned ID, its
// destination topic was deleted, or the key index is being rebuilt.
func (i *Inspector) Ended(ctx context.Context, m *message.Message) (*Ended, error) {
	kind := map[string]string{message.ScheduleTopic: WaitsForLevel, message.TimerTopic: WaitsForTime, message.HalfTopic: WaitsForTransaction}[m.Topic]
	id, _ := message.Property(m.Properties, message.PropertyUniqueKey)
	topic, _ := message.Property(m.Properties, message.PropertyRealTopic)
	if kind == "" || id == "" || i.state.Topic(topic) == nil {
		return nil, nil
	}
	next, err := findByID(ctx, i.state, id, m.StoreTimestamp, func(other *message.Message) bool { return other.PhysicalOffset > m.PhysicalOffset })
	if err != nil {
		return nil, err
	}
	if next != nil {
		return &Ended{Kind: kind, Topic: next.Topic, Position: int64(next.PhysicalOffset)}, nil
	}
	if _, complete, err := i.state.FindEver(msginfo.KeyHash(topic, id), 1); !complete {
		return nil, err
	}
	return &Ended{Kind: kind}, nil
}

// dueRank is a sort key that puts messages without a due time last.
func dueRank(w Waiting) int {
	if w.Due.IsZero() {
		return 1
	}
	return 0
}

// describe returns the public description of p, whose stored message is m.
func (p *pendingMessage) describe(m *message.Message) Waiting {
	properties := message.ParseProperties(m.Properties)
	w := Waiting{
		Kind:     p.kind,
		Topic:    properties[message.PropertyRealTopic],
		Position: int64(m.PhysicalOffset),
		Keys:     properties[message.PropertyKeys],
		Stored:   time.UnixMilli(m.StoreTimestamp),
	}
	if p.kind == WaitsForTransaction {
		w.Producer, w.Checks = properties[message.PropertyProducerGroup], p.checks
	} else {
		w.Due = time.UnixMilli(p.unit.TagsCode)
	}
	return w
}

// earliestDue sorts all by due time and returns the first limit messages.
func earliestDue(all []pendingMessage, limit int) []pendingMessage {
	slices.SortStableFunc(all, func(a, b pendingMessage) int { return cmp.Compare(a.unit.TagsCode, b.unit.TagsCode) })
	return all[:min(limit, len(all))]
}

// firstDelayed returns the limit delayed messages that are due next, and counts all pending ones in result. Messages of
// one delay level are due in queue order, so it reads only the first of each level.
func firstDelayed(s *state.State, result *WaitingMessages, limit int) (all []pendingMessage, err error) {
	t := s.Topic(message.ScheduleTopic)
	if t == nil {
		return nil, nil
	}
	messages, done := waitingReader(context.Background(), s, rpc.ArchiveWaitMax)
	defer done()
	for queue := range t.Queues() {
		k := consumequeue.Key{Topic: t.ID, Queue: queue}
		bounds := s.Range(k)
		from := max(bounds.Min, s.DelayCursor(queue+1))
		if from >= bounds.Max {
			continue
		}
		result.Counts[WaitsForLevel] += int64(bounds.Max - from)
		units, err := messages.Units(nil, k, from, limit)
		if err != nil && !tier.IsReadFailure(err) {
			return nil, err
		}
		for _, u := range units {
			all = append(all, pendingMessage{kind: WaitsForLevel, unit: u})
		}
	}
	return earliestDue(all, limit), nil
}

// firstScheduled returns the limit scheduled messages that are due next, and counts all pending ones in result.
func firstScheduled(s *state.State, result *WaitingMessages, limit int) ([]pendingMessage, error) {
	all, err := oldestPending(s, result, WaitsForTime, message.TimerTopic, state.TimedMessages, scheduledScanMax)
	return earliestDue(all, limit), err
}

// firstHalfMessages returns the oldest limit pending half messages, and counts all pending ones in result.
func firstHalfMessages(s *state.State, result *WaitingMessages, limit int) ([]pendingMessage, error) {
	return oldestPending(s, result, WaitsForTransaction, message.HalfTopic, state.HalfMessages, limit)
}

// oldestPending returns the oldest limit pending messages of a system topic, and counts all pending ones in result
// under kind.
func oldestPending(s *state.State, result *WaitingMessages, kind, topic string, table state.Waiting, limit int) (all []pendingMessage, err error) {
	t := s.Topic(topic)
	if t == nil {
		return nil, nil
	}
	k := consumequeue.Key{Topic: t.ID}
	bounds := s.Range(k)
	if n := s.WaitCount(table, bounds.Max); n > 0 {
		result.Counts[kind] = n
	}
	messages, done := waitingReader(context.Background(), s, rpc.ArchiveWaitMax)
	defer done()
	var units []consumequeue.Unit
	for _, at := range s.OpenWaits(nil, table, bounds.Min, bounds.Max, limit) {
		if units, err = messages.Units(units[:0], k, at, 1); err != nil && !tier.IsReadFailure(err) {
			return nil, err
		}
		checks, _ := s.Waits(table, at)
		for _, u := range units {
			all = append(all, pendingMessage{kind, u, checks})
		}
	}
	return all, nil
}
