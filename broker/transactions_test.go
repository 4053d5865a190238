package broker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/txn"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// transactional is a producer of transactions as stock clients are: it answers what a broker asks about them.
type transactional struct {
	g      *testGroup
	client *remoting.Client
	silent atomic.Bool // it answers nothing

	mu      sync.Mutex
	decided map[string]int32 // by unique id; what is not there is unknown
	checks  map[string]int
	asked   []message.Message
}

func newTransactional(g *testGroup, members ...int) *transactional {
	p := &transactional{g: g, decided: map[string]int32{}, checks: map[string]int{}}
	p.client = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("producer").Dial, Language: protocol.Java,
		Version: 401, Handler: remoting.HandlerFunc(p.checked)})
	g.t.Cleanup(func() { _ = p.client.Close() })
	for _, i := range members {
		p.beat(i)
	}
	return p
}

func (p *transactional) beat(i int) {
	p.g.t.Helper()
	data := protocol.HeartbeatData{ClientID: "producer@1", ProducerDataSet: []protocol.ProducerData{{GroupName: "PG"}}}
	beat := &remoting.Command{Code: protocol.CodeHeartBeat, Language: protocol.Java, Version: 401, Body: data.Encode()}
	if resp, err := p.client.Invoke(context.Background(), p.g.members[i].addr(), beat); err != nil || resp.Code != 0 {
		p.g.t.Fatalf("heartbeat: %v %v", resp, err)
	}
}

// checked answers a check, over the connection that it came by.
func (p *transactional) checked(r *remoting.Request) {
	var h protocol.CheckTransactionHeader
	if r.Code != protocol.CodeCheckTransactionState || h.Decode(r.Ext) != nil {
		return
	}
	m, _, err := message.DecodeStored(r.Body)
	if err != nil {
		return
	}
	p.mu.Lock()
	p.checks[h.MsgID]++
	p.asked = append(p.asked, m)
	outcome := p.decided[h.MsgID]
	p.mu.Unlock()
	if p.silent.Load() {
		return
	}
	q := protocol.EndTransactionHeader{ProducerGroup: "PG", HalfOffset: h.HalfOffset, Position: h.Position, Outcome: outcome, FromCheck: true, MsgID: h.MsgID}
	_ = r.Conn.Oneway(&remoting.Command{Code: protocol.CodeEndTransaction, Flag: remoting.FlagOneway, Language: protocol.Java,
		Version: 401, Ext: q.AppendFields(nil)})
}

func (p *transactional) decide(id string, outcome int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.decided[id] = outcome
}

func (p *transactional) times(id string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.checks[id]
}

func (p *transactional) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.asked)
}

func halfProperties(id string) string {
	return "TRAN_MSG\x01true\x02PGROUP\x01PG\x02UNIQ_KEY\x01" + id + "\x02TAGS\x01TagA\x02"
}

// half sends a half message and returns how it is ended.
func (g *testGroup) half(i int, topic, id string) protocol.EndTransactionHeader {
	g.t.Helper()
	resp := g.send(i, topic, 2, halfProperties(id), "body of "+id, protocol.Success)
	return endOf(g.t, resp, id)
}

func endOf(t *testing.T, resp *remoting.Command, id string) protocol.EndTransactionHeader {
	t.Helper()
	text, _ := resp.Ext.Get("msgId")
	_, position, err := message.ParseOffsetID(text)
	if err != nil {
		t.Fatal(err)
	}
	return protocol.EndTransactionHeader{ProducerGroup: "PG", HalfOffset: number(t, resp, "queueOffset"), Position: int64(position), MsgID: id, TransactionID: id}
}

func (g *testGroup) end(i int, q protocol.EndTransactionHeader, outcome int32) *remoting.Command {
	g.t.Helper()
	q.Outcome = outcome
	return g.call(i, protocol.CodeEndTransaction, q.AppendFields(nil), nil)
}

// waitTransactions waits until the group has them: its level rises when every member knows it.
func (g *testGroup) waitTransactions() {
	g.t.Helper()
	g.eventually("the feature level", func() bool {
		for _, m := range g.members {
			if m.cancel != nil && m.broker.member.Load().State.FeatureLevel() < 3 {
				return false
			}
		}
		return true
	})
}

