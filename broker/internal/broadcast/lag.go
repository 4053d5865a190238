package broadcast

import (
	"slices"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Lags returns the lag of each instance of a consumer group, sorted.
func Lags(s *state.State, v *backlog.View, consumers clients.Consumers, group string) (all []protocol.InstanceLag) {
	if g := s.Group(group); g == nil || !topicattr.Broadcasts(g.Attributes) {
		return nil
	}
	live := connected(consumers, group)
	for _, id := range slices.Sorted(slices.Values(s.BroadcastInstances()[group])) {
		name := state.InstanceName(group, id)
		if name == state.BroadcastFloor(group) {
			continue
		}
		for _, topic := range s.KnownTopics(name) {
			one := protocol.InstanceLag{Client: id, Topic: topic, Connected: live[id] != nil}
			for t, queue := s.Topic(topic), int32(0); t != nil && queue < t.ReadQueues; queue++ {
				one.Lag += v.QueueLag(name, t, queue).Messages
			}
			all = append(all, one)
		}
	}
	return all
}
