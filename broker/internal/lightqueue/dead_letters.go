package lightqueue

import (
	"slices"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/remoting/message"
)

// findExhausted returns the first expired lease whose message has had all its retries, or nil. A consumer group that was never created has no dead-letter
// topic, and so no limit.
func (h *popHandler) findExhausted(g *state.Group, leases []light.Lease, groupTime int64) *light.Lease {
	at := slices.IndexFunc(leases, func(l light.Lease) bool { return l.End <= groupTime && l.Deliveries > max(g.RetryMaxTimes, 0) })
	if at < 0 || h.State.Group(g.Name) == nil {
		return nil
	}
	return &leases[at]
}

// moveToDeadLetters ends a lease and stores a copy of its message in the consumer group's dead-letter topic, both in one log entry. If that topic is missing,
// it only creates it. If the message is gone, it only ends the lease.
func (h *popHandler) moveToDeadLetters(messages state.MessageReader, p *pop, lease *light.Lease) error {
	target := h.State.Topic(message.DLQTopic(p.group.Name))
	if target == nil {
		return h.Topics.Create(p.term, []state.Topic{topics.DeadLetter(p.group.Name)})
	}
	settle := func(followed bool) []byte {
		return light.AppendSettle(nil, p.queue.Name, p.group.Name, []light.Delivery{{Offset: lease.Offset, Fence: lease.Fence}}, followed)
	}
	batch, err := messages.ReadLight(state.LightRead{Queue: p.queue.Name, Count: 1}, lease.Offset)
	if batch.Next <= lease.Offset {
		return err
	}
	if len(batch.Messages) == 0 || batch.Messages[0].Offset != lease.Offset {
		_, err := rpc.ProposeAndWait(p.term, h.ChargedTo(p.r).ProposeReserved, settle(false), 1)
		return err
	}
	m, _, err := message.DecodeStored(batch.Messages[0].Stored)
	if err != nil {
		return err
	}
	origin, original := m.Topic, m.Properties
	id, _ := message.Property(original, message.PropertyUniqueKey)
	ingest.Redeliver(&m, target, h.Host())
	m.ReconsumeTimes += lease.Deliveries - 1
	if m.Properties = withProperties(m.Properties, message.KeyValue{Name: message.PropertyDLQOriginTopic, Value: origin},
		message.KeyValue{Name: message.PropertyDLQOriginMessageID, Value: id}); len(m.Properties) > message.PropertiesMax {
		m.Properties = message.RemoveProperty(message.RemoveProperty(original, message.PropertyRetryTopic), message.PropertyDLQOriginTopic)
	}
	letter := ingest.NewRecord(target, m)
	letter.Command = settle(true)
	done := make(rpc.OutcomeChan, 1)
	if err := h.Writer.PutCopyFor(h.ChargedTo(p.r), letter, done); err != nil {
		return err
	}
	return (<-done).Err
}
