package state

import (
	"bytes"

	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// DiskPriority returns how much of the disk reserve a proposal may use (design D45): the most that any of its commands
// may. group is the consumer group whose unread messages keep the oldest log. If it is "", topic may be a topic that
// keeps that log because nobody reads it.
func DiskPriority(commands []byte, group, topic string) diskspace.Priority {
	priority := diskspace.Consuming
	for len(commands) > 0 {
		sub, err := commitlog.DecodeSubRecord(commands, false)
		if err != nil {
			break
		}
		if spec := commandSpecs[sub.Kind]; spec != nil {
			priority = max(priority, spec.priority)
			if priority < diskspace.Unblocking && spec.serves != nil && spec.serves(sub.Payload, logHolder{group, topic}) {
				priority = diskspace.Unblocking
			}
		}
		commands = commands[sub.Size:]
	}
	return priority
}

// logHolder is the consumer group that keeps the oldest log or, if group is "", the topic that does.
type logHolder struct{ group, topic string }

func (h logHolder) is(group, topic []byte) bool {
	group, _, _ = bytes.Cut(group, []byte(instanceMark))
	return string(group) == h.group || (h.group == "" && string(topic) == h.topic)
}

// inGroup is commandSpec.serves for a payload that begins with a consumer group.
func inGroup(payload []byte, h logHolder) bool {
	r := reader{src: payload}
	return string(r.name()) == h.group
}

// inGroupAndTopic is commandSpec.serves for a payload that begins with a consumer group and a topic.
func inGroupAndTopic(payload []byte, h logHolder) bool {
	r := reader{src: payload}
	return h.is(r.name(), r.name())
}

// inOffsets is commandSpec.serves for a list of consumer offsets.
func inOffsets(payload []byte, h logHolder) bool {
	r := reader{src: payload}
	for n := r.uint32(); n > 0 && !r.bad; n-- {
		if c := r.offset(); h.is(c.group, c.topic) {
			return true
		}
	}
	return false
}
