package raftlog

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// roundTripMax is the longest round trip of a heartbeat whose answer still tells the follower's time.
const roundTripMax = time.Second

// vitalsBoard exchanges clocks and fsync times in heartbeats. Every member remembers the clock on which a majority has
// agreed, so that two survivors whose clocks differ still know which of them is right.
//
// A clock is kept as what it would have shown at began. That stays the same as long as the clock runs correctly.
type vitalsBoard struct {
	opts    *Options
	store   *storage
	began   time.Time
	arrived wait.Bell

	mu        sync.Mutex
	agreed    *time.Duration // nil while unknown
	term      uint64         // the term of the leadership in which the followers have answered
	followers map[ServerID]condition
}

func newVitalsBoard(o *Options, store *storage) *vitalsBoard {
	return &vitalsBoard{opts: o, store: store, began: time.Now(), arrived: wait.NewBell()}
}

// own returns the vitals of this member.
func (b *vitalsBoard) own() wire.Vitals {
	v := wire.Vitals{System: b.opts.Fitness.SystemTime(), Wall: b.opts.WallTime(), Fsync: -1}
	if took, ok := b.store.log.SyncTime(); ok {
		v.Fsync = took
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.agreed != nil {
		v.Agreed = (*b.agreed + time.Since(b.began)).Milliseconds()
	}
	return v
}

// clockOf returns the clock that showed ms at the moment at.
func (b *vitalsBoard) clockOf(ms int64, at time.Time) time.Duration {
	return time.Duration(ms)*time.Millisecond - at.Sub(b.began)
}

func (b *vitalsBoard) conditionOf(id ServerID, v wire.Vitals, at time.Time) condition {
	return condition{id: id, hasClock: true, system: b.clockOf(v.System, at), wall: b.clockOf(v.Wall, at), fsync: v.Fsync}
}

// fromLeader takes the vitals of a heartbeat.
func (b *vitalsBoard) fromLeader(v wire.Vitals) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if v.Agreed != 0 {
		b.agreed = new(b.clockOf(v.Agreed, time.Now()))
	}
}

// fromFollower takes the answer to a heartbeat of term that was sent at sent. v is nil for an earlier release.
func (b *vitalsBoard) fromFollower(from raft.ServerID, term uint64, sent time.Time, v *wire.Vitals) {
	id, roundTrip := ServerID(from), time.Since(sent)
	b.mu.Lock()
	defer b.mu.Unlock()
	if term > b.term {
		b.term, b.followers = term, map[ServerID]condition{}
	}
	_, known := b.followers[id]
	switch at := sent.Add(roundTrip / 2); {
	case term < b.term || (known && roundTrip > roundTripMax):
		return
	case v == nil || roundTrip > roundTripMax:
		b.followers[id] = condition{id: id, fsync: -1}
	default:
		b.followers[id] = b.conditionOf(id, *v, at)
		if b.agreed == nil && v.Agreed != 0 {
			b.agreed = new(b.clockOf(v.Agreed, at))
		}
	}
	b.arrived.Ring()
}

// conditions returns those of this leader, which is the first, and of the voters that answer it, and the agreed clock.
// awaited is the number of voters that may be reachable but have not answered in this term.
func (b *vitalsBoard) conditions(in *instance) (members []condition, agreed *time.Duration, awaited int) {
	members = []condition{b.conditionOf(in.id, b.own(), time.Now())}
	voters, term := in.voters(), in.raft.CurrentTerm()
	var reachable []ServerID
	for _, id := range voters {
		if id != in.id && in.peer(id).Reachable() {
			reachable = append(reachable, id)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range reachable {
		if c, answered := b.followers[id]; answered && b.term == term {
			members = append(members, c)
		} else {
			awaited++
		}
	}
	if clock, ok := agreedClock(members, len(voters)/2+1); ok {
		b.agreed = &clock
	}
	return members, b.agreed, awaited
}
