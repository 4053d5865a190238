package proxy

import (
	"time"
)

const (
	// defaultListeners is how many messages the push consumers for Java, Go and Python process at a time by default.
	defaultListeners = 20
	// horizonMin is the shortest time over which finished messages are counted.
	horizonMin = 500 * time.Millisecond
	// finishedMax bounds that count. Twice as many messages fill the cache of every stock client.
	finishedMax = 4096
	// stallMin is the least time without a finished message after which a full window lets further ones through.
	stallMin = 3 * time.Second
	// failingMax is how many unfinished messages in a row an ordered instance is assumed to have failed at, unless its
	// jobs are known to be quick. If they are slow instead, the last one waits for two others.
	failingMax = 3 * defaultListeners
)

// window limits how many messages may wait in the cache of a push consumer, where no other instance can get them.
// Clients ask for thousands, and tell neither how many listeners they have nor when one starts. Two facts stand in:
//
//   - Listeners start messages in the order of delivery. So only those after the latest finished one can be waiting,
//     and a message that takes long or keeps failing uses no room.
//   - An instance finishes as many messages in the time of one job as it has busy listeners. It may have twice that
//     many, so the window doubles until all listeners are busy, and a message then waits for about one job.
//
// The zero value is ready. It is not safe for concurrent use.
type window struct {
	delivered int64 // the number of the latest message
	started   int64 // no message up to this number is waiting

	jobTime    time.Duration // from delivery to finish, for a message that does not wait
	isQuick    bool          // jobTime is known, and below stallMin
	finished   []time.Time   // within the horizon, the oldest first
	progressed time.Time     // when a message was last finished, or delivered with none ahead of it
	probes     int           // messages that were let through since the window last had room
}

// ticket is the place of a message in a window.
type ticket struct {
	number       int64
	startsAtOnce bool // with the default number of listeners
}

// ahead returns how many messages may be waiting.
func (w *window) ahead() int { return int(w.delivered - w.started) }

// deliver adds a message.
func (w *window) deliver(now time.Time) ticket {
	if w.ahead() == 0 {
		w.progressed = now
	}
	w.delivered++
	return ticket{w.delivered, w.ahead() <= defaultListeners}
}

// finish records that a listener is done with a message that was delivered at the given time.
func (w *window) finish(t ticket, delivered, now time.Time) {
	took := now.Sub(delivered)
	switch {
	case t.number <= w.started: // later messages have overtaken it, so it is not typical
	case t.startsAtOnce:
		w.jobTime = took
	case took < w.jobTime: // a longer time may include a wait, and would let the window feed its own growth
		w.jobTime -= (w.jobTime - took) / 8
	}
	w.isQuick = w.jobTime < stallMin && (w.isQuick || took < stallMin) // jobTime may still be unknown
	w.pass(t)
	w.count(now)
}

// finishForeign records that a listener is done with a message from another proxy. It stands for the oldest one from
// this proxy, because a balancer that spreads a client's requests sends as many acknowledgements the other way.
func (w *window) finishForeign(now time.Time) {
	w.started = min(w.started+1, w.delivered)
	w.count(now)
}

// pass records that a message and those before it are not waiting.
func (w *window) pass(t ticket) { w.started = max(w.started, t.number) }

func (w *window) count(now time.Time) {
	if len(w.finished) == finishedMax {
		w.finished = w.finished[1:]
	}
	w.finished, w.progressed = append(w.finished, now), now
}

// size returns how many messages may be waiting now. The horizon is a little shorter than a job, so that no listener is
// counted twice.
func (w *window) size(now time.Time) int {
	horizon := max(w.jobTime*3/4, horizonMin)
	for len(w.finished) > 0 && now.Sub(w.finished[0]) > horizon {
		w.finished = w.finished[1:]
	}
	if len(w.finished) == 0 {
		w.finished = nil
	}
	return max(defaultListeners, 2*len(w.finished))
}

// capacity returns how many messages the instance can hold and still start each within about a second.
func (w *window) capacity(now time.Time) int {
	if w.jobTime > horizonMin {
		return defaultListeners
	}
	return w.size(now)
}

// nextProbe returns when a full window lets another message through, if none is finished until then, and whether that
// message counts in probes. The instance may have idle listeners all the same, so it always gets more, but ever fewer.
//
// An ordered instance keeps the messages that have failed, which look like slow ones but occupy no listener. So it gets
// one a second if its jobs are quick, and otherwise until it has failingMax.
func (w *window) nextProbe(ordered bool) (at time.Time, counts bool) {
	after := func(stall time.Duration, seconds int) time.Time {
		return w.progressed.Add(stall + time.Duration(seconds)*time.Second)
	}
	switch {
	case !ordered:
		return after(max(2*w.jobTime, stallMin), w.probes*w.probes), true
	case w.isQuick:
		return after(stallMin, w.probes), true
	case w.ahead() < failingMax:
		return after(stallMin, w.ahead()-defaultListeners), false
	}
	return after(max(2*w.jobTime, failingMax*time.Second), w.probes*w.probes), true
}
