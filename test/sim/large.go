package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
	"github.com/raftmq/raftmq/test/stock"
)

// Large messages over slow links (checker K22): a consumer of many queues goes on getting them, however many answers
// wait for it, and one message that takes longer than any timeout of the broker arrives. Sizes, rates and the broker's
// limits are an eighth of those in life.

const (
	largeQueues     = 40
	largeBytes      = 512 << 10
	largeRate       = 3 << 19 // bytes a second to the consumer of all queues: a third of a second for a message
	crawlRate       = largeBytes / 20
	hurriedRate     = largeBytes / 2
	largeSenders    = 10               // with largeQueues/largeSenders messages under way each
	pullTimeout     = 30 * time.Second // CONSUMER_TIMEOUT_MILLIS_WHEN_SUSPEND
	example         = "example"        // a producer of small messages
	exampleMessages = 12_466
	pullAgain       = 3 * time.Second // after a failure: PULL_TIME_DELAY_MILLS_WHEN_EXCEPTION
)

// largeLimits are the broker's for such messages.
var largeLimits = remoting.Limits{ReplyQueue: 32 * largeBytes, InFlightSize: 64 * largeBytes}

// large is who consumes over slow links.
type large struct {
	stop context.CancelFunc
	wg   sync.WaitGroup
}

// largeLoad sends large messages over slow links.
type largeLoad struct{ *load }

// start starts the clients of large messages. The consumers go on until settleLarge.
func (l largeLoad) start() {
	c := l.c
	admin := c.client("large-admin").Admin()
	c.until("the topic of large messages is made", settleMax, func() bool {
		return admin.CreateTopic(context.Background(), "Sim", client.TopicSpec{Name: history.Large, ReadQueues: largeQueues}) == nil
	})
	ctx, stop := context.WithCancel(context.Background())
	c.large.stop = stop
	var senders []*client.Client
	for i := range largeSenders {
		senders = append(senders, c.patientClient(fmt.Sprint("large-sender-", i), 10*time.Second))
	}
	l.run("large", func(_ *client.Client, r *rand.Rand) { l.sendLarge(senders, r) })
	l.run("example", func(cl *client.Client, _ *rand.Rand) { l.sendExample(cl) })
	l.run("hurried", l.hurry)
	c.slowLink(hurriedRate)
	consumeLarge(ctx, c, history.LargeGroup, largeRate, largeQueues)
	consumeLarge(ctx, c, history.Crawler, crawlRate, 1)
}

// sendLarge sends a message to every queue at once, all through one member, as after a hand-over.
func (l largeLoad) sendLarge(senders []*client.Client, r *rand.Rand) {
	p := &producer{name: l.named("large"), rng: r}
	for {
		m := l.c.members[r.IntN(len(l.c.members))]
		var all sync.WaitGroup
		for q := range int32(largeQueues) {
			p.seq++
			s := recordSend(l.c, history.Large, fmt.Sprint(p.name, "-", p.seq), p.name)
			all.Go(func() {
				l.sendThrough(senders[int(q)%largeSenders], m, s, largeQueue(q), history.AppendBody(nil, s.Value, largeBytes))
			})
		}
		all.Wait()
		if !l.pause(r, 12*time.Second) {
			return
		}
	}
}

func largeQueue(id int32) client.Queue {
	return client.Queue{Topic: history.Large, Broker: brokerName, ID: id}
}

// sendExample sends the first batch of RocketMQ's SplitBatchProducer, which cuts small messages into megabytes and
// counts no unique ids.
func (l largeLoad) sendExample(cl *client.Client) {
	var sends []*history.Send
	var batch []byte
	for n := range exampleMessages {
		s := recordSend(l.c, history.Large, fmt.Sprint("example.", l.number, "-", n), example)
		sends = append(sends, s)
		properties := message.EncodeProperties(message.KeyValue{Name: message.PropertyUniqueKey, Value: fmt.Sprintf("%032X", n)},
			message.KeyValue{Name: "TAGS", Value: "Tag"})
		batch = message.AppendBatchPart(batch, message.BatchPart{Properties: properties, Body: history.AppendBody(nil, s.Value, 40)})
	}
	leader, ok := "", false
	if route, err := cl.Route(l.ctx, history.Large); err == nil {
		leader, ok = route.Replica(brokerName, 0)
	}
	if !ok {
		leader = l.c.members[0].Addr()
	}
	res, err := stock.Request(context.Background(), cl, leader, largeQueue(1), &protocol.SendMessageHeader{ProducerGroup: example, Batch: true}, batch)
	l.endBatch(sends, res, err)
	var refused *client.ResponseError
	if errors.As(err, &refused) && refused.Code == protocol.MessageIllegal {
		l.c.fail("K22 large", "a batch of %d messages in %d bytes: %v", exampleMessages, len(batch), err)
	}
}

