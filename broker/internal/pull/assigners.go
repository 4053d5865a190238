package pull

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/remoting"
)

// assignerExpiry is how long an instance counts as live after a pull, unless its connection closes. It outlasts any
// long poll.
const assignerExpiry = suspendMax + 10*time.Second

// assigners knows the filters of the lite pull consumers that assign their queues, so that their skips can be counted
// too. Their heartbeats name no subscription, and only their pulls carry the filter. All methods are safe for
// concurrent use, and mu is a leaf lock.
type assigners struct {
	max int // further instances are not recorded

	mu      sync.Mutex
	byTopic map[groupTopic]map[netip.AddrPort]*assigner
	count   int
	swept   time.Time
}

type groupTopic struct{ group, topic string }

type assigner struct {
	subscription *clients.Subscription
	name         string // its client id, or else its address
	conn         *remoting.Conn
	pulled       time.Time
}

func (a *assigner) isLive(now time.Time) bool {
	return now.Sub(a.pulled) < assignerExpiry && !a.conn.Closed()
}

func newAssigners(max int) *assigners {
	return &assigners{max: max, byTopic: map[groupTopic]map[netip.AddrPort]*assigner{}}
}

// record notes the filter of a pull, and returns the filters of all live instances if they differ, or else nil.
func (a *assigners) record(r *rpc.Request, q *pull, now time.Time) []clients.Variant {
	own := &assigner{
		subscription: &clients.Subscription{
			Filter:    q.filter,
			Canonical: selector.Canonical(q.header.ExpressionType, q.header.Subscription),
		},
		name:   cmp.Or(q.instance.ClientID, r.Client.String()),
		conn:   r.Conn,
		pulled: now,
	}
	key := groupTopic{q.group.Name, cmp.Or(q.lightName, q.topic.Name)}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.sweepLocked(now)
	if a.byTopic[key][r.Client] == nil {
		if a.count >= a.max {
			return nil
		}
		a.count++
	}
	if a.byTopic[key] == nil {
		a.byTopic[key] = map[netip.AddrPort]*assigner{}
	}
	a.byTopic[key][r.Client] = own

	for _, other := range a.byTopic[key] {
		if other.subscription.Canonical != own.subscription.Canonical && other.isLive(now) {
			return variantsOf(a.byTopic[key], now)
		}
	}
	return nil
}

func variantsOf(instances map[netip.AddrPort]*assigner, now time.Time) (all []clients.Variant) {
	for _, in := range slices.SortedFunc(maps.Values(instances), func(a, b *assigner) int { return strings.Compare(a.name, b.name) }) {
		if !in.isLive(now) {
			continue
		}
		i := slices.IndexFunc(all, func(v clients.Variant) bool { return v.Canonical == in.subscription.Canonical })
		if i < 0 {
			i, all = len(all), append(all, clients.Variant{Subscription: in.subscription})
		}
		all[i].Clients = append(all[i].Clients, in.name)
	}
	return all
}

// sweepLocked forgets the instances that have left. a.mu is held.
func (a *assigners) sweepLocked(now time.Time) {
	if now.Sub(a.swept) < assignerExpiry/2 {
		return
	}
	a.swept, a.count = now, 0
	for key, instances := range a.byTopic {
		maps.DeleteFunc(instances, func(_ netip.AddrPort, in *assigner) bool { return !in.isLive(now) })
		a.count += len(instances)
		if len(instances) == 0 {
			delete(a.byTopic, key)
		}
	}
}
