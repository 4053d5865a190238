package broker

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// A retry is stored once: a send whose answer cannot have arrived, and that comes again, is answered with the place of the first. Stock clients give a
// message its unique id before the first attempt, but an application may also send one message object twice and mean two messages. So the id alone
// decides nothing.
//
//	retries.go        unanswered: ids whose answers may not have arrived; it is empty while nothing breaks
//	connection.go     which ids came over a connection last
//	retries_doors.go  what the leader hears of clients that send through a follower
//	retries_silent.go clients that acknowledge nothing, although their connections are open
//	retries_late.go   sends that were on their way for so long that their clients have sent again
//	retries_passed.go sends that come to the leader after their retries
//	retries_reign.go  what a former leader may have left without an answer
//	retries_log.go    what a leader learns of lost answers is in the log, for the next one
//	retries_first.go  a send with such an id waits for what was under way, looks for the first, and compares
//
// One leader orders all sends of its reign, and its log holds whatever former ones have stored and learned: what it must know follows from the log and from
// its own connections.

const (
	// unansweredFor is how long an id is kept at least, at most twice as long: stock clients make three attempts of clientTimeout.
	unansweredFor = 10 * time.Second
	// unansweredMax bounds the ids of one such time. A retry beyond it is stored twice.
	unansweredMax = 1 << 16
	// clientTimeout is how long stock clients wait for the answer to a send unless they are told otherwise.
	clientTimeout = 3 * time.Second
	// onTheWay is how old an answer may be that is lost with its connection.
	onTheWay = time.Second
	// contentsMax is by how many kinds of content sends that came again are told apart, at most. It is a power of two.
	contentsMax = 1 << 10
	// appliedSamples at tailPause reach back that far.
	appliedSamples = int(onTheWay/tailPause) + 1
)

// unanswered has the ids, as hashes, of messages whose answers may not have arrived.
type unanswered struct {
	some    atomic.Bool                  // a send looks at no more than this while there are none
	applied [appliedSamples]atomic.Int64 // ms; the wall time of the newest applied entry at the last ticks, the newest first

	mu         sync.RWMutex
	young, old map[uint32]doubt    // by id; what old has counts unless young has it, too
	turns      bool                // a timer will call turn
	served     uint64              // how many sends that came again were let through, as the first was not found
	newest     [contentsMax]uint64 // by content: which of them was the last
	fresh      map[uint32]int64    // what the log is to know yet: see doubts; nil while this member does not lead
	more       wait.Bell           // fresh has something
}

// doubt is about the messages of one id.
type doubt struct {
	since    int64 // ms; from which store time on a message counts
	answered int64 // ms; when the send came again that was answered, 0 if there is none
	looking  bool  // a send that came again is being looked at
}

// add notes that messages with this id that were stored at since (ms) or later may have no answer.
func (u *unanswered) add(id uint32, since int64) {
	if id == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	was, known := u.find(id)
	if known {
		since = min(since, was.since)
	}
	if !u.keep(id, doubt{since: since, looking: was.looking}) || u.fresh == nil {
		return
	}
	u.fresh[id] = since
	u.more.Ring()
}

// find returns what is known of id. It needs u.mu.
func (u *unanswered) find(id uint32) (d doubt, known bool) {
	if d, known = u.young[id]; !known {
		d, known = u.old[id]
	}
	return d, known
}

// keep reports false if there is no room. It needs u.mu.
func (u *unanswered) keep(id uint32, d doubt) bool {
	if u.young == nil {
		u.young = map[uint32]doubt{}
	}
	if _, known := u.young[id]; !known && len(u.young) >= unansweredMax {
		return false
	}
	u.young[id] = d
	u.some.Store(true)
	if !u.turns {
		u.turns = true
		time.AfterFunc(unansweredFor, u.turn)
	}
	return true
}

// turn forgets what is old.
func (u *unanswered) turn() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.old, u.young = u.young, nil
	if u.turns = len(u.old) > 0; u.turns {
		time.AfterFunc(unansweredFor, u.turn)
	}
	u.some.Store(u.turns)
}

// since reports whether messages with this id may have no answer, and from which store time on.
func (u *unanswered) since(id uint32) (since int64, suspicious bool) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	d, known := u.find(id)
	return d.since, known && d.answered == 0
}

// answers notes that a send which came again at came (ms) is being answered; 0 if its client has given it up. If that answer is lost, too, its message counts from since
// on. It reports false if a send of this content was let through after that of number seen: it may be another attempt, and on its way into the log.
func (u *unanswered) answers(id uint32, since, came int64, content uint32, seen uint64) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.newest[content%contentsMax] > seen {
		return false
	}
	delete(u.fresh, id)
	if !u.keep(id, doubt{since, came, true}) {
		delete(u.old, id)
	}
	return true
}

// found notes that the first was found, or several were: nothing is proposed that another attempt would have to wait for.
func (u *unanswered) found(id uint32) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if d, known := u.find(id); known {
		d.looking = false
		u.keep(id, d)
	}
}

// looked ends what answers began: the send is proposed, if it was to be.
func (u *unanswered) looked(id, content uint32) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if d, _ := u.find(id); d.looking {
		u.served++
		u.newest[content%contentsMax] = u.served
		d.looking = false
		u.keep(id, d)
	}
}

// settled reports whether a later attempt than that of at (ms) was answered. The loss of the earlier one's answer may be heard of after that, and again.
func (u *unanswered) settled(id uint32, at int64) bool {
	u.mu.RLock()
	defer u.mu.RUnlock()
	d, known := u.find(id)
	return known && at+hopMax.Milliseconds() < d.answered
}

// sample is called at each tick with the wall time of the newest applied entry.
func (u *unanswered) sample(applied int64) {
	for i := appliedSamples - 1; i > 0; i-- {
		u.applied[i].Store(u.applied[i-1].Load())
	}
	u.applied[0].Store(applied)
}

// doubtful is from when on (ms) sends may be without an answer whose connection breaks now (ms): those that are under way, and those whose answers were
// written just before.
func (u *unanswered) doubtful(now int64) int64 {
	answered := u.applied[appliedSamples-1].Load() + 1
	return min(now-onTheWay.Milliseconds(), max(answered, now-unansweredFor.Milliseconds()))
}

// broke is called when a connection has closed, at now (ms), over which these sends came. Its other end was there at heard (ms).
func (u *unanswered) broke(s *newestSends, now, heard int64) {
	s.each(min(u.doubtful(now), heard-onTheWay.Milliseconds()), func(id uint32, at int64) {
		if !u.settled(id, at) {
			u.add(id, at)
		}
	})
}
