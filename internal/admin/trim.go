package admin

import (
	"context"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// CodeTrimTopic removes the oldest messages of the topic in its header. Its body is a JSON list with the new first
// offset of each queue, and so is that of the response. Releases before 0.8 do not support it.
const CodeTrimTopic int32 = reqcode.TrimTopic

// TrimTopic removes the messages below an offset from each queue, by queue id. Like retention, it stops at a message
// that a pop consumer has not acknowledged. It returns where the queues begin afterwards.
func TrimTopic(ctx context.Context, leader Leader, topic string, below []offset.Queue) (firsts []offset.Queue, err error) {
	err = leader.InvokeJSON(ctx, CodeTrimTopic, &protocol.TopicHeader{Topic: topic}, below, &firsts)
	return firsts, err
}
