package process

import (
	"sync"
	"time"
)

// otherChecksTime is how long the checks of the VIP port and of a second load balancer may lag behind the first check.
// It is two intervals of raftmq generate haproxy.
const otherChecksTime = time.Second

// pullBackOff is the longest that a stock consumer waits after a stopping member has refused its pull. In a rolling
// restart it then pulls from the next member to stop, which must not be closing the connection at that moment: the Go
// and C++ clients would wait 30 s for an answer.
const pullBackOff = 3 * time.Second

// balancerNotices ends the wait of stopping members behind a load balancer. Their clients never leave by themselves, so
// waiting is of no use once the load balancer knows.
type balancerNotices struct {
	waiting sync.Map // from broker group to func()
}

// afterTold arranges for stop to be called when the load balancers know that the member of a broker group is leaving,
// and the consumers that an earlier stop has refused are back.
func (n *balancerNotices) afterTold(group string, stop func()) {
	consumersBack := time.Now().Add(pullBackOff)
	n.waiting.Store(group, func() { time.AfterFunc(time.Until(consumersBack), stop) })
}

// told is called when /readyz?balancer has answered that the member of a broker group is leaving. It ends the member's
// wait after otherChecksTime at the earliest.
func (n *balancerNotices) told(group string) {
	if stop, ok := n.waiting.LoadAndDelete(group); ok {
		time.AfterFunc(otherChecksTime, stop.(func()))
	}
}
