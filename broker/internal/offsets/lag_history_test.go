package offsets

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/race"
)

// The history stays within its bounds, in order, and forgets the oldest first.
func TestLagHistoryIsBounded(t *testing.T) {
	race.SkipSlow(t)
	h, random := &LagHistory{}, rand.New(rand.NewPCG(1, 2))
	names := make([]string, 700)
	for i := range names {
		names[i] = fmt.Sprintf("g%03d", i)
	}
	for minute := range 9 * 24 * 60 {
		s := lagSample{at: time.Unix(int64(minute*60), 0)}
		for _, name := range names[:random.IntN(len(names))] {
			s.groups = append(s.groups, groupLag{name, int64(minute), time.Minute})
		}
		h.add(s)
		if h.entries > lagEntriesMax || len(h.merged) > mergedSamplesMax || len(h.recent) >= recentSamplesMin+samplesPerMerge {
			t.Fatalf("%d groups, %d and %d samples", h.entries, len(h.merged), len(h.recent))
		}
	}
	past, held := h.Of("g000"), 0
	for _, samples := range [][]lagSample{h.merged, h.recent} {
		for _, s := range samples {
			held += len(s.groups)
		}
	}
	if held != h.entries || len(past) < 200 {
		t.Errorf("%d points; %d groups are counted as %d", len(past), held, h.entries)
	}
	for i := 1; i < len(past); i++ {
		if d := past[i].At.Sub(past[i-1].At); d != time.Minute && d != samplesPerMerge*time.Minute {
			t.Fatalf("%v between %v and %v", d, past[i-1].At, past[i].At)
		}
	}
}
