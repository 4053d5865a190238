package broker

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/txn"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// joinProducers sends the heartbeat of a client in the producer group PG.
func (g *testGroup) joinProducers(c *remoting.Client, i int, id string, ext protocol.Fields) {
	g.t.Helper()
	data := protocol.HeartbeatData{ClientID: id, ProducerDataSet: []protocol.ProducerData{{GroupName: "PG"}}}
	req := &remoting.Command{Code: protocol.CodeHeartBeat, Language: protocol.Java, Version: 401, Ext: ext, Body: data.Encode()}
	if resp, err := c.Invoke(context.Background(), g.members[i].addr(), req); err != nil || resp.Code != protocol.Success {
		g.t.Fatalf("heartbeat: %v %v", resp, err)
	}
}

// refusingProxy confirms transaction checks as a proxy does: it refuses them until accepts is set. Its producer
// does not know any outcome.
type refusingProxy struct {
	client            *remoting.Client
	accepts           atomic.Bool
	refused, accepted atomic.Int32
}

func newRefusingProxy(g *testGroup, member int) *refusingProxy {
	p := &refusingProxy{}
	p.client = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("producer").Dial, Handler: remoting.HandlerFunc(func(r *remoting.Request) {
		if p.accepts.Load() {
			p.accepted.Add(1)
			var h protocol.CheckTransactionHeader
			_ = h.Decode(r.Ext)
			unknown := protocol.EndTransactionHeader{ProducerGroup: "PG", HalfOffset: h.HalfOffset, Position: h.Position, FromCheck: true}
			_ = r.Conn.Oneway(&remoting.Command{Code: protocol.CodeEndTransaction, Ext: unknown.AppendFields(nil)})
			r.ReplyCode(protocol.Success, "")
			return
		}
		p.refused.Add(1)
		r.ReplyCode(protocol.SystemBusy, "no room")
	})})
	g.t.Cleanup(func() { _ = p.client.Close() })
	g.joinProducers(p.client, member, "proxy", protocol.Fields{{Key: protocol.FieldConfirmsChecks, Value: "true"}})
	return p
}

func quickChecks(o *Options) {
	o.Transactions = TransactionTiming{After: time.Second, Every: 2 * time.Second, Most: 3}
}

// Only one producer knows the outcome. It is asked however many transactions are open.
func TestEachTransactionIsAskedOfEachProducer(t *testing.T) {
	one(t, quickChecks, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		producers := []*transactional{newTransactional(g), newTransactional(g), newTransactional(g)}
		for i, p := range producers {
			g.joinProducers(p.client, 0, fmt.Sprint("producer@", i), nil)
		}
		for i := range 6 {
			producers[0].decide(fmt.Sprint(i), message.FlagCommit)
			g.half(0, "T", fmt.Sprint(i))
		}
		g.pass(10 * time.Second)
		if n := len(g.drain(0, "T", 2)); n != 6 {
			t.Errorf("%d of 6 transactions were committed", n)
		}
	})
}

// Producers without a checker ignore their checks. The one that can answer returns late, and is asked soon.
func TestAnIgnoredCheckDoesNotCount(t *testing.T) {
	for _, plain := range []int{1, 3, 40} {
		t.Run(fmt.Sprint(plain, " plain producers"), func(t *testing.T) {
			one(t, quickChecks, func(t *testing.T, g *testGroup) {
				g.waitTransactions()
				for i := range plain {
					p := newTransactional(g)
					p.silent.Store(true)
					g.joinProducers(p.client, 0, fmt.Sprint("plain@", i), nil)
				}
				for i := range plain + 1 { // each producer has the first turn of one
					g.half(0, "T", fmt.Sprint(i))
				}
				g.pass(30 * time.Second)
				checker := newTransactional(g)
				for i := range plain + 1 {
					checker.decide(fmt.Sprint(i), message.FlagCommit)
				}
				checker.beat(0)
				g.pass(4 * 2500 * time.Millisecond) // check_max intervals, and the one that has begun
				if n := len(g.drain(0, "T", 2)); n != plain+1 {
					t.Errorf("%d of %d transactions were committed", n, plain+1)
				}
			})
		})
	}
}

