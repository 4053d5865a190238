package consume

import (
	"context"
	"maps"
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

// assignments is what the receives of a push consumer have shown of its assignments, which another proxy or an earlier
// release may have made. The zero value is ready.
type assignments struct {
	mu            sync.Mutex
	hasAskedRoute bool
	isKnown       bool   // byQueue is valid: a receive has come, or the client has just started
	known         signal // isKnown was set
	byQueue       bool   // a receive has named a single queue

	lastUsed map[assignment]time.Time
	pruned   time.Time
}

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

// cacheShare records a receive for a, which the client has in each broker group of the topic, and returns how many
// messages of one assignment a default cache holds. While some assignments are unknown, the result is too high.
func (as *assignments) cacheShare(a assignment, brokerGroups []string, now time.Time) int32 {
	as.mu.Lock()
	defer as.mu.Unlock()
	if as.lastUsed == nil || len(as.lastUsed) > defaultCache {
		as.lastUsed = map[assignment]time.Time{}
	}
	if now.Sub(as.pruned) > PollMax {
		maps.DeleteFunc(as.lastUsed, func(_ assignment, used time.Time) bool { return now.Sub(used) > session.SessionExpiry })
		as.pruned = now
	}

	for _, name := range brokerGroups {
		as.lastUsed[assignment{a.topic, name, a.queue}] = now
	}
	return int32(defaultCache / len(as.lastUsed))
}

// showsEmptyCache reports whether the batch size of a receive says that the client has no message of an assignment. A
// push consumer divides its cache among its assignments, and asks for what is free, but for one message at least. A
// client that repeats its attempts needs no such sign.
func (s *consumer) showsEmptyCache(a assignment, brokerGroups []string, batchSize int32) bool {
	if s.repeatsAttempts() {
		return false
	}
	share := s.assignments.cacheShare(a, brokerGroups, time.Now())
	return batchSize == share && share > 1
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
	case !group.ConsumeMessageOrderly, group.Attributes[topicattr.AttributeLiteParent] != "":
		return false
	case s.keepsOrderItself(&group):
		return true
	case pending != nil:
		select {
		case <-pending:
		case <-time.After(askAgainMax - s.Age()):
		case <-ctx.Done():
		}
		byQueue, _ = s.assignments.areQueues()
	}
	return byQueue
}
