package bench

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/wait"
)

// BenchmarkIdempotentSends reports the throughput of a topic with a de-duplication window relative to a topic without
// one, on the cluster that NAMESRV_ADDR names. A machine's speed varies from second to second by more than that
// difference, so each iteration is one pair of short bursts, in alternating order.
func BenchmarkIdempotentSends(b *testing.B) {
	nameServers := os.Getenv("NAMESRV_ADDR")
	if nameServers == "" {
		b.Skip("needs a cluster: set NAMESRV_ADDR")
	}
	c, err := client.New(client.Options{NameServers: strings.Split(nameServers, ";"), Timeout: time.Minute})
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	topics := [2]string{"raftmq-bench-plain", "raftmq-bench-dedup"} // of equal length, because every message contains the name
	for i, window := range [2]string{"0s", "2m"} {
		createTopicWithWindow(b, c, topics[i], window)
	}
	producer := c.NewProducer(client.ProducerOptions{Retries: -1}) // retries would make every send idempotent
	for _, size := range []int{1024, 100} {
		b.Run(fmt.Sprint(size, "B"), func(b *testing.B) {
			var ratios []float64
			var total [2]time.Duration
			for b.Loop() {
				var took [2]time.Duration
				for _, i := range [2]int{len(ratios) % 2, 1 - len(ratios)%2} {
					took[i] = sendBurst(b, producer, topics[i], make([]byte, size))
					total[i] += took[i]
				}
				ratios = append(ratios, took[0].Seconds()/took[1].Seconds())
			}
			slices.Sort(ratios)
			n := len(ratios)
			margin := int(math.Ceil(math.Sqrt(float64(n)))) // the ranks that bound a 95 % confidence interval of the median
			b.ReportMetric(ratios[n/2], "median-ratio")
			b.ReportMetric(ratios[max(n/2-margin, 0)], "median-low")
			b.ReportMetric(ratios[min(n/2+margin, n-1)], "median-high")
			b.ReportMetric(total[0].Seconds()/total[1].Seconds(), "overall-ratio") // includes rare pauses, which the median hides
			b.ReportMetric(float64(n*burstMessages)/total[0].Seconds(), "plain-msgs/s")
		})
	}
}

// createTopicWithWindow creates a topic without follower aliases, because a send that a follower forwards is always
// idempotent.
func createTopicWithWindow(b *testing.B, c *client.Client, topic, window string) {
	leaders, err := c.Admin().Leaders(b.Context(), "")
	if err != nil {
		b.Fatal(err)
	}
	if _, err := c.Admin().ChangeTopic(b.Context(), leaders,
		client.TopicChange{Name: topic, Attributes: "+follower.aliases=off,+dedup.window=" + window}); err != nil {
		b.Fatal(err)
	}
	_ = wait.Until(b.Context(), func() bool { // the context does not end while the benchmark runs
		_, err := c.RefreshRoute(b.Context(), topic)
		return err == nil
	})
}

const burstMessages, burstInFlight = 4096, 128

// sendBurst returns how long it took to send burstMessages messages.
func sendBurst(b *testing.B, producer *client.Producer, topic string, body []byte) time.Duration {
	began := time.Now()
	inFlight := make(chan struct{}, burstInFlight)
	var sends sync.WaitGroup
	for range burstMessages {
		inFlight <- struct{}{}
		sends.Add(1)
		producer.SendAsync(&client.Message{Topic: topic, Body: body}, func(_ client.SendResult, err error) {
			if err != nil {
				b.Error(err)
			}
			<-inFlight
			sends.Done()
		})
	}
	sends.Wait()
	if b.Failed() {
		b.FailNow()
	}
	return time.Since(began)
}
