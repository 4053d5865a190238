package offsets

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/offset"
)

func TestManyLiteTopicsAreMeasuredInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, parent := &liteLagCache{byGroup: map[string]liteMeasurement{}}, &state.Topic{}
		results := make(chan int64, 1) // a measurement blocks until the test provides its result
		want := func(applied offset.Index, liteTopics int, messages int64) {
			t.Helper()
			c.mu.Lock()
			defer c.mu.Unlock()
			lags := c.currentLocked("g", parent, applied, liteTopics, func() []QueueLag { return []QueueLag{{Messages: <-results}} })
			if lags[0].Messages != messages {
				t.Errorf("lag %d at index %d, want %d", lags[0].Messages, applied, messages)
			}
		}
		const many = liteTopicsWaitedFor + 1
		results <- 10
		want(1, many, 10)
		want(2, many, 10)
		want(3, many, 10) // a second measurement would never end, which synctest reports
		results <- 20
		synctest.Wait()
		want(2, many, 20)

		results <- 30
		want(3, liteTopicsWaitedFor, 30)
		<-time.After(liteLagAgeMax + time.Second)
		results <- 40
		want(4, many, 40)
	})
}
