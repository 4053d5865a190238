package broker

import (
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// setLiteStatus is setStatus for a lite group of t, whose offsets are in the lite topics.
func (i deliveryTracer) setLiteStatus(f *Fate, g *state.Group, t *state.Topic, m *message.Message) {
	name, _ := message.Property(m.Properties, message.PropertyLiteTopic)
	if name == "" {
		f.Fate = FateFiltered
		return
	}
	q, c, _ := i.state.Light().Consumer(topicattr.LiteQueue(t.Name, name), g.Name)
	wanted := light.Reference{
		Queue:   m.QueueID,
		Ordinal: m.QueueOffset - i.state.Origin(consumequeue.Key{Topic: t.ID, Queue: m.QueueID}),
	}
	at, found := findReference(i.state.Light(), q.Name, c.Offset(), wanted)
	switch lease := c.Lease(at); {
	case found && lease != nil:
		f.Fate, f.Deliveries = FateTaken, int(lease.Deliveries)
		f.Due = time.Now().Add(time.Duration(lease.End-i.groupClock.Now()) * time.Millisecond)
	case !found || at < c.Next:
		if !i.setRetryStatus(f, m) {
			f.Fate = FatePassed
		}
	case !g.ConsumeEnable:
		f.Fate, f.Before = FateDisabled, int64(at-c.Offset())
	case f.Clients == 0:
		f.Fate, f.Before = FateUnattended, int64(at-c.Offset())
	default:
		f.Fate, f.Before = FateWaits, int64(at-c.Offset())
	}
}

// findReference returns the offset at which a light queue lists a message, if that is not below from.
func findReference(view light.View, queue string, from offset.Queue, wanted light.Reference) (at offset.Queue, found bool) {
	for at, r := range view.Walk(queue, from, light.End) {
		if r.Queue == wanted.Queue && r.Ordinal >= wanted.Ordinal { // the ordinals of one queue ascend
			return at, r == wanted
		}
	}
	return 0, false
}
