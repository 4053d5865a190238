package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
	"github.com/raftmq/raftmq/test/stock"
)

// Clients that take messages one by one, each for a time (checker K25), through any member. What they say of a message
// may get lost, come late, or never be said.

const (
	leasedQueues = 2
	leaseGiven   = 3 * time.Second
	leaseClients = 2 // of each group
)

// leaseLoad sends messages and pops them with an invisibility timeout.
type leaseLoad struct{ *load }

func (l leaseLoad) start() {
	c := l.c
	if !c.leases {
		c.leases = true
		admin := c.client("leases-admin").Admin()
		c.until("the topic of leases is made", settleMax, func() bool {
			return admin.CreateTopic(context.Background(), "Sim", client.TopicSpec{Name: history.Leased, ReadQueues: leasedQueues}) == nil
		})
	}
	for lane := range 3 {
		l.run(fmt.Sprint("lane", lane), func(cl *client.Client, r *rand.Rand) { l.line(cl, lane, r) })
	}
	for i := range leaseClients {
		for _, group := range []string{history.Takers, history.InLine} {
			name := l.named(fmt.Sprint(group, i))
			l.run(name, func(cl *client.Client, r *rand.Rand) {
				for l.pause(r, 200*time.Millisecond) {
					takeLeases(l.c, cl, group, name, r)
				}
			})
		}
	}
}

// line sends the messages of one message group, one after the other.
func (l leaseLoad) line(cl *client.Client, lane int, r *rand.Rand) {
	name := l.named(fmt.Sprint("lane", lane))
	properties := message.EncodeProperties(message.KeyValue{Name: message.PropertyShardingKey, Value: name})
	for seq := 0; l.pause(r, 200*time.Millisecond); seq++ {
		s := recordSend(l.c, history.Leased, fmt.Sprint(name, "-", seq), name)
		to := client.Queue{Topic: history.Leased, Broker: brokerName, ID: int32(lane % leasedQueues)}
		res, err := stock.Request(context.Background(), cl, l.c.members[r.IntN(l.c.opts.members)].Addr(), to,
			&protocol.SendMessageHeader{ProducerGroup: name, Properties: properties}, history.AppendBody(nil, s.Value, 50))
		l.end(s, res, err)
	}
}

// takeLeases takes some messages and says what became of them. It returns how many it got; done is false if nobody
// knows whether there are more.
func takeLeases(c *Cluster, cl *client.Client, group, name string, r *rand.Rand) (got int, done bool) {
	m := c.members[r.IntN(c.opts.members)]
	q := &protocol.PopMessageHeader{
		ConsumerGroup: group, Topic: history.Leased, QueueID: protocol.AnyQueue, MaxMsgNums: 1 + r.Int32N(8), InvisibleTime: leaseGiven.Milliseconds(),
		PollTime: 300, Order: group == history.InLine,
	}
	span := c.History.Begin()
	resp, err := cl.Invoke(context.Background(), m.Addr(), protocol.CodePopMessage, q, nil, protocol.PollingTimeout)
	if err != nil {
		return 0, false
	}
	c.History.End(&span)
	var header protocol.PopMessageResponseHeader
	if err := header.Decode(resp.Ext); err != nil {
		c.fail("K25 leases", "answer of %s: %v", m.name, err)
		return 0, false
	}
	var all []*history.Lease
	for rest := resp.Body; len(rest) > 0; {
		one, n, err := message.DecodeStored(rest)
		if err != nil {
			c.fail("K4", "answer of %s to a receive: %v", m.name, err)
			return 0, false
		}
		all = append(all, &history.Lease{Span: span, Group: group, Client: name, Seen: seenOf(&one), Times: one.ReconsumeTimes, Given: leaseGiven})
		rest = rest[n:]
	}
	c.History.Take(all)
	for _, one := range all {
		receipt := header.Receipt(brokerName, one.Queue, one.Offset).String()
		switch r.IntN(20) {
		case 0: // the client forgets it
		case 1:
			releaseLease(c, cl, one, receipt, r)
		default:
			settleLease(c, cl, one, receipt, r)
		}
	}
	return len(all), true
}

func settleLease(c *Cluster, cl *client.Client, one *history.Lease, receipt string, r *rand.Rand) {
	h := c.History
	h.Change(func() { one.Settled, one.Outcome = h.Begin(), history.Unknown })
	q := &protocol.AckMessageHeader{ConsumerGroup: one.Group, Topic: history.Leased, QueueID: one.Queue, Receipt: receipt, Offset: one.Offset}
	_, err := cl.Invoke(context.Background(), c.members[r.IntN(c.opts.members)].Addr(), protocol.CodeAckMessage, q, nil)
	h.Change(func() {
		h.End(&one.Settled)
		if err == nil {
			one.Outcome = history.OK
		}
	})
}

// releaseLease gives a message back at once.
func releaseLease(c *Cluster, cl *client.Client, one *history.Lease, receipt string, r *rand.Rand) {
	c.History.Change(func() { one.Released = true })
	q := &protocol.ChangeInvisibleTimeHeader{ConsumerGroup: one.Group, Topic: history.Leased, QueueID: one.Queue, Receipt: receipt, Offset: one.Offset}
	_, _ = cl.Invoke(context.Background(), c.members[r.IntN(c.opts.members)].Addr(), protocol.CodeChangeMessageInvisibleTime, q, nil)
}

// settleLeases lets each group take what is left.
func settleLeases(c *Cluster) {
	if !c.leases {
		return
	}
	for _, group := range []string{history.Takers, history.InLine} {
		cl := c.client("rest-of-" + group)
		r := rand.New(rand.NewPCG(c.opts.seed, 99))
		quiet := c.History.Since()
		for end := quiet + drainMax; c.History.Since()-quiet < leaseGiven+time.Second; c.Run(tick) {
			if got, done := takeLeases(c, cl, group, "rest", r); got > 0 || !done {
				quiet = c.History.Since()
			}
			if c.History.Since() > end {
				c.fail("K15", "group %s does not come to the end of topic %s", group, history.Leased)
				return
			}
		}
	}
}
