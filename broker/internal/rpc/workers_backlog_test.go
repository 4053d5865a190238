package rpc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting"
)

func TestOnlyBacklogsWaitForCommitsAndNotForLong(t *testing.T) {
	for _, c := range []struct {
		name        string
		submit      func(*Workers, *Request, func()) bool
		delay, want time.Duration // want is how long the last of many requests waits
	}{
		{"live requests never wait", (*Workers).Submit, time.Hour, 0},
		{"a backlog does not wait for a disk that has room", (*Workers).SubmitBacklog, 0, 0},
		{"a backlog waits for its delay", (*Workers).SubmitBacklog, time.Millisecond, workerQueue / workerCount * time.Millisecond},
		{"the delays of a request are bounded", (*Workers).SubmitBacklog, 300 * time.Millisecond, backlogDelayMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := NewWorkers()
			w.BacklogDelay = func() time.Duration { return c.delay }
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go w.Run(ctx)

			began, done := time.Now(), make(chan struct{})
			for range workerQueue {
				c.submit(w, &Request{Request: &remoting.Request{Received: began}}, func() { done <- struct{}{} })
			}
			for range workerQueue {
				<-done
			}
			if got := time.Since(began); got != c.want {
				t.Errorf("%s: the last request has waited %v, want %v", c.name, got, c.want)
			}
		})
	}
}
