package sim

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
	"github.com/raftmq/raftmq/test/stock"
)

var restores = flag.Int("restores", 1, "how many histories TestRestores runs")

// TestRestores is histories in which consumers run through restores and recoveries.
func TestRestores(t *testing.T) {
	race.SkipSlow(t)
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+uint64(*restores); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			h := play(t, Schedule{Seed: seed, Class: Rollbacks}).History
			after := 0
			for _, s := range h.Others {
				if s.Outcome == history.OK && s.Begin > h.Rollbacks[len(h.Rollbacks)-1].Done {
					after++
				}
			}
			if after < 50 {
				t.Errorf("too little was done: %d messages were acknowledged after the last rollback", after)
			}
		})
	}
}

// quietBubble runs a test without the checkers, which take the loss of an acknowledged message for a fault.
func quietBubble(t *testing.T, test func(t *testing.T, c *Cluster), opts ...Option) {
	race.SkipSlow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, opts...)
		defer c.Close()
		test(t, c)
		for _, p := range c.History.Problems {
			t.Error(p)
		}
	})
}

// After a restore, a send-back or the end of a transaction that names a lost message does not act on the message that
// now has its position.
func TestOldPositionsHitNoOtherMessage(t *testing.T) {
	quietBubble(t, func(t *testing.T, c *Cluster) {
		c.Restore(c.Backup())
		ctx, cl, addr := context.Background(), c.client("stale"), c.member(c.Leader()).Addr()
		const lostID, newID = "7F00000100000000000000000000000A", "7F00000100000000000000000000000B"
		store := func(sysFlag int32, more ...message.KeyValue) (res client.SendResult, position int64) {
			properties := message.EncodeProperties(append(more, message.KeyValue{Name: message.PropertyUniqueKey, Value: newID})...)
			res, err := stock.Request(ctx, cl, addr, queue(0), &protocol.SendMessageHeader{ProducerGroup: "p", SysFlag: sysFlag, Properties: properties}, []byte("new"))
			if err != nil {
				t.Fatal(err)
			}
			_, at, _ := message.ParseOffsetID(res.OffsetID)
			return res, int64(at)
		}
		plain, position := store(0)
		for _, tt := range []struct {
			id, topic string
			accepted  bool
		}{{lostID, topic, false}, {plain.OffsetID, "another", false}, {newID, topic, true}, {plain.OffsetID, topic, true}, {"", "", true}} {
			back := &protocol.SendBackHeader{Group: consumerGroup, Offset: position, OriginMsgID: tt.id, OriginTopic: tt.topic}
			if _, err := cl.Invoke(ctx, addr, protocol.CodeConsumerSendMsgBack, back, nil); (err == nil) != tt.accepted {
				t.Errorf("send-back of %q in topic %q: %v", tt.id, tt.topic, err)
			}
		}

		half, position := store(message.FlagPrepared, message.KeyValue{Name: message.PropertyTransaction, Value: "true"},
			message.KeyValue{Name: message.PropertyProducerGroup, Value: "p"})
		before, _ := cl.MaxOffset(ctx, queue(0))
		end := &protocol.EndTransactionHeader{ProducerGroup: "p", HalfOffset: int64(half.QueueOffset), Position: position,
			Outcome: message.FlagRollback, MsgID: lostID}
		if _, err := cl.Invoke(ctx, addr, protocol.CodeEndTransaction, end, nil); err == nil {
			t.Error("the rollback of a lost transaction is accepted")
		}
		end.Outcome, end.MsgID = message.FlagCommit, newID
		_, err := cl.Invoke(ctx, addr, protocol.CodeEndTransaction, end, nil)
		c.Run(time.Second)
		if after, _ := cl.MaxOffset(ctx, queue(0)); err != nil || after != before+1 {
			t.Errorf("the commit of the new transaction stored %d messages: %v", after-before, err)
		}
	})
}

// A consumer group whose offsets a restore has lost gets what was sent before its consumers came back, also in a queue
// that new groups would begin at its end.
func TestLostConsumerGroupsBeginAtTheRestore(t *testing.T) {
	quietBubble(t, func(t *testing.T, c *Cluster) {
		ctx, cl := context.Background(), c.client("returning")
		p := cl.NewProducer(client.ProducerOptions{RetryFor: settleMax})
		send := func(value string, size int) client.SendResult {
			res, err := p.SendTo(ctx, queue(0), &client.Message{Topic: topic, Body: history.AppendBody(nil, value, size)})
			if err != nil {
				t.Fatal(err)
			}
			return res
		}
		c.until("retention has removed the first message", settleMax, func() bool {
			send("old", 2000)
			first, _ := cl.MinOffset(ctx, queue(0))
			return first > 0
		})
		c.Restore(c.Backup())
		for _, group := range []string{"push", "pop"} {
			c.History.Consumes(group, topic)
		}
		s := recordSend(c, topic, "new", cl.ID())
		res := send(s.Value, 10)
		c.History.Answer(s, res, nil)

		var told protocol.OffsetResponseHeader
		query := &protocol.QueryConsumerOffsetHeader{ConsumerGroup: "pull", Topic: topic, SetZeroIfNotFound: true}
		resp, err := cl.Invoke(ctx, res.Addr, protocol.CodeQueryConsumerOffset, query, nil)
		if err == nil {
			err = told.Decode(resp.Ext)
		}
		if err != nil || told.Offset > int64(res.QueueOffset) {
			t.Errorf("a pull consumer is told %d, %v; the new message is at %d", told.Offset, err, res.QueueOffset)
		}
		running, stop := context.WithCancel(ctx)
		l, awake := rollbackLoad{&load{c: c, ctx: running, stop: stop}}, make(chan struct{})
		close(awake)
		l.run("push", func(cl *client.Client, _ *rand.Rand) { l.push(running, cl, "push", topic, false) })
		l.run("pop", func(cl *client.Client, r *rand.Rand) { l.pop(cl, "pop", topic, awake, r) })
		c.Run(10 * time.Second)
		stop()
		l.wg.Wait()
		for _, problem := range c.History.Check() {
			t.Error(problem)
		}
	}, Retention(256<<10), Boundary(64<<10))
}
