package wait

import (
	"math"
	"testing"
	"time"
)

func TestMembersTakeTurns(t *testing.T) {
	for _, names := range [][]string{
		{"n0", "n1", "n2"},
		{"broker-7", "broker-8", "broker-9"},
		{"a.example.com", "b.example.com", "c.example.com"},
		{"10.0.0.11", "10.0.0.12", "10.0.0.13", "10.0.0.14", "10.0.0.15"},
	} {
		for i, name := range names {
			turn := Phase(name, "RaftNode00")
			if turn < 0 || turn >= 1 {
				t.Errorf("%s has turn %v", name, turn)
			}
			for _, other := range names[:i] {
				apart := math.Abs(turn - Phase(other, "RaftNode00"))
				if apart = min(apart, 1-apart); apart < 0.14 {
					t.Errorf("%s and %s are %v apart", other, name, apart)
				}
			}
		}
	}
}

func TestNoTwoMembersOfAClusterTickTogether(t *testing.T) {
	const interval = 5 * time.Second
	var ticks []time.Duration
	for _, node := range []string{"n0", "n1", "n2"} {
		for _, group := range []string{"RaftNode00", "RaftNode01", "RaftNode02"} {
			now, phase := time.Unix(1000, 0), Phase(node, group)
			tick := UntilPhase(now, interval, phase)
			if next := UntilPhase(now.Add(tick), interval, phase); next != interval {
				t.Errorf("%s of %s ticks again after %v", node, group, next)
			}
			for _, other := range ticks {
				if apart := (tick - other).Abs(); min(apart, interval-apart) < 100*time.Millisecond {
					t.Errorf("%s of %s ticks %v from another member", node, group, apart)
				}
			}
			ticks = append(ticks, tick)
		}
	}
}
