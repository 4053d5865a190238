package session

import (
	"context"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// Scripts and functions often end without closing their client, and nothing tells them from a client that is merely
// quiet. So an idle session, which has no open request or stream and holds no message, keeps nothing that others need:
// it gives up its place to a new client, and its connections to brokers, which its next request opens again.

// connectedShare divides Options.SessionsMax to give the number of idle producers that may keep their connections.
const connectedShare = 10

// use returns the session with an id, if there is one. The caller must release it.
func (t *Table) use(id sessionID) *Session {
	t.mu.RLock()
	defer t.mu.RUnlock()
	s := t.byID[id]
	if s != nil {
		s.uses.Add(1)
	}
	return s
}

// Release ends one use of a session.
func (t *Table) Release(s *Session) {
	if s.uses.Add(-1) > 0 {
		return
	}
	var oldest *Session
	t.mu.Lock()
	if t.byID[s.sessionID] == s {
		t.idle.Add(s, struct{}{})
		if !s.isConsumer() {
			t.connected.Add(s, struct{}{})
		}
	}
	if t.connected.Len() > max(t.options.SessionsMax/connectedShare, 1) {
		oldest, _, _ = t.connected.RemoveOldest()
	}
	t.mu.Unlock()
	if oldest != nil && oldest.uses.Load() == 0 && !oldest.isConsumer() {
		oldest.Brokers.Disconnect()
	}
}

// evictLocked ends the session that has been idle for the longest time, and reports false if none is idle.
func (t *Table) evictLocked() bool {
	for t.idle.Len() > 0 {
		if s, _, _ := t.idle.RemoveOldest(); s.uses.Load() == 0 {
			t.removeLocked(s)
			s.wasEvicted.Store(true)
			t.cluster.Serving.Go(func() { s.leave(context.Background()) })
			return true
		}
	}
	return false
}

func (s *Session) isConsumer() bool { return s.ClientType() > pb.ClientType_PRODUCER }

// needsNoBrokers reports whether the session has been idle for a while. Brokers know a consumer by its connections, so
// it keeps them until it has departed.
func (s *Session) needsNoBrokers() bool {
	isListed := s.isConsumer() && standing(s.Liveness.told.Load()) != departed
	return s.uses.Load() == 0 && s.Silence() > SessionScan && !isListed
}

// Pin adds a use to a session that is already in use, until Unpin is called.
func (s *Session) Pin() { s.uses.Add(1) }

// Unpin ends the use that Pin began.
func (s *Session) Unpin() { s.table.Release(s) }
