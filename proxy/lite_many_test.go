package proxy

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/proxy/internal/consume"
)

var liteSubscribers = flag.Int("lite-subscribers", 20, "the number of consumers in TestManyLiteSubscribers")

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc + stats.StackInuse)
}

// Push consumers of one group wait for a lite topic each. The memory that the test logs includes that of the broker,
// and of the consumers' gRPC streams.
func TestManyLiteSubscribers(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createParent()
		c.bind("g")
		producer := c.dial(0)
		sendLite(t, producer, "first", "first")
		before, goroutines := liveBytes(), runtime.NumGoroutine()

		ctx, stop := context.WithCancel(t.Context())
		var consumers sync.WaitGroup
		defer consumers.Wait()
		defer stop()
		var app pb.MessagingServiceClient
		var delivered atomic.Int64
		for i := range *liteSubscribers {
			if i%1000 == 0 { // a connection has room for streamsMax streams
				app = c.dial(0)
			}
			name := fmt.Sprint("lite-", i)
			l := &liteClient{t: t, app: app, id: name, pushes: true}
			telemetry(t, app, name, consuming("g", "T", pb.ClientType_LITE_PUSH_CONSUMER))
			l.subscribe(name)
			req := l.request()
			req.MessageQueue.Broker.Name, req.LongPollingTimeout = groupName, durationpb.New(consume.PollMax)
			consumers.Go(func() {
				for ctx.Err() == nil {
					poll, cancel := context.WithTimeout(as(ctx, name), consume.PollMax+3*time.Second)
					messages, _ := messagesFor(poll, l.app, req)
					cancel()
					if len(messages) == 1 && messages[0].SystemProperties.GetLiteTopic() == name {
						l.ack(messages...)
						delivered.Add(1)
					}
				}
			})
		}
		for i := range *liteSubscribers {
			sendLite(t, producer, fmt.Sprint("lite-", i), fmt.Sprint(i))
		}
		c.eventually("every consumer has its message", func() bool { return delivered.Load() == int64(*liteSubscribers) })
		pass(time.Second)
		each := float64(*liteSubscribers)
		t.Logf("each subscriber takes %.1f KiB and %.1f goroutines", float64(liveBytes()-before)/1024/each, float64(runtime.NumGoroutine()-goroutines)/each)
	})
}
