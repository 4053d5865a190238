package offsets

import (
	"maps"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// A pull consumer does not say where it wants to start. When it finds no offset, it takes the first message, searches
// by time, or asks for the end of the queue. In a broker group that has missed the beginning of its subscription, that
// one question is answered with the end as it was then.

const (
	// heartbeatSpread is how far apart, in ms, one round of a client's heartbeats reaches the broker groups.
	heartbeatSpread = 1000
	// choiceTime is how long after finding no offset a client may ask for the end.
	choiceTime = 10 * time.Second
	// startTime is how long after its first heartbeat here a consumer group is still choosing where to start. Without
	// this limit, one that never commits would go back to the beginning of its subscription at every restart.
	startTime = 5 * time.Minute
)

// lateStarts has the ends that such consumers are about to ask for. It is safe for concurrent use.
type lateStarts struct {
	mu    sync.Mutex
	ends  map[chooser]formerEnd
	swept time.Time
}

type chooser struct {
	clients.Origin
	queue consumequeue.Key
}

type formerEnd struct {
	offset offset.Queue
	noted  time.Time
}

// expectChoice is called before the sender of r is told that it has no offset in a queue. It may read from disk.
func (in *Initial) expectChoice(r *rpc.Request, group, topic string, queue int32) error {
	began, ok := catalogserver.Beginning(in.State.CatalogCopy(), topic, group)
	here, _ := in.State.Subscription(group, topic)
	t := in.State.Topic(topic)
	beganLater := here.Since > began.Since+heartbeatSpread
	startsLate := here.Since == 0 || (beganLater && in.now().Sub(time.UnixMilli(here.Since)) < startTime)
	if !ok || t == nil || !startsLate {
		return nil
	}
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	end, err := in.State.OffsetByTime(k, began.Since, false)
	if err == nil {
		in.late.put(chooser{clients.OriginOf(r), k}, end)
	}
	return err
}

func (l *lateStarts) put(c chooser, end offset.Queue) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ends == nil {
		l.ends = map[chooser]formerEnd{}
	}
	if time.Since(l.swept) > choiceTime {
		l.swept = time.Now()
		maps.DeleteFunc(l.ends, func(_ chooser, e formerEnd) bool { return time.Since(e.noted) > choiceTime })
	}
	l.ends[c] = formerEnd{end, time.Now()}
}

// take returns the end that was put for c, once.
func (l *lateStarts) take(c chooser) (end offset.Queue, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.ends[c]
	delete(l.ends, c)
	return e.offset, ok && time.Since(e.noted) <= choiceTime
}