func TestOnlyTheSilenceOfTheSenderCanCount(t *testing.T) {
	for name, c := range map[string]struct {
		counts, senderJoins bool
		others, discarded   int
	}{
		"by default":              {false, true, 0, 0},
		"the sender alone":        {true, true, 0, 1},
		"the sender among others": {true, true, 2, 1},
		"only others":             {true, false, 2, 0},
	} {
		configure := func(o *Options) {
			quickChecks(o)
			o.Transactions.SenderSilenceCounts = c.counts
		}
		t.Run(name, func(t *testing.T) {
			one(t, configure, func(t *testing.T, g *testGroup) {
				g.waitTransactions()
				g.nearby() // the sender needs an IP address
				if c.senderJoins {
					g.joinProducers(g.client, 0, "sender@1", nil) // it ignores checks
				}
				var others []*transactional
				for i := range c.others {
					p := newTransactional(g)
					p.silent.Store(true)
					g.joinProducers(p.client, 0, fmt.Sprint("plain@", i), nil)
					others = append(others, p)
				}

				g.half(0, "T", "x")
				g.pass(30 * time.Second)

				if n := len(g.drain(0, message.CheckMaxTimeTopic, 0)); n != c.discarded {
					t.Errorf("%d transactions were given up, want %d", n, c.discarded)
				}
				for i, p := range others {
					if p.count() < 2 {
						t.Errorf("producer %d got %d checks, want one between any two of the sender", i, p.count())
					}
				}
			})
		})
	}
}

func TestATransactionThatNobodyAnswersEndsAfterTwoHours(t *testing.T) {
	race.SkipLong(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		p := newTransactional(g, 0)
		p.silent.Store(true)
		g.half(0, "T", "x")
		began := time.Now()
		for len(g.drain(0, message.CheckMaxTimeTopic, 0)) == 0 && time.Since(began) < 3*time.Hour {
			g.pass(time.Minute)
			p.beat(0)
		}
		if took := time.Since(began); took < 2*time.Hour || took > 2*time.Hour+2*time.Minute {
			t.Errorf("given up after %v and %d checks", took, p.count())
		}
	})
}

func TestATransactionThatNobodyAnswersDoesNotKeepADiskFull(t *testing.T) {
	for name, c := range map[string]struct {
		keepUnread bool
		free       int64
		level      uint32
		discarded  int
	}{
		"a disk with room":               {false, 1 << 30, state.Level(), 0},
		"a full disk that deletes":       {false, 31 << 19, state.Level(), 0},
		"the same, too old to carry it":  {false, 31 << 19, state.LevelHardening, 1},
		"a short disk that keeps unread": {true, 18 << 20, state.Level(), 0},
	} {
		t.Run(name, func(t *testing.T) {
			one(t, func(o *Options) {
				quickChecks(o)
				o.DiskFreeMin, o.BoundaryBytes, o.Raft.ReserveBytes, o.Raft.SegmentBytes, o.KeepUnread = 17<<20, 1<<20, 16<<20, 1<<20, c.keepUnread
				o.Raft.Level = c.level
			}, func(t *testing.T, g *testGroup) {
				g.members[0].fs.SetCapacity(1 << 30)
				g.waitTransactions()
				newTransactional(g, 0).silent.Store(true)
				g.half(0, "T", "x")
				g.outgrow(0)
				total, free, err := g.members[0].fs.Usage("/data")
				if err != nil {
					t.Fatal(err)
				}
				g.members[0].fs.SetCapacity(total - free + c.free)
				g.pass(30 * time.Second)
				if c.free < 16<<20 && !g.logWasCut(0) {
					t.Error("the log is still held")
				}
				if got := len(g.drain(0, message.CheckMaxTimeTopic, 0)); got != c.discarded {
					t.Errorf("%d transactions were discarded, want %d", got, c.discarded)
				}
			})
		})
	}
}

