package bench

import (
	"math"
	"slices"
	"time"
)

const (
	// A system is steady when its last steadySamples rates differ by a factor of at most steadyFactor.
	steadySamples = 3
	steadyFactor  = 1.1
	// roundsMin is how many rounds it takes to judge their spread.
	roundsMin = 3
	// From roundsDecisive on, a clear gap between two ranges is a difference, however wide they are. Of two equal
	// systems, one wins with all five rounds in only 2 of 252 comparisons.
	roundsDecisive = 5
)

// WarmUp takes samples of a system's rate until they are steady, or limit has passed. It takes at least one. A rate of
// 0 is never steady, nor is any before the time least: a JVM's rate can stay low and flat while it compiles.
func WarmUp(least, limit time.Duration, sample func() (rate float64, err error)) (rates []float64, steady bool, err error) {
	for began := time.Now(); ; {
		rate, err := sample()
		if err != nil {
			return rates, false, err
		}
		if rates = append(rates, rate); len(rates) >= steadySamples && time.Since(began) >= least {
			last := SpreadOf(rates[len(rates)-steadySamples:])
			steady = last.Min > 0 && last.factor() <= steadyFactor
		}
		if steady || time.Since(began) >= limit {
			return rates, steady, nil
		}
	}
}

// keepsRising reports whether each of several rounds had a clearly higher rate than the one before.
func keepsRising(rates []float64) bool {
	for i := 1; i < len(rates); i++ {
		if rates[i] <= steadyFactor*rates[i-1] {
			return false
		}
	}
	return len(rates) >= roundsMin
}

// Turns returns the systems in the order in which they are measured in a round, counted from 0. Every other round is
// reversed, so that a drift of the machine favours none of them.
func Turns[S any](round int, systems []S) []S {
	systems = slices.Clone(systems)
	if round%2 == 1 {
		slices.Reverse(systems)
	}
	return systems
}

// Spread sums up the values that one figure had in several rounds.
type Spread struct {
	Rounds int     `json:"rounds"`
	Min    float64 `json:"min"`
	Median float64 `json:"median"`
	Max    float64 `json:"max"`
}

// SpreadOf returns the zero Spread for no values.
func SpreadOf(values []float64) Spread {
	n := len(values)
	if n == 0 {
		return Spread{}
	}
	sorted := slices.Sorted(slices.Values(values))
	return Spread{Rounds: n, Min: sorted[0], Median: (sorted[(n-1)/2] + sorted[n/2]) / 2, Max: sorted[n-1]}
}

// factor is the ratio of the highest to the lowest value, or 1 if there is none. A capacity of 0 counts as the lowest
// rate that a search tries.
func (s Spread) factor() float64 {
	if s.Min == 0 {
		return max(1, s.Max/lightestRate)
	}
	return s.Max / s.Min
}

// exceeds reports whether s is above other by more than their spread: in every round, and with medians that are further
// apart than the rounds of either, and than a search can resolve. Three or four rounds understate the spread, so it
// counts three or one and a half times. Equal systems then differ in less than one comparison in a hundred.
func (s Spread) exceeds(other Spread) bool {
	weight := max(1, 3/float64(min(s.Rounds, other.Rounds)-2))
	noise := math.Pow(max(s.factor(), other.factor()), weight)
	return s.Min > other.Max && s.Median > other.Median*max(noise, searchPrecision)
}
