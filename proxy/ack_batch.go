package proxy

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ack is a message to acknowledge, and where its result goes.
type ack struct {
	lease lease
	entry *pb.AckMessageResultEntry
}

type acks []ack

// acknowledgeAll sends the acknowledgements to all broker groups concurrently.
func (k *leaseKeeper) acknowledgeAll(ctx context.Context, byBroker map[string]acks) {
	var all sync.WaitGroup
	for name, held := range byBroker {
		if len(byBroker) == 1 {
			k.acknowledgeAt(ctx, name, held)
			return
		}
		all.Go(func() { k.acknowledgeAt(ctx, name, held) })
	}
	all.Wait()
}

// acknowledgeAt sends the acknowledgements for one broker group: as a batch if it accepts that, else one by one.
func (k *leaseKeeper) acknowledgeAt(ctx context.Context, broker string, held acks) {
	hasLite := slices.ContainsFunc(held, func(a ack) bool { return a.lease.liteTopic != "" }) // a batch cannot name lite topics
	if len(held) > 1 && !hasLite && k.acknowledgeBatch(ctx, broker, held) {
		return
	}
	for _, a := range held {
		a.entry.Status = convert.StatusOf(k.acknowledge(ctx, a.lease, false))
	}
}

// acknowledgeBatch is one request for all. It reports false if the broker refuses it, which it does for a single wrong
// entry.
func (k *leaseKeeper) acknowledgeBatch(ctx context.Context, broker string, held acks) bool {
	body := protocol.BatchAckRequest{BrokerName: broker}
	for _, a := range held {
		r := a.lease.receipt
		body.Acks = append(body.Acks, protocol.BatchAck{
			Bits: []byte{1}, ConsumerGroup: a.lease.group, Topic: a.lease.topic, QueueID: r.QueueID, StartOffset: r.QueueOffset,
			PopTime: r.PopTime, InvisibleTime: r.InvisibleTime, Mark: r.Mark, ReviveQueue: r.ReviveQueue,
		})
	}
	resp, err := k.session.brokers.invokeIdempotent(ctx, broker, command(protocol.CodeBatchAckMessage, noHeader{}, body.Encode()))
	if effectOf(err) == refused {
		return false
	}
	var h protocol.BatchAckResponseHeader
	if err == nil {
		err = h.Decode(resp.Ext)
	}
	lost := placesIn(h.Lost)
	for _, a := range held {
		r := a.lease.receipt
		switch {
		case err != nil:
			a.entry.Status = convert.StatusOf(err)
		case lost[place{r.Mark, r.QueueID, r.QueueOffset}]:
			a.entry.Status = convert.StatusOf(convert.Refuse(pb.Code_INVALID_RECEIPT_HANDLE, "the lease has ended, and somebody else has taken the message since"))
		default:
			a.entry.Status = convert.StatusOf(nil)
			k.renewals.settle(a.lease)
		}
	}
	return true
}

// place locates a message in a topic or its retry topic.
type place struct {
	mark   string
	queue  int32
	offset int64
}

// placesIn reads a list of messages as brokers write it: "0 1 100,101;1 0 7".
func placesIn(list string) map[place]bool {
	all := map[place]bool{}
	for entry := range strings.SplitSeq(list, ";") {
		parts := strings.Split(entry, " ")
		if len(parts) != 3 {
			continue
		}
		queue, _ := strconv.ParseInt(parts[1], 10, 32)
		for text := range strings.SplitSeq(parts[2], ",") {
			if offset, err := strconv.ParseInt(text, 10, 64); err == nil {
				all[place{parts[0], int32(queue), offset}] = true
			}
		}
	}
	return all
}
