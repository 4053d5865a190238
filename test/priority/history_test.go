package priority

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

var histories = flag.Uint64("histories", 2, "number of seeds for TestHistories")

// ledger knows the level of each message that was sent successfully and that no consumer has tried to acknowledge.
type ledger struct {
	mu   sync.Mutex
	owed map[string]int32
	sent int
}

// In each round a producer and a forgetful consumer work while a member crashes or leadership moves. When all
// invisibility timeouts have ended, pops must return what is owed in the order of its priorities, whether it is new or
// redelivered. In the end nothing may be owed.
func TestHistories(t *testing.T) {
	for seed := range *histories {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulate(t, 3, func(g *group) {
				rng, l := rand.New(rand.NewPCG(seed, 0)), &ledger{owed: map[string]int32{}}
				for round := range uint64(4) {
					working, stop := context.WithCancel(g.Ctx)
					var clients sync.WaitGroup
					clients.Go(func() { l.produce(working, g, rand.New(rand.NewPCG(seed, 1+2*round))) })
					clients.Go(func() { l.consume(working, g, rand.New(rand.NewPCG(seed, 2+2*round))) })
					g.Pass(time.Duration(100+rng.IntN(200)) * time.Millisecond)
					g.disturb(rng)
					g.Pass(200 * time.Millisecond)
					stop()
					clients.Wait()
					g.Pass(2 * invisible)
					for range 3 {
						l.popInOrder(g, 1+rng.Int32N(8))
					}
				}
				for l.popInOrder(g, 32) {
				}
				if len(l.owed) > 0 || l.sent == 0 {
					g.T.Errorf("of %d messages, these were lost: %v", l.sent, l.owed)
				}
			})
		})
	}
}

// disturb crashes the leader or has it hand over, and returns when all members serve again.
func (g *group) disturb(rng *rand.Rand) {
	if leader := g.Leader(); leader == g.entry || rng.IntN(3) == 0 {
		_ = leader.Broker().Node().TransferLeadership(g.Ctx, "") // a failed transfer is a disturbance too
	} else {
		g.Rand = rng
		leader.Node.Crash()
		g.Pass(time.Duration(rng.IntN(1000)) * time.Millisecond)
	}
	g.Start()
}

func (l *ledger) produce(ctx context.Context, g *group, rng *rand.Rand) {
	for ; ctx.Err() == nil; <-time.After(10 * time.Millisecond) {
		body, p := fmt.Sprint(rng.Uint64()), rng.IntN(levels+1)
		l.mu.Lock()
		l.owed[body] = int32(min(p, levels-1)) // before the send, because the consumer may be faster than the response
		l.sent++
		l.mu.Unlock()
		if _, err := g.trySend(sendHeader(topic, withPriority(p)), []byte(body)); err != nil {
			l.forget(body)
		}
	}
}

func (l *ledger) forget(body string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.owed, body)
}

func (l *ledger) consume(ctx context.Context, g *group, rng *rand.Rand) {
	for ; ctx.Err() == nil; <-time.After(50 * time.Millisecond) {
		all, _ := g.tryPop(protocol.AnyQueue, 1+rng.Int32N(4)) // the messages of a failed pop come again
		for i := range all {
			if rng.IntN(2) == 0 {
				l.forget(string(all[i].Body))
				_ = g.ack(&all[i])
			}
		}
	}
}

// popInOrder pops and acknowledges messages, and reports whether there were any. No other client may be working.
func (l *ledger) popInOrder(g *group, most int32) bool {
	all, err := g.tryPop(protocol.AnyQueue, most)
	g.Must(err)
	for i := range all {
		delete(l.owed, string(all[i].Body))
		for body, level := range l.owed {
			if level > all[i].QueueID {
				g.T.Fatalf("message %s of priority %d came before message %s of priority %d", all[i].Body, all[i].QueueID, body, level)
			}
		}
		g.Must(g.ack(&all[i]))
	}
	return len(all) > 0
}
