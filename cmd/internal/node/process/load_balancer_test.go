package process

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAStopWaitsOnlyUntilTheLoadBalancerKnows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n balancerNotices
		linger, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		began := time.Now()
		n.told("a") // of a drain, which may have been taken back
		n.afterTold("a", stop)
		n.told("b")
		time.AfterFunc(2*time.Second, func() { n.told("a") })
		<-linger.Done()
		if time.Since(began) != 2*time.Second+otherChecksTime {
			t.Errorf("the wait ended after %v", time.Since(began))
		}
	})
}

func TestAStopWaitsForTheConsumersThatThePreviousOneRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n balancerNotices
		began := time.Now()
		stopped := make(chan time.Duration)
		n.afterTold("a", func() { stopped <- time.Since(began) })
		n.told("a")
		if took := <-stopped; took != pullBackOff {
			t.Errorf("stopped after %v", took)
		}
	})
}
