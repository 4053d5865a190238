package raftlog

import (
	"sync"
	"time"
)

// Cause says why a member stood for election.
type Cause string

const (
	CauseSilence  Cause = "silent"      // the former leader was not heard of for an election timeout
	CauseDeath    Cause = "died"        // nobody listened where its process had been, or another process did
	CauseHandOver Cause = "handed over" // it had asked this member to take over
	CauseStart    Cause = "no leader"   // this member has known no leader since its process started
)

// Succession says whom a leader follows. Former has no Leader if none is known.
type Succession struct {
	Now    Leadership
	Former Leadership
	Cause  Cause
	// FormerHeard is when this member last heard from the former leader. It is zero if that is unknown.
	FormerHeard time.Time
}

// successions watches how leaders follow each other, as this member sees it.
type successions struct {
	mu     sync.Mutex
	known  Leadership // the newest that had a leader
	died   Leadership // whose process was found gone
	handed Leadership // that was offered to this member
	last   Succession // with this member as the new leader
	heard  time.Time  // the last contact with the leader of known, once it is lost
	told   bool       // somebody has asked for last
}

func (s *successions) changed(now Leadership) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Leader == "" {
		return
	}
	heard := s.heard
	s.heard = (time.Time{})
	if now == s.known {
		return
	}
	switch {
	case now.Self && s.known.Self && !s.told: // it was deposed before it began to lead, so it still follows the leader before that
		s.last.Now = now
	case now.Self:
		s.last, s.told = Succession{Now: now, Former: s.known, Cause: s.causeLocked(), FormerHeard: heard}, false
	}
	s.known = now
}

// lost notes the last contact with a leader that this member no longer follows.
func (s *successions) lost(heard time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heard = heard
}

func (s *successions) causeLocked() Cause {
	switch s.known {
	case Leadership{}:
		return CauseStart
	case s.handed:
		return CauseHandOver
	case s.died:
		return CauseDeath
	}
	return CauseSilence
}

// newest is the last leadership that had a leader.
func (s *successions) newest() Leadership {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known
}

// gone notes that the process of a leader has ended.
func (s *successions) gone(l Leadership) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.died = l
}

// offered notes that the leader asks this member to take over.
func (s *successions) offered() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handed = s.known
}

// Succession returns how this member became leader last; the zero value if it never did. Leaders ask at the start of
// their term.
func (n *Node) Succession() Succession { return n.successions.tell() }

func (s *successions) tell() Succession {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.told = true
	return s.last
}

// refusesHandOver answers a leader that hands leadership to this member.
func (n *Node) refusesHandOver() bool {
	if n.declines.Load() {
		return true
	}
	n.successions.offered()
	return false
}
