package light

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var (
	liteHistories = flag.Int("lite-histories", 3, "number of histories of lite consumers; they take turns with shared, exclusive and wildcard groups")
	liteSeed      = flag.Uint64("lite-seed", 0, "seed of the first history of lite consumers")
)

const (
	liteHistoryTopics = "a b c d"
	liteHistoryLease  = 3 * time.Second
)

// liteHistory checks each delivery against what the clients have done before. All clients share one virtual clock.
type liteHistory struct {
	c    *cluster
	done atomic.Bool

	mu        sync.Mutex
	sent      map[string]bool               // the bodies whose send was acknowledged
	messages  map[string][]*liteMessageFate // by lite topic and offset
	lastSend  map[string]int                // by lite topic, the number in the body at the highest offset
	delivered int
}

// liteMessageFate is what is known of a message that has been delivered.
type liteMessageFate struct {
	body      string
	attempt   string    // of the pop that holds it
	heldUntil time.Time // its lease certainly runs until then
	ackSent   bool
	ackedAt   time.Time // when an acknowledgement succeeded
}

// No acknowledged send is lost, no acknowledged message comes again, a lite topic is delivered in order, and it never
// has two holders.
func TestLiteHistories(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a second of CPU for each history")
	}
	for n := range uint64(*liteHistories) {
		seed := *liteSeed + n
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			simulateLite(t, 3, [][]string{nil, exclusiveGroup, wildcardGroup}[seed%3], func(c *cluster) {
				c.Rand = rand.New(rand.NewPCG(seed, 0))
				c.Must(c.at().putGroup(liteGroup, func(g *protocol.SubscriptionGroupConfig) { g.RetryMaxTimes = 1000 }))
				h := &liteHistory{c: c, sent: map[string]bool{}, messages: map[string][]*liteMessageFate{}, lastSend: map[string]int{}}
				h.run(seed)
			})
		})
	}
}

func (h *liteHistory) run(seed uint64) {
	c := h.c
	var clients sync.WaitGroup
	defer clients.Wait()
	defer h.done.Store(true)
	for i, name := range strings.Fields(liteHistoryTopics) {
		clients.Go(func() { h.produce(name, rand.New(rand.NewPCG(seed, uint64(10+i)))) })
	}
	for i := range 3 {
		clients.Go(func() { h.consume(fmt.Sprint("client-", i), seed%3 == 2, rand.New(rand.NewPCG(seed, uint64(20+i)))) })
	}
	for range 5 {
		c.Pass(time.Duration(1000+c.Rand.IntN(3000)) * time.Millisecond)
		switch victim := c.Leader(); c.Rand.IntN(4) {
		case 0:
			_ = victim.Broker().Node().TransferLeadership(c.Ctx, c.Follower().Node.Name) // it may fail under load
		case 1:
			victim = c.Follower()
			fallthrough
		default:
			victim.Node.Crash()
			c.Pass(time.Duration(c.Rand.IntN(3000)) * time.Millisecond)
			c.Start()
		}
	}
	h.done.Store(true)
	clients.Wait()

	last := c.liteClient("last")
	if seed%3 != 2 {
		last.subscribe(liteHistoryTopics)
	}
	for round := 0; c.liteLag() > 0; round++ {
		last.header.AttemptID = fmt.Sprint("last ", round)
		b := h.pop(last, 10*time.Second)
		if len(b.messages) == 0 {
			c.T.Fatalf("%d messages are not delivered: %q", c.liteLag(), b)
		}
		for _, m := range b.messages {
			h.ack(last, m)
		}
	}
	for _, fates := range h.messages {
		for _, f := range fates {
			delete(h.sent, f.body)
		}
	}
	if len(h.sent) > 0 || h.delivered == 0 {
		c.T.Errorf("%d deliveries; lost: %v", h.delivered, h.sent)
	}
}

func (h *liteHistory) anyMember(rng *rand.Rand) func() target {
	return func() target { return h.c.via(h.c.Members[rng.IntN(len(h.c.Members))]) }
}

