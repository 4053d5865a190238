package light

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/memory"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// While the budget for replies is in use, a large message is neither read nor leased. A request that waits gets it when
// there is room.
func TestLargeMessagesAreReadOnlyWithinTheBudget(t *testing.T) {
	const size = 1 << 20
	var replies *memory.Budget
	configure := func(o *broker.Options) {
		replies = memory.NewBudget(2*size, nil)
		o.Memory.Replies, o.Raft.EntryBytesMax = replies, 0
	}
	forEachPopKind(t, 1, configure, func(p popper) {
		p.send(strings.Repeat("x", size))
		topic, codes := p.kind.queue, []int32{protocol.CodePopMessage, protocol.CodePullMessage}
		if p.isLite() {
			topic, codes = liteParent, []int32{protocol.CodePopLiteMessage}
		}
		request := fields{
			"consumerGroup", liteGroup, "topic", topic, "queueId", 0, "clientId", "x", "maxMsgNums", 1, "maxMsgNum", 1,
			"invisibleTime", 3_600_000, "pollTime", 5000, "bornTime", 0, "initMode", protocol.InitFromFirst,
			"queueOffset", 0, "sysFlag", protocol.PullSubscription, "subscription", "*", "commitOffset", 0, "suspendTimeoutMillis", 0, "subVersion", 0,
		}
		for _, code := range codes {
			replies.TryReserve(size)
			p.refused(p.at().ask(code, request, nil), protocol.SystemBusy, "no memory")
			time.AfterFunc(500*time.Millisecond, func() { replies.Unreserve(size) })
			resp, err := p.at().invoke(code, request, nil)
			p.Must(err)
			if len(resp.Body) < size {
				p.T.Errorf("request %d that waits got %d bytes, want the message", code, len(resp.Body))
			}
			p.Pass(time.Second)
			if replies.Used() != 0 {
				p.T.Errorf("request %d has left %d bytes reserved", code, replies.Used())
			}
		}
	})
}

// A lite pop that has read a large message, and may not deliver it after all, waits without the memory for it.
func TestAWaitingLitePopReservesNoMemory(t *testing.T) {
	const size = 300 << 10
	replies := memory.NewBudget(4*size, nil)
	simulate(t, 3, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.Memory.Replies, o.Raft.EntryBytesMax = replies, 0 })
		c.startLite()
		x, to := c.liteClient("x").subscribe("a"), c.at()
		x.via = func() target { return to }
		x.gets("")
		c.Must(to.send(liteParent, strings.Repeat("x", size), message.PropertyLiteTopic, "a"))
		c.Pass(time.Second)
		for _, m := range c.Members {
			if m != c.Leader() {
				c.Net.SetLatency(c.Leader().Node.Host, m.Node.Host, 20*time.Millisecond)
			}
		}
		end := c.State().LogEnd()
		c.Go(func() { _, _ = x.trySync(protocol.LitePartialRemove, "a", nil) })
		for c.State().LogEnd() == end {
			c.Pass(time.Millisecond)
		}
		result := x.poll()
		c.Pass(time.Second)
		if replies.Used() != 0 {
			t.Errorf("a waiting pop has %d bytes reserved", replies.Used())
		}
		c.wantBatch(<-result, "")
	})
}
