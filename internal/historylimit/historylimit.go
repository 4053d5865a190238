package historylimit

import (
	"math"
	"time"
)

var (
	countMax               = math.MaxInt
	ageMax   time.Duration = math.MaxInt64
)

// Count returns how many records or bytes of a kind are kept, given the real limit.
func Count(limit int) int { return min(limit, countMax) }

// Age returns for how long a record is kept, given the real limit.
func Age(limit time.Duration) time.Duration { return min(limit, ageMax) }

// Lower caps all limits until restore is called.
func Lower(count int, age time.Duration) (restore func()) {
	formerCount, formerAge := countMax, ageMax
	countMax, ageMax = count, age
	return func() { countMax, ageMax = formerCount, formerAge }
}
