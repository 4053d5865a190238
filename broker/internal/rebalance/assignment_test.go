package rebalance

import (
	"fmt"
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func queuesOf(count int) (all []protocol.MessageQueue) {
	for i := range count {
		all = append(all, protocol.MessageQueue{Topic: "T", BrokerName: fmt.Sprint("b", i/4), QueueID: int32(i % 4)})
	}
	return all
}

// All clients of a group compute the same from the same list, so together they read every queue.
func TestQueuesAreSharedOut(t *testing.T) {
	for _, strategy := range []string{"AVG", "AVG_BY_CIRCLE"} {
		for queues := range 10 {
			for clients := 1; clients < 6; clients++ {
				for share := range int32(4) {
					for _, mode := range []string{protocol.ModePull, protocol.ModePop} {
						times := map[protocol.MessageQueue]int{}
						for at := range clients {
							own := queuesForClient(strategy, &protocol.RequestMode{Mode: mode, ShareQueues: share}, queuesOf(queues), at, clients)
							for _, q := range own {
								times[q]++
							}
							if mode == protocol.ModePop && len(own) == 0 && queues > 0 {
								t.Errorf("%s: %d queues, client %d of %d with %d others has none", strategy, queues, at, clients, share)
							}
						}
						for _, q := range queuesOf(queues) {
							n := times[q]
							if whole := (protocol.MessageQueue{Topic: q.Topic, BrokerName: q.BrokerName, QueueID: protocol.AnyQueue}); times[whole] == clients {
								continue
							}
							if (n == 0 && clients <= queues) || (mode == protocol.ModePull && n != 1) {
								t.Errorf("%s, %s: %d queues, %d clients, %d others: queue %v has %d readers", mode, strategy, queues, clients, share, q, n)
							}
						}
					}
				}
			}
		}
	}
}
