package tier

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	archived "github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// sendPending sends a message to the topic orders, with its body as its id.
func (g *group) sendPending(body string, m client.Message) {
	g.t.Helper()
	m.Topic, m.Body, m.UniqueID = "orders", []byte(body), body
	_, err := g.producer.SendTo(g.ctx, queue("orders", 0), &m)
	g.must(err)
}

func dueAt(at time.Time) client.Message {
	return client.Message{Properties: map[string]string{message.PropertyTimerDeliverMillis: strconv.FormatInt(at.UnixMilli(), 10)}}
}

// awaitDelivered waits until the topic orders has ever had exactly count messages.
func (g *group) awaitDelivered(count int) {
	g.t.Helper()
	g.until(func() string {
		s := g.state()
		got := s.Range(keyOf(s, queue("orders", 0))).Max
		return unless(int(got) == count, "%d messages were delivered, want %d", got, count)
	})
}

// checkDelivered fails the test unless the topic orders has exactly these bodies, in any order.
func (g *group) checkDelivered(want ...string) {
	g.t.Helper()
	g.awaitDelivered(len(want))
	var got []string
	for _, m := range g.pullAll(queue("orders", 0)) {
		got = append(got, string(m.Body))
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		g.t.Fatalf("delivered %q, want %q", got, want)
	}
}

func (g *group) invoke(code int32, h protocol.Header) error {
	_, err := g.client.Invoke(g.ctx, g.leader().address(), code, h, nil)
	return err
}

// retry repeats a request until it succeeds.
func (g *group) retry(request func() error) {
	g.t.Helper()
	g.until(func() string { err := request(); return unless(err == nil, "%v", err) })
}

// forEachOutage runs a test with a store that fails at once, and with one that never answers.
func forEachOutage(t *testing.T, test func(g *group, beginOutage func())) {
	for name, fault := range map[string]memstore.Fault{"errors": {Err: errOutage}, "silence": {Delay: time.Hour}} {
		t.Run(name, func(t *testing.T) {
			if fault.Delay > 0 {
				race.SkipLong(t)
			}
			simulate(t, 3, func(g *group) {
				test(g, func() { g.store.SetFaults(func(memstore.Request) memstore.Fault { return fault }) })
			})
		})
	}
}

// startWithOrders starts a broker group that keeps the topic orders for a day, and all others, such as those of pending
// messages, for ten seconds.
func (g *group) startWithOrders(configure func(o *broker.Options)) {
	g.configure = func(o *broker.Options) {
		o.Retention = 10 * time.Second
		configure(o)
	}
	g.start()
	g.awaitTier()
	g.putTopic("orders", 1, "+retention=1d")
}

func TestFortyDayTimerHoldsNoLogAndIsDeliveredOnce(t *testing.T) {
	forEachOutage(t, func(g *group, beginOutage func()) {
		var skipped time.Duration
		g.startWithOrders(func(o *broker.Options) {
			skipped := skipped
			o.WallClock = func() time.Time { return time.Now().Add(skipped) }
		})
		due := time.Now().Add(40*24*time.Hour - time.Minute)
		for _, body := range []string{"far", "recalled", "cancelled", "recalled"} { // a retried send is stored twice
			g.sendPending(body, dueAt(due))
			g.evictAll()
		}
		g.run(20 * time.Second)
		fresh := g.follower() // the key index of a new member has only the keys of its log
		fresh.replace()
		g.retry(func() error { return g.leader().broker.HandOver(g.ctx, fresh.name, "test") })
		g.until(func() string { return unless(g.leader() == fresh, "%s does not lead", fresh.name) })
		handle := base64.URLEncoding.EncodeToString(fmt.Appendf(nil, "v1 orders %s %d recalled", groupName, due.UnixMilli()))
		recall := func() error {
			return g.invoke(protocol.CodeRecallMessage, &protocol.RecallMessageHeader{Topic: "orders", Handle: handle})
		}
		g.retry(recall)
		g.refused(recall(), "is not scheduled")
		cancellation := dueAt(due)
		cancellation.Properties[message.PropertyTimerDeleteKey] = "cancelled"
		g.sendPending("cancellation", cancellation)
		if s := g.state(); s.Range(keyOf(s, queue(message.TimerTopic, 0))).Max != 4 || s.WaitCount(state.TimedMessages, 4) != 1 {
			g.t.Fatalf("scheduled messages were rewritten, or %d of them are pending", s.WaitCount(state.TimedMessages, 4))
		}

		g.crash()
		skipped = time.Until(due) - 20*time.Second
		beginOutage()
		g.start()
		g.sendPending("near", dueAt(due.Add(5*time.Second)))
		g.checkDelivered("near")
		if err := recall(); err == nil || client.IsCode(err, protocol.IllegalOperation) {
			g.t.Fatalf("a recall that cannot look at the archive is answered with %v", err)
		}
		if waiting, err := g.leader().broker.Inspector().Waiting(10); err != nil || waiting.Counts[broker.WaitsForTime] != 1 {
			g.t.Fatalf("the console shows %+v, %v", waiting, err)
		}
		g.failOver()
		g.store.SetFaults(nil)
		g.checkDelivered("far", "near")
		g.failOver()
		g.run(5 * time.Second)
		g.checkDelivered("far", "near")
		g.awaitKept(queue(message.TimerTopic, 0), 0)
	})
}

