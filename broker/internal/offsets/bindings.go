package offsets

import (
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/raftlog"
)

// A reset binds an instance (see ResetStatus) until that instance has stopped: it has unregistered, or has had no
// connection for reconnectTime. A client id that appears again after that belongs to a new process.

// bindConnected returns the change that binds the connected instances which use a consumer group's offsets in a topic.
func bindConnected(consumers clients.Consumers, group, topic string) *instances.Bind {
	var bind instances.Bind
	for _, in := range consumers.Instances(group) {
		if !in.Broadcasts && in.Subscribes(topic) {
			bind.Instances = append(bind.Instances, instances.Binding{
				ClientID: in.ClientID,
				Host:     in.Conn.RemoteAddr().Addr().String(),
			})
		}
	}
	return &bind
}

// ReleaseBindings releases an instance that has unregistered with r. It does not wait for the outcome: if the proposal
// fails, the sweeper releases the instance later.
func (in *Initial) ReleaseBindings(r *rpc.Request, group, clientID string) {
	var found commands
	for k, row := range in.State.InstanceRows(group) {
		if _, bound := instances.FindBinding(row.Bindings, clientID); bound {
			found.add(state.AppendChangeInstances(nil, state.GroupQueue(k), &instances.Release{ClientIDs: []string{clientID}}, 0))
		}
	}
	if found.count > 0 {
		_ = in.ChargedTo(r).Unavoidable().ProposeReserved(found.bytes, found.count, rpc.OutcomeFunc(func(raftlog.Outcome) {}))
	}
}

// boundInstance is an instance of a consumer group that has a binding.
type boundInstance struct{ group, clientID string }

// addReleases releases the bound instances that this leader has missed for reconnectTime.
func (t *sweeps) addReleases(to *commands) {
	absent := map[boundInstance]time.Time{}
	for _, group := range t.State.GroupsWithInstanceRows() {
		for k, row := range t.State.InstanceRows(group) {
			var release instances.Release
			for _, b := range row.Bindings {
				if _, connected := t.consumers.Find(group, b.ClientID); connected {
					continue
				}
				one := boundInstance{group, b.ClientID}
				if absent[one] = t.absent[one]; absent[one].IsZero() {
					absent[one] = time.Now()
				}
				if time.Since(absent[one]) >= reconnectTime {
					release.ClientIDs = append(release.ClientIDs, b.ClientID)
				}
			}
			if len(release.ClientIDs) > 0 && !to.isFull() {
				to.add(state.AppendChangeInstances(nil, state.GroupQueue(k), &release, 0))
			}
		}
	}
	t.absent = absent
}
