package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
)

// Rollbacks is the class of histories with restores and recoveries under running consumers (checker K30). These lose
// acknowledged messages by design, so the class has a load of its own, and the checkers of a queue's content do not
// run.
const Rollbacks Class = "H-restore"

const (
	oldTopic       = "before-backup"
	newTopic       = "after-backup"
	rollbackQueues = 2
	rollbackPhase  = 1500 * time.Millisecond
)

// playRollbacks makes a backup, restores it, and then does two more of: the same restore again, a restore of a newer
// backup, a recovery.
func playRollbacks(c *Cluster, s Schedule, keep string) *Result {
	ctx, stop := context.WithCancel(context.Background())
	consumers := rollbackLoad{&load{c: c, ctx: ctx, stop: stop}}
	sending, stopSending := context.WithCancel(ctx)
	producers := &load{c: c, ctx: sending, stop: stopSending, seed: 100}
	admin := c.client("rollback-admin").Admin()
	create := func(topic string) {
		c.until("topic "+topic+" is made", settleMax, func() bool {
			return admin.CreateTopic(ctx, "Sim", client.TopicSpec{Name: topic, ReadQueues: rollbackQueues}) == nil
		})
	}
	wake := make(chan struct{})
	begin := func(topic string) {
		create(topic)
		consumers.startSurvivors(topic, topic, wake)
		producers.run(topic+"-producer", func(cl *client.Client, r *rand.Rand) { producers.sendSteadily(cl, topic, r) })
		c.Run(rollbackPhase)
	}

	begin(oldTopic)
	first := c.Backup()
	consumers.startSurvivors("late", oldTopic, wake) // the backup does not know these consumer groups
	begin(newTopic)
	steps := []func(){
		func() { c.Restore(first) },
		func() { c.Recover(rollbackPhase) },
		func() {
			b := c.Backup()
			c.Run(rollbackPhase)
			c.Restore(b)
		},
	}
	for _, step := range []int{0, int(s.Seed % 3), int((s.Seed + s.Seed/3 + 1) % 3)} {
		steps[step]()
		c.counts.Faults++
		create(newTopic)
		c.Run(rollbackPhase)
		if c.rng.IntN(2) == 0 {
			c.Inflict(Fault{Kind: KindKill, On: "leader", For: time.Second})
			c.Run(rollbackPhase)
		}
	}
	c.Run(2 * rollbackPhase) // the queues grow past what the sleeping consumers have read
	stopSending()
	producers.wg.Wait()
	close(wake)
	behind := func(one history.Consumer) bool { return len(c.History.Skipped(one)) > 0 }
	for end := c.History.Since() + drainMax; c.History.Since() < end && slices.ContainsFunc(c.History.Consumers, behind); {
		c.Run(time.Second)
	}
	stop()
	consumers.wg.Wait()
	c.waitHealthy(settleMax)
	c.stopMembers()
	c.verify()
	return c.conclude(s, keep)
}

func (l *load) sendSteadily(cl *client.Client, topic string, r *rand.Rand) {
	p := cl.NewProducer(client.ProducerOptions{RetryFor: time.Second, NoAutoCreate: true})
	for seq := 0; l.pause(r, 60*time.Millisecond); seq++ {
		s := recordSend(l.c, topic, fmt.Sprint(topic, "-", seq), cl.ID())
		res, err := p.Send(context.Background(), &client.Message{Topic: topic, Body: history.AppendBody(nil, s.Value, 20)})
		l.c.History.Answer(s, res, err)
	}
}

// rollbackLoad runs the consumers that must survive restores and recoveries.
type rollbackLoad struct{ *load }

// startSurvivors starts consumers of every kind, which run through all rollbacks. Those that sleep read for a moment,
// and then nothing until wake is closed.
func (l rollbackLoad) startSurvivors(prefix, topic string, wake <-chan struct{}) {
	awake := make(chan struct{})
	close(awake)
	start := func(kind string, clients int, consume func(cl *client.Client, group string, r *rand.Rand)) {
		group := prefix + "-" + kind
		for i := range clients {
			l.run(fmt.Sprint(group, i), func(cl *client.Client, r *rand.Rand) { consume(cl, group, r) })
		}
		l.c.After(rollbackPhase/2, func() { l.c.History.Consumes(group, topic) })
	}
	start("push", 2, func(cl *client.Client, group string, _ *rand.Rand) { l.push(l.ctx, cl, group, topic, false) })
	start("broadcast", 1, func(cl *client.Client, group string, _ *rand.Rand) { l.push(l.ctx, cl, group, topic, true) })
	start("pull", 1, func(cl *client.Client, group string, r *rand.Rand) { l.pull(cl, group, topic, awake, r) })
	start("pull-sleeps", 1, func(cl *client.Client, group string, r *rand.Rand) { l.pull(cl, group, topic, wake, r) })
	start("pop", 1, func(cl *client.Client, group string, r *rand.Rand) { l.pop(cl, group, topic, awake, r) })
	start("pop-sleeps", 1, func(cl *client.Client, group string, r *rand.Rand) { l.pop(cl, group, topic, wake, r) })
	start("push-sleeps", 1, func(cl *client.Client, group string, _ *rand.Rand) { // it keeps no offsets, like a consumer that is given a queue by a rebalance
		moment, cancel := context.WithTimeout(l.ctx, rollbackPhase)
		defer cancel()
		l.push(moment, cl, group, topic, false)
		<-wake
		l.push(l.ctx, cl, group, topic, false)
	})
}

