package quota

import (
	"testing"
	"time"
)

func TestChangingARateNeverProlongsADebt(t *testing.T) {
	for _, tt := range []struct {
		rate float64
		want time.Duration
	}{{1e3, 500 * time.Millisecond}, {1e6, 500 * time.Millisecond}, {1e7, 50 * time.Millisecond}} {
		var b bucket
		now := time.Now()
		b.setRate(now, 1e6)
		b.take(now, 1_500_000)
		b.setRate(now, tt.rate)
		if got := b.wait(now).Round(10 * time.Millisecond); got != tt.want {
			t.Errorf("at %g per second the debt takes %v, want %v", tt.rate, got, tt.want)
		}
	}
}
