package broker

import (
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// Each pop waits once for its turn. That must not advance the rotation, or a consumer would only ever start at every second queue.
func TestThrottledPopsReachEveryQueue(t *testing.T) {
	for _, queues := range []int{3, 4} { // an even number with the retry queue, and without it
		one(t, nil, func(t *testing.T, g *testGroup) {
			root := g.withTenants(0)
			root.wantCode(0, protocol.Success, protocol.CodeUpdateAndCreateTopic, topicFields("orders", queues, queues, 6), nil)
			for queue := range queues {
				root.wantCode(0, protocol.Success, protocol.CodeSendBatchMessage, sendFields("orders", queue, "", "m", true), batchBody(50, 1))
			}
			root.setQuota(0, "Group:billing", "consumeMessages", 4)
			ext := popFields("billing", "orders", "pollTime", 15_000, "invisibleTime", 600_000)
			root.pop(0, ext) // empties the bucket
			byQueue := map[int32]int{}
			for range 2 * queues {
				for _, m := range root.pop(0, ext) {
					byQueue[m.QueueID]++
				}
			}
			if len(byQueue) != queues {
				t.Errorf("popped messages by queue: %v, want %d queues", byQueue, queues)
			}
		})
	}
}
