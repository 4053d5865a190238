package compat

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

func isOverQuota(err error) bool {
	return err != nil && strings.Contains(err.Error(), "CODE: 215, DESC: [QUOTA]")
}

// The leader dies while sends wait for their user's quota. Each send makes one attempt, so its error says whether it
// may have been stored.
func TestQuotasWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	c := newOwnCluster(t, clusterOptions{raftTimeout: failOverTimeout, credentials: true})
	busy, closed := c.newTopic(t, 1), c.newTopic(t, 1)
	quota := func(args ...string) {
		c.mustRun(t, append([]string{"quota", "--timeout", settle.String()}, args...)...)
	}
	quota("set", "User:"+c.publisher.user, "--send-messages", "20")
	quota("set", "Topic:"+busy, "--consume-messages", "100")
	quota("set", "Topic:"+closed, "--send-bytes", "1") // each leader stores one message, and then none for the rest of the test
	p := c.newProducer(t, producer.WithRetry(0))
	var got sink
	c.startConsumer(t, unique(t, "cg"), busy, "*", &got, fromFirst())

	refusesClosedTopic := func() {
		t.Helper()
		eventually(t, settle, func() error {
			_, err := p.SendSync(t.Context(), primitive.NewMessage(closed, []byte(strings.Repeat(rand.Text(), 100))))
			if !isOverQuota(err) || !strings.Contains(err.Error(), "Topic:"+closed) {
				return fmt.Errorf("the send is not refused by the topic's quota: %v", err)
			}
			return nil
		})
	}
	var mu sync.Mutex
	results, acknowledged := map[string]error{}, 0
	awaitAcknowledgements := func() {
		t.Helper()
		mu.Lock()
		acknowledged = 0
		mu.Unlock()
		eventually(t, settle, func() error {
			mu.Lock()
			defer mu.Unlock()
			if acknowledged < 30 { // more than a full bucket
				return fmt.Errorf("%d sends are acknowledged", acknowledged)
			}
			return nil
		})
	}

	refusesClosedTopic()
	sending, stop := context.WithCancel(t.Context())
	var senders sync.WaitGroup
	defer senders.Wait()
	defer stop()
	for range 16 {
		senders.Go(func() {
			for pace := time.Tick(20 * time.Millisecond); sending.Err() == nil; <-pace {
				body := rand.Text()
				_, err := p.SendSync(t.Context(), primitive.NewMessage(busy, []byte(body)))
				mu.Lock()
				results[body] = err
				if err == nil {
					acknowledged++
				}
				mu.Unlock()
			}
		})
	}
	awaitAcknowledgements()
	c.kill(c.node(0))
	awaitAcknowledgements()
	stop()
	senders.Wait()
	refusesClosedTopic()

	var last *primitive.SendResult
	eventually(t, settle, func() (err error) {
		last, err = p.SendSync(t.Context(), primitive.NewMessage(busy, []byte("last")))
		return err
	})
	copies := map[string]int{}
	eventually(t, catchUp, func() error {
		clear(copies)
		missing := last.QueueOffset + 1
		for _, d := range got.byOffset() {
			copies[d.body]++
			if d.queueOffset <= last.QueueOffset {
				missing--
			}
		}
		if missing > 0 {
			return fmt.Errorf("%d messages have not come", missing)
		}
		return nil
	})
	for body, err := range results {
		n := copies[body]
		isLost, isStoredThoughRefused := err == nil && n == 0, isOverQuota(err) && n > 0
		if n > 1 || isLost || isStoredThoughRefused {
			t.Errorf("%s is stored %d times, and its send returned %v", body, n, err)
		}
	}
}

// The Go client would drop a message if it got the refusal of its send-back. It has to keep them all, also through a
// fail-over, until the quota allows them.
func TestSendBacksOverQuotaAreDelayedAndNotLost(t *testing.T) {
	t.Parallel()
	c := newOwnCluster(t, clusterOptions{raftTimeout: failOverTimeout, credentials: true})
	topic, group, want := c.newTopic(t, 1), unique(t, "g"), bodies("poison", 6)
	limit := func(rate string) {
		eventually(t, settle, func() error {
			_, err := c.run(t.Context(), "quota", "set", "User:"+c.subscriber.user, "--send-bytes", rate)
			return err
		})
	}
	limit("1") // one copy, and then none for minutes
	send(t, c.newProducer(t), topic, want...)
	failing := &sink{answer: func(ctx context.Context, _ delivery) consumer.ConsumeResult {
		concurrently, _ := primitive.GetConcurrentlyCtx(ctx)
		concurrently.DelayLevelWhenNextConsume = -1 // to the dead-letter queue
		return consumer.ConsumeRetryLater
	}}
	c.startConsumer(t, group, topic, "*", failing, fromFirst())
	eventually(t, catchUp, func() error {
		if n := failing.count(); n < 2*len(want)-1 {
			return fmt.Errorf("%d deliveries: the client has not retried the refused messages", n)
		}
		return nil
	})
	var dead sink
	c.waitRoute(t, "%DLQ%"+group, 1)
	c.startConsumer(t, unique(t, "dead"), "%DLQ%"+group, "*", &dead, fromFirst())
	awaitDeadLetters := func(count int) {
		t.Helper()
		eventually(t, catchUp, func() error {
			different := map[string]bool{}
			for _, d := range dead.deliveries() {
				different[d.body] = true
			}
			if len(different) < count {
				return fmt.Errorf("%d dead letters, want %d", len(different), count)
			}
			return nil
		})
	}
	awaitDeadLetters(1)
	if n := len(dead.stored()); n >= len(want) {
		t.Errorf("%d dead letters have passed the quota", n)
	}

	leader := c.node(0)
	c.kill(leader)
	c.start(leader)
	limit("1KiB")
	awaitDeadLetters(len(want))
}

// byOffset returns one delivery for each offset of a topic with one queue.
func (s *sink) byOffset() map[int64]delivery {
	all := map[int64]delivery{}
	for _, d := range s.deliveries() {
		all[d.queueOffset] = d
	}
	return all
}
