package ingest

import (
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/remoting/message"
)

// PropertyReserved has the light queues that a delayed, scheduled or half message reserved when it was accepted. The
// broker removes it from every send and every release, so it exists only in staging topics.
const PropertyReserved = "__RESERVED_LIGHT_QUEUES"

// NewRelease is [NewRecord] for a delayed, scheduled or half message that becomes visible in topic. It lists the
// message in its light queues, beyond their limits if need be, because its producer was told that it is stored. No
// other copy of a stored message is listed.
func NewRelease(s *state.State, topic *state.Topic, m message.Message) Record {
	r := NewRecord(topic, m)
	if msginfo.IsStagingTopic(topic.Name) || msginfo.IsGroupTopic(topic.Name) || s.FeatureLevel() < state.LevelTopicKinds {
		return r
	}
	if list, _ := message.Property(m.Properties, PropertyReserved); list != "" && s.FeatureLevel() >= state.LevelSafeguards {
		r.Msg.Properties = message.RemoveProperty(m.Properties, PropertyReserved)
		names := strings.Split(list, ",")
		invalid := func(name string) bool { return msginfo.CheckLightName(name) != nil } // 0.7 stored the property as data
		if names = slices.DeleteFunc(names, invalid); len(names) <= light.NamesMax && !topic.Compacted() {
			r.Dispatches = []*light.Dispatch{{Names: names, Reserved: true}}
		}
	} else if names := UnreservedQueues(topic, m.Properties); len(names) > 0 && len(names) <= light.NamesMax {
		r.Dispatches = []*light.Dispatch{{Names: names, Admitted: true}}
	}
	return r
}

// UnreservedQueues returns the light queues of a pending message that was accepted below state.LevelSafeguards. Release
// 0.7 took any message with the mark of a copy for one, and did not authorize its INNER_MULTI_DISPATCH.
func UnreservedQueues(topic *state.Topic, properties string) []string {
	_, migrated := message.Property(properties, message.PropertyMirroredFrom)
	_, resent := message.Property(properties, message.PropertyDeadLetter)
	names, _ := msginfo.LightQueues(topic, properties, !migrated && !resent)
	return names
}

// dispatch returns the light queues of message i, or nil.
func (r *Record) dispatch(i int) *light.Dispatch {
	if r.Dispatches == nil {
		return nil
	}
	return r.Dispatches[i]
}
