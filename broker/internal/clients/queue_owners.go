package clients

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
)

// QueueOwners tracks which client of a consumer group pulls each queue, and since when. Clients divide the queues among
// themselves without telling the broker, so the owner is inferred from pulls and offset commits. A member knows only
// those that it has served since it started.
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
	lastSeen atomic.Int64 // time of the latest pull or commit, in Unix milliseconds
}

// ownerExpiry is how long a client counts as the owner after a pull. It must outlast a long poll, which may take a
// minute.
const ownerExpiry = 90 * time.Second

// commitSilence is twice the interval at which stock clients commit.
const commitSilence = 10 * time.Second

// NewQueueOwners returns an empty tracker that looks up client ids in c.
func NewQueueOwners(c Consumers) *QueueOwners {
	return &QueueOwners{consumers: c, owners: map[groupQueue]*queueOwner{}}
}

// Record records that the client connected from an address has pulled a queue for a consumer group.
func (q *QueueOwners) Record(group string, queue consumequeue.Key, from netip.AddrPort) {
	now, k := time.Now(), groupQueue{group, queue}
	owner := q.find(group, queue)
	if owner != nil && owner.from == from && owner.isActive(now) {
		owner.lastSeen.Store(now.UnixMilli())
		return
	}
	id := q.consumers.consumerAt(group, from)
	if id == "" {
		return // a tool, or a consumer whose first heartbeat has not arrived yet
	}
	next := &queueOwner{from: from, client: id, since: now}
	next.lastSeen.Store(now.UnixMilli())
	if owner != nil && owner.client == id && owner.isActive(now) { // the same client on another connection
		next.since = owner.since
	}
	q.mu.Lock()
	q.owners[k] = next
	q.mu.Unlock()
}

// RecordCommit is Record for an offset commit, which is all that the leader hears from a client that is stuck or reads
// from a follower. It displaces only a silent owner, because a client also commits when it gives a queue up.
func (q *QueueOwners) RecordCommit(group string, queue consumequeue.Key, from netip.AddrPort) {
	if owner := q.find(group, queue); owner == nil || owner.from == from || owner.silence(time.Now()) > commitSilence {
		q.Record(group, queue, from)
	}
}

func (q *QueueOwners) find(group string, queue consumequeue.Key) *queueOwner {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.owners[groupQueue{group, queue}]
}

func (o *queueOwner) silence(now time.Time) time.Duration {
	return now.Sub(time.UnixMilli(o.lastSeen.Load()))
}

func (o *queueOwner) isActive(now time.Time) bool { return o.silence(now) < ownerExpiry }

// Owner returns the id of the client that pulls a queue for a consumer group, and since when it does. client is "" if
// that is unknown.
func (q *QueueOwners) Owner(group string, queue consumequeue.Key) (client string, since time.Time) {
	owner := q.find(group, queue)
	if owner == nil || !owner.isActive(time.Now()) {
		return "", time.Time{}
	}
	return owner.client, owner.since
}

// LastOwner is like Owner, but also names a client that has become silent. That client may have disconnected.
func (q *QueueOwners) LastOwner(group string, queue consumequeue.Key) (client string) {
	if owner := q.find(group, queue); owner != nil {
		return owner.client
	}
	return ""
}

// Sweep removes the owners that have stopped pulling and are no longer connected.
func (q *QueueOwners) Sweep() {
	now, silent := time.Now(), map[groupQueue]*queueOwner{}
	q.mu.RLock()
	for k, owner := range q.owners {
		if !owner.isActive(now) {
			silent[k] = owner
		}
	}
	q.mu.RUnlock()
	for k, owner := range silent {
		if _, connected := q.consumers.Find(k.group, owner.client); connected {
			continue
		}
		q.mu.Lock()
		if q.owners[k] == owner {
			delete(q.owners, k)
		}
		q.mu.Unlock()
	}
}
