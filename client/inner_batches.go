package client

import (
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// RocketMQ stores a batch for a BatchCQ topic as one message that takes a queue offset for each of its parts, and
// leaves it to the client to take that apart. Source: PullAPIWrapper#processPullResult.

const innerBatchFlags = message.FlagInnerBatch | message.FlagNeedUnwrap

func isInnerBatch(m *message.Message) bool { return m.SysFlag&innerBatchFlags == innerBatchFlags }

// unwrapBatches replaces such batches in the answer to a pull, which ends at next, by their parts. It returns at most
// limit messages from the offset from on, and the offset at which the next pull begins.
func unwrapBatches(pulled []*message.Message, from, next offset.Queue, limit int) ([]*message.Message, offset.Queue) {
	var all []*message.Message
	for i, m := range pulled {
		end := next
		if i+1 < len(pulled) {
			end = pulled[i+1].QueueOffset
		}
		for _, part := range partsOf(m, end) {
			if len(all) == limit {
				return all, part.QueueOffset
			}
			if part.QueueOffset >= from {
				all = append(all, part)
			}
		}
	}
	return all, next
}

// partsOf returns m alone unless it is a batch whose parts fit below the offset end. Any producer can set the flags.
func partsOf(m *message.Message, end offset.Queue) []*message.Message {
	var parts []message.BatchPart
	if isInnerBatch(m) {
		parts, _ = message.DecodeBatch(m.Body, int(end-m.QueueOffset))
	}
	if len(parts) == 0 {
		return []*message.Message{m}
	}

	all := make([]*message.Message, len(parts))
	for i, p := range parts {
		one := *m
		one.Flag = p.Flag
		one.Properties = p.Properties
		one.Body = p.Body
		one.SysFlag &^= innerBatchFlags
		one.QueueOffset += offset.Queue(i)
		all[i] = &one
	}
	return all
}
