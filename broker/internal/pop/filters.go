package pop

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// filterCheckInterval is how often the leader looks for filters whose grace period has ended.
const filterCheckInterval = time.Second

// filterReportTime is how long the filters of another broker group may take to arrive through the catalog.
const filterReportTime = 3 * catalogserver.WatchTime

// filterArrivalTime is how long a filter without a grace period stays in force if this leader has not seen its
// instance, or has lost the connection to it. A stock client finds a broker group or its new leader within 30 s, and
// sends a heartbeat as often.
const filterArrivalTime = time.Minute

// filterKeeper decides which filters are in force. They are needed as soon as the instances of a consumer group have
// different filters, or if it has a grace period. A filter is replicated before any pop scans that could skip its
// messages. It is removed when no instance has had it for the grace period, which is zero by default. Only the leader
// knows since when, so a fail-over starts that period again.
//
// A broker group that is new or was down has not seen every instance, so it also puts in force what the catalog lists
// for the others. It does so once, or else the broker groups would renew each other's filters forever.
type filterKeeper struct {
	rpc.Replicated
	brokerName string
	consumers  clients.Consumers
	groupTime  func() int64
	wake       func(state.GroupQueue)
	departed   *departedFilters

	mu        sync.Mutex
	uses      map[topicFilter]filterUse
	ended     map[topicFilter]time.Time // when their grace period ended here
	elsewhere map[state.GroupQueue][]instances.Filter
	readAt    state.CatalogPosition // the position of the copy from which elsewhere was read
}

// topicFilter is a filter of one consumer group for one topic. Its queue is state.WholeTopic.
type topicFilter struct {
	state.GroupQueue
	instances.Filter
}

// filterUse is the last use of a filter.
type filterUse struct {
	until   int64    // group time, ms
	clients []string // the instances whose heartbeats had it last
}

// route sets the routing of req. If filters have to be put in force first, it reports true, and req is served again.
func (k *filterKeeper) route(req *request) (handled bool, err error) {
	if k.State.FeatureLevel() < state.LevelSafeguards || req.broadcasts() {
		return false, nil
	}
	row := state.GroupQueue{Group: req.group.Name, Topic: req.topic.Name, Queue: state.WholeTopic}
	inForce, own := k.State.Filters(row.Group, row.Topic), selector.Canonical(req.header.ExpressionType, req.header.Expression)
	live := slices.Concat(k.declared(row), []instances.Filter{own}, req.waitQueue.parkedFilters(req.waitKey()))
	wanted := slices.Concat(live, k.inherited(row))
	grace := topicattr.FilterGrace(req.group.Attributes)
	differ := slices.ContainsFunc(slices.Concat(inForce, wanted), func(f instances.Filter) bool { return f != own })
	if !differ && grace == 0 {
		return false, nil
	}
	missing := slices.DeleteFunc(wanted, func(f instances.Filter) bool { return slices.Contains(inForce, f) })
	isFull := len(inForce) == instances.FiltersMax
	if !req.notify {
		if isFull && slices.Contains(missing, own) {
			return false, rpc.Refuse(rpc.ErrFilter, "consumer group %s already has %d filters for topic %s, which is the limit", row.Group, len(inForce), row.Topic)
		}
		k.use(topicFilter{row, own}, time.Until(req.deadline))
		if !isFull && len(missing) > 0 {
			return true, k.putInForce(req, row, missing, live)
		}
	}
	if i := slices.Index(inForce, own); i >= 0 && len(inForce) > 1 {
		req.routing = routing{filters: inForce, own: i, skipsNothing: isFull && len(missing) > 0}
	}
	return false, nil
}

// putInForce proposes filters, as many as may fit, and then serves req again. Those that are not live are inherited.
func (k *filterKeeper) putInForce(req *request, row state.GroupQueue, filters, live []instances.Filter) error {
	var commands []byte
	var added []instances.Filter
	for _, f := range filters {
		if len(added) == instances.FiltersMax || slices.Contains(added, f) {
			continue
		}
		if slices.Contains(live, f) {
			k.use(topicFilter{row, f}, filterCheckInterval)
		} else {
			k.await(topicFilter{row, f})
		}
		commands, added = state.AppendChangeInstances(commands, row, &instances.AddFilter{Filter: f}, 0), append(added, f)
	}
	again := &rpc.Responder{Request: req.rpc, Gate: k.Gate, ServeAgain: true, AlsoOK: state.Stale}
	return k.ChargedTo(req.rpc).ProposeReserved(commands, len(added), again)
}

// declared returns the valid filters in the heartbeats of the instances that share a topic's messages.
func (k *filterKeeper) declared(row state.GroupQueue) (all []instances.Filter) {
	for _, v := range k.consumers.Variants(row.Group, row.Topic) {
		if v.Err == nil && len(v.Clients) > 0 {
			all = append(all, v.Canonical)
		}
	}
	return all
}