func (h *liteHistory) produce(name string, rng *rand.Rand) {
	for n := 1; !h.done.Load(); n++ {
		body := fmt.Sprint(name, " ", n)
		if h.anyMember(rng)().send(liteParent, body, message.PropertyLiteTopic, name) == nil {
			h.mu.Lock()
			h.sent[body] = true
			h.mu.Unlock()
		}
		<-time.After(time.Duration(rng.IntN(400)) * time.Millisecond)
	}
}

func (h *liteHistory) consume(id string, wildcard bool, rng *rand.Rand) {
	lc, names := h.c.liteClient(id), strings.Fields(liteHistoryTopics)
	lc.via, lc.header.InvisibleTime = h.anyMember(rng), liteHistoryLease.Milliseconds()
	for attempt := 0; !h.done.Load(); {
		<-time.After(time.Duration(rng.IntN(100)) * time.Millisecond)
		if action := rng.IntN(8); action < 3 && !wildcard {
			_, _ = lc.trySync([]string{protocol.LitePartialAdd, protocol.LitePartialAdd, protocol.LitePartialRemove}[action], names[rng.IntN(len(names))], nil)
		}
		if next := fmt.Sprint(id, " ", attempt); next != lc.header.AttemptID {
			lc.header.AttemptID, lc.header.MaxMsgNum = next, int32(1+rng.IntN(5))
		}
		b := h.pop(lc, 500*time.Millisecond)
		if b.err != nil || rng.IntN(10) == 0 { // or the response was lost
			continue
		}
		attempt++
		for _, m := range b.messages {
			switch action := rng.IntN(40); {
			case action == 0: // the lease expires
			case action < 6:
				h.update(m, func(f *liteMessageFate) { f.heldUntil = time.Time{} })
				_, _ = lc.tryChange(m, protocol.ChangeInvisibleTimeHeader{InvisibleTime: int64(rng.IntN(300)), Suspend: action%2 == 0})
			default:
				h.ack(lc, m)
			}
		}
	}
}

func (h *liteHistory) update(m liteMessage, change func(f *liteMessageFate)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if fates := h.messages[m.liteTopic]; int(m.receipt.QueueOffset) < len(fates) {
		change(fates[m.receipt.QueueOffset])
	}
}

func (h *liteHistory) ack(lc *liteClient, m liteMessage) {
	h.update(m, func(f *liteMessageFate) { f.ackSent, f.heldUntil = true, time.Time{} })
	if lc.tryAck(m, false) == nil {
		h.update(m, func(f *liteMessageFate) { f.ackedAt = time.Now() })
	}
}

func (h *liteHistory) pop(lc *liteClient, wait time.Duration) liteBatch {
	began := time.Now()
	b := lc.tryPop(wait)
	h.mu.Lock()
	defer h.mu.Unlock()
	attempt := lc.header.AttemptID
	for _, m := range b.messages {
		fates, at := h.messages[m.liteTopic], int(m.receipt.QueueOffset)
		if at == len(fates) {
			var n int
			if _, err := fmt.Sscanf(m.body, m.liteTopic+" %d", &n); err != nil || (h.sent[m.body] && n <= h.lastSend[m.liteTopic]) {
				h.c.T.Errorf("lite topic %s has %q after number %d", m.liteTopic, m.body, h.lastSend[m.liteTopic])
			}
			fates, h.lastSend[m.liteTopic] = append(fates, &liteMessageFate{body: m.body}), n
			h.messages[m.liteTopic] = fates
		}
		switch {
		case at >= len(fates) || slices.ContainsFunc(fates[:at], func(f *liteMessageFate) bool { return !f.ackSent && f.attempt != attempt }):
			h.c.T.Errorf("%s gets %q ahead of a message that is not acknowledged", attempt, m.body)
			continue
		case fates[at].body != m.body || (!fates[at].ackedAt.IsZero() && fates[at].ackedAt.Before(began)):
			h.c.T.Errorf("%s gets %q at the offset of %+v", attempt, m.body, fates[at])
		case slices.ContainsFunc(fates, func(f *liteMessageFate) bool { return f.attempt != attempt && time.Now().Before(f.heldUntil) }):
			h.c.T.Errorf("%s gets %q while another pop holds the lite topic", attempt, m.body)
		}
		fates[at].attempt, fates[at].heldUntil = attempt, began.Add(liteHistoryLease)
		h.delivered++
	}
	return b
}
