package undo

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestHistoryCoversEveryRecentRetentionAndEnds(t *testing.T) {
	const period = time.Second
	rapid.Check(t, func(t *rapid.T) {
		var h History
		var all []former
		now, retention := int64(0), time.Duration(1000)
		for range rapid.IntRange(1, 40).Draw(t, "changes") {
			now += rapid.Int64Range(0, 300).Draw(t, "pause")
			retention -= time.Duration(rapid.IntRange(-1, 20).Draw(t, "step"))
			all = append(all, former{retention, now})
			var ok bool
			if h, ok = Decode(h.Replaced(retention, now, period).Encode()); !ok {
				t.Fatal("the record does not decode")
			}
			later, want := now+rapid.Int64Range(0, 999).Draw(t, "later"), time.Duration(0)
			for _, f := range all {
				if later-f.replaced < period.Milliseconds() {
					want = max(want, f.retention)
				}
			}
			if got := h.Longest(later, period); got < want || (got > want && len(all) <= formerMax) {
				t.Fatalf("longest is %d, want %d", got, want)
			}
		}
		if got := h.Longest(now+period.Milliseconds(), period); got != 0 {
			t.Fatalf("%d is kept after the undo period", got)
		}
	})
}
