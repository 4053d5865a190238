package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
)

// What a consumer group is owed (checker K18): subscribed before, so delivered. A topic gets queues, is deleted and
// made again while others send to it, and groups that begin at the end come and go. A group is subscribed from the
// moment at which some member has applied that it is.

const (
	owedGroups = 2
	owedMax    = 60 * time.Second // for the groups to get the rest after the faults
)

func owedGroup(i int) string { return fmt.Sprint("owed-group-", i) }

// owedLoad changes a topic while a producer sends to it and consumer groups come and go.
type owedLoad struct{ *load }

// start starts the clients of the topic.
func (l owedLoad) start() {
	for i := range owedGroups {
		l.run(fmt.Sprint(owedGroup(i), ".", l.number), func(cl *client.Client, r *rand.Rand) { l.comeAndGo(cl, i, r) })
	}
	l.run("owed-admin", l.changeTopic)
	l.run("owed-producer", l.sendOwed)
	for i := range owedGroups {
		l.watchSubscription(owedGroup(i))
	}
}

// watchSubscription looks whether a group is subscribed, until it is. It is the driver's.
func (l owedLoad) watchSubscription(group string) {
	c := l.c
	if slices.ContainsFunc(c.History.Subscriptions, func(s *history.Subscription) bool { return s.Group == group }) {
		return
	}
	for _, m := range c.members {
		if m.proc == nil || m.proc.hasEnded() {
			continue
		}
		if s := m.proc.broker.State(); s != nil && s.Subscribed(group, history.Owed) {
			c.History.Subscribed(group)
			c.History.Event("%s is subscribed", group)
			return
		}
	}
	if l.ctx.Err() == nil {
		c.After(tick, func() { l.watchSubscription(group) })
	}
}

// changeTopic adds queues, and deletes the topic and makes it again.
func (l owedLoad) changeTopic(cl *client.Client, r *rand.Rand) {
	queues := int32(1)
	for l.pause(r, 3*time.Second) {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		if r.IntN(3) == 0 {
			err := cl.Admin().DeleteTopic(ctx, "Sim", history.Owed)
			if client.OutcomeOf(err) != client.NotSent { // else its queues stay, too
				queues = 0
				l.c.History.Deleted(err)
			}
			l.c.History.Event("%s deleted: %v", history.Owed, err)
		}
		queues = min(queues+1, 6)
		err := cl.Admin().CreateTopic(ctx, "Sim", client.TopicSpec{Name: history.Owed, ReadQueues: queues})
		l.c.History.Event("%s has %d queues: %v", history.Owed, queues, err)
		cancel()
	}
}

func (l owedLoad) sendOwed(cl *client.Client, r *rand.Rand) {
	p := &producer{Producer: cl.NewProducer(client.ProducerOptions{RetryFor: 2 * time.Second, NoAutoCreate: true}), name: l.named("owed"), rng: r}
	for l.pause(r, 100*time.Millisecond) {
		p.seq++
		s := recordSend(l.c, history.Owed, fmt.Sprint(p.name, "-", p.seq), p.name)
		res, err := p.Send(context.Background(), &client.Message{Topic: history.Owed, Body: history.AppendBody(nil, s.Value, 20)})
		l.end(s, res, err)
	}
}

// comeAndGo is the only member of a group, and mostly away.
func (l owedLoad) comeAndGo(cl *client.Client, group int, r *rand.Rand) {
	for l.pause(r, 2*time.Second) {
		consumeOwed(l.ctx, l.c, cl, group, time.Second+time.Duration(r.Int64N(int64(3*time.Second))))
	}
}

func consumeOwed(ctx context.Context, c *Cluster, cl *client.Client, group int, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	p, err := cl.NewPushConsumer(client.ConsumerOptions{
		Group: owedGroup(group), Subscriptions: []client.Subscription{{Topic: history.Owed}}, From: client.FromLast, BatchMax: 16,
		HeartbeatInterval: time.Second, RebalanceInterval: time.Second, CommitInterval: 500 * time.Millisecond,
		RetryPause: 100 * time.Millisecond, PullWait: time.Second,
		Handle: func(_ context.Context, q client.Queue, messages []*message.Message) client.Result {
			recordDelivery(c, cl.ID(), owedGroup(group), q, messages)
			return client.Consumed
		},
	})
	if err == nil {
		err = p.Run(ctx)
	}
	if err != nil {
		c.fail("K16", "%s: %v", owedGroup(group), err)
	}
}

// settleOwed lets the groups get what is left.
func settleOwed(c *Cluster) {
	for i := range owedGroups {
		if len(c.History.Missing(owedGroup(i))) == 0 {
			continue
		}
		cl := c.client(fmt.Sprint("owed-rest-", i))
		ctx, cancel := context.WithCancel(context.Background())
		c.aside.Go(func() { consumeOwed(ctx, c, cl, i, owedMax) })
		end := c.History.Since() + owedMax
		for len(c.History.Missing(owedGroup(i))) > 0 && c.History.Since() < end {
			c.Run(tick)
		}
		cancel()
		if lost := c.History.Missing(owedGroup(i)); len(lost) > 0 {
			c.History.Event("%s lacks %d messages; its offsets: %+v, its members: %v", owedGroup(i), len(lost), owedOffsets(c, i), owedMembers(c, cl, i))
		}
	}
}

// owedOffsets is where the leader has a group stand.
func owedOffsets(c *Cluster, group int) []state.OffsetCommit {
	if m := c.member(c.Leader()); m != nil && m.proc != nil {
		return m.proc.broker.State().ConsumerOffsets(owedGroup(group))
	}
	return nil
}

// owedMembers is who belongs to a group, as each member of the broker group has it.
func owedMembers(c *Cluster, cl *client.Client, group int) map[string][]string {
	all := map[string][]string{}
	for _, m := range c.members {
		ids, err := consumersOf(cl, m, owedGroup(group))
		all[m.name] = append(ids, fmt.Sprint(err))
	}
	return all
}

// consumersOf asks a member who belongs to a group.
func consumersOf(cl *client.Client, m *Member, group string) ([]string, error) {
	var list protocol.ConsumerList
	resp, err := cl.Invoke(context.Background(), m.Addr(), protocol.CodeGetConsumerListByGroup, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, nil)
	if err == nil {
		err = list.Decode(resp.Body)
	}
	return list.ConsumerIDList, err
}
