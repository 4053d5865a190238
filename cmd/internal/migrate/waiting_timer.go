package migrate

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// propertyRecalls is the property of a timed message that recalls another: the unique key of that one, with or without
// "TOPIC+" before it.
const propertyRecalls = "TIMER_DEL_UNIQKEY"

// timedMessages counts the messages that wait for a time of their own. It sets s.popTimers.
//
// RocketMQ's counters are cheap but inexact: a recall lowers them even if it recalls nothing, and a message that is
// rolled to a later turn of the timer wheel is in none of them for a moment. So a count of 0 is verified by reading the
// timer topic.
func (s *source) timedMessages(ctx context.Context) (int64, error) {
	if err := s.uncountable("timerRocksDBEnable"); err != nil {
		return 0, err
	}
	held, err := s.bounds(ctx, message.TimerTopic, 0)
	if err != nil || held.Min >= held.Max { // so it is with RocketMQ 4
		return 0, err
	}
	if n, err := s.number("timedMessages"); err == nil {
		return n, nil
	}

	var metrics protocol.TimerMetrics
	if err := ask(ctx, s.client, s.addr, protocol.CodeGetTimerMetrics, nil, &metrics); err != nil {
		return 0, err
	}
	if s.isRaftmq() { // an earlier release
		var n int64
		for _, of := range metrics.TimingCount {
			n += of.Count
		}
		return n, nil
	}

	inWheel, err1 := s.number("timerCongestNum")
	notEnqueued, err2 := s.number("timerOffsetBehind")
	if err := errors.Join(err1, err2); err != nil {
		return 0, err
	}
	if n := max(0, inWheel) + max(0, notEnqueued); n > 0 {
		s.popTimers = min(n, max(0, metrics.TimingCount[s.reviveTopic()].Count))
		return n - s.popTimers, nil
	}
	return s.readTimerTopic(ctx, held)
}

// timer identifies a timed message with its rolled copies and its recall.
type timer struct {
	topic, id string
	due       int64 // ms
}

// readTimerTopic counts the messages of the timer topic that the broker has not enqueued, or whose time it has not
// reached, less those that were recalled.
func (s *source) readTimerTopic(ctx context.Context, held offset.Range) (int64, error) {
	reached, enqueued, err := s.timerCheckpoint(ctx)
	if err != nil {
		return 0, err
	}
	if s.expired[s.name] > held.Max { // the broker has lost messages
		delete(s.expired, s.name)
	}

	waiting := map[timer]bool{}
	prefix := true // no message so far is due later than reached
	err = scan(ctx, s.reader, s.queue(message.TimerTopic, 0), max(held.Min, s.expired[s.name]), held.Max, func(m *message.Message) bool {
		p := message.ParseProperties(m.Properties)
		t := timer{topic: p[message.PropertyRealTopic], id: p[message.PropertyUniqueKey]}
		t.due, _ = strconv.ParseInt(p[message.PropertyTimerOutMillis], 10, 64) // the broker drops a message without it
		recalled, isRecall := p[propertyRecalls]
		switch {
		case t.due < reached && m.QueueOffset < enqueued:
			if prefix {
				s.expired[s.name] = m.QueueOffset + 1
			}
			return true
		case isRecall:
			t.id = strings.TrimPrefix(recalled, t.topic+"+")
			delete(waiting, t)
		default:
			waiting[t] = true
		}
		prefix = false
		return true
	})

	for t := range waiting {
		if t.topic == s.reviveTopic() {
			s.popTimers++
		}
	}
	return int64(len(waiting)) - s.popTimers, err
}

// timerCheckpoint returns the time (ms) before which the broker has delivered all that it has enqueued, and the offset
// in the timer topic before which it has enqueued all. Source: TimerCheckpoint#encode.
func (s *source) timerCheckpoint(ctx context.Context) (reached int64, enqueued offset.Queue, err error) {
	resp, err := s.client.Invoke(ctx, s.addr, protocol.CodeGetTimerCheckPoint, nil, nil)
	if err != nil {
		return 0, 0, err
	}
	if len(resp.Body) < 24 {
		return 0, 0, fmt.Errorf("the timer checkpoint has %d bytes, at least 24 are expected", len(resp.Body))
	}
	return int64(binary.BigEndian.Uint64(resp.Body)), offset.Queue(binary.BigEndian.Uint64(resp.Body[16:])), nil
}
