package bench

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	noisyQuota    = 500 // messages per second in each broker group; the noisy tenant offers ten times that
	neighbourRate = 500 // messages per second
	quotaWarmUp   = time.Second
	quotaPhase    = 2 * time.Second
)

// BenchmarkNoisyTenant reports what a topic that is offered ten times its quota gets, and the p99 send latency of a
// neighbour topic with and without that load, on the cluster that NAMESRV_ADDR names. Each iteration measures the
// neighbour once alone and once beside the noisy tenant, in about 6 s.
func BenchmarkNoisyTenant(b *testing.B) {
	nameServers := os.Getenv("NAMESRV_ADDR")
	if nameServers == "" {
		b.Skip("needs a cluster: set NAMESRV_ADDR")
	}
	connect := func(topic string) (*client.Client, pacedTopic) {
		c, err := client.New(client.Options{NameServers: strings.Split(nameServers, ";"), Timeout: time.Minute})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { c.Close() })
		createTopicWithWindow(b, c, topic, "0s")
		return c, pacedTopic{c.NewProducer(client.ProducerOptions{Retries: -1}), topic}
	}
	c, noisy := connect("raftmq-bench-noisy")
	_, neighbour := connect("raftmq-bench-neighbour")
	quota := admin.QuotaHeader{Subject: "Topic:" + noisy.topic, Limits: admin.QuotaLimits{admin.LimitSendMessages: noisyQuota}}
	allowed := noisyQuota * changeQuota(b, c, admin.CodeSetQuota, quota)
	defer changeQuota(b, c, admin.CodeDeleteQuota, quota)

	var alone, beside []time.Duration
	var stored atomic.Int64
	for b.Loop() {
		alone = append(alone, neighbour.latencies(b)...)
		var load sync.WaitGroup
		measured := time.Now().Add(quotaWarmUp) // by then the full bucket is spent
		load.Go(func() {
			noisy.send(10*allowed, quotaWarmUp+quotaPhase, func(sent time.Time, err error) {
				if err == nil && !sent.Before(measured) {
					stored.Add(1)
				} else if err != nil && !client.IsCode(err, protocol.FlowControl) {
					b.Error(err)
				}
			})
		})
		<-time.After(quotaWarmUp)
		beside = append(beside, neighbour.latencies(b)...)
		load.Wait()
	}
	p99Millis := func(all []time.Duration) float64 {
		slices.Sort(all)
		return all[len(all)*99/100].Seconds() * 1000
	}
	rate := float64(stored.Load()) / (float64(b.N) * quotaPhase.Seconds())
	b.ReportMetric(rate, "noisy-msgs/s")
	b.ReportMetric(rate/float64(allowed), "of-quota")
	b.ReportMetric(p99Millis(alone), "alone-p99-ms")
	b.ReportMetric(p99Millis(beside), "beside-p99-ms")
	b.ReportMetric(p99Millis(beside)/p99Millis(alone), "p99-ratio")
}

// changeQuota sends a quota request to every broker group, and returns their number.
func changeQuota(b *testing.B, c *client.Client, code int32, header admin.QuotaHeader) int {
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	groups := map[string]bool{}
	err := admin.ChangeAll(ctx, c, "", func(ctx context.Context, leader admin.Leader) error {
		groups[leader.Name] = true
		_, err := leader.Invoke(ctx, code, &header, nil)
		return err
	})
	if err != nil {
		b.Fatal(err)
	}
	return len(groups)
}

// pacedTopic sends messages of 1 KiB to a topic on a fixed schedule, regardless of the responses.
type pacedTopic struct {
	producer *client.Producer
	topic    string
}

// send returns when done has been called for every message.
func (p pacedTopic) send(perSecond int, duration time.Duration, done func(sent time.Time, err error)) {
	var sends sync.WaitGroup
	defer sends.Wait()
	body, began, tick := make([]byte, 1024), time.Now(), time.Tick(time.Millisecond)
	for count := 0; time.Since(began) < duration; <-tick {
		for due := int(time.Since(began).Seconds() * float64(perSecond)); count < due; count++ {
			sent := time.Now()
			sends.Add(1)
			p.producer.SendAsync(&client.Message{Topic: p.topic, Body: body}, func(_ client.SendResult, err error) {
				defer sends.Done()
				done(sent, err)
			})
		}
	}
}

// latencies sends at neighbourRate for one phase.
func (p pacedTopic) latencies(b *testing.B) (all []time.Duration) {
	var mu sync.Mutex
	p.send(neighbourRate, quotaPhase, func(sent time.Time, err error) {
		if err != nil {
			b.Error(err)
		}
		mu.Lock()
		defer mu.Unlock()
		all = append(all, time.Since(sent))
	})
	return all
}
