package admin

import (
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/registrar"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// routeCopies protects topics that a program creates by copying a route, as RocketMQ Streams does for its state topics.
// Such a program sends the queue counts of each route entry to that entry's address. Follower aliases have no read
// queues, come last, and lead to the same leader, so their entries would overwrite the real one. routeCopies is safe
// for concurrent use.
type routeCopies struct {
	hasAliases func() bool // reports whether routes list follower aliases

	mu     sync.Mutex
	recent map[topicUpdater]topicUpdate // the latest updates that had read queues
}

// topicUpdater is a topic and a client host that updates it.
type topicUpdater struct {
	topic  string
	client netip.Addr
}

// topicUpdate is what an update asked for, and how it arrived.
type topicUpdate struct {
	read, write, perm int32
	stream            uint64 // the stream from the forwarding member; 0 if the update came directly
	at                time.Time
}

// recentUpdatesMax limits how many updates are remembered. The longest list of topics fits.
const recentUpdatesMax = 2 * listMax

// correct restores the read queues and the permission of c if c was copied from the entry of a follower alias. That is
// assumed if c has no read queues and follows an update with read queues that
//   - came from the same host, at most registrar.FanOutTimeout earlier,
//   - had the same topic and number of write queues, and
//   - arrived through another member.
//
// Requests of Go clients are never changed: raftmq's own client sees no aliases, and the stock admin client does not
// expose routes.
func (s *routeCopies) correct(r *rpc.Request, c *protocol.TopicConfig) {
	if r.Language == protocol.Go || !s.hasAliases() {
		return
	}
	key := topicUpdater{strings.Clone(c.TopicName), r.Client.Addr().Unmap()}
	update := topicUpdate{read: c.ReadQueueNums, write: c.WriteQueueNums, perm: c.Perm, at: time.Now()}
	if r.Forwarded {
		update.stream = r.Conn.ID()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier, known := s.recent[key]
	switch {
	case update.read > 0:
		s.rememberLocked(key, update)
	case known && update.isAliasOf(earlier):
		c.ReadQueueNums = earlier.read
		if c.Perm == earlier.perm&protocol.PermWrite { // the program copies the permission, too
			c.Perm = earlier.perm
		}
	default:
		delete(s.recent, key)
	}
}

func (u topicUpdate) isAliasOf(earlier topicUpdate) bool {
	return u.read == 0 && u.write == earlier.write && u.stream != earlier.stream && u.at.Sub(earlier.at) < registrar.FanOutTimeout
}

// rememberLocked records an update. The caller holds s.mu.
func (s *routeCopies) rememberLocked(key topicUpdater, update topicUpdate) {
	if s.recent == nil || len(s.recent) >= recentUpdatesMax {
		s.recent = map[topicUpdater]topicUpdate{}
	}
	s.recent[key] = update
}
