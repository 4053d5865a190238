package namesrv

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	// pauseMin is how much longer than ScanInterval nothing may run before that counts as a pause of this process.
	pauseMin = 2 * time.Second
	// returnTime is how long living brokers may take to come back to a NameServer that was away: they try at least with each heartbeat.
	returnTime = 5 * time.Second
	// closedBelieved is how long after a pause the end of a connection does not yet say that its broker has gone: brokers hang up on a NameServer that does not
	// answer. It is the shortest time after which they let their registrations expire.
	closedBelieved = 10 * time.Second
)

// expireLoop removes silent members every ScanInterval until ctx ends.
func (s *Server) expireLoop(ctx context.Context) {
	tick := time.NewTicker(s.opts.ScanInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			s.expire()
			s.checkCutOff()
		}
	}
}

func (s *Server) expire() {
	s.mu.Lock()
	gone := s.mu.table.expire(s.clock.Now())
	s.countGroupsLocked()
	s.kv.expect(s.mu.table.kvGroups.confirmed(s.mu.table.groups))
	s.mu.Unlock()
	s.departed(gone)
}

// connClosed takes the brokers of a connection out of the routes. Soon after a pause it leaves them to expire.
func (s *Server) connClosed(conn uint64) {
	if s.clock.Since(s.clock.Woke()) < closedBelieved {
		return
	}
	s.mu.Lock()
	gone := s.mu.table.connClosed(s.clock.Now(), conn)
	s.mu.Unlock()
	s.departed(gone)
}

func (s *Server) departed(gone []departure) {
	for _, d := range gone {
		s.metrics.departed(d.cause)
		s.logger.Info("broker left", "brokerName", d.broker, "brokerId", d.id, "address", d.addr, "cause", d.cause)
	}
}

// readyLocked reports whether an unknown topic may be called unknown. It asks for s.mu. After an empty start it is false until
// the leader of every broker group has registered (expected.go) or ReadyAfter has passed; it never becomes false again.
func (s *Server) readyLocked(now time.Time) bool {
	if s.mu.ready.Load() {
		return true
	}
	if now.Sub(s.mu.started) < s.opts.ReadyAfter && !s.hasAllGroupsLocked(now) {
		return false
	}
	s.mu.ready.Store(true)
	return true
}

// wholeLocked reports whether the route of a known topic can be told. It asks for s.mu. After an empty start a route may lack groups whose leaders are
// still to come, and a client would keep the part for 30 s. A group that does not come back within returnTime is taken for dead.
func (s *Server) wholeLocked(now time.Time) bool {
	return s.readyLocked(now) || now.Sub(s.mu.started) >= returnTime || !s.lacksGroupsLocked()
}

// Ready returns nil when clients may be sent here, else what the NameServer waits for: after its start it knows no topic until brokers have registered.
func (s *Server) Ready() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	now := s.clock.Now()
	switch {
	case s.mu.started.IsZero():
		return errors.New("it is not serving yet")
	case now.Sub(s.mu.started) >= returnTime || s.readyLocked(now):
		return nil
	case len(s.mu.expected.names) > 0:
		return fmt.Errorf("it is waiting for the leaders of %s", strings.Join(s.mu.expected.names, ", "))
	case s.mu.table.topics == 0:
		return errors.New("it is waiting for a leader")
	}
	return nil
}

// redialTime is how long brokers may take to register once DNS has a NameServer's new address. An attempt to reach the
// old one must time out first.
const redialTime = 15 * time.Second

// ReadyAtNewAddress is Ready for a NameServer whose address changes with each start, as a pod's does. Brokers find it
// only when their DNS caches expire, so it waits for a missing broker group somewhat longer than ReadyAfter.
func (s *Server) ReadyAtNewAddress() error {
	if err := s.Ready(); err != nil || s.opts.ReadyAfter < 0 {
		return err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if now := s.clock.Now(); now.Sub(s.mu.started) < s.opts.ReadyAfter+redialTime && !s.hasAllGroupsLocked(now) {
		return errors.New("it is waiting for the leaders of all broker groups, whose DNS may still have its previous address")
	}
	return nil
}
