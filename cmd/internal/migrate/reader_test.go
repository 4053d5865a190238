package migrate

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// startGuardedRetries starts a broker whose retry queue has the messages "b" to "e" at the offsets 1 to 4.
func startGuardedRetries(t *testing.T, topic string) (*rocketMQ, client.Queue) {
	b := startRocketMQ(t)
	b.change(func() {
		b.guardsRetries, b.minOffset = true, 1
		b.storeBodies(topic, "a", "b", "c", "d", "e")
	})
	return b, client.Queue{Topic: topic, Broker: b.name}
}

func TestRetriesAreReadWhereTheyCannotBePulled(t *testing.T) {
	for _, topic := range []string{"%RETRY%billing", "%RETRY%billing_orders", "%RETRY%billing+orders"} {
		b, q := startGuardedRetries(t, topic)
		r := newReader(b.Client, Group)
		for _, want := range []struct {
			at, next offset.Queue
			status   client.PullStatus
			bodies   string
		}{
			{1, 4, client.Found, "bcd"},
			{4, 5, client.Found, "e"},
			{5, 5, client.NoNewMessage, ""},
			{0, 1, client.OffsetMoved, ""},
			{6, 5, client.OffsetMoved, ""},
		} {
			request := client.NewPullRequest(q, want.at)
			request.Max, request.Wait = 3, time.Millisecond
			got, err := r.Pull(t.Context(), request)
			bodies := ""
			for _, m := range got.Messages {
				bodies += string(m.Body)
			}
			if err != nil || got.Status != want.status || got.Next != want.next || bodies != want.bodies || got.Bounds != (offset.Range{Min: 1, Max: 5}) {
				t.Errorf("%s: got %+v with %q, %v; want %+v", topic, got, bodies, err, want)
			}
		}
	}
}

func TestALookUpOfRetriesSkipsNothing(t *testing.T) {
	const topic = "%RETRY%billing"
	for name, fault := range map[string]func(*rocketMQ){
		"the list is refused":      func(b *rocketMQ) { b.refuses[protocol.CodeQueryConsumeQueue] = protocol.NoPermission },
		"the message is gone":      func(b *rocketMQ) { b.refuses[protocol.CodeViewMessageByID] = protocol.SystemError },
		"the list is empty":        func(b *rocketMQ) { b.refuses[protocol.CodeQueryConsumeQueue] = protocol.Success },
		"another message is there": func(b *rocketMQ) { b.queues[client.Queue{Topic: topic}][2].QueueOffset = 7 },
	} {
		b, q := startGuardedRetries(t, topic)
		b.change(func() { fault(b) })
		if got, err := newReader(b.Client, Group).Pull(t.Context(), client.NewPullRequest(q, 1)); err == nil {
			t.Errorf("%s: got %+v, want an error", name, got)
		}
	}
}
