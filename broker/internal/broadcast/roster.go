package broadcast

import (
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
)

const (
	// AbsenceMax is how long an instance keeps its offsets without a sign of life. gRPC waits for up to two minutes
	// between two attempts to reconnect.
	AbsenceMax = 3 * time.Minute
	// shutdownTime outlasts the long polls of an instance that has shut down, which must not bring it back.
	shutdownTime = 30 * time.Second
	// InstancesMax bounds the instances of a consumer group. A further instance is admitted only after another has been
	// removed.
	InstancesMax = 10_000
)

// Roster is what the leader knows of the instances of the broadcasting consumer groups. It is a leader task.
type Roster struct {
	Deps

	mu     sync.Mutex
	groups map[string]map[string]*instance // by consumer group and client id
}

type instance struct {
	seen     map[string]time.Time // when the instance last asked for each topic
	shutDown time.Time            // zero while it runs
}

// Deps is what a Roster needs from the member.
type Deps struct {
	rpc.Replicated
	Consumers clients.Consumers
	Events    *events.Recorder
	Now       func() time.Time                 // the wall clock
	Retention func(*state.Topic) time.Duration // 0: no limit
}

// NewRoster returns the roster of a member.
func NewRoster(d Deps) *Roster { return &Roster{Deps: d, groups: map[string]map[string]*instance{}} }

// Admit records that an instance, named as by Reader, asks for the messages of a topic.
func (o *Roster) Admit(reader, topic string) error {
	group, id, isInstance := state.SplitInstanceName(reader)
	if !isInstance {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.groups[group][id] == nil && len(o.groups[group]) >= InstancesMax {
		return rpc.Refuse(rpc.ErrNoPermission, "consumer group %s already broadcasts to %d instances, which is the limit", group, InstancesMax)
	}
	in := o.instanceLocked(group, id)
	if !in.shutDown.IsZero() {
		return rpc.Refuse(rpc.ErrNoPermission, "client %s has just shut down", rpc.Truncate(id))
	}
	in.seen[topic] = time.Now()
	return nil
}

// ShutDown marks an instance as stopped, so that the next sweep removes it.
func (o *Roster) ShutDown(group, id string) {
	if id == "" || len(o.State.KnownTopics(state.InstanceName(group, id))) == 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.instanceLocked(strings.Clone(group), strings.Clone(id)).shutDown = time.Now()
}

func (o *Roster) instanceLocked(group, id string) *instance {
	if o.groups[group] == nil {
		o.groups[group] = map[string]*instance{}
	}
	if o.groups[group][id] == nil {
		o.groups[group][id] = &instance{seen: map[string]time.Time{}}
	}
	return o.groups[group][id]
}

// keeps reports whether an instance keeps its offsets in a topic. The absence of one that this leader has not seen
// begins now.
func (o *Roster) keeps(group, id, topic string, isSubscribed bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	in := o.instanceLocked(group, id)
	if isSubscribed || in.seen[topic].IsZero() {
		in.seen[topic] = time.Now()
	}
	return in.shutDown.IsZero() && time.Since(in.seen[topic]) < AbsenceMax
}

func (o *Roster) hasShutDown(group, id string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	in := o.groups[group][id]
	return in != nil && !in.shutDown.IsZero()
}

// forgetRemoved drops what a sweep that began at the given time has removed from the state.
func (o *Roster) forgetRemoved(began time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.groups, func(_ string, instances map[string]*instance) bool {
		maps.DeleteFunc(instances, func(_ string, in *instance) bool {
			if !in.shutDown.IsZero() {
				return began.Sub(in.shutDown) >= shutdownTime
			}
			maps.DeleteFunc(in.seen, func(_ string, at time.Time) bool { return began.Sub(at) >= AbsenceMax })
			return len(in.seen) == 0
		})
		return len(instances) == 0
	})
}

func (o *Roster) forgetAll() {
	o.mu.Lock()
	defer o.mu.Unlock()
	clear(o.groups)
}

// connected returns the connected instances of a consumer group by client id.
func connected(consumers clients.Consumers, group string) map[string]*clients.Instance {
	all, byID := consumers.Instances(group), map[string]*clients.Instance{}
	for i := range all {
		byID[all[i].ClientID] = &all[i]
	}
	return byID
}
