package lease

import (
	"strconv"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A proxy gives up a member that is frozen or cut off, and repeats its pops elsewhere. When that member returns, it
// forwards the pops that it still has. Nobody waits for their answers, so their messages would stay invisible for a
// whole lease. The proxy therefore numbers the pops of a push consumer, and only the latest one gets messages.

// popSeries includes the names whose rights were checked, so that nobody supersedes the pops of another user.
type popSeries struct {
	group  string
	topic  string
	number uint64
}

// numberedPop is the place of a pop in its series. A member whose stream to the leader ends forwards its pops again,
// while the leader may still hold the first copies. The copies share their sequence and their deadline, so the later
// one has less time left.
type numberedPop struct {
	series   uint64
	sequence uint64
	timeLeft time.Duration
	attempt  uint64 // the hash of the attempt id; 0 if there is none
}

// IsNumbered reports whether a request has protocol.FieldSeries.
func IsNumbered(ext protocol.Fields) bool {
	_, ok := ext.Get(protocol.FieldSeries)
	return ok
}

func decodeNumberedPop(ext protocol.Fields) (p numberedPop, err error) {
	if p.series, err = decodeNumber(ext, protocol.FieldSeries); err != nil {
		return p, err
	}
	if p.sequence, err = decodeNumber(ext, protocol.FieldSequence); err != nil {
		return p, err
	}
	if id, _ := ext.Get(protocol.FieldAttemptID); id != "" {
		p.attempt = xxhash.Sum64String(id)
	}
	p.timeLeft = rpc.TimeLeft(ext)
	return p, nil
}

func (p numberedPop) isBefore(other numberedPop) bool {
	if p.sequence != other.sequence {
		return p.sequence < other.sequence
	}
	return p.timeLeft > other.timeLeft
}

// sharesReceive reports whether two pops are known to serve the same receive, or a receive and its repetition.
func (p numberedPop) sharesReceive(other numberedPop) bool {
	return p.sequence == other.sequence || (p.attempt != 0 && p.attempt == other.attempt)
}

// LatestPops has the latest pop of each protocol.FieldSeries. It is safe for concurrent use.
type LatestPops struct {
	mu       sync.Mutex
	bySeries *simplelru.LRU[popSeries, numberedPop]
}

// NewLatestPops returns a table for seriesMax series. Beyond that, the least recent one is forgotten.
func NewLatestPops(seriesMax int) *LatestPops {
	bySeries, _ := simplelru.NewLRU[popSeries, numberedPop](seriesMax, nil)
	return &LatestPops{bySeries: bySeries}
}

// Note records a pop, and reports whether a later one of its series has arrived.
func (l *LatestPops) Note(group, topic string, ext protocol.Fields) (isSuperseded bool, err error) {
	if !IsNumbered(ext) {
		return false, nil
	}
	pop, err := decodeNumberedPop(ext)
	if err != nil {
		return false, err
	}

	series := popSeries{group, topic, pop.series}
	l.mu.Lock()
	defer l.mu.Unlock()
	if latest, isKnown := l.bySeries.Get(series); isKnown && pop.isBefore(latest) {
		return true, nil
	}
	l.bySeries.Add(series, pop)
	return false, nil
}

// IsAbandoned reports whether a later request for the same receive proves that nobody waits for a noted pop. Any later
// pop would not do: a client with two receives for one assignment would have all its leases cancelled.
func (l *LatestPops) IsAbandoned(group, topic string, ext protocol.Fields) bool {
	if !IsNumbered(ext) {
		return false
	}
	pop, _ := decodeNumberedPop(ext) // Note has checked the fields

	l.mu.Lock()
	defer l.mu.Unlock()
	latest, isKnown := l.bySeries.Peek(popSeries{group, topic, pop.series})
	return isKnown && pop.isBefore(latest) && pop.sharesReceive(latest)
}

func decodeNumber(ext protocol.Fields, key string) (uint64, error) {
	text, _ := ext.Get(key)
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, rpc.Refuse(rpc.ErrBadParameter, "%s is %q, it has to be a number", key, rpc.Truncate(text))
	}
	return n, nil
}
