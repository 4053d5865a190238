package consume

import (
	"context"
	"strconv"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// leaseKeeper acknowledges, changes, renews and releases the leases (invisibility timeouts) of the messages that a
// session's client has received.
type leaseKeeper struct {
	consumer *consumer
	renewals renewals
	acks     ackQueues
	reported time.Time // when a stall was last reported; only the goroutine that renews uses it
}

// lease is a delivery of a message to a client.
type lease struct {
	group, topic string
	liteTopic    string // "" unless a lite consumer has the message
	receipt      protocol.Receipt
}

// liteHandleMark separates the receipt from the lite topic in a handle. Not every client repeats the lite topic in all
// its requests.
const liteHandleMark = " lite="

// lastAttemptMark ends the handle of an ordered push consumer's last attempt at a message. If that fails, the message
// group goes on at once, through whichever proxy the client says so.
const lastAttemptMark = " last"

// deliveryMark precedes the number of the delivery in the handles of a push consumer for Node, so that every proxy can
// tell its retry delay.
const deliveryMark = " delivery="

// handle returns the text that the client quotes, with marks after the receipt.
func (l lease) handle(marks string) string {
	if l.liteTopic == "" {
		return l.receipt.String() + marks
	}
	return l.receipt.String() + marks + liteHandleMark + l.liteTopic
}

// deliveryOf returns the number after the deliveryMark of a handle, or 0 if it has none.
func deliveryOf(handle string) int {
	_, rest, _ := strings.Cut(handle, deliveryMark)
	number, _, _ := strings.Cut(rest, " ")
	delivery, _ := strconv.Atoi(number)
	return delivery
}

// leaseOf parses a receipt handle. named is the lite topic in the request, if any. Every error has the code
// INVALID_RECEIPT_HANDLE, because clients repeat the request after any other code.
func leaseOf(group, topic *pb.Resource, handle, named string) (lease, error) {
	handle, liteTopic, _ := strings.Cut(handle, liteHandleMark)
	if named != "" && named != liteTopic {
		return lease{}, convert.Refuse(pb.Code_INVALID_RECEIPT_HANDLE, "the receipt handle does not belong to a message of lite topic %q", convert.Clip(named))
	}
	receipt, err := protocol.ParseReceipt(handle)
	if err != nil {
		return lease{}, convert.Refuse(pb.Code_INVALID_RECEIPT_HANDLE, "%v", err)
	}
	return lease{group.GetName(), topic.GetName(), liteTopic, receipt}, nil
}

// leaseChange describes a change of the invisibility timeout.
type leaseChange struct {
	lasts   time.Duration // from now on; 0: others may have the message at once
	keeps   bool          // the receipt stays valid
	suspend bool          // the delivery does not count
	died    bool          // its holder has died, so the broker may count it all the same
	stalled int           // unless 0, its holder has this many messages and has finished none for protocol.StallTime
}

// changeLease changes the invisibility timeout of one message, and returns the receipt that is valid afterwards.
func (k *leaseKeeper) changeLease(ctx context.Context, l lease, c leaseChange) (protocol.Receipt, error) {
	h := protocol.ChangeInvisibleTimeHeader{
		ConsumerGroup: l.group,
		Topic:         l.topic,
		QueueID:       l.receipt.QueueID,
		Receipt:       l.receipt.String(),
		Offset:        l.receipt.QueueOffset,
		InvisibleTime: c.lasts.Milliseconds(),
		Renew:         c.keeps,
		Suspend:       c.suspend,
		LiteTopic:     l.liteTopic,
	}
	if !c.keeps {
		h.NextPopTime = k.nextPopTime(l)
	}
	req := brokers.Command(protocol.CodeChangeMessageInvisibleTime, &h, nil)
	if c.died {
		req.Ext = append(req.Ext, protocol.Field{Key: protocol.FieldHolderDied, Value: "true"})
	}
	if c.stalled > 0 {
		req.Ext = append(req.Ext, protocol.Field{Key: protocol.FieldHolderStalled, Value: strconv.Itoa(c.stalled)})
	}

	resp, err := k.consumer.Brokers.InvokeIdempotent(ctx, l.receipt.BrokerName, req)
	if err != nil {
		return l.receipt, leaseError(err)
	}
	var changed protocol.ChangeInvisibleTimeResponseHeader
	if err := changed.Decode(resp.Ext); err != nil {
		return l.receipt, err
	}

	if c.keeps {
		return l.receipt, nil
	}
	r := l.receipt
	r.StartOffset = r.QueueOffset
	r.PopTime = changed.PopTime
	r.InvisibleTime = changed.InvisibleTime
	r.ReviveQueue = changed.ReviveQueue
	return r, nil
}

// nextPopTime names the receipt that follows l. It depends only on the client and on l, so a broker recognizes a change
// that is repeated after its answer was lost, by this proxy or by the client through another one. Another consumer's
// receipt has the time at which it took the message, which is past the lease, or else the old time plus one; the hash
// makes a match unlikely also after very short leases and when a clock is set back.
func (k *leaseKeeper) nextPopTime(l lease) int64 {
	const spread = 1000 // ms
	return l.receipt.PopTime + 2 + int64(xxhash.Sum64String(k.consumer.ID+l.receipt.String())%spread)
}

// leaseError gives the code INVALID_RECEIPT_HANDLE to the refusal of a lease that has ended or whose queue is gone.
// Clients would repeat the request after any other code.
func leaseError(err error) error {
	if client.IsCode(err, protocol.NoMessage, protocol.MessageIllegal) {
		return convert.Refuse(pb.Code_INVALID_RECEIPT_HANDLE, "%v", err)
	}
	return err
}

// leasesAtOnce is how many leases are changed side by side. Brokers store many such changes in one log entry.
const leasesAtOnce = 64

// giveBack makes messages visible at once without counting the delivery. Receipts stay valid until another consumer
// receives the message.
func (k *leaseKeeper) giveBack(leases []lease) {
	k.endLeases(leases, leaseChange{keeps: true, suspend: true})
}

// failDelivery is giveBack for a delivery that counts, so that a message that always fails becomes a dead letter.
func (k *leaseKeeper) failDelivery(leases []lease) { k.endLeases(leases, leaseChange{keeps: true}) }

// endLeases stops renewing leases, and changes them. A lease that cannot be changed in time runs out by itself.
func (k *leaseKeeper) endLeases(leases []lease, c leaseChange) {
	if len(leases) == 0 {
		return
	}
	k.renewals.release(leases...)
	ctx, cancel := context.WithTimeout(context.Background(), brokers.RequestTimeout)
	defer cancel()
	k.changeAll(ctx, leases, c, func(l lease, err error) {
		if err != nil {
			k.consumer.Cluster.Logger.Debug("message not released; it is redelivered after its invisibility timeout", "receipt", l.receipt, "error", err)
		}
	})
}

// changeAll changes leases concurrently, and calls done with the result of each.
func (k *leaseKeeper) changeAll(ctx context.Context, leases []lease, c leaseChange, done func(lease, error)) {
	var all errgroup.Group
	all.SetLimit(leasesAtOnce)
	for _, l := range leases {
		all.Go(func() error {
			_, err := k.changeLease(ctx, l, c)
			done(l, err)
			return nil
		})
	}
	_ = all.Wait()
}
