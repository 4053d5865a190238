package quota

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
)

const (
	// readWaitMin is how long a read over quota may wait even if it is no long poll. Its client would otherwise ask again
	// in a busy loop.
	readWaitMin = 500 * time.Millisecond
	// readRound is the amount of quota, as a time, that the waiting reads of a meter share. It is below readWaitMin, so
	// every read gets its turn in time, unless one message for each of them is already more.
	readRound = 250 * time.Millisecond
)

// Read describes a pull or a pop to AdmitRead. The Limiter calls at most one of its functions, and neither if the
// connection closes.
type Read struct {
	Subjects
	Messages, Bytes int           // the most that the request would return without a quota
	Pull            bool          // the messages earn credit for offset commits, not for leases
	Idle            bool          // there seems to be nothing to read, so the request need not wait
	PollTime        time.Duration // how long the client allows the request to wait, from its arrival
	// Resume serves the request again, which includes calling AdmitRead. It should settle the Grant before it returns,
	// because the next read is resumed then.
	Resume func()
	// Expire responds without messages. remark names the quota.
	Expire func(remark string)
}

// waitingRead is a read in the queue of a meter.
type waitingRead struct {
	Read
	r      *rpc.Request
	meter  *meter
	timer  *time.Timer // ends the wait
	turnOf uint8       // the meter's bit in rpc.Request.QuotaTurns
}

// AdmitRead reports whether the caller may read now, and how much. Otherwise the Limiter has taken over r. The Grant is
// nil if no quota applies.
//
// A read waits for each of its meters at most once. If it had to find all of them out of debt at the same moment, reads
// that have only one could starve it.
func (l *Limiter) AdmitRead(r *rpc.Request, read Read) (g *Grant, admitted bool) {
	l.mu.Lock()
	g, admitted, err := l.admitReadLocked(r, read)
	l.mu.Unlock()
	if err != nil {
		r.Fail(err)
	}
	return g, admitted
}

// admitReadLocked returns an error if r is over quota and cannot wait.
func (l *Limiter) admitReadLocked(r *rpc.Request, read Read) (g *Grant, admitted bool, err error) {
	now, meters := time.Now(), l.metersLocked(read.Subjects, consuming)
	for i, m := range meters {
		if m == nil || read.Idle || r.QuotaTurns&(1<<i) != 0 || m.wait(now) == 0 {
			continue
		}
		if l.closed || !l.hasPlaceLocked(m) || !r.Park() {
			l.countsLocked(m).refused++
			return nil, false, m.errOverQuota()
		}
		left := r.Received.Add(max(read.PollTime, readWaitMin)).Sub(now)
		if r.Forwarded { // the forwarding member gives up at the deadline, and the read takes time too
			left = min(left, r.Deadline.Sub(now)-readRound)
		}
		r.ReleaseReply()
		w := &waitingRead{Read: read, r: r, meter: m, turnOf: 1 << i}
		w.timer = time.AfterFunc(left, func() { l.expire(w) })
		m.readers = append(m.readers, w)
		l.reads++
		l.countsLocked(m).delayed++
		if !m.serving {
			m.serving = true
			l.tasks.Go(func() { l.serveReaders(m) })
		}
		return nil, false, nil
	}
	r.QuotaTurns = 0
	return l.grantLocked(now, meters, &read), true, nil
}

// hasPlaceLocked reports whether another read may wait for m. A meter gets a place only while it has fewer than are
// free, which leaves places for the others.
func (l *Limiter) hasPlaceLocked(m *meter) bool { return len(m.readers) < l.readsMax-l.reads }

// expire ends the wait of w, unless it has left the queue of its meter.
func (l *Limiter) expire(w *waitingRead) {
	l.mu.Lock()
	at := slices.Index(w.meter.readers, w)
	if at >= 0 {
		l.removeReaderLocked(w.meter, at)
	}
	l.mu.Unlock()
	if at >= 0 {
		w.finish(w.respondEmpty)
	}
}

func (l *Limiter) removeReaderLocked(m *meter, at int) *waitingRead {
	w := m.readers[at]
	w.timer.Stop()
	if at == 0 {
		m.readers[0], m.readers = nil, m.readers[1:]
	} else {
		m.readers = slices.Delete(m.readers, at, at+1)
	}
	l.reads--
	if len(m.readers) == 0 {
		m.changed.Ring()
	}
	return w
}

