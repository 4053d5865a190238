package pop

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// longPolls holds the parked pop and notification requests, and serves them when a message may have become available.
type longPolls struct {
	state      *state.State
	gate       *rpc.Gate
	settings   *settings.Settings
	auth       *auth.Authorizer
	quotas     *quota.Limiter
	groupTime  func() int64 // group time, ms
	queueTable *queueTable
	validate   func(*request) error
	tryPop     func(*request) (handled bool, err error)

	waiting atomic.Int64 // number of requests in all wait queues
	wakeup  wait.Bell    // signals that woken is not empty

	fetching sync.WaitGroup // see startFetch

	mu         sync.Mutex
	term       context.Context // ends with the term as leader; nil before the first
	isLeader   bool
	waitQueues map[groupTopic]*waitQueue
	byTopic    map[string][]*waitQueue // by the name of each topic that they read, including the retry topic
	woken      []*waitQueue
}

// waitQueue holds the parked requests of one consumer group for one topic. Requests with the same waitKey are served in
// arrival order, so one message wakes only one of them.
type waitQueue struct {
	groupTopic
	version   atomic.Uint64 // incremented by every event that may have made a message available
	nextQueue atomic.Uint32 // round-robin counter that selects the queue at which the next scan starts

	initializing atomic.Bool // a proposal of initial offsets is in flight
	fetches      int         // the running fetches of archived messages; guarded by longPolls.mu

	mu         sync.Mutex
	waiting    map[waitKey][]*request
	numbered   seriesIndex // of waiting
	queues     []*queue    // those of the topic, then those of the group's retry topic
	topicIDs   [2]uint32   // the ids of the topic and the retry topic
	woken      bool        // serveWaiters has to run (again)
	serving    bool
	leaseTimer *time.Timer // wakes the wait queue when the next lease expires

}

// waitKey groups equivalent requests: if a scan finds nothing for one of them, the others are not tried.
type waitKey struct {
	queueID                    int32
	expressionType, expression string
	ordered, notify            bool
}

func (req *request) waitKey() waitKey {
	return waitKey{req.header.QueueID, req.header.ExpressionType, req.header.Expression, req.ordered, req.notify}
}

// parkedFilters returns the filters of the parked pops, as far as they are spelled differently from that in own.
func (wq *waitQueue) parkedFilters(own waitKey) (all []instances.Filter) {
	wq.mu.Lock()
	defer wq.mu.Unlock()
	for key, waiting := range wq.waiting {
		isOwn := key.expressionType == own.expressionType && key.expression == own.expression
		if !isOwn && !key.notify && slices.ContainsFunc(waiting, (*request).isConnected) {
			all = append(all, selector.Canonical(key.expressionType, key.expression))
		}
	}
	return all
}

func (req *request) isConnected() bool { return !req.rpc.Conn.Closed() }

// waitQueueOf returns the wait queue for name, creating it if necessary. It returns nil if this member is not the
// leader.
func (lp *longPolls) waitQueueOf(name groupTopic) *waitQueue {
	lp.mu.Lock()
	defer lp.mu.Unlock()
	wq := lp.waitQueues[name]
	if wq == nil && lp.isLeader {
		wq = &waitQueue{groupTopic: name, waiting: map[waitKey][]*request{}}
		lp.waitQueues[name] = wq
		for _, topic := range name.topics() {
			lp.byTopic[topic] = append(lp.byTopic[topic], wq)
		}
	}
	return wq
}

// findWaitQueue returns the wait queue for name, or nil if there is none.
func (lp *longPolls) findWaitQueue(name groupTopic) *waitQueue {
	lp.mu.Lock()
	defer lp.mu.Unlock()
	return lp.waitQueues[name]
}

// reset drops all wait queues and all per-queue state, which another leader's leases would make stale. lp.mu must be
// held once lp is in use.
func (lp *longPolls) reset() {
	lp.waitQueues = map[groupTopic]*waitQueue{}
	lp.byTopic = map[string][]*waitQueue{}
	lp.woken = nil
	lp.queueTable.mu.Lock()
	defer lp.queueTable.mu.Unlock()
	lp.queueTable.queues = map[state.GroupQueue]*queue{}
}

// start allows requests to be parked. It is called at the start of a term as leader.
func (lp *longPolls) start(term context.Context) {
	lp.mu.Lock()
	defer lp.mu.Unlock()
	lp.reset()
	lp.term, lp.isLeader = term, true
}

// run serves the parked requests until ctx ends. It then waits for tasks and hands the remaining requests over to the
// next leader.
func (lp *longPolls) run(ctx context.Context, tasks *sync.WaitGroup) {
	tasks.Go(func() { wait.Repeat(ctx, nil, lp.sweep) })
	for {
		select {
		case <-lp.wakeup:
			for _, wq := range lp.takeWoken() {
				tasks.Go(func() { lp.serveWaiters(wq) })
			}
		case <-ctx.Done():
			tasks.Wait()
			lp.stop()
			lp.fetching.Wait()
			return
		}
	}
}

