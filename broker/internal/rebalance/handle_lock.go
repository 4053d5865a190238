package rebalance

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Queue locks of orderly consumers: 41 LOCK_BATCH_MQ, 42 UNLOCK_BATCH_MQ.
//
// Source: RebalanceLockManager. Differences: locks are part of the replicated state, with leases on group time, so they outlive the leader. A queue that
// does not exist cannot be locked. A client's locks are released when it unregisters. They are also released, as soon as the client can no longer rely on
// them, when the connection that requested them has closed or the client is connected to no member.

const (
	LockLease = 60 * time.Second // REBALANCE_LOCK_MAX_LIVE_TIME
	// LockGrace is how long a client may go on consuming after a lock was granted: up to 1 s to receive the response, 30 s from then
	// (ProcessQueue#isLockExpired), and time to finish the current message. A closed connection does not prove that it has stopped: Java and C++ clients
	// close theirs when any request times out, and keep consuming.
	LockGrace = 35 * time.Second
	// locksPerRequest bounds one request.
	locksPerRequest = 4096
)

// Locks serves queue locks on the leader.
type Locks struct {
	rpc.Replicated
	groupTime  func() int64 // returns the group time in milliseconds
	brokerName string
	hasLease   func() bool
	clients    *clients.Registry

	mu             sync.Mutex
	holders        map[uint64]map[lockHolder]bool // the clients that requested locks, by connection id
	asking         map[lockHolder]int             // requests that are not answered yet
	recheckPending map[lockHolder]bool            // a timer will call releaseIfGone
}

// locksOf returns the Locks in d. The member creates it, because it must also report closed connections to it.
func locksOf(d *Deps) *Locks { return d.Locks }

// Rules implements rpc.Handler.
func (h *Locks) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeLockBatchMQ, Class: protocol.Consume, Needs: lockPermissions, Follower: rpc.FollowerForwards, Handle: h.lock,
			Note: "Locks are replicated. A lock is released when the client unregisters, or 35 s after its last renewal if the connection has closed"},
		{Code: protocol.CodeUnlockBatchMQ, Class: protocol.Consume, Needs: lockPermissions, Follower: rpc.FollowerForwards, Handle: h.unlock},
	}
}

// lockHolder is one client in one group.
type lockHolder struct{ group, client string }

// NewLocks returns the lock handler of the broker group brokerName. groupTime returns the group time in milliseconds. Locks of departed clients are
// released only while hasLease reports true.
func NewLocks(replicated rpc.Replicated, groupTime func() int64, brokerName string, hasLease func() bool, c *clients.Registry) *Locks {
	return &Locks{Replicated: replicated, groupTime: groupTime, brokerName: brokerName, hasLease: hasLease, clients: c,
		holders: map[uint64]map[lockHolder]bool{}, asking: map[lockHolder]int{}, recheckPending: map[lockHolder]bool{}}
}

func (h *Locks) lock(r *rpc.Request) error {
	q, asked, err := h.decode(r)
	if err != nil {
		return err
	}
	if len(asked) == 0 {
		return r.SucceedWith(protocol.LockBatchResponse{})
	}
	who := lockHolder{q.ConsumerGroup, q.ClientID}
	h.beginRequest(r, who)
	if !r.Forwarded && r.Conn.Closed() { // while the request waited for a leader
		h.endRequest(who)
		h.ConnectionClosed(r.Conn.ID())
		r.Discard()
		return nil
	}
	subs := state.AppendLockQueues(nil, q.ConsumerGroup, q.ClientID, LockLease, asked)
	err = h.ChargedTo(r).ProposeReserved(subs, 1, &lockAnswer{locks: h, r: r, who: who, queues: q.MQSet})
	if err != nil {
		h.endRequest(who)
	}
	return err
}

func (h *Locks) unlock(r *rpc.Request) error {
	q, asked, err := h.decode(r)
	namesNoHolder := errors.Is(err, rpc.ErrBadParameter) && (q.ConsumerGroup == "" || q.ClientID == "")
	if err != nil && !namesNoHolder {
		return err
	}
	if len(asked) == 0 {
		r.Succeed(nil, nil)
		return nil
	}
	return h.ChargedTo(r).ProposeReserved(state.AppendUnlockQueues(nil, q.ConsumerGroup, q.ClientID, asked), 1, &rpc.Responder{Request: r, Gate: h.Gate})
}

// decode parses and validates the request body. Queues of other broker groups and invalid topics are left out of both q.MQSet and asked.
func (h *Locks) decode(r *rpc.Request) (q protocol.LockBatchRequest, asked []state.LockedQueue, err error) {
	if err := q.Decode(r.Body); err != nil {
		return q, nil, rpc.Refuse(rpc.ErrSystem, "request does not decode: %s", err)
	}
	if err := message.ValidateGroup(q.ConsumerGroup); err != nil {
		return q, nil, rpc.Refuse(rpc.ErrBadParameter, "%s", err)
	}
	if q.ClientID == "" || len(q.ClientID) > clients.IDMax {
		return q, nil, rpc.Refuse(rpc.ErrBadParameter, "clientId has %d bytes, 1 to %d are possible", len(q.ClientID), clients.IDMax)
	}
	if len(q.MQSet) > locksPerRequest {
		return q, nil, rpc.Refuse(rpc.ErrBadParameter, "%d queues in one request, at most %d", len(q.MQSet), locksPerRequest)
	}
	if err := h.clients.MayActAs(r, q.ConsumerGroup, q.ClientID); err != nil {
		return q, nil, err
	}
	q.MQSet = slices.DeleteFunc(q.MQSet, func(mq protocol.MessageQueue) bool {
		if mq.BrokerName == topicattr.StaticBrokerName {
			t := h.State.Topic(mq.Topic)
			return t == nil || !t.Described().Mapping.Hosts(mq.QueueID)
		}
		return protocol.GroupOf(mq.BrokerName) != h.brokerName || message.ValidateTopic(mq.Topic) != nil
	})
	for _, mq := range q.MQSet {
		asked = append(asked, state.LockedQueue{Topic: mq.Topic, Queue: mq.QueueID})
	}
	return q, asked, nil
}

