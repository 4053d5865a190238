package wait

import (
	"math"
	"time"
)

// Phase returns the fraction of an interval, in [0, 1), by which a member shifts its periodic work, so that a quorum is
// not busy with it at the same moment. It is derived from the names of the node and the broker group. Multiples of the
// golden ratio and of √2 are spread evenly, so members whose names differ only in a digit are far apart, and so are the
// broker groups of one node.
func Phase(node, group string) float64 {
	sum := func(name string) (n float64) {
		for _, b := range []byte(name) {
			n += float64(b)
		}
		return n
	}
	_, phase := math.Modf(sum(node)*math.Phi + sum(group)*math.Sqrt2)
	return phase
}

// UntilPhase is UntilTick for ticks that are shifted by a Phase.
func UntilPhase(now time.Time, interval time.Duration, phase float64) time.Duration {
	return UntilTick(now.Add(-time.Duration(phase*float64(interval))), interval)
}
