package pop

import (
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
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

// popOrder is the place of a pop in its series. A member whose stream to the leader ends forwards its pops again, while
// the leader may still hold the first copies. The copies share their sequence and their deadline, so the later one has
// less time left.
type popOrder struct {
	sequence uint64
	timeLeft time.Duration
}

func (o popOrder) isBefore(other popOrder) bool {
	if o.sequence != other.sequence {
		return o.sequence < other.sequence
	}
	return o.timeLeft > other.timeLeft
}

// latestPops has the latest pop of each protocol.FieldSeries. It is safe for concurrent use.
type latestPops struct {
	mu       sync.Mutex
	bySeries *simplelru.LRU[popSeries, popOrder]
}

func newLatestPops() *latestPops {
	bySeries, _ := simplelru.NewLRU[popSeries, popOrder](seriesMax, nil)
	return &latestPops{bySeries: bySeries}
}

// note records a pop, and reports whether a later one of its series has arrived.
func (l *latestPops) note(of groupTopic, ext protocol.Fields) (isSuperseded bool, err error) {
	if _, isNumbered := ext.Get(protocol.FieldSeries); !isNumbered {
		return false, nil
	}
	number, err := decodeNumber(ext, protocol.FieldSeries)
	if err != nil {
		return false, err
	}
	sequence, err := decodeNumber(ext, protocol.FieldSequence)
	if err != nil {
		return false, err
	}

	series := popSeries{of, number}
	order := popOrder{sequence, rpc.TimeLeft(ext)}
	l.mu.Lock()
	defer l.mu.Unlock()
	if latest, isKnown := l.bySeries.Get(series); isKnown && order.isBefore(latest) {
		return true, nil
	}
	l.bySeries.Add(series, order)
	return false, nil
}

// pollingInfoNeeds requires the right to consume of a POLLING_INFO that supersedes pops.
func pollingInfoNeeds(r *rpc.Request, need rpc.Require) {
	may := access.Get | access.Sub
	if _, isNumbered := r.Ext.Get(protocol.FieldSeries); isNumbered {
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