// TestWhatConsumersSendBackIsNoHalfMessage: Java consumers before 4.6.1 leave the mark of the half message on what was
// committed.
func TestWhatConsumersSendBackIsNoHalfMessage(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		g.call(0, 34, nil, consumerHeartbeat("a", "g", "T"))
		for _, back := range []struct {
			times int
			topic string
		}{{0, "%RETRY%g"}, {17, "%DLQ%g"}} {
			g.call(0, 310, sendFields("%RETRY%g", 0, halfProperties(back.topic)).Set("j", fmt.Sprint(back.times)), []byte("x"))
			if all := g.drain(0, back.topic, 0); len(all) != 1 {
				t.Errorf("after %d deliveries %s has %d messages", back.times, back.topic, len(all))
			}
		}
	})
}

func TestTransactionsEndOnce(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.waitTransactions()
		committed, rolledBack, open := g.half(leader, "T", "c"), g.half((leader+1)%3, "T", "r"), g.half(leader, "T", "u")
		if n := len(g.drain(leader, "T", 2)); n != 0 {
			t.Fatalf("%d half messages are visible", n)
		}
		for i := range 3 { // each member, and again
			for _, end := range []struct {
				q       protocol.EndTransactionHeader
				outcome int32
			}{{committed, message.FlagCommit}, {rolledBack, message.FlagRollback}, {open, 0}, {committed, message.FlagRollback}, {rolledBack, message.FlagCommit}} {
				if resp := g.end(i, end.q, end.outcome); resp.Code != protocol.Success {
					t.Errorf("member %d, outcome %d of %s: %d %q", i, end.outcome, end.q.MsgID, resp.Code, resp.Remark)
				}
			}
		}
		all := g.drain(leader, "T", 2)
		if len(all) != 1 || string(all[0].Body) != "body of c" {
			t.Fatalf("%d messages came, want the one that was committed", len(all))
		}
		m := all[0]
		tag, _ := message.Property(m.Properties, message.PropertyTags)
		if m.SysFlag&message.MaskTransaction != message.FlagCommit || m.PreparedTransactionOffset != committed.Position || tag != "TagA" || m.QueueID != 2 {
			t.Errorf("committed as %+v", m)
		}
	})
}

func TestWrongEndsOfTransactions(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		q := g.half(0, "T", "x")
		for name, c := range map[string]struct {
			change func(q *protocol.EndTransactionHeader)
			want   int32
		}{
			"another group":        {func(q *protocol.EndTransactionHeader) { q.ProducerGroup = "other" }, protocol.SystemError},
			"no such half message": {func(q *protocol.EndTransactionHeader) { q.HalfOffset = 77 }, protocol.SystemError},
			"before the first":     {func(q *protocol.EndTransactionHeader) { q.HalfOffset = -1 }, protocol.SystemError},
			"another position":     {func(q *protocol.EndTransactionHeader) { q.Position++ }, protocol.SystemError},
			"a strange outcome":    {func(q *protocol.EndTransactionHeader) { q.Outcome = 3 }, 29},
		} {
			wrong := q
			wrong.Outcome = message.FlagCommit
			c.change(&wrong)
			if resp := g.call(0, protocol.CodeEndTransaction, wrong.AppendFields(nil), nil); resp.Code != c.want || resp.Remark == "" {
				t.Errorf("%s: %d %q, want %d", name, resp.Code, resp.Remark, c.want)
			}
		}
		if resp := g.administer(0, protocol.CodeDeleteTopicInBroker, fields("topic", "T")); resp.Code != protocol.Success {
			t.Fatal(resp.Remark)
		}
		if resp := g.end(0, q, message.FlagCommit); resp.Code != protocol.TopicNotExist {
			t.Errorf("into a topic that is gone: %d %q", resp.Code, resp.Remark)
		}
		g.send(0, "T", 0, "", "makes the topic again", protocol.Success)
		if resp := g.end(0, q, message.FlagCommit); resp.Code != protocol.Success || len(g.drain(0, "T", 2)) != 1 {
			t.Errorf("into the topic that came back: %d %q", resp.Code, resp.Remark)
		}
	})
}

// A producer is asked 6 s after the half message and then every 30 s, through whichever member it is connected to.
func TestProducersAreAskedAboutOpenTransactions(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.waitTransactions()
		p := newTransactional(g, (leader+1)%3)
		g.half(leader, "T", "x")
		g.pass(5 * time.Second)
		if n := p.times("x"); n != 0 {
			t.Errorf("asked %d times before its time", n)
		}
		g.pass(3 * time.Second)
		if n := p.times("x"); n != 1 || p.asked[0].Topic != "T" || p.asked[0].QueueID != 2 || string(p.asked[0].Body) != "body of x" {
			t.Fatalf("asked %d times: %+v", n, p.asked)
		}
		p.decide("x", message.FlagCommit)
		g.eventually("the commit", func() bool { return len(g.drain(leader, "T", 2)) == 1 })
		g.pass(time.Minute)
		if n := p.times("x"); n != 2 {
			t.Errorf("asked %d times, want 2", n)
		}
	})
}