func TestOutageAtTheDeliveryTime(t *testing.T) {
	forEachOutage(t, func(g *group, beginOutage func()) {
		g.startWithOrders(func(o *broker.Options) { o.DelayLevels = "1s 90s" })
		due := time.Now().Add(90 * time.Second)
		g.sendPending("timer", dueAt(due))
		g.sendPending("level", client.Message{DelayLevel: 2})
		g.evictAll()
		beginOutage()
		g.failOver() // the new leader has nothing in its cache
		g.run(time.Until(due))
		g.sendPending("other level", client.Message{DelayLevel: 1})
		g.checkDelivered("other level")
		g.store.SetFaults(nil)
		g.checkDelivered("other level", "level", "timer")
	})
}

func TestArchivedMessagesAreFetchedBeforeTheyAreDue(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.startWithOrders(func(o *broker.Options) { o.DelayLevels = "1s 50s" })
		due := time.Now().Add(50 * time.Second)
		g.sendPending("timer", dueAt(due))
		g.evictAll()
		g.sendPending("level", client.Message{DelayLevel: 2})
		g.evictAll()
		g.run(time.Until(due) - time.Second)
		g.awaitDelivered(0)
		g.outage()
		g.awaitDelivered(2)
	})
}

func TestTimersAreDeliveredThroughACacheThatHoldsNothing(t *testing.T) {
	race.SkipLong(t)
	simulate(t, 1, func(g *group) {
		g.startWithOrders(func(o *broker.Options) { o.Tier.CacheBytes = 1 })
		due := time.Now().Add(30 * time.Second)
		var bodies []string
		for i := range 600 {
			bodies = append(bodies, fmt.Sprint("timer", i))
			g.sendPending(bodies[i], dueAt(due))
		}
		g.evictAll()
		g.crash()
		g.start()
		g.checkDelivered(bodies...)
	})
}

func TestPendingMessagesInAMissingObjectWaitUntilAnOperatorGivesThemUp(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.startWithOrders(func(o *broker.Options) { o.DelayLevels = "1s 40s" })
		due := time.Now().Add(40 * time.Second)
		g.archiveAll()
		g.sendPending("lost timer", dueAt(due))
		g.sendPending("lost level", client.Message{DelayLevel: 2})
		g.sendHalf("lost half")
		g.evictAll()
		lost := g.state().Archive()
		g.sendPending("timer", dueAt(due))
		g.sendPending("level", client.Message{DelayLevel: 2})
		g.evictAll()
		g.crash()
		for _, iv := range lost.Intervals {
			g.must(g.store.Delete(g.ctx, lost.Name.DataName(iv.Upload, archived.PendingClass, 0)))
		}
		g.start()
		g.checkDelivered("timer")
		pending := func() int64 {
			return g.state().WaitCount(state.TimedMessages, 2) + g.state().WaitCount(state.HalfMessages, 1)
		}
		g.run(20 * time.Second)
		if pending() != 2 || g.state().DelayCursor(2) != 0 {
			g.t.Fatalf("%d messages are pending, and the delay level is at %d", pending(), g.state().DelayCursor(2))
		}
		for _, iv := range lost.Intervals {
			g.proposeCommand(state.AppendSkipObject(nil, iv.Upload.Boundary, archived.DataObject{Class: archived.PendingClass}))
		}
		g.checkDelivered("timer", "level")
		g.until(func() string { return unless(pending() == 0, "%d messages are pending", pending()) })
	})
}

