package proxy

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// TestAProducerHearsEveryCheckThatCounts: a producer, connected over 100 Mbit/s, has 250 open transactions. It cannot
// decide the first 200 yet, and commits the others as soon as it is asked. It reads all questions at once.
func TestAProducerHearsEveryCheckThatCounts(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		const undecided, decided = 200, 50
		app := c.dial(0)
		for i := range undecided + decided {
			m := newMessage("T", fmt.Sprint(i >= undecided, i), transactional)
			m.Body = make([]byte, 4<<10)
			send(t, app, m, pb.Code_OK)
		}
		c.net.SetRate(hostOf(0), appHost, 100_000_000/8)
		c.net.SetLatency(hostOf(0), appHost, time.Millisecond)
		stream, _ := telemetry(t, app, "producer", producing("T"))
		var mu sync.Mutex
		asked, questions := map[string]bool{}, 0
		go func() {
			for {
				command, err := stream.Recv()
				if err != nil {
					return
				}
				q := command.GetRecoverOrphanedTransactionCommand()
				id := q.GetMessage().GetSystemProperties().GetMessageId()
				mu.Lock()
				asked[id] = true
				questions++
				mu.Unlock()
				if strings.HasPrefix(id, "true") {
					go func() {
						_, _ = app.EndTransaction(as(context.Background(), "producer"), &pb.EndTransactionRequest{Topic: topicNamed("T"), MessageId: id,
							TransactionId: q.TransactionId, Resolution: pb.TransactionResolution_COMMIT, Source: pb.TransactionSource_SOURCE_SERVER_CHECK})
					}()
				}
			}
		}()
		for range 3 {
			pass(10 * time.Second)
			if _, err := app.Heartbeat(as(t.Context(), "producer"), &pb.HeartbeatRequest{ClientType: pb.ClientType_PRODUCER}); err != nil {
				t.Fatal(err)
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if n := max(c.stored("T"), 0); n != decided || len(asked) != undecided+decided {
			t.Errorf("%d of %d were committed within one check interval; the producer got %d questions, and has never heard of %d transactions",
				n, decided, questions, undecided+decided-len(asked))
		}
	})
}
