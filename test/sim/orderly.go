package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
)

// Clients that consume in order hold locks on queues (checker K19): no two of them ever believe that they hold the same
// one. Like Java's they renew a lock, and believe in it for a while after the last success, whatever became of their
// connections since.
//
// They share the queues out by the list of the group's consumers (checker K24). Who is told a list without itself gives
// up all its queues.

const (
	orderlyGroup   = "orderly"
	orderlyClients = 6
	lockBelief     = 30 * time.Second // ProcessQueue.REBALANCE_LOCK_MAX_LIVE_TIME
)

// orderlyLoad runs the consumers that lock queues.
type orderlyLoad struct{ *load }

func (l orderlyLoad) start() {
	for i := range orderlyClients {
		l.run(fmt.Sprint("orderly-", i, ".", l.number), l.orderly)
	}
}

// orderly wants one queue after the other, and gives each back after a while.
func (l orderlyLoad) orderly(cl *client.Client, r *rand.Rand) {
	h := l.c.History
	var mine *history.Holding
	l.beat(cl)
	for l.pause(r, 500*time.Millisecond) {
		if r.IntN(20) == 0 {
			l.beat(cl)
		}
		list := &history.List{Span: h.Begin(), Client: cl.ID(), Group: orderlyGroup}
		m := l.c.members[r.IntN(l.c.opts.members)]
		if ids, err := consumersOf(cl, m, orderlyGroup); err == nil {
			list.Node, list.Members = m.name, ids
			h.List(list)
		}
		if mine != nil && r.IntN(20) == 0 {
			h.Hold(mine, h.Since())
			l.lock(cl, protocol.CodeUnlockBatchMQ, mine.Queue)
			mine = nil
			continue
		}
		queue := r.Int32N(queues)
		if mine != nil {
			queue = mine.Queue
		}
		switch held, err := l.lock(cl, protocol.CodeLockBatchMQ, queue); {
		case err != nil:
		case !held && mine != nil:
			h.Hold(mine, h.Since())
			mine = nil
		case held && mine == nil:
			mine = &history.Holding{Client: cl.ID(), Queue: queue, From: h.Since()}
			fallthrough
		case held:
			h.Hold(mine, h.Since()+lockBelief)
		}
		if mine != nil && mine.To <= h.Since() {
			mine = nil
		}
	}
	if mine != nil {
		h.Hold(mine, min(mine.To, h.Since()))
	}
}

// beat tells every member that the client is one of the group.
func (l orderlyLoad) beat(cl *client.Client) {
	heartbeat := protocol.HeartbeatData{ClientID: cl.ID(), ConsumerDataSet: []protocol.ConsumerData{{
		GroupName: orderlyGroup, ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_FIRST_OFFSET",
		SubscriptionDataSet: []protocol.SubscriptionData{{Topic: topic, SubString: "*", ExpressionType: "TAG", SubVersion: 1}},
	}}}
	for _, m := range l.c.members[:l.c.opts.members] {
		cl.Invoke(context.Background(), m.Addr(), protocol.CodeHeartBeat, nil, heartbeat.Encode()) // the next one may arrive
	}
}

func (l orderlyLoad) lock(cl *client.Client, code int32, queue int32) (held bool, err error) {
	route, err := cl.Route(l.ctx, topic)
	if err != nil {
		return false, err
	}
	addr, ok := route.Replica(brokerName, 0)
	if !ok {
		return false, errors.New("no leader")
	}
	body := protocol.LockBatchRequest{ClientID: cl.ID(), ConsumerGroup: orderlyGroup,
		MQSet: []protocol.MessageQueue{{BrokerName: brokerName, Topic: topic, QueueID: queue}}}
	resp, err := cl.Invoke(context.Background(), addr, code, nil, body.Encode())
	var refused *client.ResponseError
	if errors.As(err, &refused) && strings.Contains(refused.Remark, "full") {
		l.c.fail("K19 locks", "a full disk refuses a lock: %v", err)
	}
	if err != nil || code != protocol.CodeLockBatchMQ {
		return false, err
	}
	var got protocol.LockBatchResponse
	err = got.Decode(resp.Body)
	return len(got.LockOKMQSet) > 0, err
}
