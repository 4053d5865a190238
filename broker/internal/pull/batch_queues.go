package pull

import (
	"strconv"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// limitBatchByBytes lifts the client's count from a pull of a BatchCQ topic. RocketMQ returns the batches of such a
// topic whole, so its clients expect more messages than they ask for. Tools that look at one message keep their count,
// and so does raftmq's own client, which promises that to its callers.
func (q *pull) limitBatchByBytes(r *rpc.Request) {
	if q.topic.Attributes[topicattr.AttributeQueueType] != topicattr.QueueTypeBatch || q.max == 1 || r.IsFromOwnClient() {
		return
	}
	q.max = pullMessages
	text, _ := r.Ext.Get("maxMsgBytes")
	if limit, err := strconv.Atoi(text); err == nil && limit > 0 {
		q.bytesMax = min(limit, BytesMax)
	}
}
