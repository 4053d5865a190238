package catalog

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	_ "github.com/raftmq/raftmq/internal/bubble"
)

// slowCatalog takes a second for each request. It refuses a request with another epoch or with the topic "invalid".
type slowCatalog struct {
	t      *testing.T
	mu     sync.Mutex
	writes map[string]int // by topic
}

func (c *slowCatalog) request(_ context.Context, req *catalogserver.Request) (*catalogserver.Response, error) {
	time.Sleep(time.Second)
	records := catalogserver.Index(req.Records)
	switch {
	case len(records) != len(req.Records):
		c.t.Error("a request has a topic twice")
	case req.Epoch != "":
		return nil, &catalogserver.Error{Failure: catalogserver.Diverged}
	case records.Get(topicKey("g", "invalid")) != nil:
		return nil, &catalogserver.Error{Failure: catalogserver.Invalid}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, rec := range req.Records {
		c.writes[rec.Name]++
	}
	return &catalogserver.Response{}, nil
}

func TestEachUpdateOfABatchGetsItsOwnOutcome(t *testing.T) {
	const others = 100
	for name, odd := range map[string]struct {
		topic, epoch string
		timeout      time.Duration
		failure      catalogserver.Failure
		writes       int
	}{
		"the same topic": {topic: "7", timeout: time.Minute, writes: 2},
		"invalid":        {topic: "invalid", timeout: time.Minute, failure: catalogserver.Invalid},
		"another epoch":  {topic: "odd", epoch: "old", timeout: time.Minute, failure: catalogserver.Diverged},
		"out of time":    {topic: "odd", timeout: time.Millisecond, failure: catalogserver.Unavailable},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				catalog := &slowCatalog{t: t, writes: map[string]int{}}
				b := batcher{request: catalog.request, slots: make(chan struct{}, batchesMax)}
				var all sync.WaitGroup
				update := func(topic, epoch string, timeout time.Duration, want catalogserver.Failure) {
					req := (&Change{Topics: []state.Topic{{Name: topic}}}).request("g")
					req.Epoch = epoch
					all.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), timeout)
						defer cancel()
						_, err := b.send(ctx, req)
						if (err == nil) != (want == "") || (err != nil && catalogserver.FailureOf(err) != want) {
							t.Errorf("topic %s: got %#v, want the failure %q", topic, err, want)
						}
					})
					synctest.Wait()
				}

				for i := range others {
					update(fmt.Sprint(i), "", 20*time.Second, "")
				}
				update(odd.topic, odd.epoch, odd.timeout, odd.failure)
				all.Wait()

				if got := catalog.writes[odd.topic]; got != odd.writes {
					t.Errorf("topic %s was written %d times, want %d", odd.topic, got, odd.writes)
				}
				for i := range others {
					if topic := fmt.Sprint(i); topic != odd.topic && catalog.writes[topic] != 1 {
						t.Errorf("topic %s was written %d times", topic, catalog.writes[topic])
					}
				}
			})
		})
	}
}

func TestPanicEndsEveryUpdateOfItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := batcher{
			request: func(context.Context, *catalogserver.Request) (*catalogserver.Response, error) { panic("a bug") },
			slots:   make(chan struct{}, 1),
		}
		b.slots <- struct{}{}

		var all sync.WaitGroup
		for _, topic := range []string{"a", "b", "c"} {
			all.Go(func() {
				defer func() { _ = recover() }()
				if _, err := b.send(t.Context(), (&Change{Topics: []state.Topic{{Name: topic}}}).request("g")); err == nil {
					t.Errorf("the update of %s has succeeded", topic)
				}
			})
		}
		synctest.Wait()
		<-b.slots
		all.Wait()
	})
}
