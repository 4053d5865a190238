package ingest

import (
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/remoting/message"
)

// NewRelease is [NewRecord] for a delayed, scheduled or half message that becomes visible in topic. It lists the message in its light queues, beyond their
// limits if need be, because its producer was told that it is stored. No other copy of a stored message is listed.
func NewRelease(s *state.State, topic *state.Topic, m message.Message) Record {
	r := NewRecord(topic, m)
	if msginfo.IsStagingTopic(topic.Name) || s.FeatureLevel() < state.LevelTopicKinds {
		return r
	}
	// An error means that the topic has changed its type since the send.
	if names, _ := msginfo.LightQueues(topic, m.Properties); len(names) > 0 && len(names) <= light.NamesMax {
		r.Dispatches = []*light.Dispatch{{Names: names, Admitted: true}}
	}
	return r
}

// dispatch returns the light queues of message i, or nil.
func (r *Record) dispatch(i int) *light.Dispatch {
	if r.Dispatches == nil {
		return nil
	}
	return r.Dispatches[i]
}