// sendHalf sends a half message to the topic orders, and returns the request that commits it.
func (g *group) sendHalf(body string) *protocol.EndTransactionHeader {
	g.t.Helper()
	h := &protocol.SendMessageHeader{ProducerGroup: "shop", Topic: "orders", SysFlag: message.FlagPrepared, MaxReconsumeTimes: -1,
		Properties: "TRAN_MSG\x01true\x02PGROUP\x01shop\x02UNIQ_KEY\x01" + body + "\x02"}
	resp, err := g.client.Invoke(g.ctx, g.leader().address(), protocol.CodeSendMessageV2, h, []byte(body))
	g.must(err)
	var sent protocol.SendMessageResponseHeader
	g.must(sent.Decode(resp.Ext))
	_, position, err := message.ParseOffsetID(sent.MsgID)
	g.must(err)
	return &protocol.EndTransactionHeader{ProducerGroup: "shop", HalfOffset: sent.QueueOffset, Position: int64(position), Outcome: message.FlagCommit}
}

func TestHalfMessageHoldsNoLogAndIsCommittedOnce(t *testing.T) {
	forEachOutage(t, func(g *group, beginOutage func()) {
		g.startWithOrders(func(*broker.Options) {})
		old := g.sendHalf("old")
		g.evictAll()
		g.run(20 * time.Second)
		beginOutage()
		g.crash()
		g.start()
		if err := g.invoke(protocol.CodeEndTransaction, old); err == nil {
			g.t.Fatal("a commit has succeeded without its half message")
		}
		g.sendHalf("new")
		g.awaitCheck(1)
		g.store.SetFaults(nil)
		g.awaitCheck(0)
		for range 2 {
			g.retry(func() error { return g.invoke(protocol.CodeEndTransaction, old) })
			g.failOver()
		}
		g.checkDelivered("old")
	})
}

// awaitCheck connects a producer that answers no checks, and waits until it was asked about the half message at a queue
// offset.
func (g *group) awaitCheck(half offset.Queue) {
	g.t.Helper()
	g.until(func() string {
		_, err := g.client.Invoke(g.ctx, g.leader().address(), protocol.CodeHeartBeat, nil, []byte(`{"clientID":"p","producerDataSet":[{"groupName":"shop"}]}`))
		checks, open := g.state().Waits(state.HalfMessages, half)
		return unless(checks > 0 || !open, "half message %d was not checked: %v", half, err)
	})
}

// Before state.LevelProgress, only the archived log records a resumption.
func TestArchivedTransactionIsResumedOnce(t *testing.T) {
	for _, level := range []uint32{state.LevelProgress - 1, state.LevelProgress} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) { resumeTwiceAfterArchiving(t, level) })
	}
}

func resumeTwiceAfterArchiving(t *testing.T, level uint32) {
	simulate(t, 1, func(g *group) {
		g.startWithOrders(func(o *broker.Options) {
			o.Raft.Level = level
			o.Retention, o.Transactions = time.Hour, broker.TransactionTiming{After: 15 * time.Second, Every: time.Second, Most: 1}
		})
		unknown := g.sendHalf("undecided")
		unknown.Outcome = 0
		g.evictAll()
		g.awaitCheck(0)
		g.until(func() string {
			g.must(g.invoke(protocol.CodeEndTransaction, unknown))
			return unless(g.state().WaitCount(state.HalfMessages, 1) == 0, "the transaction is not discarded")
		})
		discarded := g.pullAll(queue(message.CheckMaxTimeTopic, 0))[0]
		resume := &protocol.ResumeCheckHeader{Topic: "orders", MsgID: message.OffsetID(discarded.StoreHost, discarded.PhysicalOffset)}
		g.evictAll()
		g.must(g.invoke(protocol.CodeResumeCheckHalfMessage, resume))
		g.evictAll()
		file := g.backup() // the key index of a restored member has only the keys of its log
		g.members[0].wipe()
		g.restore(file)
		g.start()
		g.refused(g.invoke(protocol.CodeResumeCheckHalfMessage, resume), "resumed already")
	})
}
