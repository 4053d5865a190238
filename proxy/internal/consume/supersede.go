package consume

import (
	"context"
	"hash/maphash"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// appendNumber adds the fields with which a request supersedes the earlier pops of its assignment.
func (r *receive) appendNumber(ext protocol.Fields) protocol.Fields {
	type source struct {
		client, group string
		assignment    assignment
	}
	p := r.consumer.service
	series := maphash.Comparable(p.seriesSeed, source{r.consumer.ID, r.push.group, r.push.assignment})
	if r.push.clientTime != 0 {
		ext = append(ext, protocol.Field{Key: protocol.FieldClientTime, Value: strconv.FormatInt(r.push.clientTime, 10)})
	}
	return append(ext,
		protocol.Field{Key: protocol.FieldSeries, Value: strconv.FormatUint(series, 10)},
		protocol.Field{Key: protocol.FieldSequence, Value: strconv.FormatUint(p.pops.Add(1), 10)},
	)
}

// clientTimeOf returns protocol.FieldClientTime for a receive, or 0 if its date header is missing or invalid. It is 0
// for a single queue too: the receives for several of those run side by side, so their order means nothing.
func clientTimeOf(ctx context.Context, queue int32) int64 {
	if queue != brokers.AnyQueue {
		return 0
	}
	date := brokers.Header(ctx, "x-mq-date-time")
	for _, layout := range []string{"20060102T150405Z", time.RFC3339} {
		if sent, err := time.Parse(layout, date); err == nil {
			return max(sent.Unix(), 0)
		}
	}
	return 0
}

// supersedePop keeps messages from a pop whose answer a stopping proxy will not see. Closing the connection is not
// enough if a follower has forwarded the pop. POLLING_INFO has no other effect.
func (r *receive) supersedePop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), brokers.PingTime)
	defer cancel()
	req := brokers.Command(protocol.CodePollingInfo, &protocol.PollingInfoHeader{
		ConsumerGroup: r.header.ConsumerGroup,
		Topic:         r.header.Topic,
		QueueID:       r.header.QueueID,
	}, nil)
	req.Ext = r.appendNumber(req.Ext)
	req.Ext = req.Ext.Set(protocol.FieldAttemptID, r.header.AttemptID)
	_, _ = r.consumer.Brokers.Invoke(ctx, r.broker, req) // after a failure, the pop's messages wait for their leases
}

// Drain waits until the pops of all cancelled receives are superseded. Call it after the last receive has returned. A
// receive does not wait for that itself, because gRPC holds a lock while it waits for its handlers.
func (p *Service) Drain() { p.superseding.Wait() }
