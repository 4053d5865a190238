package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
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

// acknowledgeAt sends the acknowledgements for one broker group, in a batch with those of concurrent calls. If the
// broker refuses a batch, which it does for a single wrong entry, they are sent one by one.
func (k *leaseKeeper) acknowledgeAt(ctx context.Context, broker string, held acks) {
	hasLite := slices.ContainsFunc(held, func(a ack) bool { return a.lease.liteTopic != "" }) // a batch cannot name lite topics
	if !hasLite && k.acknowledgeInBatch(ctx, broker, held) {
		return
	}
	for _, a := range held {
		a.entry.Status = convert.StatusOf(k.acknowledge(ctx, a.lease, false))
	}
}

// acknowledgeInBatch reports whether it has set the status of the entries.
func (k *leaseKeeper) acknowledgeInBatch(ctx context.Context, broker string, held acks) bool {
	target := ackTarget{broker, held[0].lease.group, held[0].lease.topic, k.consumer.Brokers.Credentials(ctx).Key()}
	lost, isSender, err := k.acks.submit(ctx, target, held, func(leases []lease) (map[place]bool, error) {
		return k.sendAcks(ctx, broker, leases)
	})
	// A batch may fail for a cause outside this call: another call's entry, or the deadline of the call that sent it.
	mayWorkAlone := err != nil && (!isSender || errors.Is(err, errBatchRefused))
	if mayWorkAlone && ctx.Err() == nil {
		return false
	}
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

var errBatchRefused = errors.New("the batch of acknowledgements was refused")

// sendAcks acknowledges leases in one request, and returns the messages that other consumers have taken since.
func (k *leaseKeeper) sendAcks(ctx context.Context, broker string, leases []lease) (lost map[place]bool, err error) {
	if len(leases) == 1 {
		return nil, k.sendAck(ctx, leases[0], false)
	}
	body := protocol.BatchAckRequest{BrokerName: broker, Acks: bitSetsOf(leases)}
	resp, err := k.consumer.Brokers.InvokeIdempotent(ctx, broker, brokers.Command(protocol.CodeBatchAckMessage, brokers.NoHeader{}, body.Encode()))
	if brokers.EffectOf(err) == brokers.Refused {
		return nil, fmt.Errorf("%w: %w", errBatchRefused, err)
	}
	var h protocol.BatchAckResponseHeader
	if err == nil {
		err = h.Decode(resp.Ext)
	}
	return placesIn(h.Lost), err
}

// bitSetBits is the most offsets that a bit set spans. The offsets come from the client, and may be far apart.
const bitSetBits = 1024

// bitSetsOf returns one entry for the messages that one pop has taken from a queue. It sorts leases.
func bitSetsOf(leases []lease) (sets []protocol.BatchAck) {
	slices.SortFunc(leases, func(a, b lease) int {
		x, y := &a.receipt, &b.receipt
		return cmp.Or(cmp.Compare(x.PopTime, y.PopTime), cmp.Compare(x.QueueID, y.QueueID), cmp.Compare(x.QueueOffset, y.QueueOffset))
	})
	for i := range leases {
		l, r := &leases[i], &leases[i].receipt
		if len(sets) == 0 || !fitsBitSet(&sets[len(sets)-1], r) {
			sets = append(sets, protocol.BatchAck{
				ConsumerGroup: l.group,
				Topic:         l.topic,
				QueueID:       r.QueueID,
				StartOffset:   r.QueueOffset,
				PopTime:       r.PopTime,
				InvisibleTime: r.InvisibleTime,
				Mark:          r.Mark,
				ReviveQueue:   r.ReviveQueue,
			})
		}
		sets[len(sets)-1].Set(r.QueueOffset)
	}
	return sets
}

// fitsBitSet reports whether set can take the message of r, whose offset is not below those in set.
func fitsBitSet(set *protocol.BatchAck, r *protocol.Receipt) bool {
	samePop := set.PopTime == r.PopTime && set.Mark == r.Mark && set.QueueID == r.QueueID
	return samePop && uint64(r.QueueOffset-set.StartOffset) < bitSetBits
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
