package clients

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
)

// QueueOwners tracks which client of a consumer group pulls each queue, and since when. Clients divide the queues among
// themselves without telling the broker, so the owner is inferred from pulls. A member knows only the pulls that it has
// served since it started.
type QueueOwners struct {
	consumers Consumers
	mu        sync.RWMutex
	owners    map[groupQueue]*queueOwner
}

type groupQueue struct {
	group string
	queue consumequeue.Key
}

type queueOwner struct {
	from     netip.AddrPort
	client   string // the client id
	since    time.Time
	lastPull atomic.Int64 // time of the latest pull, in Unix milliseconds
}

// ownerExpiry is how long a client counts as the owner after a pull. It must outlast a long poll, which may take a
// minute.
const ownerExpiry = 90 * time.Second

// NewQueueOwners returns an empty tracker that looks up client ids in c.
func NewQueueOwners(c Consumers) *QueueOwners {
	return &QueueOwners{consumers: c, owners: map[groupQueue]*queueOwner{}}
}

// Record records that the client connected from an address has pulled a queue for a consumer group.
func (q *QueueOwners) Record(group string, queue consumequeue.Key, from netip.AddrPort) {
	now, k := time.Now(), groupQueue{group, queue}
	q.mu.RLock()
	owner := q.owners[k]
	q.mu.RUnlock()
	if owner != nil && owner.from == from {
		owner.lastPull.Store(now.UnixMilli())
		return
	}
	id := q.consumers.consumerAt(group, from)
	if id == "" {
		return // a tool, or a consumer whose first heartbeat has not arrived yet
	}
	next := &queueOwner{from: from, client: id, since: now}
	next.lastPull.Store(now.UnixMilli())
	if owner != nil && owner.client == id && owner.isActive(now) { // the same client on another connection
		next.since = owner.since
	}
	q.mu.Lock()
	q.owners[k] = next
	q.mu.Unlock()
}

func (o *queueOwner) isActive(now time.Time) bool {
	return now.Sub(time.UnixMilli(o.lastPull.Load())) < ownerExpiry
}

// Owner returns the id of the client that pulls a queue for a consumer group, and since when it does. client is "" if
// that is unknown.
func (q *QueueOwners) Owner(group string, queue consumequeue.Key) (client string, since time.Time) {
	q.mu.RLock()
	owner := q.owners[groupQueue{group, queue}]
	q.mu.RUnlock()
	if owner == nil || !owner.isActive(time.Now()) {
		return "", time.Time{}
	}
	return owner.client, owner.since
}

// Sweep removes the owners that have stopped pulling.
func (q *QueueOwners) Sweep() {
	now := time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	for k, owner := range q.owners {
		if !owner.isActive(now) {
			delete(q.owners, k)
		}
	}
}
