package pull

import (
	"strconv"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// limitBatchByBytes lifts the client's count from a pull of a BatchCQ topic. RocketMQ returns the batches of such a
// topic whole, so its clients expect more messages than they ask for. Tools that look at one message keep their count,
// and so does raftmq's own client, which promises that to its callers.
func (q *pull) limitBatchByBytes(r *rpc.Request) {
	isOwnClient := r.Language == protocol.Go && r.Version == protocol.Version
	if q.topic.Attributes[topicattr.AttributeQueueType] != topicattr.QueueTypeBatch || q.max == 1 || isOwnClient {
		return
	}
	q.max = pullMessages
	text, _ := r.Ext.Get("maxMsgBytes")
	if limit, err := strconv.Atoi(text); err == nil && limit > 0 {
		q.bytesMax = min(limit, BytesMax)
	}
}
