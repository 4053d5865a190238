package raftlog

import (
	"slices"
	"time"
)

const (
	// Below holdProposalsMin concurrent proposals, a hold costs more time than it saves.
	holdProposalsMin = 3
	// A batch with holdProposalsMax proposals or holdBytesMax bytes is not held: its fixed cost no longer matters.
	holdProposalsMax = 64
	holdBytesMax     = 128 << 10
	// holdFactor is the longest hold, as a multiple of the excess commit time. The senders that a batch waits for are
	// queuing too, at the client and at other broker groups. A factor near 1 gains nothing.
	holdFactor = 4
	// holdTimeMax bounds a hold after a stall has inflated the commit time.
	holdTimeMax = 10 * time.Millisecond

	recentEntries   = 8    // the span of the moving averages
	baselineEntries = 1024 // how slowly the baseline follows a lasting rise of the commit time
)

// pacer decides whether the next batch waits for more proposals (design D7).
//
// Every entry costs each member an fsync, socket calls and wake-ups, however few proposals it has. If commits take more
// than twice as long as the fastest ones, entries spend most of their time queuing for processors or disks, and fewer,
// fuller entries shorten those queues. A commit time that is long but steady, as on a slow network, causes no hold.
type pacer struct {
	concurrency float64       // average number of unanswered proposals: their arrival rate times their latency
	latest      [4]int        // the latest such numbers, newest first
	commitTime  time.Duration // average
	baseline    time.Duration // the commit time without queuing
}

// hold makes a batch wait until it has a number of proposals, but no longer than limit once nothing is in flight. The
// zero value delays nothing.
type hold struct {
	proposals int
	limit     time.Duration
}

// observe records how long an entry took and how many proposals were unanswered at its end, including its own. It
// returns the hold for the next batch.
func (p *pacer) observe(took time.Duration, unanswered int) hold {
	if *p == (pacer{}) {
		p.commitTime, p.baseline = took, took
	}
	p.concurrency += (float64(unanswered) - p.concurrency) / recentEntries
	copy(p.latest[1:], p.latest[:])
	p.latest[0] = unanswered
	expected := min(int(p.concurrency), slices.Max(p.latest[:])) // do not wait for senders that have left
	p.commitTime += (took - p.commitTime) / recentEntries
	p.baseline = min(took, p.baseline+(took-p.baseline)/baselineEntries)
	excess := p.commitTime - 2*p.baseline
	if unanswered == 1 || expected < holdProposalsMin || excess <= 0 {
		return hold{}
	}
	return hold{proposals: min(expected, holdProposalsMax), limit: min(holdFactor*excess, holdTimeMax)}
}

// keeps reports whether b has to wait for more proposals.
func (h hold) keeps(b *batch) bool {
	return len(b.proposals) < h.proposals && len(b.data) < holdBytesMax
}
