package pop

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// A message is exhausted when it has been delivered as often as its consumer group allows. When its last lease expires, the leader moves it to the
// dead-letter queue, even if no consumer is popping.

const (
	// exhaustedCheckInterval is how often the leader checks for exhausted messages.
	exhaustedCheckInterval = time.Second
	// deadLettersInFlightMax is how many dead letters are proposed at once. The next ones follow when these have been applied or have failed.
	deadLettersInFlightMax = 256
	// archiveWaitMax is how long one check waits for the object store. A message that cannot be read keeps its lease until a later check.
	archiveWaitMax = 2 * time.Second
)

// isExhausted reports whether a message must not be redelivered once its lease has expired. The delivery count saturates at 65535, so a consumer group
// that allows that many retries has no limit.
func isExhausted(g *state.Group, lease *state.Lease) bool { return lease.Deliveries > retryLimit(g) }

func retryLimit(g *state.Group) int { return int(max(g.RetryMaxTimes, 0)) }

// deadLetterWriter moves popped messages to the dead-letter queue of their consumer group.
type deadLetterWriter struct {
	rpc.Replicated
	writer    *ingest.Writer
	host      func() netip.AddrPort
	groupTime func() int64 // group time, ms
	isAlone   func() bool  // the broker group has no other member
	polls     *longPolls
	logger    hclog.Logger
}

// leasedMessage identifies a popped message and its lease.
type leasedMessage struct {
	state.GroupQueue
	key consumequeue.Key
	state.Lease
}

// moveExhausted moves all exhausted messages with an expired lease to the dead-letter queue, and returns the time until the next check. Failed moves are
// retried at that check.
func (dl *deadLetterWriter) moveExhausted(ctx context.Context) time.Duration {
	reading, cancel := context.WithTimeout(ctx, archiveWaitMax)
	defer cancel()
	for _, q := range queuesWithLeases(dl.State, dl.groupTime()) {
		for next, _, _ := dl.State.ConsumerOffset(q.Group, q.Topic, q.Queue); next >= 0 && ctx.Err() == nil; {
			var leases []state.Lease
			leases, next = dl.State.WornLeases(q.GroupQueue, dl.groupTime(), retryLimit(q.group), next)
			dl.moveFor(ctx, dl.payerOf(q), dl.State.Blocking(reading), q, leases)
		}
	}
	return wait.UntilTick(time.Now(), exhaustedCheckInterval)
}

func (dl *deadLetterWriter) payerOf(q leasedQueue) rpc.Payer {
	return dl.ChargedToUser(dl.polls.queueTable.consumerOf(q.GroupQueue))
}

// moveAll is moveFor for messages that retention is about to remove, which cannot wait for a quota.
func (dl *deadLetterWriter) moveAll(ctx context.Context, messages state.MessageReader, q leasedQueue, leases []state.Lease) int {
	return dl.moveFor(ctx, dl.payerOf(q).Unavoidable(), messages, q, leases)
}

// moveFor moves the given messages of q to the dead-letter queue, waits for the outcome and returns how many were moved. One failure does not hold up
// the other messages, unless the payer is over quota.
func (dl *deadLetterWriter) moveFor(ctx context.Context, payer rpc.Payer, messages state.MessageReader, q leasedQueue, leases []state.Lease) int {
	var moved atomic.Int64
	for chunk := range slices.Chunk(leases, deadLettersInFlightMax) {
		target := dl.ensureTopic(payer, q.group)
		if target == nil || ctx.Err() != nil {
			break
		}
		var inFlight sync.WaitGroup
		for _, lease := range chunk {
			inFlight.Add(1)
			done := rpc.OutcomeFunc(func(o raftlog.Outcome) {
				defer inFlight.Done()
				if o.Err == nil && o.Results[0].Code == state.OK {
					moved.Add(1)
					dl.polls.onSettled(q.GroupQueue, []candidate{{offset: lease.Message, lane: lease.Lane}})
				}
			})
			err := dl.move(payer, messages, target, leasedMessage{q.GroupQueue, q.key, lease}, done)
			if err != nil {
				inFlight.Done()
			}
			if errors.Is(err, rpc.ErrOverQuota) {
				inFlight.Wait()
				return int(moved.Load())
			}
		}
		inFlight.Wait()
	}
	return int(moved.Load())
}

// ensureTopic returns the dead-letter topic of a consumer group and creates it if necessary. It returns nil if the creation fails. Neither the limit on
// the number of topics nor a full disk prevents the creation.
func (dl *deadLetterWriter) ensureTopic(payer rpc.Payer, g *state.Group) *state.Topic {
	name := message.DLQTopic(g.Name)
	if t := dl.State.Topic(name); t != nil {
		return t
	}
	wanted := topics.DeadLetter(g.Name)
	created := make(chan struct{})
	if payer.Unavoidable().ProposeReserved(state.AppendPutTopic(nil, wanted, true), 1, rpc.OutcomeFunc(func(raftlog.Outcome) { close(created) })) != nil {
		return nil
	}
	<-created
	return dl.State.Topic(name)
}

// move settles a message and stores a copy in the dead-letter topic. Both happen in one log entry, and at most once. A message that no member can read
// any more is only settled. On a full disk the copy uses the disk reserve, because the message blocks its message group and retention.
func (dl *deadLetterWriter) move(payer rpc.Payer, messages state.MessageReader, target *state.Topic, leased leasedMessage, done raftlog.Completion) error {
	settle := func(followed bool) []byte {
		return state.AppendSettleMessages(nil, leased.GroupQueue, []state.Delivery{{Message: leased.Message, Fence: leased.Fence}}, followed)
	}
	m, err := readMessage(messages, leased.key, leased.Message)
	lost := errors.Is(err, commitlog.ErrCorrupt) && dl.isAlone() // otherwise this member leaves, and the next leader has an intact copy
	if lost {
		dl.logger.Error("dead letter lost: the message cannot be read, and no other member has a copy",
			"group", leased.Group, "topic", leased.Topic, "queueId", leased.Queue, "queueOffset", int64(leased.Message), "error", err)
	}
	if lost || errors.Is(err, consumequeue.ErrOutOfRange) || errors.Is(err, commitlog.ErrNotFound) {
		return payer.ProposeReserved(settle(false), 1, done)
	}
	if err != nil {
		return err
	}
	ingest.ToDeadLetter(m, target, dl.host(), leased.Deliveries)
	letter := ingest.NewRecord(target, *m)
	letter.Command = settle(true)
	return dl.writer.PutCopyFor(payer, letter, done)
}

// readMessage reads one message of a queue.
func readMessage(messages state.MessageReader, key consumequeue.Key, at offset.Queue) (*message.Message, error) {
	units, err := messages.Units(nil, key, at, 1)
	if err != nil {
		return nil, err
	}
	stored, n, _, err := messages.AppendWanted(nil, key, at, units, 0, nil)
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, commitlog.ErrNotFound
	}
	m, _, err := message.DecodeStored(stored)
	return &m, err
}