// hurry does not wait for its large messages to pass a slow link, and uses their memory again.
func (l largeLoad) hurry(cl *client.Client, r *rand.Rand) {
	p := cl.NewProducer(client.ProducerOptions{Timeout: time.Second, Retries: -1})
	for n := 0; l.pause(r, 4*time.Second); n++ {
		s := recordSend(l.c, history.Large, fmt.Sprint("hurried.", l.number, "-", n), "hurried") // and its end is not: it has to fail
		b := history.AppendBody(nil, s.Value, largeBytes)
		p.SendTo(context.Background(), largeQueue(2), &client.Message{Topic: history.Large, Body: b})
		clear(b)
	}
}

// consumeLarge asks for some queues over one slow link, each once at a time, as stock consumers do.
func consumeLarge(ctx context.Context, c *Cluster, name string, rate int64, queues int32) {
	routes := c.client(name)
	host := c.slowLink(rate)
	stock := remoting.Limits{FrameTimeout: time.Hour, WriteTimeout: time.Hour} // it has neither
	conn := remoting.NewClient(remoting.ClientOptions{Dial: c.net.Host(host).Dial, Limits: stock})
	var all sync.WaitGroup
	for q := range queues {
		all.Go(func() {
			for at := int64(0); ctx.Err() == nil; {
				next, err := pullLarge(ctx, c, routes, conn, q, at)
				at = next
				if err != nil && ctx.Err() == nil {
					wait, cancel := context.WithTimeout(ctx, pullAgain)
					<-wait.Done()
					cancel()
				}
			}
		})
	}
	c.large.wg.Go(func() { all.Wait(); conn.Close() })
}

func pullLarge(ctx context.Context, c *Cluster, routes *client.Client, conn *remoting.Client, q int32, at int64) (next int64, err error) {
	route, err := routes.Route(ctx, history.Large)
	if err != nil {
		return at, err
	}
	addr, ok := route.Replica(brokerName, 0)
	if !ok {
		return at, errors.New("no leader")
	}
	h := pullHeader(routes.ID(), q, at)
	h.Topic, h.SysFlag, h.SuspendTimeoutMillis = history.Large, protocol.PullSubscription|protocol.PullSuspend, 15_000
	span := c.History.Begin()
	limit, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	resp, err := conn.Invoke(limit, addr, &remoting.Command{Code: protocol.CodePullMessage, Language: protocol.Java, Version: 401, Ext: h.AppendFields(nil)})
	switch {
	case err != nil && ctx.Err() == nil:
		c.History.Ask(&history.Ask{Span: span, Kind: history.Pull, Group: routes.ID(), Queue: q, Offset: at}, err)
		return at, err
	case err != nil:
		return at, err
	case resp.Code == protocol.PullOffsetMoved: // messages were removed
		text, _ := resp.Ext.Get("nextBeginOffset")
		return strconv.ParseInt(text, 10, 64)
	case resp.Code != protocol.Success:
		return at, nil
	}
	c.History.End(&span)
	seen, err := decode(resp.Body)
	if err != nil || len(seen) == 0 {
		c.fail("K4 no phantom", "a pull of large messages of queue %d at %d is answered with %d messages: %v", q, at, len(seen), err)
		return at, err
	}
	c.History.Read(&history.Read{Span: span, Client: routes.ID(), Node: addr, Group: routes.ID(), Topic: history.Large, Seen: seen})
	return seen[len(seen)-1].Offset + 1, nil
}

// settleLarge lets the consumers get the rest, in little more time than the links take for it.
func settleLarge(c *Cluster) {
	if c.large.stop == nil {
		return
	}
	rest := slices.DeleteFunc(c.History.Missing(history.LargeGroup), func(s *history.Send) bool { return s.Client == example })
	end := c.History.Since() + 2*pullTimeout + 2*time.Duration(len(rest))*time.Second*largeBytes/largeRate
	for len(c.History.Missing(history.LargeGroup))+len(c.History.Missing(history.Crawler)) > 0 && c.History.Since() < end {
		c.Run(time.Second)
	}
	c.large.stop()
	c.large.wg.Wait()
}
