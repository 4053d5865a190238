package lite

import (
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// createDeadLetterTopic returns the command that creates the dead-letter topic of a consumer group, or nil if it exists. The limit on the number of topics
// does not apply, because the message would block its lite topic.
func createDeadLetterTopic(s *state.State, group string) []byte {
	if s.Topic(message.DLQTopic(group)) != nil {
		return nil
	}
	return state.AppendPutTopic(nil, topics.DeadLetter(group), true)
}

// moveToDeadLetters acknowledges a message and stores a copy in the dead-letter topic, in one entry and only if its lease still has the given fence. The copy
// keeps the property that names its lite topic. A message that retention has removed is only acknowledged.
func moveToDeadLetters(d *Deps, payer rpc.Payer, messages state.MessageReader, queue, group string, lease light.Lease, done raftlog.Completion) error {
	settle := func(followed bool) []byte {
		return light.AppendSettle(nil, queue, group, []light.Delivery{{Offset: lease.Offset, Fence: lease.Fence}}, followed)
	}
	found, err := messages.ReadLight(state.LightRead{Queue: queue, Count: 1}, lease.Offset)
	if found.Next <= lease.Offset && err != nil {
		return err
	}
	if len(found.Messages) == 0 || found.Messages[0].Offset != lease.Offset {
		return payer.ProposeReserved(settle(false), 1, done)
	}
	m, _, err := message.DecodeStored(found.Messages[0].Stored)
	if err != nil {
		return err
	}
	target := d.State.Topic(message.DLQTopic(group))
	if target == nil {
		return rpc.Refuse(rpc.ErrUnavailable, "the dead-letter topic of consumer group %s has just been deleted, try again", group)
	}
	m.Properties = message.RemoveProperty(message.RemoveProperty(m.Properties, message.PropertyMultiDispatch), "INNER_MULTI_QUEUE_OFFSET")
	ingest.ToDeadLetter(&m, target, d.Host(), int(lease.Deliveries))
	letter := ingest.NewRecord(target, m)
	letter.Command = settle(true)
	return d.Writer.PutCopyFor(payer, letter, done)
}