func (lp *longPolls) takeWoken() []*waitQueue {
	lp.mu.Lock()
	defer lp.mu.Unlock()
	woken := lp.woken
	lp.woken = nil
	return woken
}

// stop ends the term: it sends all parked requests back to the gate, which retries them with the next leader.
func (lp *longPolls) stop() {
	lp.mu.Lock()
	lp.isLeader = false
	waitQueues := lp.waitQueues
	lp.reset()
	lp.mu.Unlock()
	for _, wq := range waitQueues {
		for _, req := range wq.drain() {
			lp.waiting.Add(-1)
			lp.gate.Retry(req.rpc)
		}
	}
}

// drain removes and returns all parked requests, and stops their timers.
func (wq *waitQueue) drain() (all []*request) {
	wq.mu.Lock()
	defer wq.mu.Unlock()
	for _, waiting := range wq.waiting {
		for _, req := range waiting {
			req.timer.Stop()
			all = append(all, req)
		}
	}
	clear(wq.waiting)
	clear(wq.numbered)
	if wq.leaseTimer != nil {
		wq.leaseTimer.Stop()
	}
	return all
}

// Appended wakes the wait queues of topics that have new messages. It is called on the Apply goroutine.
func (lp *longPolls) Appended(advances []state.Advance) {
	lp.mu.Lock()
	defer lp.mu.Unlock()
	if len(lp.byTopic) == 0 {
		return
	}
	for i := range advances {
		lp.wakeTopicLocked(advances[i].Queue.Topic)
	}
}

func (lp *longPolls) wakeTopicLocked(id uint32) {
	if t := lp.state.TopicByID(id); t != nil {
		for _, wq := range lp.byTopic[t.Name] {
			lp.wakeLocked(wq)
		}
	}
}

// wake increments the version of wq and, if it has parked requests, schedules serveWaiters.
func (lp *longPolls) wake(wq *waitQueue) {
	lp.mu.Lock()
	defer lp.mu.Unlock()
	lp.wakeLocked(wq)
}

func (lp *longPolls) wakeLocked(wq *waitQueue) {
	wq.version.Add(1)
	wq.mu.Lock()
	defer wq.mu.Unlock()
	if len(wq.waiting) == 0 || wq.woken {
		return
	}
	wq.woken = true
	if !wq.serving {
		lp.woken = append(lp.woken, wq)
		lp.wakeup.Ring()
	}
}

// wakeQueue wakes the wait queues of a consumer group that read the topic of groupQueue.
func (lp *longPolls) wakeQueue(groupQueue state.GroupQueue) {
	lp.mu.Lock()
	defer lp.mu.Unlock()
	if wq := lp.waitQueues[groupTopic{groupQueue.Group, groupQueue.Topic}]; wq != nil && !message.IsRetryTopic(wq.topic) {
		lp.wakeLocked(wq) // no other instance reads this wait queue, and a broadcast topic may have thousands
		return
	}
	for _, wq := range lp.byTopic[groupQueue.Topic] {
		if wq.group == groupQueue.Group {
			lp.wakeLocked(wq)
		}
	}
}

// park adds req to its wait queue, or responds at once if its poll time has run out. seen is the wait queue's version
// from before req's scan; if it has changed, the wait queue is woken so that no message is missed. When PullsParkedMax
// requests are parked, req gets PollingFull and its client polls again. Since req has already scanned the queues, the
// limit never withholds a message from it.
func (lp *longPolls) park(req *request, seen uint64) {
	left := time.Until(req.deadline)
	if left <= 0 || req.priorityOrder.leavesMessages() {
		req.respondEmpty(protocol.PollingTimeout, protocol.PullNoMessageInQueue)
		return
	}
	if !req.rpc.ParkPoll(lp.waiting.Add(1), int64(lp.settings.Config().PullsParkedMax)) {
		lp.waiting.Add(-1)
		req.respondEmpty(protocol.PollingFull, "[OVERLOAD]too many requests wait for messages here")
		return
	}
	wq := req.waitQueue
	if !lp.enqueue(wq, req, left) {
		lp.waiting.Add(-1)
		lp.gate.Park(req.rpc, rpc.ErrNoLeader)
		return
	}
	if wq.version.Load() != seen {
		lp.wake(wq)
	}
	lp.armLeaseTimer(wq)
}

// enqueue adds req to wq and makes it expire after left. It reports false if wq has been dropped, because the term
// ended or the consumer group or topic was deleted.
func (lp *longPolls) enqueue(wq *waitQueue, req *request, left time.Duration) bool {
	lp.mu.Lock()
	defer lp.mu.Unlock()
	if lp.waitQueues[wq.groupTopic] != wq {
		return false
	}
	wq.mu.Lock()
	defer wq.mu.Unlock()
	wq.waiting[req.waitKey()] = append(wq.waiting[req.waitKey()], req)
	wq.numbered.add(req)
	req.timer = time.AfterFunc(left, func() { lp.expire(req) }) // under wq.mu, so expire finds req however early it fires
	return true
}

