package raftlog

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWhenAHoldPays(t *testing.T) {
	const ms = time.Millisecond
	type phase struct {
		entries    int
		took       time.Duration
		unanswered int
	}
	idle, congested := phase{1, ms, 1}, phase{50, 3 * ms, 30}
	for _, tt := range []struct {
		name   string
		phases []phase
		want   hold
	}{
		{"congested", []phase{idle, congested}, hold{29, 3 * ms}},
		{"barely congested", []phase{idle, {50, 2400 * time.Microsecond, 30}}, hold{29, ms}},
		{"many senders and a stall", []phase{idle, {1, time.Second, 1000}}, hold{holdProposalsMax, holdTimeMax}},
		{"most senders have left", []phase{idle, {50, 3 * ms, 1000}, {4, 3 * ms, 16}}, hold{16, 3 * ms}},
		{"few senders", []phase{idle, {50, 3 * ms, holdProposalsMin - 1}}, hold{}},
		{"a lone sender right after congestion", []phase{idle, congested, {1, 3 * ms, 1}}, hold{}},
		{"the congestion has ended", []phase{idle, congested, {20, ms, 30}}, hold{}},
		{"a slow network", []phase{congested}, hold{}},
		{"a network that has become slow", []phase{idle, {baselineEntries, 3 * ms, 30}}, hold{}},
	} {
		var p pacer
		var got hold
		for _, ph := range tt.phases {
			for range ph.entries {
				got = p.observe(ph.took, ph.unanswered)
			}
		}
		got.limit = got.limit.Round(ms)
		if got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

func TestHowAHoldEnds(t *testing.T) {
	for _, tt := range []struct {
		name             string
		proposals, bytes int
		isBehindReads    bool
		wantWait         time.Duration
	}{
		{"enough proposals", holdProposalsMax, 1, false, 0},
		{"enough bytes", 2, holdBytesMax / 2, false, 0},
		{"too few proposals", holdProposalsMax - 1, 1, false, holdTimeMax},
		{"commits that wait behind reads are not held", 1, 1, true, 0},
	} {
		proposerBubble(t, Options{EntriesInFlight: 1}, func(t *testing.T, p *proposer, entries <-chan *fakeFuture) {
			p.isBehindReads = func() bool { return tt.isBehindReads }
			done := make(outcomes, 2000)
			propose := func(proposals, bytes int) {
				for range proposals {
					if err := p.propose(textRecord(strings.Repeat("x", bytes)), 1, done, false); err != nil {
						t.Error(err)
					}
					synctest.Wait()
				}
			}
			commit := func(took time.Duration) (proposals int, waited time.Duration) {
				start := time.Now()
				f := <-entries
				waited = time.Since(start)
				<-time.After(took)
				f.answer(nil)
				synctest.Wait()
				return len(f.results), waited
			}
			propose(1000, 1)
			commit(time.Millisecond) // the first proposal
			commit(time.Second)      // all others

			propose(tt.proposals, tt.bytes)
			if proposals, waited := commit(time.Second); proposals != tt.proposals || waited != tt.wantWait {
				t.Errorf("%s: an entry of %d after %v, want %d after %v", tt.name, proposals, waited, tt.proposals, tt.wantWait)
			}

			<-time.After(holdTimeMax) // the hold also ends if nothing is proposed
			for range 3 {
				propose(1, 1)
				if _, waited := commit(time.Second); waited != 0 {
					t.Errorf("%s: a lone sender waited for %v", tt.name, waited)
				}
			}
		})
	}
}
