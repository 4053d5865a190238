package raftlog

import "testing"

// A member that is elected twice before its term as leader begins follows the leader that died, not itself.
func TestWhomALeaderFollows(t *testing.T) {
	died := Leadership{Term: 2, Leader: "n0"}
	var s successions
	s.changed(died)
	s.gone(died)
	s.changed(Leadership{Term: 3, Leader: "n1", Self: true})
	s.changed(Leadership{Term: 4})
	second := Leadership{Term: 5, Leader: "n1", Self: true}
	s.changed(second)
	if got, want := s.tell(), (Succession{Now: second, Former: died, Cause: CauseDeath}); got != want {
		t.Errorf("after an election without leading: %+v, want %+v", got, want)
	}
	third := Leadership{Term: 6, Leader: "n1", Self: true}
	s.changed(third)
	if got, want := s.tell(), (Succession{Now: third, Former: second, Cause: CauseSilence}); got != want {
		t.Errorf("after leading: %+v, want %+v", got, want)
	}
}
