package light

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var (
	liteTopicCount  = flag.Int("lite-topics", 1000, "lite topics in TestLiteScale")
	liteClientCount = flag.Int("lite-clients", 20, "polling clients in TestLiteScale")
	liteSends       = flag.Int("lite-sends", 200, "messages whose cost TestLiteScale measures")
)

// TestLiteScale checks that every message reaches a client, and logs what that costs in real time. As a benchmark:
//
//	go test ./test/light -v -run TestLiteScale -lite-topics 1000000 -lite-clients 10000 -lite-sends 20000
//
// The times include the clients and the simulated network, and the heap includes the simulated disk.
func TestLiteScale(t *testing.T) {
	race.SkipSlow(t)
	ask, answer := make(chan struct{}), make(chan time.Time)
	defer close(ask)
	go func() { // outside the virtual time
		for range ask {
			answer <- time.Now()
		}
	}()
	now := func() time.Time { ask <- struct{}{}; return <-answer }

	simulateLite(t, 1, nil, func(c *cluster) {
		measure := func(what string, count int, do func()) {
			began := now()
			do()
			took := now().Sub(began)
			var memory runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&memory)
			t.Logf("%-52s %8d in %8v, %9v each; heap %d MiB", what, count, took.Round(time.Millisecond), took/time.Duration(count), memory.HeapAlloc>>20)
		}
		topics, to := *liteTopicCount, c.at()
		clients := make([]*liteClient, *liteClientCount)
		for i := range clients {
			clients[i] = c.liteClient(fmt.Sprint("client-", i))
			clients[i].via = func() target { return to }
		}
		forAll := func(do func(i int, lc *liteClient)) {
			var all sync.WaitGroup
			for first := range min(200, len(clients)) {
				all.Go(func() {
					for i := first; i < len(clients); i += 200 {
						do(i, clients[i])
					}
				})
			}
			all.Wait()
		}

		measure("create lite topics", topics, func() { c.sendToLiteTopics(topics, 250, func(i int) int { return i }) })
		c.Must(to.putLiteGroup("all", wildcardGroup...))
		for _, lc := range clients {
			lc.group = "all"
		}
		measure("first pop of a wildcard group with all of them unread", 1, func() {
			if b := clients[0].tryPop(0); len(b.messages) != min(32, topics) {
				t.Errorf("the first pop: %q", b)
			}
		})
		for _, group := range []string{"all", liteGroup} {
			c.Must(to.ask(protocol.CodeInvokeBrokerToResetOffset, fields{"group", group, "topic", liteParent, "timestamp", -1, "queueId", -1}, nil))
			if group == liteGroup {
				measure("subscribe", topics, func() {
					forAll(func(i int, lc *liteClient) {
						var names strings.Builder
						for n := i; n < topics; n += len(clients) {
							fmt.Fprint(&names, " session-", n)
						}
						lc.group = liteGroup
						if _, err := lc.trySync(protocol.LiteCompleteAdd, names.String(), nil); err != nil {
							t.Error(err)
						}
					})
				})
			}
			measure("restart", 1, func() { c.Leader().Node.Crash(); c.Start() })
			measure(group+": first pops at the new leader", len(clients), func() {
				forAll(func(_ int, lc *liteClient) {
					for b := lc.tryPop(0); b.String() != ""; b = lc.tryPop(0) { // the first may meet a closed connection
						if b.err == nil {
							t.Errorf("after the reset: %q", b)
						}
					}
				})
			})
			c.consumeAtScale(clients, func(sendAndWait func()) { measure(group+": send, wake a poll, acknowledge", *liteSends, sendAndWait) })
		}
	})
}

// sendToLiteTopics sends count messages in batches. pick returns the number of the lite topic of each.
func (c *cluster) sendToLiteTopics(count, perBatch int, pick func(i int) int) {
	to := c.at()
	for first := 0; first < count; first += perBatch {
		var body []byte
		for i := first; i < min(first+perBatch, count); i++ {
			body = message.AppendBatchPart(body, message.BatchPart{Body: []byte("x"),
				Properties: encodeProperties(message.PropertyLiteTopic, fmt.Sprint("session-", pick(i)))})
		}
		c.Must(to.ask(protocol.CodeSendBatchMessage, fields{"a", "p", "b", liteParent, "c", "TBW102", "d", 1, "e", 0, "f", 0, "g", 1, "h", 0, "m", true}, body))
	}
}

// consumeAtScale parks a poll for each client, and gives measure the function that sends messages to random lite topics
// and waits for their acknowledgements.
func (c *cluster) consumeAtScale(clients []*liteClient, measure func(sendAndWait func())) {
	var polling sync.WaitGroup
	acked, stop, to := make(chan struct{}, *liteSends), make(chan struct{}), c.at()
	for i, lc := range clients {
		if i%500 == 0 { // a connection has a limit of parked requests
			to = to.as(c.NewClient("", ""))
		}
		own, connection := *lc, to
		own.via = func() target { return connection }
		polling.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				b := own.tryPop(20 * time.Second)
				for _, m := range b.messages {
					if b.err == nil {
						b.err = own.tryAck(m, false)
					}
					acked <- struct{}{}
				}
				if b.err != nil {
					c.T.Error(b.err)
					return
				}
			}
		})
	}
	defer polling.Wait()
	defer close(stop)
	c.Pass(time.Second)
	measure(func() {
		c.sendToLiteTopics(*liteSends, 10, func(int) int { return rand.IntN(*liteTopicCount) })
		timeout := time.After(10 * time.Second)
		for got := range *liteSends {
			select {
			case <-acked:
			case <-timeout:
				c.T.Fatalf("%d of %d messages have arrived", got, *liteSends)
			}
		}
	})
}
