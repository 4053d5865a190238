package bench

import (
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

func TestWarmUpLastsUntilTheRateIsSteady(t *testing.T) {
	for name, tt := range map[string]struct {
		rates  []float64
		least  time.Duration
		steady bool
	}{
		"a warm system":                {[]float64{100, 104, 98}, 0, true},
		"a JVM with a long plateau":    {[]float64{10, 10, 10, 100, 103, 101}, 4 * time.Second, true},
		"one that pauses on its climb": {[]float64{10, 50, 52, 100, 103, 101}, 0, true},
		"one that never settles":       {[]float64{10, 20, 30, 40, 50, 60, 70}, 0, false},
		"one that takes nothing":       {make([]float64, 7), 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			rates, steady, err := WarmUp(tt.least, 7*time.Second, func() (float64, error) {
				defer time.Sleep(time.Second)
				return tt.rates[time.Since(began)/time.Second], nil
			})
			if err != nil || steady != tt.steady || len(rates) != len(tt.rates) {
				t.Errorf("%s: steady %t after %v, %v", name, steady, rates, err)
			}
		})
	}
}

func TestARisingCapacityShowsAColdCluster(t *testing.T) {
	for capacities, want := range map[[3]float64]bool{{100, 130, 170}: true, {100, 105, 130}: false, {130, 100, 170}: false, {0, 0, 0}: false} {
		side := &Side{Warm: true}
		for _, best := range capacities {
			side.Searches = append(side.Searches, &Search{Best: best})
		}
		if got := side.warnings(0); (len(got) > 0) != want {
			t.Errorf("%v: the warnings are %q", capacities, got)
		}
	}
}

func TestVerdicts(t *testing.T) {
	for _, tt := range []struct {
		unit string
		a, b []float64
		want string
	}{
		{rateUnit, []float64{95, 100, 105}, []float64{190, 200, 210}, "B is better: 2.0 times the rate"},
		{latencyUnit, []float64{95, 100, 105}, []float64{190, 200, 210}, "A is better: B takes 2.0 times as long"},
		{latencyUnit, []float64{100, 150, 200, 300, 900}, []float64{4, 5, 5, 5, 6}, "B is better: A takes 40.0 times as long"},
		{rateUnit, []float64{95, 100, 105}, []float64{0, 0, 0}, "A is better"},
		{rateUnit, []float64{95, 100, 195}, []float64{190, 200, 210}, "no difference"},
		{rateUnit, []float64{70, 100, 105}, []float64{110, 120, 130}, "no difference"},
		{rateUnit, []float64{0, 100, 105}, []float64{110, 110, 110}, "no difference"},
		{rateUnit, []float64{10, 29, 59}, []float64{169, 188, 195}, "the rounds vary too much to tell"},
		{rateUnit, []float64{0, 30, 33, 43, 47}, []float64{152, 164, 171, 177, 212}, "B is better: 5.2 times the rate"},
		{rateUnit, []float64{92, 156, 240, 254, 262}, []float64{86, 86, 92, 92, 102}, "the rounds vary too much to tell"},
		{rateUnit, []float64{0, 0, 20}, []float64{900, 900, 900}, "B is better"},
		{rateUnit, []float64{100, 100, 100}, []float64{104, 104, 104}, "no difference"},
		{rateUnit, []float64{0, 0, 0}, []float64{0, 0, 0}, "no difference"},
		{rateUnit, []float64{100, 100, 100}, []float64{900, 900}, "too few rounds to tell"},
	} {
		if _, got := (Result{Unit: tt.unit, A: SpreadOf(tt.a), B: SpreadOf(tt.b)}).judge(); got != tt.want {
			t.Errorf("%v and %v %s: %q, want %q", tt.a, tt.b, tt.unit, got, tt.want)
		}
	}
}

func TestNoiseIsRarelyCalledADifference(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	measure := func(rounds int) Spread {
		return SpreadOf(valuesOf(make([]int, rounds), func(int) float64 { return math.Exp(random.NormFloat64() / 2) }))
	}
	for rounds := 1; rounds <= 6; rounds++ {
		wrong := 0
		for range 10_000 {
			if better, _ := (Result{A: measure(rounds), B: measure(rounds)}).judge(); better != "" {
				wrong++
			}
		}
		if wrong >= 100 {
			t.Errorf("with %d rounds, %d of 10,000 comparisons of equal systems found a difference", rounds, wrong)
		}
	}
}
