//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
)

// Clients that consume in order hold locks on queues (checker K19): no two of them ever believe that they hold the same
// one. Like Java's they renew a lock, and believe in it for a while after the last success, whatever became of their
// connections since.

const (
	lockers      = 3
	lockedQueues = 2                // fewer than clients
	lockBelief   = 30 * time.Second // ProcessQueue.REBALANCE_LOCK_MAX_LIVE_TIME
)

// holdQueues wants one queue after the other, and gives each back after a while. Now and then its connections break.
func (l *Load) holdQueues(ctx context.Context, number int) {
	o := client.Options{Timeout: l.opts.Timeout, RoutePoll: l.opts.RoutePoll, ClientID: fmt.Sprint("locker-", number)}
	cl := l.group.NewClient(o)
	defer func() { cl.Close() }()
	connectAgain := func() {
		cl.Close()
		cl = l.group.NewClient(o)
	}
	mine := history.Holding{} // To is 0 while it has none
	defer func() { l.held(mine) }()
	for l.pauseUpTo(ctx, 100*time.Millisecond) {
		if !l.opts.Released && rand.IntN(20) == 0 {
			connectAgain()
		}
		if mine.To > 0 && (rand.IntN(20) == 0 || mine.To < l.Since()) {
			l.held(mine)
			if _, err := l.lock(ctx, cl, protocol.CodeUnlockBatchMQ, mine.Queue); err != nil {
				o.ClientID += "+" // the queue may be taken from the old one at any time
				connectAgain()
			}
			mine = history.Holding{Queue: rand.Int32N(lockedQueues)}
		}
		held, err := l.lock(ctx, cl, protocol.CodeLockBatchMQ, mine.Queue)
		switch {
		case err != nil:
		case !held:
			l.held(mine)
			mine = history.Holding{Queue: rand.Int32N(lockedQueues)}
		default:
			if mine.To == 0 {
				mine.Client, mine.From = o.ClientID, l.Since()
			}
			mine.To = l.Since() + lockBelief
			l.locked.Store(true)
		}
	}
}

// held records what a client has believed in until now.
func (l *Load) held(one history.Holding) {
	if to := min(one.To, l.Since()); to > 0 {
		one.To = 0
		l.History.Hold(&one, to)
	}
}

func (l *Load) lock(ctx context.Context, cl *client.Client, code, queue int32) (held bool, err error) {
	route, err := cl.Route(ctx, Topic)
	if err != nil {
		return false, err
	}
	addr, ok := route.Leader(GroupName)
	if !ok {
		return false, errors.New("no leader")
	}
	body := protocol.LockBatchRequest{ClientID: cl.ID(), ConsumerGroup: "lockers",
		MQSet: []protocol.MessageQueue{{BrokerName: GroupName, Topic: Topic, QueueID: queue}}}
	resp, err := cl.Invoke(context.WithoutCancel(ctx), addr, code, nil, body.Encode())
	if err != nil || code != protocol.CodeLockBatchMQ {
		return false, err
	}
	var got protocol.LockBatchResponse
	err = got.Decode(resp.Body)
	return len(got.LockOKMQSet) > 0, err
}