// inherited returns the filters of the other broker groups that have not ended here.
func (k *filterKeeper) inherited(row state.GroupQueue) []instances.Filter {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(k.elsewhereLocked(row)), func(f instances.Filter) bool { return !k.ended[topicFilter{row, f}].IsZero() })
}

func (k *filterKeeper) elsewhereLocked(row state.GroupQueue) []instances.Filter {
	if p := k.State.CatalogCopy().Position(); p != k.readAt {
		k.elsewhere, k.readAt = catalogserver.FiltersElsewhere(k.State.CatalogCopy(), k.brokerName), p
	}
	return k.elsewhere[row]
}

// use records that an instance has a filter now and for the time of its long poll. ids, if any, name its instances.
func (k *filterKeeper) use(f topicFilter, poll time.Duration, ids ...string) {
	until := k.groupTime() + max(poll, 0).Milliseconds()
	k.mu.Lock()
	defer k.mu.Unlock()
	u := k.uses[f]
	u.until = max(u.until, until)
	if len(ids) > 0 {
		u.clients = ids
	}
	k.uses[f] = u
}

// await gives the instances with a filter time to reach this leader: the grace period, or else filterArrivalTime.
func (k *filterKeeper) await(f topicFilter) {
	if k.graceOf(f.Group) > 0 {
		k.use(f, 0)
	} else {
		k.use(f, filterArrivalTime)
	}
}

func (k *filterKeeper) graceOf(group string) time.Duration {
	if g := k.State.Group(group); g != nil {
		return topicattr.FilterGrace(g.Attributes)
	}
	return 0
}

// start begins the grace period of all filters. It is called at the start of a term as leader.
func (k *filterKeeper) start() {
	k.mu.Lock()
	clear(k.uses)
	clear(k.ended)
	k.mu.Unlock()
	for _, group := range k.State.GroupsWithInstanceRows() {
		for key, row := range k.State.InstanceRows(group) {
			for _, f := range row.Filters {
				k.await(topicFilter{state.GroupQueue(key), f})
			}
		}
	}
}

// expire removes the filters that are no longer needed, and returns the time until the next check.
func (k *filterKeeper) expire(ctx context.Context) time.Duration {
	k.mu.Lock()
	all := slices.Collect(maps.Keys(k.uses))
	maps.DeleteFunc(k.ended, func(f topicFilter, at time.Time) bool {
		return time.Since(at) > filterReportTime && !slices.Contains(k.elsewhereLocked(f.GroupQueue), f.Filter)
	})
	k.mu.Unlock()
	k.departed.forgetPassed()
	for _, f := range all {
		if k.isNeeded(f) {
			continue
		}
		command := state.AppendChangeInstances(nil, f.GroupQueue, &instances.RemoveFilter{Filter: f.Filter}, 0)
		if _, err := rpc.ProposeAndWait(ctx, k.Proposer.ProposeReserved, command, 1); err != nil {
			k.use(f, 0)
			break
		}
		k.wake(f.GroupQueue)
	}
	return filterCheckInterval
}

// awaited reports whether one of the last instances with a filter may have lost only its connection, and whether such
// an instance is connected through a proxy that does not know its subscriptions.
func (k *filterKeeper) awaited(f topicFilter) (mayReturn, isConnected bool) {
	k.mu.Lock()
	ids := k.uses[f].clients
	k.mu.Unlock()
	for _, id := range ids {
		if k.consumers.MayReturn(f.Group, id) {
			_, found := k.consumers.Find(f.Group, id)
			mayReturn, isConnected = true, isConnected || found
		}
	}
	return mayReturn, isConnected
}

// isNeeded reports whether a filter stays in force. If not, the keeper forgets it.
func (k *filterKeeper) isNeeded(f topicFilter) bool {
	grace := k.graceOf(f.Group)
	variants := k.consumers.Variants(f.Group, f.Topic)
	at := slices.IndexFunc(variants, func(v clients.Variant) bool { return v.Canonical == f.Filter && len(v.Clients) > 0 })
	if at >= 0 {
		k.use(f, filterCheckInterval, variants[at].Clients...)
	}
	// All instances agree again, so that pops need no routing.
	isUnanimous := at >= 0 && grace == 0 && len(variants) == 1 && slices.Equal(k.State.Filters(f.Group, f.Topic), []instances.Filter{f.Filter})
	if at < 0 {
		mayReturn, isConnected := k.awaited(f)
		if isConnected {
			k.use(f, filterCheckInterval)
		}
		if mayReturn && grace == 0 {
			grace = filterArrivalTime
		}
	}

	now := k.groupTime()
	k.mu.Lock()
	u := k.uses[f]
	isUnused := now-u.until > grace.Milliseconds()
	if isUnused || isUnanimous {
		delete(k.uses, f)
		k.ended[f] = time.Now()
	}
	k.mu.Unlock()

	if isUnused {
		k.departed.add(f, u.clients)
	}
	return !isUnused && !isUnanimous
}
