package consume

import (
	"context"
	"hash/maphash"
	"strconv"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// canEndPops reports whether supersedePop and endWait work for the receive.
func (r *receive) canEndPops() bool { return r.push != nil && !r.lite }

// nextSequence returns a number above those of all earlier pops. The first is 1.
func (r *receive) nextSequence() uint64 { return r.consumer.service.pops.Add(1) }

// appendNumber adds the fields with which a request supersedes the pops of its assignment that have a lower sequence.
// A lite pop supersedes only those of its attempt, because a late one may still have to recover a lost answer.
func (r *receive) appendNumber(ext protocol.Fields, sequence uint64) protocol.Fields {
	type source struct {
		client, group string
		assignment    assignment
		attempt       string
	}
	of := source{client: r.consumer.ID, group: r.push.group, assignment: r.push.assignment}
	if r.lite {
		of.attempt = r.header.AttemptID
	}
	series := maphash.Comparable(r.consumer.service.seriesSeed, of)
	return append(ext,
		protocol.Field{Key: protocol.FieldSeries, Value: strconv.FormatUint(series, 10)},
		protocol.Field{Key: protocol.FieldSequence, Value: strconv.FormatUint(sequence, 10)},
	)
}

// supersedePop has the leader end the numbered pop of the receive without messages. Closing the connection is not
// enough if a follower has forwarded the pop.
func (r *receive) supersedePop(ctx context.Context) { r.sendPollingInfo(ctx, r.nextSequence()) }

// endWait has the leader answer the numbered pop of the receive now, if it is waiting for messages. It does not
// supersede the pop, which may still be on its way to recover a lost answer.
func (r *receive) endWait(ctx context.Context) { r.sendPollingInfo(ctx, 0) }

// sendPollingInfo sends a numbered POLLING_INFO, and does not wait for the leader's answer.
func (r *receive) sendPollingInfo(ctx context.Context, sequence uint64) {
	req := brokers.Command(protocol.CodePollingInfo, &protocol.PollingInfoHeader{
		ConsumerGroup: r.header.ConsumerGroup,
		Topic:         r.header.Topic,
		QueueID:       r.header.QueueID,
	}, nil)
	req.Ext = r.appendNumber(req.Ext, sequence)
	req.Ext = req.Ext.Set(protocol.FieldAttemptID, r.header.AttemptID)

	r.consumer.service.superseding.Go(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), brokers.PingTime)
		defer cancel()
		_, _ = r.consumer.Brokers.Invoke(ctx, r.broker, req) // after a failure, the pop goes on until its poll ends
	})
}

// Drain waits until the pops of all cancelled receives are superseded. Call it after the last receive has returned. A
// receive does not wait for that itself, because gRPC holds a lock while it waits for its handlers.
func (p *Service) Drain() { p.superseding.Wait() }
