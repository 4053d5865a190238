package backlog

import (
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/offset"
)

func TestManyLiteTopicsAreMeasuredInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m measured[int64]
		results := make(chan int64, 1) // a measurement blocks until the test provides its result
		want := func(applied offset.Index, liteTopics int, messages int64) {
			t.Helper()
			if got := m.at(applied, liteTopics, func() int64 { return <-results }); got != messages {
				t.Errorf("lag %d at index %d, want %d", got, applied, messages)
			}
		}
		const many = queuesWaitedFor + 1
		results <- 10
		want(1, many, 10)
		want(2, many, 10)
		want(3, many, 10) // a second measurement would never end, which synctest reports
		results <- 20
		synctest.Wait()
		want(2, many, 20)

		results <- 30
		want(3, queuesWaitedFor, 30)
		<-time.After(overdueMax + time.Second)
		results <- 40
		want(4, many, 40)
	})
}
