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

// filterKeeper decides which filters are in force in the consumer groups that route by filter. A filter is replicated
// before any pop scans that could skip its messages. It is removed when no instance has had it for the grace period.
// Only the leader knows since when, so a fail-over starts that period again.
//
// A broker group that is new or was down has not seen every instance, so it also puts in force what the catalog lists
// for the others. It does so once, or else the broker groups would renew each other's filters forever.
type filterKeeper struct {
	rpc.Replicated
	brokerName string
	consumers  clients.Consumers
	groupTime  func() int64
	wake       func(state.GroupQueue)

	mu        sync.Mutex
	lastUsed  map[topicFilter]int64     // group time, ms
	ended     map[topicFilter]time.Time // when their grace period ended here
	elsewhere map[state.GroupQueue][]instances.Filter
	readAt    state.CatalogPosition // of the copy from which elsewhere was read
}

// topicFilter is a filter of one consumer group for one topic. Its queue is state.WholeTopic.
type topicFilter struct {
	state.GroupQueue
	instances.Filter
}

// route sets the routing of req. If filters have to be put in force first, it reports true, and req is served again.
func (k *filterKeeper) route(req *request) (handled bool, err error) {
	if topicattr.FilterGrace(req.group.Attributes) == 0 || k.State.FeatureLevel() < state.LevelSafeguards {
		return false, nil
	}
	row := state.GroupQueue{Group: req.group.Name, Topic: req.topic.Name, Queue: state.WholeTopic}
	inForce, own := k.State.Filters(row.Group, row.Topic), selector.Canonical(req.header.ExpressionType, req.header.Expression)
	if !req.notify {
		if len(inForce) == instances.FiltersMax && !slices.Contains(inForce, own) {
			return false, rpc.Refuse(rpc.ErrFilter, "consumer group %s already has %d filters for topic %s, which is the limit", row.Group, len(inForce), row.Topic)
		}
		var commands []byte
		count := 0
		k.use(topicFilter{row, own}, time.Until(req.deadline))
		for _, f := range slices.Concat(k.declared(row), []instances.Filter{own}, k.inherited(row)) {
			if len(inForce) < instances.FiltersMax && !slices.Contains(inForce, f) {
				k.use(topicFilter{row, f}, 0)
				commands, count = state.AppendChangeInstances(commands, row, &instances.AddFilter{Filter: f}, 0), count+1
			}
		}
		if count > 0 {
			again := &rpc.Responder{Request: req.rpc, Gate: k.Gate, ServeAgain: true, AlsoOK: state.Stale}
			return true, k.ChargedTo(req.rpc).ProposeReserved(commands, count, again)
		}
	}
	if i := slices.Index(inForce, own); i >= 0 && len(inForce) > 1 {
		req.routing = routing{inForce, i}
	}
	return false, nil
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

// use records that an instance has a filter now and for the time of its long poll.
func (k *filterKeeper) use(f topicFilter, poll time.Duration) {
	until := k.groupTime() + max(poll, 0).Milliseconds()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lastUsed[f] = max(k.lastUsed[f], until)
}

// start begins the grace period of all filters. It is called at the start of a term as leader.
func (k *filterKeeper) start() {
	k.mu.Lock()
	clear(k.ended)
	k.mu.Unlock()
	for _, group := range k.State.GroupsWithInstanceRows() {
		for key, row := range k.State.InstanceRows(group) {
			for _, f := range row.Filters {
				k.use(topicFilter{state.GroupQueue(key), f}, 0)
			}
		}
	}
}

// expire removes the filters whose grace period has ended, and returns the time until the next check.
func (k *filterKeeper) expire(ctx context.Context) time.Duration {
	k.mu.Lock()
	all := slices.Collect(maps.Keys(k.lastUsed))
	maps.DeleteFunc(k.ended, func(f topicFilter, at time.Time) bool {
		return time.Since(at) > filterReportTime && !slices.Contains(k.elsewhereLocked(f.GroupQueue), f.Filter)
	})
	k.mu.Unlock()
	for _, f := range all {
		var grace time.Duration
		if g := k.State.Group(f.Group); g != nil {
			grace = topicattr.FilterGrace(g.Attributes)
		}
		if grace > 0 && slices.Contains(k.declared(f.GroupQueue), f.Filter) {
			k.use(f, filterCheckInterval)
		}
		if !k.forgetIfUnused(f, grace) {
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

func (k *filterKeeper) forgetIfUnused(f topicFilter, grace time.Duration) bool {
	now := k.groupTime()
	k.mu.Lock()
	defer k.mu.Unlock()
	unused := grace == 0 || now-k.lastUsed[f] > grace.Milliseconds()
	if unused {
		delete(k.lastUsed, f)
		k.ended[f] = time.Now()
	}
	return unused
}
