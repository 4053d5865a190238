package sim

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// keptInTime is the age of log that histories with wrong clocks keep: they are shorter, so that nothing may go.
const keptInTime = 30 * time.Minute

// company is how many requests of others are under way through a member when an odd one comes.
const company = 8

// odd sends followers what can hardly be forwarded, while requests of others are on the same way. Whatever becomes of
// it, it is nobody else's business (K4, K5, K21).
func (l *load) odd(cl *client.Client, r *rand.Rand) {
	raw := remoting.NewClient(remoting.ClientOptions{Dial: l.c.net.Host("10.0.3.1").Dial})
	defer raw.Close()
	p := &producer{name: l.named("company"), rng: r}
	for l.pause(r, 600*time.Millisecond) {
		m := l.c.members[r.IntN(l.c.opts.members)]
		var others sync.WaitGroup
		for range company {
			s, msg := l.begin(p)
			q, text := queue(r.Int32N(queues)), bytes.Clone(msg.Body)
			others.Go(func() { l.sendThrough(cl, m, s, q, text) })
		}
		time.Sleep(2 * normalLatency) // they are at the member, and their answers are not back
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		raw.Invoke(ctx, m.Addr(), oddRequest(r)) // any answer will do
		cancel()
		others.Wait()
	}
}

func oddRequest(r *rand.Rand) *remoting.Command {
	cmd := &remoting.Command{Code: protocol.CodeGetMaxOffset, Version: 401, Ext: protocol.Fields{}.Set("topic", topic).Set("queueId", "0")}
	switch r.IntN(3) {
	case 0:
		cmd.Version = 1<<15 + r.Int32N(1<<15) // more than the header of a forwarded request has room for
	case 1:
		for len(cmd.Ext) < 256 { // as many as a request may have, and so one too many when it is forwarded
			cmd.Ext = append(cmd.Ext, protocol.Field{Key: fmt.Sprint("field", len(cmd.Ext)), Value: "x"})
		}
	case 2:
		cmd.Version, cmd.Remark = -1, "odd"
	}
	return cmd
}

// curious asks for statistics, which read the log for each queue.
func (l *load) curious(cl *client.Client, r *rand.Rand) {
	for l.pause(r, 300*time.Millisecond) {
		for _, m := range l.c.members[:l.c.opts.members] {
			cl.Invoke(context.Background(), m.Addr(), protocol.CodeGetConsumeStats, &protocol.ConsumeStatsHeader{ConsumerGroup: consumerGroup, Topic: topic}, nil)
		}
	}
}