// remove takes req out of wq and reports whether it was there. A caller that gets true is responsible for the response.
func (wq *waitQueue) remove(req *request) bool {
	wq.mu.Lock()
	defer wq.mu.Unlock()
	waiting := wq.waiting[req.waitKey()]
	at := slices.Index(waiting, req)
	if at < 0 {
		return false
	}
	wq.setLocked(req.waitKey(), slices.Delete(waiting, at, at+1))
	wq.numbered.remove(req)
	return true
}

func (wq *waitQueue) setLocked(key waitKey, waiting []*request) {
	if len(waiting) == 0 {
		delete(wq.waiting, key)
	} else {
		wq.waiting[key] = waiting
	}
}

// expire sends an empty response to a request whose poll time has run out.
func (lp *longPolls) expire(req *request) {
	defer req.rpc.Recover()
	if req.waitQueue.remove(req) {
		lp.waiting.Add(-1)
		req.respondEmpty(protocol.PollingTimeout, protocol.PullNoMessageInQueue)
	}
}

// expireSeries ends the poll time of the parked pops of a series.
func (wq *waitQueue) expireSeries(series string) {
	wq.mu.Lock()
	defer wq.mu.Unlock()
	for _, req := range wq.numbered[series] {
		req.timer.Reset(0)
	}
}

// serveWaiters serves the requests parked in wq until no more messages are available for them.
func (lp *longPolls) serveWaiters(wq *waitQueue) {
	wq.mu.Lock()
	wq.woken, wq.serving = false, true
	keys := make([]waitKey, 0, len(wq.waiting))
	for key := range wq.waiting {
		keys = append(keys, key)
	}
	wq.mu.Unlock()
	for _, key := range keys {
		for req := wq.first(key); req != nil && lp.serveWaiter(req); {
			req = wq.first(key)
		}
	}
	wq.mu.Lock()
	wq.serving = false
	again := wq.woken
	wq.mu.Unlock()
	if again {
		lp.mu.Lock()
		lp.woken = append(lp.woken, wq)
		lp.mu.Unlock()
		lp.wakeup.Ring()
	}
	lp.armLeaseTimer(wq)
}

// first returns the oldest request parked under key without removing it, or nil.
func (wq *waitQueue) first(key waitKey) *request {
	wq.mu.Lock()
	defer wq.mu.Unlock()
	if waiting := wq.waiting[key]; len(waiting) > 0 {
		return waiting[0]
	}
	return nil
}

// serveWaiter authorizes, validates and scans again for a parked request. It reports false if there was no message for
// the request.
func (lp *longPolls) serveWaiter(req *request) (served bool) {
	served = true // after a panic, Recover has responded
	defer req.rpc.Recover()
	if !req.waitQueue.remove(req) {
		return true
	}
	req.timer.Stop()
	lp.waiting.Add(-1)
	if req.rpc.Conn.Closed() {
		req.rpc.Discard()
		return true
	}
	return lp.serveAgain(req)
}

// serveAgain is serveWaiter for a request that is in no wait queue.
func (lp *longPolls) serveAgain(req *request) (served bool) {
	next := &request{rpc: req.rpc, header: req.header, notify: req.notify, hasWaited: true}
	err := lp.auth.Reauthorize(req.rpc)
	if err == nil {
		err = lp.validate(next)
	}
	if err == nil {
		seen := next.waitQueue.version.Load()
		var handled bool
		if handled, err = lp.tryPop(next); !handled && err == nil {
			lp.parkAtFront(next, seen)
			return false
		}
	}
	if err != nil {
		lp.gate.RetryOrFail(req.rpc, topics.RefuseMissingGroup(err))
	}
	return true
}

// parkAtFront parks req again, ahead of the requests that arrived after it.
func (lp *longPolls) parkAtFront(req *request, seen uint64) {
	lp.park(req, seen)
	wq := req.waitQueue
	wq.mu.Lock()
	defer wq.mu.Unlock()
	if waiting := wq.waiting[req.waitKey()]; len(waiting) > 1 && waiting[len(waiting)-1] == req {
		copy(waiting[1:], waiting)
		waiting[0] = req
	}
}

// leaseRecheckInterval is how often a wait queue is woken while there is an expired lease whose message none of its
// requests can pop. Such a lease hides the expiry of later leases for at most this long.
const leaseRecheckInterval = time.Second

// armLeaseTimer arranges for wq to be woken when the next lease in its queues expires. It does nothing if no request is
// parked.
func (lp *longPolls) armLeaseTimer(wq *waitQueue) {
	wq.mu.Lock()
	defer wq.mu.Unlock()
	if len(wq.waiting) == 0 {
		return
	}
	first, found := int64(0), false
	for _, q := range wq.queues {
		if until, ok := lp.state.NextLeaseEnd(q.GroupQueue); ok && (!found || until < first) {
			first, found = until, true
		}
	}
	if !found {
		return
	}
	left := time.Duration(first-lp.groupTime()) * time.Millisecond
	if left <= 0 {
		left = leaseRecheckInterval
	}
	if wq.leaseTimer == nil {
		wq.leaseTimer = time.AfterFunc(left, func() { lp.wake(wq) })
	} else {
		wq.leaseTimer.Reset(left)
	}
}
