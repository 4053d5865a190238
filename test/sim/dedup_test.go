package sim

import (
	"fmt"
	"testing"
	"time"
)

// Answers are lost again and again while leaders change, without a de-duplication window and with one. Checker K23
// judges.
func TestIdempotentSendsUnderFaults(t *testing.T) {
	for _, seed := range []uint64{1, 2} {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := Schedule{Class: Classes[0], Seed: seed, Length: 8 * time.Second}
			for i, kind := range []Kind{KindSilence, KindKill, KindCutIn, KindReset, KindKill} {
				s.Faults = append(s.Faults, Fault{At: time.Duration(i+1) * 1400 * time.Millisecond, For: 700 * time.Millisecond, Kind: kind, On: "leader"})
			}
			retried := 0
			for _, send := range play(t, s).History.Sends {
				if send.Attempts > 1 {
					retried++
				}
			}
			if retried == 0 {
				t.Error("no send was repeated")
			}
		})
	}
}
