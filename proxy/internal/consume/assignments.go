package consume

import (
	"context"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/session"
)

// defaultCache is how many messages the cache of a stock push consumer holds by default.
const defaultCache = 1024

// assignment is a queue as a push consumer names it.
type assignment struct {
	topic, broker string
	queue         int32
}

// assignmentSetMax bounds an assignmentSet. Beyond it, all assignments are forgotten.
const assignmentSetMax = 4096

// assignmentSet is a bounded set of assignments. The zero value is ready.
type assignmentSet map[assignment]bool

func (s *assignmentSet) add(a assignment) {
	if *s == nil || len(*s) >= assignmentSetMax {
		*s = assignmentSet{}
	}
	(*s)[a] = true
}

// assignments is what the receives of a push consumer have shown of its assignments, which another proxy or an earlier
// release may have made. The zero value is ready.
type assignments struct {
	mu            sync.Mutex
	hasAskedRoute bool
	isKnown       bool   // byQueue is valid: a receive has come, or the client has just started
	known         signal // isKnown was set
	byQueue       bool   // a receive has named a single queue

	used         map[topicQueue]queueUse // at most defaultCache entries
	count        int                     // the sum of the broker groups in used
	pruned       time.Time
	largestBatch int32 // of all receives
}

// topicQueue stands for one assignment in each broker group of the topic.
type topicQueue struct {
	topic string
	queue int32
}

type queueUse struct {
	brokerGroups int
	last         time.Time
}

// cacheSign is what the batch size of a receive says about the client's messages of that assignment.
type cacheSign int

const (
	cacheUnknown cacheSign = iota
	cacheSeemsEmpty
	cacheIsEmpty
)

// NoteRouteQuery records that the client has asked for a route.
func (s *consumer) NoteRouteQuery() {
	s.assignments.mu.Lock()
	defer s.assignments.mu.Unlock()
	s.assignments.hasAskedRoute = true
}

// noteSettings records that the client has sent its settings. A client that starts, and so has no assignments, asks for
// its routes before that. One that has lost its server has them already.
func (as *assignments) noteSettings() {
	as.mu.Lock()
	defer as.mu.Unlock()
	if as.hasAskedRoute {
		as.isKnown = true
		as.known.broadcast()
	}
}

// noteReceive records that the client has asked for the messages of a queue, or of brokers.AnyQueue.
func (as *assignments) noteReceive(queue int32) {
	as.mu.Lock()
	defer as.mu.Unlock()
	as.isKnown = true
	as.byQueue = as.byQueue || queue != brokers.AnyQueue
	as.known.broadcast()
}

// areQueues reports whether the client has named a single queue. If that is not known yet, pending is closed once it
// is; otherwise pending is nil.
func (as *assignments) areQueues() (byQueue bool, pending <-chan struct{}) {
	as.mu.Lock()
	defer as.mu.Unlock()
	if !as.isKnown {
		return false, as.known.next()
	}
	return as.byQueue, nil
}

// noteBatch records a receive and interprets its batch size. A push consumer divides its cache among its assignments,
// and asks for what is free, but for one message at least. While some assignments are unknown, there is no sign.
//
// A client that has ever asked for more may have a larger cache. Or it had fewer assignments then, and may still work
// on messages that it stopped counting when it dropped one.
func (as *assignments) noteBatch(q topicQueue, brokerGroups int, batchSize int32, now time.Time) cacheSign {
	as.mu.Lock()
	defer as.mu.Unlock()
	as.pruneLocked(now)
	as.count += brokerGroups - as.used[q].brokerGroups
	as.used[q] = queueUse{brokerGroups, now}
	as.largestBatch = max(as.largestBatch, batchSize)

	// Earlier releases limited the batch size to BatchMax or PrefetchMax.
	mayBeLimited := batchSize <= BatchMax || batchSize == PrefetchMax
	switch {
	case batchSize == 1, int(batchSize) != defaultCache/as.count:
		return cacheUnknown
	case batchSize < as.largestBatch, mayBeLimited:
		return cacheSeemsEmpty
	}
	return cacheIsEmpty
}

// pruneLocked forgets the assignments that the client no longer uses, and makes room for one more.
func (as *assignments) pruneLocked(now time.Time) {
	if as.used == nil || len(as.used) >= defaultCache {
		as.used = map[topicQueue]queueUse{}
		as.count = 0
	}
	if now.Sub(as.pruned) <= PollMax {
		return
	}

	as.pruned = now
	for q, use := range as.used {
		if now.Sub(use.last) > session.SessionExpiry {
			delete(as.used, q)
			as.count -= use.brokerGroups
		}
	}
}

// ReceivesByQueue reports whether a push consumer gets an assignment for each queue. One that retries by itself gets
// one message in each answer, and needs many receives. But one receive covers all lite topics of a broker group.
//
// Releases before 0.11 told every ordered consumer to retry by itself, and only the queues that such an instance names
// show that. Another assignment would erase this sign for good, so a client that may have come from another server
// first gets time to repeat a receive.
func (s *consumer) ReceivesByQueue(ctx context.Context, name string) bool {
	patience := askAgainMax
	if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	group := s.Cluster.Groups.Of(ctx, name)
	byQueue, pending := s.assignments.areQueues()
	if !group.ConsumeMessageOrderly && (byQueue || pending != nil) { // the settings may be defaults from a time without a leader
		group = s.Cluster.Groups.Sure(ctx, name)
	}

	switch {
	case isUnknown(&group):
		byQueue, _ = s.assignments.areQueues()
	case !group.ConsumeMessageOrderly, group.Attributes[topicattr.AttributeLiteParent] != "":
		return false
	case s.keepsOrderItself(&group):
		return true
	case pending != nil:
		select {
		case <-pending:
		case <-ctx.Done():
		}
		byQueue, _ = s.assignments.areQueues()
	}
	return byQueue
}