func TestARefusedCheckDoesNotCount(t *testing.T) {
	for name, hops := range map[string]int{"proxy at the leader": 0, "proxy at a follower": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newTestGroup(t, 3, quickChecks)
				leader := g.leader()
				s := g.members[leader].broker.State()
				g.eventually("the feature level", func() bool { return s.FeatureLevel() >= txn.LevelConfirmedChecks })
				p := newRefusingProxy(g, (leader+hops)%3)
				g.half(leader, "T", "x")
				g.pass(10 * time.Second)
				if checks, open := s.Waits(state.HalfMessages, 0); !open || checks != 1 || p.refused.Load() <= 3 {
					t.Fatalf("after %d refusals: open %v at check %d, want the first check still pending", p.refused.Load(), open, checks)
				}
				p.accepts.Store(true)
				g.pass(10 * time.Second)
				if _, open := s.Waits(state.HalfMessages, 0); open || p.accepted.Load() != 3 {
					t.Errorf("open %v after %d accepted checks, want it given up after 3", open, p.accepted.Load())
				}
			})
		})
	}
}

// A connection takes one large check at a time. The others are repeated, so each transaction gets its only check.
func TestACheckThatAFullConnectionRefusesDoesNotCount(t *testing.T) {
	one(t, func(o *Options) { quickChecks(o); o.Transactions.Most = 1; o.Limits.ReplyQueue = 64 << 10 }, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		p := newTransactional(g, 0)
		g.net.SetRate(g.members[0].name, "producer", 1<<20)
		const count = 12
		for i := range count {
			p.decide(fmt.Sprint(i), message.FlagCommit)
			g.send(0, "T", 2, halfProperties(fmt.Sprint(i)), strings.Repeat("x", 128<<10), protocol.Success)
		}
		g.pass(20 * time.Second)
		if n := len(g.drain(0, "T", 2)); n != count {
			t.Errorf("%d of %d transactions were committed after %d checks", n, count, p.count())
		}
	})
}

func TestAProducerThatAcceptsNoCheckLosesItsTurn(t *testing.T) {
	one(t, quickChecks, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		newRefusingProxy(g, 0)
		p := newTransactional(g, 0)
		for _, id := range []string{"a", "b"} { // each producer has the first turn of one
			p.decide(id, message.FlagCommit)
			g.half(0, "T", id)
		}
		g.pass(6 * time.Second)
		if n := len(g.drain(0, "T", 2)); n != 2 {
			t.Errorf("%d of 2 transactions were committed", n)
		}
	})
}

// A follower stops reading from the leader when too many bytes of requests are unanswered. Checks that a proxy never
// confirms must not bring it there.
func TestAStalledProxyHoldsUpNoOtherProducerOfItsMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, func(o *Options) { quickChecks(o); o.Limits.InFlightSize = 1 << 20 })
		leader := g.leader()
		follower, s := (leader+1)%3, g.members[leader].broker.State()
		g.eventually("the feature level", func() bool { return s.FeatureLevel() >= txn.LevelConfirmedChecks })
		stalled := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("proxy").Dial,
			Handler: remoting.HandlerFunc(func(r *remoting.Request) { r.Discard() })})
		defer stalled.Close()
		g.joinProducers(stalled, follower, "proxy", protocol.Fields{{Key: protocol.FieldConfirmsChecks, Value: "true"}})
		for i := range 16 {
			g.send(leader, "T", 2, halfProperties(fmt.Sprint(i)), strings.Repeat("x", 128<<10), protocol.Success)
		}
		p := newTransactional(g)
		data := protocol.HeartbeatData{ClientID: "healthy", ProducerDataSet: []protocol.ProducerData{{GroupName: "other"}}}
		if _, err := p.client.Invoke(context.Background(), g.members[follower].addr(),
			&remoting.Command{Code: protocol.CodeHeartBeat, Body: data.Encode()}); err != nil {
			t.Fatal(err)
		}
		g.send(leader, "T", 2, strings.Replace(halfProperties("x"), "\x01PG\x02", "\x01other\x02", 1), "x", protocol.Success)
		g.pass(2 * time.Second)
		if p.count() == 0 {
			t.Error("the healthy producer was not asked")
		}
	})
}
