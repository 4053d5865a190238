package clock

import (
	"context"
	"sort"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/internal/awake"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

const (
	sampleInterval = 500 * time.Millisecond // between two samples
	// TimelineSlack is the error that a follower may make in judging when the newest message was stored. A wall clock that
	// is ahead by less is not noticed.
	TimelineSlack = 2 * time.Second
	// marksMax bounds the number of marks. Beyond it the oldest is dropped, and the messages that it covered are due by
	// the wall clock alone.
	marksMax = 256
)

// Timeline knows how much real time has passed since a message was stored, for the period in which this member or a
// peer has observed the broker group.
//
// Store timestamps come from the wall clocks of the leaders, each of which may be wrong or may jump. So the timeline
// maps store timestamps to local monotonic time. It adds a mark whenever the newest timestamp differs from what the
// previous mark predicts.
type Timeline struct {
	start        time.Time
	suspended    func() time.Duration // how long the machine has been suspended since it started
	roles        *replica.Roles
	clock        *Store
	newestStored func() int64 // the newest applied store timestamp, in ms
	status       func() raftlog.Status

	mu    sync.RWMutex
	first int64  // the oldest store timestamp that the marks cover
	marks []mark // oldest first; neither field of a mark ever decreases
}

// mark records that a store timestamp was the newest at a local time.
type mark struct {
	stamp int64 // the store timestamp, in ms
	at    int64 // in ms, by Timeline.Now
}

// NewTimeline returns an empty timeline. stored returns the newest store timestamp that was applied.
func NewTimeline(roles *replica.Roles, store *Store, stored func() int64, status func() raftlog.Status) *Timeline {
	return &Timeline{
		start:        time.Now(),
		suspended:    awake.Suspended,
		roles:        roles,
		clock:        store,
		newestStored: stored,
		status:       status,
	}
}

// Now returns local monotonic time in ms. It keeps counting while the machine is suspended.
func (t *Timeline) Now() int64 { return (time.Since(t.start) + t.suspended()).Milliseconds() }

// Run samples the newest store timestamp periodically until ctx ends.
func (t *Timeline) Run(ctx context.Context) {
	tick := wait.NewTicker(sampleInterval)
	defer tick.Stop()
	var previous int64 // the newest timestamp at the previous sample; 0 if this member was not caught up then
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		stored, caughtUp := t.newestStored(), t.isCaughtUp()
		switch {
		case t.roles.Load().Ready:
			t.MarkNow()
		case caughtUp && previous > 0 && stored > previous: // the newest message was stored since the previous sample
			t.mark(stored, previous+1)
		}
		previous = 0
		if caughtUp {
			previous = stored
		}
	}
}

// isCaughtUp reports whether this member is a follower that has just heard from its leader and has applied everything
// that the leader has committed.
func (t *Timeline) isCaughtUp() bool {
	if !t.roles.Load().HasRemoteLeader() {
		return false
	}
	s := t.status()
	return s.LeaderCommit > 0 && s.AppliedIndex >= s.LeaderCommit && time.Since(s.LeaderContact) < sampleInterval
}

// MarkNow records the store timestamp that a message would get now. Only the leader calls it.
func (t *Timeline) MarkNow() {
	stamp := t.clock.peek()
	t.mark(stamp, stamp)
}

// mark records that stamp is the newest store timestamp now, unless the last mark already predicts that. If this is the
// first mark, it covers the timestamps from since on.
func (t *Timeline) mark(stamp, since int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := mark{stamp, t.Now()}
	if n := len(t.marks); n == 0 {
		t.first = since
	} else {
		last := t.marks[n-1]
		drift := (now.at - last.at) - (stamp - last.stamp)
		if stamp <= last.stamp || max(drift, -drift) < TimelineSlack.Milliseconds()/2 {
			return
		}
	}
	if len(t.marks) == marksMax {
		t.marks = append(t.marks[:0], t.marks[1:]...)
		t.first = t.marks[0].stamp
	}
	t.marks = append(t.marks, now)
}

// Remaining returns how many ms of its delay a message still has to wait in real time. stamp is its store timestamp and
// due its delivery time, both by the clock of the leader that stored it. The result is 0 if at most TimelineSlack
// remains or if the timeline does not cover stamp: then the wall clock decides.
func (t *Timeline) Remaining(stamp, due int64) int64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if len(t.marks) == 0 || stamp < t.first {
		return 0
	}
	after := max(1, sort.Search(len(t.marks), func(i int) bool { return t.marks[i].stamp > stamp }))
	last := t.marks[after-1]
	storedAt := last.at + stamp - last.stamp
	if after < len(t.marks) { // a clock jumped between the two marks
		storedAt = min(storedAt, t.marks[after].at)
	}
	if remaining := due - stamp - (t.Now() - storedAt); remaining > TimelineSlack.Milliseconds() {
		return remaining
	}
	return 0
}
