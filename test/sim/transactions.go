package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
	"github.com/raftmq/raftmq/test/stock"
)

// Transactions (checker K12): a producer sends half messages, decides, and tells the broker never, once or several
// times, through any member. What it did not tell, or nobody heard, the broker asks about.

const dealers = "dealers" // the producer group

// dealTiming is a tenth of that in life; nothing is given up.
var dealTiming = broker.TransactionTiming{After: 600 * time.Millisecond, Every: 3 * time.Second, Most: 255}

// dealer is the producer. It answers until settleDeals has seen all ends.
type dealer struct {
	raw  *remoting.Client
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu      sync.Mutex
	decided map[string]int32 // by value
}

// transactionLoad sends half messages and ends their transactions.
type transactionLoad struct{ *load }

func (l transactionLoad) start() {
	c := l.c
	if c.dealer == nil {
		startDealer(c)
	}
	l.run("deals", func(cl *client.Client, r *rand.Rand) {
		p := &producer{name: l.named("deals"), rng: r}
		for l.pause(r, 120*time.Millisecond) {
			l.deal(cl, p)
		}
	})
}

func startDealer(c *Cluster) {
	host := c.net.Host(clientHost(len(c.clients)))
	admin := c.client(dealers).Admin()
	c.until("the topic of transactions is made", settleMax, func() bool {
		return admin.CreateTopic(context.Background(), "Sim", client.TopicSpec{Name: history.Deals, ReadQueues: 1}) == nil
	})
	ctx, stop := context.WithCancel(context.Background())
	d := &dealer{stop: stop, decided: map[string]int32{}}
	d.raw = remoting.NewClient(remoting.ClientOptions{Dial: host.Dial, Language: protocol.Java, Version: protocol.Version,
		Handler: remoting.HandlerFunc(d.checked)})
	for _, m := range c.members {
		d.wg.Go(func() { d.beat(ctx, m.Addr()) })
	}
	c.dealer = d
}

// beat keeps the producer known to one member.
func (d *dealer) beat(ctx context.Context, addr string) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	data := protocol.HeartbeatData{ClientID: dealers, ProducerDataSet: []protocol.ProducerData{{GroupName: dealers}}}
	for {
		asked, cancel := context.WithTimeout(ctx, 3*time.Second)
		_, _ = d.raw.Invoke(asked, addr, &remoting.Command{Code: protocol.CodeHeartBeat, Language: protocol.Java, Version: protocol.Version, Body: data.Encode()})
		cancel()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// checked answers the broker's question over the connection that it came by, as stock clients do.
func (d *dealer) checked(r *remoting.Request) {
	var h protocol.CheckTransactionHeader
	m, _, err := message.DecodeStored(r.Body)
	if r.Code != protocol.CodeCheckTransactionState || h.Decode(r.Ext) != nil || err != nil {
		return
	}
	d.mu.Lock()
	outcome := d.decided[history.ValueOf(m.Body)]
	d.mu.Unlock()
	_ = r.Conn.Oneway(endDeal(h.HalfOffset, h.Position, outcome))
}

func endDeal(half, position int64, outcome int32) *remoting.Command {
	q := protocol.EndTransactionHeader{Topic: history.Deals, ProducerGroup: dealers, HalfOffset: half, Position: position, Outcome: outcome}
	return &remoting.Command{Code: protocol.CodeEndTransaction, Flag: remoting.FlagOneway, Language: protocol.Java,
		Version: protocol.Version, Ext: q.AppendFields(nil)}
}

// deal makes one transaction.
func (l transactionLoad) deal(cl *client.Client, p *producer) {
	d := l.c.dealer
	p.seq++
	s := recordSend(l.c, history.Deals, fmt.Sprint(p.name, "-", p.seq), p.name)
	outcome := message.FlagCommit
	if s.RolledBack = p.rng.IntN(3) == 0; s.RolledBack {
		outcome = message.FlagRollback
	}
	d.mu.Lock()
	d.decided[s.Value] = outcome
	d.mu.Unlock()
	properties := message.EncodeProperties(message.KeyValue{Name: message.PropertyTransaction, Value: "true"},
		message.KeyValue{Name: message.PropertyProducerGroup, Value: dealers},
		message.KeyValue{Name: message.PropertyUniqueKey, Value: s.Value})
	any := func() string { return l.c.members[p.rng.IntN(len(l.c.members))].Addr() }
	res, err := stock.Request(context.Background(), cl, any(), client.Queue{Topic: history.Deals, Broker: brokerName},
		&protocol.SendMessageHeader{ProducerGroup: dealers, Properties: properties}, history.AppendBody(nil, s.Value, 50))
	l.end(s, res, err)
	if err != nil {
		return
	}
	_, position, err := message.ParseOffsetID(res.OffsetID)
	if err != nil {
		l.c.fail("K12", "%s is stored as %q: %v", s.Value, res.OffsetID, err)
		return
	}
	for range p.rng.IntN(3) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_ = d.raw.Oneway(ctx, any(), endDeal(int64(res.QueueOffset), int64(position), outcome))
		cancel()
	}
}

// settleDeals waits until every transaction has ended, and reads what came of them.
func settleDeals(c *Cluster) {
	d := c.dealer
	if d == nil {
		return
	}
	defer stopDealer(c)
	ended := c.until("all transactions have ended", settleMax, func() bool {
		m := c.member(c.Leader())
		return m != nil && m.proc != nil && m.proc.broker.State() != nil && openDeals(m.proc.broker.State()) == 0
	})
	if !ended {
		return
	}
	cl := c.client("deals-reader")
	read := &history.Read{Span: c.History.Begin(), Client: "deals-reader", Topic: history.Deals}
	q := client.Queue{Topic: history.Deals, Broker: brokerName}
	low, err := cl.MinOffset(context.Background(), q)
	if err != nil {
		c.fail("K15", "bounds of the transactions: %v", err)
		return
	}
	for at, end := int64(low), c.History.Since()+drainMax; c.History.Since() < end; c.Run(tick) {
		h := pullHeader("drain", 0, at)
		h.Topic = history.Deals
		resp, err := cl.Invoke(context.Background(), c.member(c.Leader()).Addr(), protocol.CodePullMessage, h, nil, protocol.PullNotFound)
		if err != nil {
			continue
		}
		if resp.Code == protocol.PullNotFound {
			break
		}
		seen, err := decode(resp.Body)
		if err != nil || len(seen) == 0 {
			c.fail("K4", "transactions at %d: %v", at, err)
			break
		}
		read.Seen = append(read.Seen, seen...)
		at = seen[len(seen)-1].Offset + 1
	}
	c.History.End(&read.Span)
	c.History.Read(read)
}

// openDeals is how many transactions have not ended.
func openDeals(s *state.State) int64 {
	topic := s.Topic(message.HalfTopic)
	if topic == nil {
		return 0
	}
	return s.WaitCount(state.HalfMessages, s.Range(consumequeue.Key{Topic: topic.ID}).Max)
}

func stopDealer(c *Cluster) {
	if d := c.dealer; d != nil {
		d.stop()
		d.wg.Wait()
		_ = d.raw.Close()
		c.dealer = nil
	}
}
