package consume

import (
	"context"
	"hash/maphash"
	"strconv"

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
	return append(ext,
		protocol.Field{Key: protocol.FieldSeries, Value: strconv.FormatUint(series, 10)},
		protocol.Field{Key: protocol.FieldSequence, Value: strconv.FormatUint(p.pops.Add(1), 10)},
	)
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
