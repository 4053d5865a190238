package lightadmin

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Reader reads the light queues of one broker group, and stores no offsets. Package client cannot, because a light
// queue has no route. It is an admin.QueueIndex.
type Reader struct{ Leader admin.Leader }

// pullMessages is the most messages that one Pull returns.
const pullMessages = 32

// Pull returns the messages from an offset on, and the offset at which to go on. It does not wait for new messages.
func (r Reader) Pull(ctx context.Context, queue string, from offset.Queue) (messages []*message.Message, next offset.Queue, err error) {
	resp, err := r.Leader.Invoke(ctx, protocol.CodePullMessage, &protocol.PullMessageHeader{
		ConsumerGroup:  message.ToolsConsumerGroup,
		Topic:          queue,
		QueueOffset:    int64(from),
		MaxMsgNums:     pullMessages,
		SysFlag:        protocol.PullSubscription,
		Subscription:   "*",
		ExpressionType: "TAG",
	}, nil)
	isEmpty := client.IsCode(err, protocol.PullNotFound) || client.IsCode(err, protocol.PullRetryImmediately) || client.IsCode(err, protocol.PullOffsetMoved)
	if err != nil && !isEmpty {
		return nil, from, err
	}
	var h protocol.PullMessageResponseHeader
	if err := h.Decode(resp.Ext); err != nil {
		return nil, from, err
	}
	for body := resp.Body; len(body) > 0; {
		m, size, err := message.DecodeStored(body)
		if err != nil {
			return nil, from, err
		}
		messages, body = append(messages, &m), body[size:]
	}
	return messages, offset.Queue(h.NextBeginOffset), nil
}

// MinOffset returns the offset of the oldest message.
func (r Reader) MinOffset(ctx context.Context, q client.Queue) (offset.Queue, error) {
	return r.offset(ctx, protocol.CodeGetMinOffset, &protocol.TopicQueueHeader{Topic: q.Topic})
}

// MaxOffset returns the offset that the next message gets.
func (r Reader) MaxOffset(ctx context.Context, q client.Queue) (offset.Queue, error) {
	return r.offset(ctx, protocol.CodeGetMaxOffset, &protocol.MaxOffsetHeader{Topic: q.Topic, Committed: true})
}

// OffsetAt returns the offset of the first message that was stored at or after t.
func (r Reader) OffsetAt(ctx context.Context, q client.Queue, t time.Time) (offset.Queue, error) {
	return r.offset(ctx, protocol.CodeSearchOffsetByTimestamp, &protocol.SearchOffsetHeader{Topic: q.Topic, Timestamp: t.UnixMilli()})
}

func (r Reader) offset(ctx context.Context, code int32, header protocol.Header) (offset.Queue, error) {
	resp, err := r.Leader.Invoke(ctx, code, header, nil)
	if err != nil {
		return 0, err
	}
	text, _ := resp.Ext.Get("offset")
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("broker group %s answered request %d with the offset %q", r.Leader.Name, code, text)
	}
	return offset.Queue(n), nil
}