// lockAnswer is the completion of a lock.
type lockAnswer struct {
	locks  *Locks
	r      *rpc.Request
	who    lockHolder
	queues []protocol.MessageQueue
}

func (a *lockAnswer) Done(o raftlog.Outcome) {
	defer a.r.Recover()
	a.locks.endRequest(a.who)
	if o.Err != nil {
		a.locks.Gate.RetryOrFail(a.r, o.Err)
		return
	}
	if err := rpc.ResultError(o.Results[0]); err != nil {
		a.r.Fail(err)
		return
	}
	var given []protocol.MessageQueue
	for i, ok := range o.Results[0].Detail.([]bool) {
		if ok {
			given = append(given, a.queues[i]) // with the broker name that the client used, which may be a follower alias
		}
	}
	a.r.Succeed(nil, protocol.LockBatchResponse{LockOKMQSet: given}.Encode())
}

// beginRequest records a pending lock request and the connection that it came on.
func (h *Locks) beginRequest(r *rpc.Request, who lockHolder) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asking[who]++
	if r.Forwarded {
		return // the client's connection is to another member
	}
	of := h.holders[r.Conn.ID()]
	if of == nil {
		of = map[lockHolder]bool{}
		h.holders[r.Conn.ID()] = of
	}
	of[who] = true
}

// endRequest records that a request counted by beginRequest is no longer pending.
func (h *Locks) endRequest(who lockHolder) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.asking[who]--; h.asking[who] == 0 {
		delete(h.asking, who)
	}
}

// unregistered releases the locks of a client that has unregistered from its consumer group.
func (h *Locks) unregistered(r *rpc.Request, q *protocol.UnregisterClientHeader) {
	if !h.hasLease() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	who := lockHolder{q.ConsumerGroup, q.ClientID}
	delete(h.holders[r.Conn.ID()], who)
	if h.State.LockLease(who.group, who.client) > 0 {
		h.releaseLocked(who)
	}
}

// ConnectionClosed forgets a connection. The locks that were requested on it are released once their clients can no longer rely on them.
func (h *Locks) ConnectionClosed(conn uint64) {
	h.mu.Lock()
	lost := h.holders[conn]
	delete(h.holders, conn)
	h.mu.Unlock()
	for who := range lost {
		h.releaseIfGone(who)
	}
}

// ConsumerLeft releases the locks of a consumer that is no longer connected to any member, as soon as it cannot rely on them any more.
func (h *Locks) ConsumerLeft(group, clientID string) { h.releaseIfGone(lockHolder{group, clientID}) }

// releaseIfGone releases the locks of a client whose connection has closed, unless it has also requested locks on another connection. If the last renewal
// is less than LockGrace ago, it checks again later. A member that is not the leader does nothing and lets the lease expire.
func (h *Locks) releaseIfGone(who lockHolder) {
	h.mu.Lock()
	defer h.mu.Unlock()
	lease := h.State.LockLease(who.group, who.client)
	if lease == 0 || !h.hasLease() || h.hasLocked(who) {
		return
	}
	graceLeft := time.Duration(lease-h.groupTime())*time.Millisecond - LockLease + LockGrace
	if h.asking[who] > 0 {
		graceLeft = LockGrace
	}
	if graceLeft > 0 {
		h.recheckLaterLocked(who, graceLeft)
		return
	}
	h.releaseLocked(who)
}

// recheckLaterLocked calls releaseIfGone again after d. One timer for each client is enough, because releaseIfGone sees any renewal since.
func (h *Locks) recheckLaterLocked(who lockHolder, d time.Duration) {
	if h.recheckPending[who] {
		return
	}
	h.recheckPending[who] = true
	time.AfterFunc(d, func() {
		h.mu.Lock()
		delete(h.recheckPending, who)
		h.mu.Unlock()
		h.releaseIfGone(who)
	})
}

// releaseLocked proposes to release all locks of a client. h.mu must be held, so that a lock request that arrives meanwhile is proposed after the release.
func (h *Locks) releaseLocked(who lockHolder) {
	subs := state.AppendUnlockQueues(nil, who.group, who.client, nil)
	_ = h.Proposer.ProposeReserved(subs, 1, make(rpc.OutcomeChan, 1)) // if this fails, the lease expires by itself
}

func (h *Locks) hasLocked(who lockHolder) bool {
	for _, of := range h.holders {
		if of[who] {
			return true
		}
	}
	return false
}

// lockPermissions requires Sub on the consumer group and on the topics of all queues in the request.
func lockPermissions(r *rpc.Request, need rpc.Require) {
	var body protocol.LockBatchRequest
	if body.Decode(r.Body) != nil {
		return
	}
	need(rpc.GroupResource(body.ConsumerGroup), access.Sub)
	for _, q := range body.MQSet {
		need(rpc.TopicResource(q.Topic), access.Sub)
	}
}
