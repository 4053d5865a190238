package state

import "strings"

// From LevelProgress on, each instance of a broadcasting consumer group has offsets and leases of its own. They are
// stored like those of a consumer group, under a name that no consumer group can have.

const (
	instanceMark = "\x00"
	// InstanceIDBytesMax bounds the client id in such a name.
	InstanceIDBytesMax = nameBytesMax / 2
)

// InstanceName returns the name under which an instance has its offsets and leases.
func InstanceName(group, clientID string) string { return group + instanceMark + clientID }

// BroadcastFloor returns the name that keeps the offsets at which a consumer group began to broadcast.
func BroadcastFloor(group string) string { return InstanceName(group, "") }

// SplitInstanceName is the inverse of InstanceName. It returns the name of a consumer group as it is.
func SplitInstanceName(name string) (group, clientID string, isInstance bool) {
	return strings.Cut(name, instanceMark)
}

// ConsumerGroup returns the name of the consumer group, also if q belongs to one of its instances.
func (q GroupQueue) ConsumerGroup() string {
	group, _, _ := SplitInstanceName(q.Group)
	return group
}

func isInstanceName(name string) bool { return strings.Contains(name, instanceMark) }

// BroadcastInstances returns the client ids of the instances that have offsets, by consumer group and in no order.
func (s *State) BroadcastInstances() map[string][]string {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := map[string][]string{}
	for name := range offsetsOf(m) {
		if group, clientID, isInstance := SplitInstanceName(name); isInstance {
			all[group] = append(all[group], clientID)
		}
	}
	return all
}
