package tier

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// popAll pops until it has count messages, and fails the test unless they are those of want, in order and with so many
// earlier deliveries.
func (g *group) popAll(h protocol.PopMessageHeader, want []sentMessage, deliveries int32) {
	g.t.Helper()
	h.QueueID, h.MaxMsgNums = protocol.AnyQueue, 32
	var got []message.Message
	g.until(func() string {
		got = append(got, g.decodeAll(g.leader().ask(protocol.CodePopMessage, &h).Body)...)
		return unless(len(got) >= len(want), "%d of %d messages were popped", len(got), len(want))
	})
	if !slices.EqualFunc(got, want, func(m message.Message, want sentMessage) bool {
		return bytes.Equal(m.Body, want.Body) && m.ReconsumeTimes == deliveries
	}) {
		g.t.Fatalf("popped %+v", got)
	}
}

func TestPopServesOtherQueuesDuringAnOutageAndSpendsNoAttempt(t *testing.T) {
	for name, fault := range outages {
		for _, ordered := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", ordered ", ordered), func(t *testing.T) {
				simulate(t, 1, func(g *group) {
					g.configure = func(o *broker.Options) { o.Tier.CacheBytes = 1 }
					cold, hot := g.coldAndHot()
					reads := g.failReads(fault)
					h := protocol.PopMessageHeader{ConsumerGroup: "poppers", Topic: cold.Topic, QueueID: protocol.AnyQueue,
						MaxMsgNums: 32, InvisibleTime: 3600_000, PollTime: 4000, Order: ordered}
					if resp := g.leader().ask(protocol.CodePopMessage, &h); resp.Code != protocol.PollingTimeout || reads.Load() > 10 {
						t.Fatalf("got %d %q after %d requests to the store", resp.Code, resp.Remark, reads.Load())
					}
					var sending sync.WaitGroup
					sending.Go(func() {
						<-time.After(time.Second)
						if err := g.trySend(hot, g.newMessage(hot, 100)); err != nil {
							t.Error(err)
						}
					})
					popped := g.decodeAll(g.leader().ask(protocol.CodePopMessage, &h).Body)
					sending.Wait()
					if len(popped) != 1 || popped[0].QueueID != hot.ID {
						t.Fatalf("the long poll got %+v", popped)
					}
					g.store.SetFaults(nil)
					g.popAll(h, g.sent[cold], 0)
				})
			})
		}
	}
}

func TestLeasedMessagesLeaveTheLogAndAreRedeliveredAndDeadLetteredFromTheArchive(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		config := protocol.DefaultSubscriptionGroupConfig("poppers")
		config.RetryMaxTimes = 1
		g.must(g.client.Admin().CreateGroup(g.ctx, clusterName, config))
		g.send(q, 3, 100)
		h := protocol.PopMessageHeader{ConsumerGroup: "poppers", Topic: q.Topic, InvisibleTime: 15_000} // a short poll
		g.popAll(h, g.sent[q], 0)
		g.evictAll()
		g.popAll(h, g.sent[q], 1)

		g.failReads(outages["errors"])
		g.emptyCaches()
		g.run(20 * time.Second)
		if at, _, _ := g.state().ConsumerOffset("poppers", q.Topic, 0); at != 0 {
			t.Fatalf("the outage has moved the consumer offset to %d", at)
		}
		g.store.SetFaults(nil)
		g.run(3 * time.Second)
		g.checkMessages(queue(message.DLQTopic("poppers"), 0), g.sent[q])
	})
}

func TestArchivedMessagesAreSentBackAndPoppedFromTheRetryTopic(t *testing.T) {
	simulate(t, 1, func(g *group) {
		cold, _ := g.coldAndHot()
		for _, m := range g.sent[cold] {
			h := &protocol.SendBackHeader{Group: "poppers", Offset: int64(g.positionOf(m)), DelayLevel: 1, MaxReconsumeTimes: 16}
			if resp := g.leader().ask(protocol.CodeConsumerSendMsgBack, h); resp.Code != protocol.Success {
				t.Fatalf("send-back: %d %s", resp.Code, resp.Remark)
			}
		}
		g.must(g.client.CommitOffset(g.ctx, "poppers", cold, 3))
		g.run(2 * time.Second)
		g.evictAll()
		g.emptyCaches()
		g.popAll(protocol.PopMessageHeader{ConsumerGroup: "poppers", Topic: cold.Topic, InvisibleTime: 60_000, PollTime: 1000}, g.sent[cold], 1)
	})
}
