package light

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var queueHistories = flag.Uint64("queue-histories", 2, "number of seeds for TestLightQueueHistories")

var historyQueues = []string{"%LMQ%0", "%LMQ%1", "%LMQ%2"}

// queueLedger is what the clients of one light queue know.
type queueLedger struct {
	mu      sync.Mutex
	sent    []string         // acknowledged, in order
	at      map[int64]string // the body that each offset was seen with
	pulled  map[string]bool
	popped  map[string]bool
	settled map[int64]bool // offsets whose acknowledgement has succeeded
}

// queueHistory has clients that send each request to a random member and go on after any error.
type queueHistory struct {
	c       *cluster
	ledgers map[string]*queueLedger
	count   int
}

// A producer lists messages in random light queues. Each queue has a pull consumer, which keeps its position only in
// the broker, and two forgetful pop consumers. Members crash and leadership moves. Every acknowledged message must
// reach both kinds of consumer and keep its order and its offset, and no message may be popped after its
// acknowledgement.
func TestLightQueueHistories(t *testing.T) {
	if testing.Short() {
		t.Skip("the scenarios cover each fault once")
	}
	for seed := range *queueHistories {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulate(t, 3, func(c *cluster) {
				c.startWithParent()
				h, rng := &queueHistory{c: c, ledgers: map[string]*queueLedger{}}, rand.New(rand.NewPCG(seed, 0))
				producing, stopProducer := context.WithCancel(c.Ctx)
				consuming, stopConsumers := context.WithCancel(c.Ctx)
				var producer, consumers sync.WaitGroup
				defer consumers.Wait()
				defer stopConsumers()
				defer stopProducer()
				for _, queue := range historyQueues {
					h.ledgers[queue] = &queueLedger{at: map[int64]string{}, pulled: map[string]bool{}, popped: map[string]bool{}, settled: map[int64]bool{}}
				}
				h.repeat(producing, &producer, rng, h.produce)
				for _, queue := range historyQueues {
					h.repeat(consuming, &consumers, rng, func(to target, _ *rand.Rand) { h.pull(to, queue) })
					for range 2 {
						h.repeat(consuming, &consumers, rng, func(to target, rng *rand.Rand) { h.pop(to, rng, queue) })
					}
				}
				for range 5 {
					<-time.After(time.Duration(200+rng.IntN(400)) * time.Millisecond)
					h.disturb(rng)
				}
				stopProducer()
				producer.Wait()
				c.Until(h.owed)
				for queue, l := range h.ledgers {
					h.checkOrder(queue, l)
				}
			})
		})
	}
}

func (h *queueHistory) repeat(ctx context.Context, running *sync.WaitGroup, seeds *rand.Rand, step func(target, *rand.Rand)) {
	rng, cl := rand.New(rand.NewPCG(seeds.Uint64(), 0)), h.c.NewClient("", "")
	running.Go(func() {
		for ctx.Err() == nil {
			step(target{h.c, cl, h.c.Members[rng.IntN(len(h.c.Members))].Address}, rng)
			<-time.After(time.Duration(10+rng.IntN(30)) * time.Millisecond)
		}
	})
}

func (h *queueHistory) disturb(rng *rand.Rand) {
	switch c := h.c; rng.IntN(4) {
	case 0:
		c.transferLeadership()
	case 1:
		c.Follower().Node.Crash()
	default:
		c.Leader().Node.Crash()
	}
	<-time.After(time.Duration(rng.IntN(500)) * time.Millisecond)
	h.c.Start()
}

func (h *queueHistory) produce(to target, rng *rand.Rand) {
	h.count++
	body, queues := fmt.Sprint("m", h.count), []string{historyQueues[rng.IntN(3)], historyQueues[rng.IntN(3)]}
	if to.dispatch(queues[0]+","+queues[1], body) != nil {
		return
	}
	for _, queue := range slices.Compact(queues) {
		l := h.ledgers[queue]
		l.mu.Lock()
		l.sent = append(l.sent, body)
		l.mu.Unlock()
	}
}

// see records deliveries in got.
func (h *queueHistory) see(l *queueLedger, got map[string]bool, messages []message.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range messages {
		at, body := int64(m.QueueOffset), string(m.Body)
		if known, seen := l.at[at]; seen && known != body {
			h.c.T.Errorf("offset %d was %s and is %s", at, known, body)
		}
		l.at[at], got[body] = body, true
	}
}

func (h *queueHistory) pull(to target, queue string) {
	from, err := to.queueOffset(protocol.CodeQueryConsumerOffset, queue)
	if err != nil {
		return
	}
	if p, err := to.pullQueue(queue, from, 300*time.Millisecond); err == nil && p.next != from {
		h.see(h.ledgers[queue], h.ledgers[queue].pulled, p.messages)
		_ = to.commitQueue(queue, deviceGroup, p.next) // after a failure the messages are pulled again
	}
}

func (h *queueHistory) pop(to target, rng *rand.Rand, queue string) {
	const group = "%LMQ%poppers"
	l := h.ledgers[queue]
	l.mu.Lock()
	settledBefore := maps.Clone(l.settled)
	l.mu.Unlock()
	messages, _ := to.popQueue(queue, group, 300*time.Millisecond, "maxMsgNums", 4, "invisibleTime", 700)
	for _, m := range messages {
		if settledBefore[int64(m.QueueOffset)] {
			h.c.T.Errorf("%s was popped from %s after its acknowledgement", m.Body, queue)
		}
		if rng.IntN(5) == 0 {
			continue
		}
		h.see(l, l.popped, []message.Message{m})
		if to.ackQueue(queue, group, m) == nil {
			l.mu.Lock()
			l.settled[int64(m.QueueOffset)] = true
			l.mu.Unlock()
		}
	}
}

// owed describes an acknowledged message that a consumer lacks.
func (h *queueHistory) owed() string {
	for queue, l := range h.ledgers {
		l.mu.Lock()
		at := slices.IndexFunc(l.sent, func(body string) bool { return !l.pulled[body] || !l.popped[body] })
		l.mu.Unlock()
		if at >= 0 {
			return fmt.Sprintf("%s of %s was not consumed", l.sent[at], queue)
		}
	}
	return ""
}

// checkOrder compares the acknowledged messages with their order in the queue.
func (h *queueHistory) checkOrder(queue string, l *queueLedger) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var listed []string
	for _, at := range slices.Sorted(maps.Keys(l.at)) {
		if slices.Contains(l.sent, l.at[at]) {
			listed = append(listed, l.at[at])
		}
	}
	if len(l.sent) == 0 || !slices.Equal(listed, l.sent) {
		h.c.T.Errorf("%s lists %v, want %v", queue, listed, l.sent)
	}
}