// A producer may send its half message again after the first, which it has no answer to, was rolled back by a check:
// the transaction of the second is its own.
func TestAHalfMessageComesAgainAfterACheck(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.waitTransactions()
		p := newTransactional(g, (leader+1)%3, (leader+2)%3)
		p.decide("x", message.FlagRollback) // it has no record of x: its transaction has not begun
		first := g.half(leader, "T", "x")
		g.kill(leader)
		next := g.leader(leader)
		p.beat(next)
		g.eventually("the check", func() bool { return p.times("x") > 0 })
		second := g.half(next, "T", "x")
		if first.HalfOffset == second.HalfOffset {
			t.Errorf("it is answered with the first, which has ended")
		}
		g.end(next, second, message.FlagCommit)
		if n := len(g.drain(next, "T", 2)); n != 1 {
			t.Errorf("%d messages were committed, want 1", n)
		}
	})
}

// A half message that cannot be read does not keep the log for ever: no other member has a copy.
func TestADamagedHalfMessageIsGivenUp(t *testing.T) {
	one(t, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 }, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		p := newTransactional(g, 0)
		for i := range 40 {
			id := fmt.Sprint(i)
			p.decide(id, message.FlagCommit)
			g.send(0, "T", 2, halfProperties(id), strings.Repeat("x", 1000), protocol.Success)
		}
		g.rot(0, message.HalfTopic, 7)
		g.pass(time.Minute)
		now := g.members[0].broker.State()
		if open := now.WaitCount(state.HalfMessages, 40); open != 0 || len(g.drain(0, "T", 2)) != 39 {
			t.Errorf("%d half messages are open, want all others committed and none open", open)
		}
	})
}

// Many transactions that are due at once are asked about as fast as their producer answers, and not faster.
func TestManyTransactionsAreDueAtOnce(t *testing.T) {
	race.SkipLong(t)
	const count = 12 * txn.ChecksPerScan
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		p := newTransactional(g, 0)
		due := time.Now().Add(time.Minute)
		for n := range count {
			id := fmt.Sprint(n)
			p.decide(id, message.FlagCommit)
			wait := int(time.Until(due).Seconds())
			g.send(0, "T", 2, halfProperties(id)+fmt.Sprintf("CHECK_IMMUNITY_TIME_IN_SECONDS\x01%d\x02", wait), "x", protocol.Success)
		}
		g.pass(time.Until(due.Add(3 * time.Second)))
		if n := len(g.drain(0, "T", 2)); n != count {
			t.Errorf("%d of %d were committed", n, count)
		}

		p.silent.Store(true)
		for n := range count {
			g.half(0, "T", fmt.Sprint("silent", n))
		}
		asked := p.count()
		g.pass(10 * time.Second)
		if n := p.count() - asked; n < txn.ChecksPerScan || n > 12*txn.ChecksPerScan {
			t.Errorf("asked %d times in 10 s while nothing is answered", n)
		}
	})
}

// A transaction whose producer never knows is given up after 15 checks; one whose producers are gone waits two hours
// for them.
func TestTransactionsThatNobodyEnds(t *testing.T) {
	race.SkipLong(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		p := newTransactional(g, 0)
		g.half(0, "T", "x")
		g.send(0, "T", 2, "TRAN_MSG\x01true\x02PGROUP\x01gone\x02UNIQ_KEY\x01y\x02", "nobody's", protocol.Success)
		given := func() int { return len(g.drain(0, message.CheckMaxTimeTopic, 0)) }
		for i := range 20 {
			g.pass(30 * time.Second)
			p.beat(0)
			if n := given(); n != 0 && i < 14 {
				t.Fatalf("given up after %d checks", p.times("x"))
			}
		}
		if n := p.times("x"); n != 15 || given() != 1 {
			t.Errorf("asked %d times and %d given up, want 15 and 1", n, given())
		}
		g.pass(2 * time.Hour)
		if n := given(); n != 2 {
			t.Errorf("%d given up, want both", n)
		}
		if open := g.members[0].broker.member.Load().State.OpenWaits(nil, state.HalfMessages, 0, 2, 2); len(open) != 0 || len(g.drain(0, "T", 2)) != 0 {
			t.Errorf("open %v", open)
		}
	})
}

