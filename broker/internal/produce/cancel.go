package produce

import (
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// A send with the property TIMER_DEL_UNIQKEY cancels the scheduled messages of its topic that have that message id and
// the same delivery time.
//
// Source: TimerMessageStore, which stores the cancelling message and applies it to its slot of the timer wheel.
// Differences: the cancellation takes effect at once, the cancelling message is not stored, and a send that cancels
// nothing is refused.

// cancelPrecision is the width of a slot in RocketMQ's timer wheel. Two delivery times match if they differ by less.
const cancelPrecision = time.Second

// checkCancel refuses a cancelling message that RocketMQ would deliver as data, or whose delivery time has passed. It
// sets d.cancelDue.
func (s *sender) checkCancel(d *draft) error {
	if !d.props.Scheduled || d.props.Delayed() || d.props.Transaction || d.isReply {
		return rpc.Refuse(rpc.ErrIllegalMessage, "%s needs the delivery time of the message to cancel, in %s, %s or %s, and cannot be part of a transaction, a reply or a message with a delay level",
			message.PropertyTimerDeleteKey, message.PropertyTimerDeliverMillis, message.PropertyTimerDelayMillis, message.PropertyTimerDelaySec)
	}
	now := s.now().UnixMilli()
	delay, err := ingest.UntilDue(d.Msg.Properties, now)
	if err == nil && delay <= 0 {
		return rpc.Refuse(rpc.ErrIllegalMessage, "timer message illegal, %s comes too late: the delivery time has passed", message.PropertyTimerDeleteKey)
	}
	d.cancelDue = now + delay
	return err
}

// cancel serves a send that checkCancel has accepted. It reads the log, so it runs on a worker. The response has the
// offsets of the cancelled message.
func (s *sender) cancel(d *draft) error {
	r, topic := d.r, d.Msg.Topic
	if !r.OnWorker {
		r.SearchesKeys = true
		s.serveOnWorker(r)
		return nil
	}
	r.OnWorker = false
	if !s.isLeader() {
		return raftlog.ErrNotLeader
	}
	unique := strings.TrimPrefix(d.props.CancelID, topic+"+") // RocketMQ has both forms (appendTopicForTimerDeleteKey)
	copies, err := s.scheduled.ScheduledCopies(topic, unique, d.cancelDue)
	ends, first := s.scheduled.Cancellations(copies, func(c ingest.ScheduledCopy) bool {
		return max(c.Due-d.cancelDue, d.cancelDue-c.Due) < cancelPrecision.Milliseconds()
	})
	switch {
	case len(ends) == 0 && err != nil:
		return err
	case len(ends) == 0: // with this code, stock producers try another broker group, which may have the message
		return rpc.Refuse(rpc.ErrSystem, "%s cancels nothing: no message %s of topic %s waits for that time on broker %s",
			message.PropertyTimerDeleteKey, rpc.Truncate(unique), topic, s.brokerName)
	}
	answer := sendCompletion{sender: s, r: r, host: d.Msg.StoreHost, queue: d.header.QueueID, uniqueKey: d.props.UniqueKey}
	return s.scheduled.EndFor(s.ChargedTo(r), ends, &ingest.CancelResponder{EndResponder: ingest.EndResponder{Request: r, Gate: s.Gate},
		Succeed: func() { answer.reply([]raftlog.Result{{Queue: first.Offset, Position: first.Position}}) }})
}
