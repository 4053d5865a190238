package histories

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

const diskFreeMin = 32 << 20

// shortenDisks lets all disks run short while a delay-level message and an open transaction lie in the oldest log.
// That log must be removed, and both must be delivered once, after the fault.
func (h *history) shortenDisks() {
	const name, oneMinute = "waiting", 5
	h.repair()
	h.must("topic create %s --queues 1", name)
	q, producer := client.Queue{Topic: name, Broker: h.groups[0]}, h.Client.NewProducer(client.ProducerOptions{Group: name, Retries: -1})
	send := func(body []byte, level int) (result client.SendResult) {
		m := &client.Message{Topic: name, Body: body, DelayLevel: level, Properties: map[string]string{}}
		if level == 0 {
			topicKinds["transactional"].prepare(m, "")
		}
		h.insist(func() (err error) { result, err = producer.SendTo(h.Ctx, q, m); return err })
		return result
	}
	due := time.Now().Add(time.Minute)
	send([]byte("delayed"), oneMinute)
	open, filler := send([]byte("committed"), 0), make([]byte, 256<<10)
	for i := range filler {
		filler[i] = byte(h.Rand.Uint32())
	}
	var rolledBack []client.SendResult
	for i := range 32 { // a log below the room for copies (4 MiB) could not restore diskFreeMin, and would be kept
		rolledBack = append(rolledBack, send(filler, 0))
		h.insist(func() error { return endTransaction(h.Ctx, h.Client, rolledBack[i], message.FlagRollback) })
	}
	_, position, err := message.ParseOffsetID(rolledBack[0].OffsetID)
	h.Must(err)
	view := func() error {
		_, err := h.Client.Invoke(h.Ctx, open.Addr, protocol.CodeViewMessageByID, &protocol.ViewMessageHeader{Offset: int64(position)}, nil)
		return err
	}
	h.insist(view)
	for _, n := range h.nodes {
		n.freeBytes.Store(diskFreeMin - 1)
		defer n.freeBytes.Store(0)
	}
	h.Pass(20 * time.Second)
	h.Refused(view(), protocol.RemarkNoMessageAt(int64(position)))
	if h.fault != nil {
		h.fault(h, nil)
	}
	h.insist(func() error { return endTransaction(h.Ctx, h.Client, open, message.FlagCommit) })
	h.Pass(max(time.Until(due), 0))
	request := client.NewPullRequest(q, 0)
	h.UntilEvery(time.Second, func() string {
		result, err := h.Client.NewPullConsumer(message.ToolsConsumerGroup).Pull(h.Ctx, request)
		request = client.NewPullRequest(q, result.Bounds.Min) // a restore may have renumbered the queue
		var bodies []string
		for _, m := range result.Messages {
			bodies = append(bodies, fmt.Sprintf("%.9s", m.Body))
		}
		slices.Sort(bodies)
		return simcluster.Unless(slices.Equal(bodies, []string{"committed", "delayed"}), "%s has %q: %v", name, bodies, err)
	})
	ended := time.Now()
	for _, t := range h.topics { // what all consumer groups have read may be gone
		t.allow(func(reader string, m sent) bool { return reader == replay && m.first.Before(ended) })
	}
}