func (w *waitingRead) respondEmpty() { w.Expire(w.meter.remark()) }

func (w *waitingRead) finish(with func()) {
	defer w.r.Recover()
	if w.r.Conn.Closed() {
		w.r.Discard()
		return
	}
	with()
}

// serveReaders resumes the oldest read of m whenever m is out of debt, until none is left.
func (l *Limiter) serveReaders(m *meter) {
	for {
		w, delay := l.nextReader(m)
		switch {
		case w != nil:
			w.r.QuotaTurns |= w.turnOf
			w.finish(w.Resume)
		case delay == 0:
			return
		default:
			select {
			case <-time.After(delay):
			case <-m.changed:
			}
		}
	}
}

// nextReader removes and returns the read whose turn it is, or else returns the time until then. It returns neither if
// no read waits.
func (l *Limiter) nextReader(m *meter) (*waitingRead, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m.serving = len(m.readers) > 0; !m.serving {
		return nil, 0
	}
	if delay := m.wait(time.Now()); delay > 0 {
		return nil, delay
	}
	return l.removeReaderLocked(m, 0), 0
}

// ReleaseReads responds to all waiting reads, so that their clients ask again.
func (l *Limiter) ReleaseReads() {
	var released []*waitingRead
	l.mu.Lock()
	for _, m := range l.meters {
		for len(m.readers) > 0 {
			released = append(released, l.removeReaderLocked(m, 0))
		}
	}
	l.mu.Unlock()
	for _, w := range released {
		w.finish(w.respondEmpty)
	}
}

// Grant says how much one read may return. The first message may be larger than the bytes allow. A nil Grant allows
// everything and charges nothing.
//
// The amount is taken from the buckets at once, so that concurrent reads cannot all get the same balance. Settle
// corrects it.
type Grant struct {
	limiter         *Limiter
	meters          meterSet
	messages, bytes int
	taken           bool
	credit          *int // in the user's state meter, or nil
}

// creditLocked returns the credit that the messages of read add to, or nil if its user has no limit on bytes.
func (l *Limiter) creditLocked(read *Read) *int {
	switch m := l.userMeterLocked(read.User, changingState); {
	case m == nil:
		return nil
	case read.Pull:
		return &m.credit[rpc.ForProgress]
	default:
		return &m.credit[rpc.ForLeases]
	}
}

func (l *Limiter) grantLocked(now time.Time, meters meterSet, read *Read) *Grant {
	credit := l.creditLocked(read)
	if meters == (meterSet{}) && credit == nil {
		return nil
	}
	g := &Grant{limiter: l, meters: meters, messages: read.Messages, bytes: read.Bytes, taken: !read.Idle, credit: credit}
	for _, m := range meters {
		if m != nil {
			readers := 1 + len(m.readers)
			g.messages, g.bytes = min(g.messages, m.messages.share(now, readers)), min(g.bytes, m.bytes.share(now, readers))
		}
	}
	if g.taken {
		meters.charge(now, g.messages, g.bytes)
	}
	return g
}

// Messages returns how many of the wanted messages the read may return.
func (g *Grant) Messages(wanted int) int {
	if g == nil {
		return wanted
	}
	return min(wanted, g.messages)
}

// Bytes returns how many of the wanted bytes the read may return.
func (g *Grant) Bytes(wanted int) int {
	if g == nil {
		return wanted
	}
	return min(wanted, g.bytes)
}

// Settle charges what the read has returned in place of what was granted. Call it exactly once, also if the read has
// found nothing.
func (g *Grant) Settle(messages, bytes int) {
	if g == nil {
		return
	}
	g.limiter.mu.Lock()
	defer g.limiter.mu.Unlock()
	if g.credit != nil {
		*g.credit = min(*g.credit+messages*deliveryCredit, creditMax)
	}
	if g.taken {
		messages, bytes = messages-g.messages, bytes-g.bytes
	}
	g.meters.charge(time.Now(), messages, bytes)
	for _, m := range g.meters {
		if m != nil {
			m.changed.Ring()
		}
	}
}
