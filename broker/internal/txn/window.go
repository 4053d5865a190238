package txn

import (
	"cmp"
	"sync"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/remoting"
)

// A transaction check has reached a producer when the last hop before the producer has accepted it: the producer's own
// connection to a member, or the telemetry stream of a gRPC client. Stock clients do not acknowledge a check, and
// RocketMQ 5 clients do not answer while they do not know the outcome. So the hops in between, a follower or a proxy,
// get the check as a request and confirm it.

// LevelConfirmedChecks is the feature level from which every member confirms the checks that it relays.
const LevelConfirmedChecks = 9

// checkWindow bounds the bytes of unconfirmed checks for each connection. The leader keeps them in memory, and a member
// that relays them stops reading from the leader when they reach its limit of unanswered requests. Each check ends
// within clients.RelayTimeout. A connection with no unconfirmed checks accepts one of any size.
type checkWindow struct {
	limit int64

	mu    sync.Mutex
	bytes map[uint64]int64 // by connection id
}

func newCheckWindow(limits remoting.Limits) *checkWindow {
	return &checkWindow{limit: min(scanBytesMax, cmp.Or(limits.InFlightSize/8, scanBytesMax)), bytes: map[uint64]int64{}}
}

// deliver is clients.DeliverCheck, except that it calls done(false) at once if the connection's window is full.
func (w *checkWindow) deliver(to clients.Conn, check *remoting.Command, relaysConfirm bool, done func(reached bool)) {
	id, size := to.ID(), int64(len(check.Body))
	if !w.take(id, size) {
		done(false)
		return
	}
	clients.DeliverCheck(to, check, relaysConfirm, func(reached bool) {
		w.release(id, size)
		done(reached)
	})
}

func (w *checkWindow) take(id uint64, size int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.bytes[id] >= w.limit {
		return false
	}
	w.bytes[id] += size
	return true
}

func (w *checkWindow) release(id uint64, size int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.bytes[id] -= size; w.bytes[id] == 0 {
		delete(w.bytes, id)
	}
}
