package produce

import (
	"slices"
	"strings"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/cespare/xxhash/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// avoidTime is how long a broker group that has failed a send is tried only after the others.
const avoidTime = time.Second

// target is where a message may go: a queue of a broker group, or any for AnyQueue.
type target struct {
	broker string
	queue  int32
}

// spread chooses where messages go: those of a message group to one queue, all others to a broker group by their id, so
// that every proxy sends all attempts of a message to the same one.
type spread struct {
	mu      sync.Mutex
	avoided map[string]time.Time // until when, by broker group
}

// targets returns the places where a message may be stored, the best first.
func (s *spread) targets(route *client.Route, id string, key client.Key) ([]target, error) {
	if q, ok := route.QueueOf(key); ok {
		return []target{{q.Broker, q.ID}}, nil
	}
	var names []target
	for i := range route.Brokers { // in the order of their names, also while one has no leader
		if b := &route.Brokers[i]; b.Perm&protocol.PermWrite != 0 && b.WriteQueues > 0 {
			names = append(names, target{b.Name, brokers.AnyQueue})
		}
	}
	if len(names) == 0 {
		return nil, convert.Refuse(pb.Code_FORBIDDEN, "topic %s has no writable queue", route.Topic)
	}
	if len(names) > 1 {
		first := int(xxhash.Sum64String(id) % uint64(len(names)))
		names = slices.Concat(names[first:], names[:first])
		s.putLast(names)
	}
	return names, nil
}

// failed notes that a broker group could not take a message.
func (s *spread) failed(broker string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.avoided == nil {
		s.avoided = map[string]time.Time{}
	}
	s.avoided[broker] = time.Now().Add(avoidTime)
}

// putLast moves the broker groups that have failed within avoidTime to the end.
func (s *spread) putLast(names []target) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.avoided) == 0 {
		return
	}
	now := time.Now()
	rank := func(t target) int { return max(s.avoided[t.broker].Compare(now), 0) }
	slices.SortStableFunc(names, func(a, b target) int { return rank(a) - rank(b) })
}

// joinKeys returns keys in their stored form, separated by spaces.
func joinKeys(keys []string) string { return strings.Join(keys, " ") }
