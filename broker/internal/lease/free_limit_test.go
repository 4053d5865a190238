package lease

import (
	"math/rand"
	"testing"
	"testing/quick"
)

func TestAPopMayFreeItsOwnLeases(t *testing.T) {
	const limit FreeLimit = 1_800_000_000_000
	holds := func(distance int32) bool {
		lowest := int64(limit) + int64(distance)
		fence := limit.Fence(lowest)
		return limit.Covers(fence) && fence >= lowest && fence < lowest+fenceStep
	}
	if err := quick.Check(holds, &quick.Config{Rand: rand.New(rand.NewSource(1))}); err != nil {
		t.Error(err)
	}
}

func TestWhatALimitCovers(t *testing.T) {
	for _, tt := range []struct {
		limit  FreeLimit
		fence  int64
		covers bool
	}{
		{5000, 4999, true},
		{5000, 5000, true},
		{5000, 5001, false},
		{5000, 5000 + fenceStep, true},
		{5000, 6000, false},
		{freesNone, fenceStep, false},
		{freesAll, 5000, true},
	} {
		if tt.limit.Covers(tt.fence) != tt.covers {
			t.Errorf("%+v does not hold", tt)
		}
	}
}
