package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
)

// handledCounts counts how often each message was handled to its end.
type handledCounts struct {
	mu   sync.Mutex
	done map[string]int
}

func (c *handledCounts) add(messages []*message.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done == nil {
		c.done = map[string]int{}
	}
	for _, m := range messages {
		c.done[string(m.Body)]++
	}
}

// missing and repeated compare the counts with what there was to handle.
func (c *handledCounts) missing(all []string) (out []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(all), func(body string) bool { return c.done[body] > 0 })
}

func (c *handledCounts) repeated() (out []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for body, n := range c.done {
		if n > 1 {
			out = append(out, body)
		}
	}
	return out
}

// A consumer is stopped in order again and again, at any moment of its work. What its handler has finished does not
// come again, and everything else does, however messages are grouped into calls and whatever the handler says of them.
func TestAnOrderlyStopRepeatsNothing(t *testing.T) {
	for seed, o := range []ConsumerOptions{
		{},
		{BatchMax: 5},
		{Concurrency: 4},
		{Concurrency: 3, BatchMax: 4},
		{PullMax: 7, Prefetch: 1},
		{Subscriptions: []Subscription{{Topic: "T", Tags: "A"}}},
	} {
		t.Run(fmt.Sprintf("batch %d, concurrency %d, pull %d", o.BatchMax, o.Concurrency, o.PullMax), func(t *testing.T) {
			bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
				f.topics["T"] = 1
				all := numbered("A", 60)
				for _, body := range all {
					f.put(Queue{"T", "b0", 0}, body)
					if o.Subscriptions != nil {
						f.put(Queue{"T", "b0", 0}, "B-not for us")
					}
				}
				if o.Subscriptions == nil {
					o.Subscriptions = []Subscription{{Topic: "T"}}
				}
				c := f.client("c")
				defer c.Close()
				rng := rand.New(rand.NewPCG(1, uint64(seed)))
				var mu sync.Mutex
				var finished handledCounts
				o.From, o.SendBackPause = FromFirst, 10*time.Millisecond
				o.Handle = func(_ context.Context, _ Queue, messages []*message.Message) Result {
					mu.Lock()
					work, fate := time.Duration(rng.IntN(200))*time.Millisecond, rng.IntN(10)
					mu.Unlock()
					elapse(work)
					switch fate {
					case 0:
						return HandleAgain
					case 1:
						return ReconsumeLater
					}
					finished.add(messages)
					return Consumed
				}
				for range 15 {
					_, stop := consume(t, c, o)
					mu.Lock()
					run := time.Duration(rng.IntN(2000)) * time.Millisecond
					mu.Unlock()
					elapse(run)
					stop()
				}
				_, stop := consume(t, c, o)
				elapse(time.Minute)
				stop()
				if missing, repeated := finished.missing(all), finished.repeated(); len(missing)+len(repeated) > 0 {
					t.Errorf("of %d messages %v were not handled, %v more than once", len(all), missing, repeated)
				}
			})
		})
	}
}

// Messages that come after a new group has begun belong to it, whatever becomes of its first member before that has
// handled anything.
func TestANewGroupKeepsWhereItBegan(t *testing.T) {
	for _, c := range []struct {
		name string
		then func(f *fakeCluster, first *Client, stop func())
	}{
		{"a second member takes queues over", func(*fakeCluster, *Client, func()) {}},
		{"the first member dies", func(f *fakeCluster, _ *Client, _ func()) { f.net.Host("c1").Kill() }},
		{"the first member stops", func(_ *fakeCluster, _ *Client, stop func()) { stop() }},
		{"the offset cannot be stored at first", func(*fakeCluster, *Client, func()) { elapse(5 * time.Second) }},
	} {
		for from := range FromTime + 1 {
			t.Run(fmt.Sprint(c.name, ", from ", from), func(t *testing.T) {
				bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
					f.topics["T"] = 2
					for id := range int32(2) {
						f.put(Queue{"T", "b0", id}, "old")
					}
					elapse(time.Second)
					refusals := 0
					f.on("b0:10911", 15, func(r *remoting.Request) bool {
						if refusals++; refusals > 3 || c.name != "the offset cannot be stored at first" {
							return false
						}
						r.ReplyCode(1, "busy")
						return true
					})
					var got handledCounts
					o := ConsumerOptions{Subscriptions: []Subscription{{Topic: "T"}}, From: from, FromTime: time.Now(), CommitInterval: time.Hour,
						Handle: func(_ context.Context, _ Queue, messages []*message.Message) Result {
							elapse(time.Second)
							got.add(messages)
							return Consumed
						}}
					first, second := f.client("c1"), f.client("c2")
					defer first.Close()
					defer second.Close()
					_, stop := consume(t, first, o)
					stop = sync.OnceFunc(stop)
					defer func() { stop() }()
					elapse(100 * time.Millisecond) // it has its queues
					all := numbered("new", 20)
					f.put(Queue{"T", "b0", 0}, all[:10]...)
					f.put(Queue{"T", "b0", 1}, all[10:]...)
					c.then(f, first, stop)
					_, stopSecond := consume(t, second, o)
					elapse(2 * time.Minute)
					stopSecond()
					if missing := got.missing(all); len(missing) > 0 {
						t.Errorf("handled by nobody: %v", missing)
					}
				})
			})
		}
	}
}
