package identity

import (
	"testing"
	"time"
)

func TestGenerationRisesWhateverTheClockSays(t *testing.T) {
	l, now := ParseLineage("00112233445566778899aabbccddeeff"), time.UnixMilli(1_800_000_000_000)
	if l.Generation() != 0 || l.Origin() != Founded {
		t.Fatalf("a random lineage has generation %d and origin %d", l.Generation(), l.Origin())
	}
	for i, at := range []time.Time{now, now, {}, now.Add(time.Hour)} {
		origin := Emptied + Origin(i)
		next := ParseLineage(l.Successor(origin, at).String())
		if next.Origin() != origin || next.Generation() <= l.Generation() || int64(next.Generation()) < at.UnixMilli() {
			t.Fatalf("at %v, %s has the successor %s", at, l, next)
		}
		l = next
	}
}

func TestClusterIDsSortByAge(t *testing.T) {
	if older, newer := NewClusterID(time.UnixMilli(15)), NewClusterID(time.UnixMilli(16)); older >= newer {
		t.Fatalf("%s does not sort before %s", older, newer)
	}
}
