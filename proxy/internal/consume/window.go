package consume

import "time"

const (
	// DefaultListeners is how many messages the push consumers for Java, Go and Python process at a time by default.
	DefaultListeners = 20
	// unlimitedListeners stands for the listeners of Node, which starts every message that it gets.
	unlimitedListeners = heldMax
	// lookBack is for how long a finished message counts as just finished. A job that takes less is quick.
	lookBack = 250 * time.Millisecond
	// finishedMax bounds the messages that count as just finished. So many fill the cache of every stock client.
	finishedMax = 8192
)

// window says how many messages a push consumer may hold: its listeners, plus what it has just finished. Any more
// would wait in its cache, where no other instance can get them.
//
// Clients do not tell how many listeners they have. Unless the consumer group has that setting, it is measured: slow
// jobs that finish within less than the time of one job have run side by side, and so have those that a later message
// has overtaken. For slow jobs, "just" stretches to most of one job's time. An instance that shows more listeners than
// the default may hold twice as many messages, so that it can show still more.
//
// A pause of the client looks like many slow jobs, and a window that is too large makes every job look slow. So only a
// message that started at once raises jobTime, and once messages have waited, a busy instance is judged by its present
// count and not by its highest.
//
// The zero value is ready. It is not safe for concurrent use.
type window struct {
	listeners int  // the setting; 0 if there is none
	seen      int  // how many jobs have run side by side; 0 if the default number of listeners explains them
	overtaken int  // how many held messages a later one has overtaken, so that listeners are working on them
	hasWaited bool // messages have waited for a listener, so the window need not grow quickly

	finished  []time.Time   // when each message that counts as just finished did so, the oldest first
	heldTime  time.Duration // a moving average of the time from delivery to finish
	jobTime   time.Duration // the same without the wait for a listener; 0 if unknown
	fetchTime time.Duration // a moving average of the time that a broker takes to hand over messages of a backlog
}

func (w *window) isQuick() bool { return w.jobTime <= lookBack }

// finish records that a listener is done with a message that was delivered took ago. load is how many other messages
// the instance has not finished.
func (w *window) finish(took time.Duration, startedAtOnce bool, load int, now time.Time) {
	w.count(now)
	w.heldTime = average(w.heldTime, took)
	if startedAtOnce {
		w.jobTime = average(w.jobTime, took)
	} else if w.overtaken == 0 { // among uneven jobs the short ones finish first, so their times say little
		w.jobTime = min(w.jobTime, w.heldTime)
		w.hasWaited = w.hasWaited || w.heldTime > w.jobTime*5/4
	}
	sideBySide := 0
	if w.horizon() < w.jobTime && len(w.finished) > DefaultListeners*5/4 { // uneven jobs make the count vary
		sideBySide = len(w.finished)
	}
	// An instance with too little work shows fewer listeners than it has, so its number is kept for the next burst.
	if sideBySide > w.seen || w.isQuick() || (w.hasWaited && load > w.seen) {
		w.seen = sideBySide
	}
}

func average(before, sample time.Duration) time.Duration {
	if before == 0 {
		return max(sample, 1)
	}
	return before + (sample-before)/8
}

// count records a finished message.
func (w *window) count(now time.Time) {
	if w.justFinished(now) == finishedMax {
		w.finished = w.finished[1:]
	}
	w.finished = append(w.finished, now)
}

// horizon returns for how long a finished message counts as just finished. That exceeds two fetches, because new room
// waits for the fetch that is under way and then for its own.
func (w *window) horizon() time.Duration {
	least := max(lookBack, 3*w.fetchTime)
	if w.listeners > 0 {
		return least
	}
	return max(least, w.jobTime*3/4)
}

// noteFetch records how long a broker group took to hand over messages of a backlog.
func (w *window) noteFetch(took time.Duration) {
	w.fetchTime = average(w.fetchTime, min(took, 2*lookBack))
}

func (w *window) justFinished(now time.Time) int {
	horizon := w.horizon()
	for len(w.finished) > 0 && now.Sub(w.finished[0]) > horizon {
		w.finished = w.finished[1:]
	}
	if len(w.finished) == 0 {
		w.finished = nil
	}
	return len(w.finished)
}

// reserve returns how many of a quick instance's just finished messages stand for work that waits in its cache. The
// others stand for jobs that are running, perhaps on more listeners than are known.
func (w *window) reserve(now time.Time) int {
	horizon := w.horizon()
	return int(time.Duration(w.justFinished(now)) * (horizon - w.jobTime) / horizon)
}

// knownListeners returns how many messages the instance is known to work on at a time.
func (w *window) knownListeners() int {
	if w.listeners > 0 {
		return w.listeners
	}
	return max(DefaultListeners, w.seen, w.overtaken+1)
}

// size returns how many messages the instance may hold.
func (w *window) size(now time.Time) int {
	listeners, finished := w.knownListeners(), w.justFinished(now)
	switch {
	case w.listeners > 0 || listeners == DefaultListeners:
		return listeners + finished
	case w.hasWaited && w.seen > w.overtaken:
		return 2 * listeners
	}
	return 2*listeners + finished
}
