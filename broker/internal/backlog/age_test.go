package backlog

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/raftmq/raftmq/internal/offset"
)

func TestAgesOfManyMessagesNeedFewReadsOfTheLog(t *testing.T) {
	const messages, cutoff = 100_000, 4321
	reads := 0
	groupTimeAt := func(p offset.Physical) (int64, error) { reads++; return int64(p / 10), nil }
	ages := ageBounds{groupTimeAt: groupTimeAt, cutoff: cutoff, youngFrom: math.MaxInt64}
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(messages) {
		p := offset.Physical(i + 1)
		if old, err := ages.isOld(p); err != nil || old != (p/10 <= cutoff) {
			t.Fatalf("position %d is old: %v, %v", p, old, err)
		}
	}
	if reads > 50 {
		t.Errorf("%d reads", reads)
	}
}