// An open transaction can be committed however much came after it.
func TestTheLogIsKeptForOpenTransactions(t *testing.T) {
	const size = 1 << 20
	one(t, func(o *Options) {
		o.BoundaryBytes, o.Raft.SegmentBytes, o.RetentionBytes = size, size, size
	}, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		g.send(0, "other", 0, "", "first", protocol.Success)
		q := g.half(0, "T", "x")
		fill := func() {
			for range 40 {
				g.send(0, "other", 0, "", strings.Repeat("x", size/4), protocol.Success)
				g.pass(time.Second)
			}
		}
		fill()
		if resp := g.end(0, q, message.FlagCommit); resp.Code != protocol.Success || len(g.drain(0, "T", 2)) != 1 {
			t.Errorf("commit: %d %q", resp.Code, resp.Remark)
		}
		fill()
		now := g.members[0].broker.State()
		if now.Range(consumequeue.Key{Topic: now.Topic("other").ID}).Min == 0 {
			t.Error("the log is kept although the transaction has ended")
		}
	})
}

// Whatever dies while transactions are sent, ended and checked, each is there once if it was committed, and not at all
// else.
func TestTransactionsAcrossFailOvers(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, _ int) {
				g.waitTransactions()
				random := rand.New(rand.NewPCG(seed, 1))
				p := newTransactional(g, 0, 1, 2)
				want := map[string]int{}
				for n := range 60 {
					if n%15 == 7 {
						dead := g.leader()
						g.kill(dead)
						g.leader(dead)
						g.start(dead)
					}
					id := fmt.Sprint("t", n)
					resp, err := g.try(random.IntN(3), 310, sendFields("T", 2, halfProperties(id)), []byte(id))
					outcome := []int32{message.FlagCommit, message.FlagRollback}[random.IntN(2)]
					p.decide(id, outcome)
					if err != nil || resp.Code != protocol.Success {
						want[id] = -1 // nobody knows whether it was stored
						continue
					}
					if outcome == message.FlagCommit {
						want[id] = 1
					}
					for range random.IntN(3) { // not at all: it is checked
						q := endOf(t, resp, id)
						q.Outcome = outcome
						_, _ = g.try(random.IntN(3), protocol.CodeEndTransaction, q.AppendFields(nil), nil)
					}
				}
				for i := range 3 {
					p.beat(i)
				}
				now := g.members[g.leader()].broker.State()
				k := consumequeue.Key{Topic: now.Topic(message.HalfTopic).ID}
				g.eventually("all ends", func() bool { return now.WaitCount(state.HalfMessages, now.Range(k).Max) == 0 })
				got := map[string]int{}
				for _, m := range g.drain(g.leader(), "T", 2) {
					got[string(m.Body)]++
				}
				for n := range 60 {
					id := fmt.Sprint("t", n)
					if want[id] == -1 && got[id] <= 1 {
						continue
					}
					if got[id] != want[id] {
						t.Errorf("%s came %d times, want %d", id, got[id], want[id])
					}
				}
			})
		})
	}
}

// A half message whose commit would be refused is refused: producers do not hear of that any more.
func TestHalfMessagesThatCannotBeCommitted(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		g.send(0, "T", 1, halfProperties("a")+"TIMER_DELAY_SEC\x01soon\x02", "x", protocol.MessageIllegal)
		refused := 0
		for n := 32500; n < 32767; n += 3 {
			props := halfProperties("b") + "TIMER_DELAY_SEC\x015\x02p\x01"
			props += strings.Repeat("x", n-len(props)-1) + "\x02"
			resp, err := g.try(0, 310, sendFields("T", 1, props), []byte("x"))
			if err != nil {
				t.Fatal(err)
			}
			if resp.Code != 0 {
				refused++
				continue
			}
			if resp = g.end(0, endOf(t, resp, "b"), message.FlagCommit); resp.Code != protocol.Success {
				t.Fatalf("%d bytes of properties: %d %q", n, resp.Code, resp.Remark)
			}
		}
		if refused == 0 {
			t.Error("all properties had room")
		}
	})
}

// A producer that asks for more time than a transaction may have is asked when that is over, and not given up unheard.
func TestTransactionsWithALongTime(t *testing.T) {
	race.SkipLong(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		p := newTransactional(g, 0)
		p.decide("x", message.FlagCommit)
		g.send(0, "T", 2, halfProperties("x")+"CHECK_IMMUNITY_TIME_IN_SECONDS\x01999999999\x02", "x", protocol.Success)
		for range 250 {
			g.pass(30 * time.Second)
			p.beat(0)
		}
		if n := len(g.drain(0, "T", 2)); n != 1 || p.times("x") != 1 {
			t.Errorf("%d messages came, asked %d times", n, p.times("x"))
		}
	})
}
