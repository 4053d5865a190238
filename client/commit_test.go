package client

import (
	"errors"
	"testing"
	"time"
)

func TestNothingIsCommittedUnlessBeforeCommitSucceeds(t *testing.T) {
	for want, err := range map[int64]error{2: nil, 0: errors.New("fsync failed")} {
		bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
			f.topics["T"] = 1
			q := Queue{"T", "b0", 0}
			f.put(q, "a", "b")
			c := f.client("c")
			defer c.Close()
			_, stop := consume(t, c, ConsumerOptions{
				Subscriptions: []Subscription{{Topic: "T"}}, From: FromFirst, Handle: (&inbox{}).handle, BeforeCommit: func() error { return err },
			})
			elapse(time.Minute)
			running := f.committed("G", q)
			stop()
			if stopped := f.committed("G", q); running != want || stopped != want {
				t.Errorf("%v: offset %d while running, %d after the stop", err, running, stopped)
			}
		})
	}
}