func (l rollbackLoad) push(ctx context.Context, cl *client.Client, group, topic string, broadcasts bool) {
	p, err := cl.NewPushConsumer(client.ConsumerOptions{
		Group: group, Subscriptions: []client.Subscription{{Topic: topic}}, From: client.FromLast, Broadcasting: broadcasts, BatchMax: 16,
		HeartbeatInterval: 2 * time.Second, RebalanceInterval: 2 * time.Second, CommitInterval: 500 * time.Millisecond,
		RetryPause: 500 * time.Millisecond, PullWait: 2 * time.Second,
		Handle: func(_ context.Context, q client.Queue, messages []*message.Message) client.Result {
			recordDelivery(l.c, cl.ID(), group, q, messages)
			return client.Consumed
		},
	})
	if err == nil {
		err = p.Run(ctx)
	}
	if err != nil {
		l.c.fail("K16", "%s: %v", group, err)
	}
}

// pull keeps its own offsets and follows nextBeginOffset whatever the answer's code is, as stock clients do. It commits
// with each pull.
func (l rollbackLoad) pull(cl *client.Client, group, topic string, wake <-chan struct{}, r *rand.Rand) {
	reader := cl.NewPullConsumer(group)
	var next [rollbackQueues]offset.Queue
	for began := time.Now(); l.pause(r, 200*time.Millisecond); {
		if time.Since(began) > rollbackPhase*3/4 {
			<-wake
		}
		for id := range next {
			req := client.NewPullRequest(client.Queue{Topic: topic, Broker: brokerName, ID: int32(id)}, next[id])
			req.Commit = next[id]
			if res, err := reader.Pull(l.ctx, req); err == nil {
				recordDelivery(l.c, cl.ID(), group, req.Queue, res.Messages)
				next[id] = res.Next
			}
		}
	}
}

// pop acknowledges what it has taken only in its next round, so that receipts outlive rollbacks.
func (l rollbackLoad) pop(cl *client.Client, group, topic string, wake <-chan struct{}, r *rand.Rand) {
	var acks []*protocol.AckMessageHeader
	for began := time.Now(); l.pause(r, 200*time.Millisecond); {
		if time.Since(began) > rollbackPhase*3/4 {
			<-wake
		}
		addr := l.c.members[r.IntN(l.c.opts.members)].Addr()
		q := &protocol.PopMessageHeader{ConsumerGroup: group, Topic: topic, QueueID: protocol.AnyQueue, MaxMsgNums: 32, InvisibleTime: leaseGiven.Milliseconds()}
		resp, err := cl.Invoke(l.ctx, addr, protocol.CodePopMessage, q, nil, protocol.PollingTimeout, protocol.PullNotFound)
		if err != nil {
			continue
		}
		for _, ack := range acks {
			_, _ = cl.Invoke(l.ctx, addr, protocol.CodeAckMessage, ack, nil) // an old receipt may be refused
		}
		acks = nil
		var header protocol.PopMessageResponseHeader
		err = header.Decode(resp.Ext)
		for rest := resp.Body; len(rest) > 0; {
			m, n, decodeErr := message.DecodeStored(rest)
			if err != nil || decodeErr != nil {
				l.c.fail("K4", "answer to a receive of %s: %v, %v", group, err, decodeErr)
				return
			}
			rest = rest[n:]
			recordDelivery(l.c, cl.ID(), group, client.Queue{Topic: topic}, []*message.Message{&m})
			at := int64(m.QueueOffset)
			acks = append(acks, &protocol.AckMessageHeader{ConsumerGroup: group, Topic: topic, QueueID: m.QueueID, Offset: at,
				Receipt: header.Receipt(brokerName, m.QueueID, at).String()})
		}
	}
}
