package rpc

import (
	"testing"
	"time"
)

func TestLongPollsThatBeginTogetherEndTogether(t *testing.T) {
	ends := map[int64]bool{}
	for after := time.Duration(0); after < pollGrain; after += time.Millisecond {
		began := time.Unix(1e9, 0).Add(after)
		if waits := PollEnd(began, time.Second).Sub(began); waits != time.Second {
			t.Errorf("a poll of a second waits for %v", waits)
		}
		end := PollEnd(began, coarsePollMin)
		if late := end.Sub(began) - coarsePollMin; late < 0 || late >= pollGrain {
			t.Errorf("a long poll ends %v late", late)
		}
		ends[end.UnixNano()] = true
	}
	if len(ends) > 2 {
		t.Errorf("the polls end at %d moments", len(ends))
	}
}
