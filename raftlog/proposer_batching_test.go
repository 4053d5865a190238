package raftlog

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

func TestWhenABatchIsReady(t *testing.T) {
	for _, tt := range []struct {
		name     string
		slots    int
		inFlight []int // proposals of each entry
		waiting  int
		full     bool
		want     bool
	}{
		{name: "nothing waits", slots: 2},
		{name: "idle", slots: 2, waiting: 1, want: true},
		{name: "idle with one slot", slots: 1, waiting: 1, want: true},
		{name: "two producers do not wait for each other", slots: 2, inFlight: []int{1}, waiting: 1, want: true},
		{name: "smaller than the entry in flight", slots: 2, inFlight: []int{10}, waiting: 9},
		{name: "as large as the entry in flight", slots: 2, inFlight: []int{10}, waiting: 10, want: true},
		{name: "smaller but full", slots: 2, inFlight: []int{10}, waiting: 1, full: true, want: true},
		{name: "no free slot", slots: 2, inFlight: []int{1, 1}, waiting: 10, full: true},
		{name: "below the average of the other slots", slots: 4, inFlight: []int{10, 2}, waiting: 3},
		{name: "at the average of the other slots", slots: 4, inFlight: []int{10, 2}, waiting: 4, want: true},
	} {
		p := newProposer(&Options{EntriesInFlight: tt.slots}, nil)
		for _, n := range tt.inFlight {
			p.inFlight = append(p.inFlight, &batch{proposals: make([]proposal, n)})
		}
		if b := (&batch{proposals: make([]proposal, tt.waiting)}); tt.full {
			p.sealed = append(p.sealed, b)
		} else if tt.waiting > 0 {
			p.open = b
		}
		if got := p.readyLocked(); got != tt.want {
			t.Errorf("%s: ready is %v, want %v", tt.name, got, tt.want)
		}
	}
}

// In any order of proposals and outcomes, a batch that is ready reaches raft at once, and no proposal needs a later one
// to get there.
func TestNoBatchIsLeftWaiting(t *testing.T) {
	const proposals = 200
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		o := Options{EntriesInFlight: 1 + random.IntN(4), EntryBytesMax: 200 << random.IntN(8)}
		proposerBubble(t, o, func(t *testing.T, p *proposer, entries <-chan *fakeFuture) {
			done := make(outcomes, proposals)
			var proposed, appended []string
			for len(proposed) < proposals || len(entries) > 0 {
				if len(entries) > 0 && (len(proposed) == proposals || random.IntN(6) == 0) {
					f := <-entries
					appended = append(appended, texts(t, f.data)...)
					f.answer([]error{nil, raft.ErrLeadershipTransferInProgress}[random.IntN(2)])
				} else {
					text := strconv.Itoa(len(proposed)) + strings.Repeat("x", random.IntN(300))
					if err := p.propose(textRecord(text), 1, done, false); err != nil {
						t.Errorf("seed %d: %v", seed, err)
					}
					proposed = append(proposed, text)
				}
				synctest.Wait()
				p.mu.Lock()
				if p.readyLocked() {
					t.Errorf("seed %d: a batch is ready after %d proposals, but was not handed to raft", seed, len(proposed))
				}
				p.mu.Unlock()
			}
			if !slices.Equal(appended, proposed) || len(done) != proposals {
				t.Errorf("seed %d: %d proposals reached raft and %d were answered, want all %d in order", seed, len(appended), len(done), proposals)
			}
		})
	}
}
