package pop

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A proxy gives up a member that is frozen or cut off, and repeats its pops elsewhere. When that member returns, it
// forwards the pops that it still has. Nobody waits for their answers, so their messages would stay invisible for a
// whole lease. The proxy therefore numbers the pops of a push consumer, and only the latest one gets messages.

// seriesMax bounds the series whose latest pop is remembered. The least recent one is forgotten.
const seriesMax = 1 << 16

// popSeries includes the names whose rights were checked, so that nobody supersedes the pops of another user.
type popSeries struct {
	groupTopic
	number uint64
}

// numberedPop is the place of a pop in its series. A member whose stream to the leader ends forwards its pops again,
// while the leader may still hold the first copies. The copies share their sequence and their deadline, so the later
// one has less time left.
type numberedPop struct {
	series   uint64
	sequence uint64
	timeLeft time.Duration
	attempt  uint32 // the hash of the attempt id; 0 if there is none
}

func isNumbered(ext protocol.Fields) bool {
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
		p.attempt = nameHash(id)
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

// latestPops has the latest pop of each protocol.FieldSeries. It is safe for concurrent use.
type latestPops struct {
	mu       sync.Mutex
	bySeries *simplelru.LRU[popSeries, numberedPop]
}

func newLatestPops() *latestPops {
	bySeries, _ := simplelru.NewLRU[popSeries, numberedPop](seriesMax, nil)
	return &latestPops{bySeries: bySeries}
}

// note records a pop, and reports whether a later one of its series has arrived.
func (l *latestPops) note(of groupTopic, ext protocol.Fields) (isSuperseded bool, err error) {
	if !isNumbered(ext) {
		return false, nil
	}
	pop, err := decodeNumberedPop(ext)
	if err != nil {
		return false, err
	}

	series := popSeries{of, pop.series}
	l.mu.Lock()
	defer l.mu.Unlock()
	if latest, isKnown := l.bySeries.Get(series); isKnown && pop.isBefore(latest) {
		return true, nil
	}
	l.bySeries.Add(series, pop)
	return false, nil
}

// isAbandoned reports whether a later request for the same receive proves that nobody waits for a noted pop. Any later
// pop would not do: a client with two receives for one assignment would have all its leases cancelled.
func (l *latestPops) isAbandoned(of groupTopic, ext protocol.Fields) bool {
	if !isNumbered(ext) {
		return false
	}
	pop, _ := decodeNumberedPop(ext) // note has checked the fields

	l.mu.Lock()
	defer l.mu.Unlock()
	latest, isKnown := l.bySeries.Peek(popSeries{of, pop.series})
	return isKnown && pop.isBefore(latest) && pop.sharesReceive(latest)
}

// seriesIndex has parked pops by their protocol.FieldSeries. A proxy that stops ends all its pops, and a search for
// each would take quadratic time. The zero value is ready.
type seriesIndex map[string][]*request

func (index *seriesIndex) add(req *request) {
	if req.series == "" {
		return
	}
	if *index == nil {
		*index = seriesIndex{}
	}
	(*index)[req.series] = append((*index)[req.series], req)
}

func (index *seriesIndex) remove(req *request) {
	others := slices.DeleteFunc((*index)[req.series], func(other *request) bool { return other == req })
	if len(others) == 0 {
		delete(*index, req.series)
	} else {
		(*index)[req.series] = others
	}
}

// supersede serves the numbers of a POLLING_INFO, with which a proxy ends a pop. The parked pops of its series are
// answered at once, whatever their sequence.
func (h *handler) supersede(r *rpc.Request, g *state.Group, t *state.Topic) error {
	if !isNumbered(r.Ext) {
		return nil
	}
	if _, err := h.latest.note(groupTopic{g.Name, t.Name}, r.Ext); err != nil {
		return err
	}
	reader, err := broadcast.Reader(r, g)
	if err != nil {
		return nil // a sender that cannot pop has no parked pop
	}
	wq := h.polls.findWaitQueue(groupTopic{reader, t.Name})
	if wq == nil {
		return nil
	}
	series, _ := r.Ext.Get(protocol.FieldSeries)
	wq.expireSeries(series)
	return nil
}

// pollingInfoNeeds requires the right to consume of a POLLING_INFO that supersedes pops.
func pollingInfoNeeds(r *rpc.Request, need rpc.Require) {
	may := access.Get | access.Sub
	if isNumbered(r.Ext) {
		may = access.Sub
	}
	rpc.OnTopicAndGroup(may)(r, need)
}

func decodeNumber(ext protocol.Fields, key string) (uint64, error) {
	text, _ := ext.Get(key)
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, rpc.Refuse(rpc.ErrBadParameter, "%s is %q, it has to be a number", key, rpc.Truncate(text))
	}
	return n, nil
}
