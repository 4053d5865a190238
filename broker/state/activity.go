package state

import (
	"encoding/binary"

	"github.com/raftmq/raftmq/internal/historylimit"
	"github.com/raftmq/raftmq/internal/offset"
)

// activity lets those who measure all topics and consumer groups skip the ones that have not changed. It is not part of
// the replicated state. machine.mu guards it; the topics have theirs in topicCache.changed.
//
// A change is stamped with an index above that of every entry applied before, and not above that of its own entry.
type activity struct {
	groups map[string]offset.Index // the last change of a consumer group's offsets or subscriptions
	all    offset.Index            // when groups was last emptied
}

// forgottenGroupsMax bounds the stamps of consumer groups that no longer have offsets.
const forgottenGroupsMax = 1024

// stamp returns the stamp for a change that is being applied.
func (m *machine) stamp() offset.Index { return m.meta.applied + 1 }

// stampGroupLocked is called for each change of a record whose key begins with a consumer group. It needs m.mu.
func (m *machine) stampGroupLocked(key string) {
	a := m.activity
	if len(a.groups) > len(offsetsOf(m))+historylimit.Count(forgottenGroupsMax) {
		a.groups, a.all = map[string]offset.Index{}, m.stamp()
	}
	a.groups[key[2:2+binary.BigEndian.Uint16([]byte(key[:2]))]] = m.stamp()
}

// Mark is a point in the history of one member's state. The zero Mark precedes all others.
type Mark struct {
	activity  *activity // is replaced with the machine
	numbering *numbering
	applied   offset.Index
}

// Changes says which topics and consumer groups may have changed between two marks.
type Changes struct {
	Until  Mark
	all    bool
	topics map[uint32]bool
	groups map[string]bool
}

// Topic reports whether the topic with an id may have got messages, or may have been changed.
func (c *Changes) Topic(id uint32) bool { return c.all || c.topics[id] }

// Group reports whether the offsets or the subscription records of a consumer group may have changed.
func (c *Changes) Group(name string) bool { return c.all || c.groups[name] }

// ChangesSince returns the changes after a mark. What is read from the state after the call includes all of them, and
// any later change is among those since Until.
func (s *State) ChangesSince(since Mark) *Changes {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	c := &Changes{
		Until:  Mark{m.activity, m.numbering(), m.meta.applied},
		topics: map[uint32]bool{},
		groups: map[string]bool{},
	}
	if !s.ready.Load() { // the queues appear empty
		c.Until.activity = nil
	}
	c.all = c.Until.activity == nil || since.activity != m.activity || since.numbering != c.Until.numbering || since.applied < m.activity.all
	if c.all || since == c.Until {
		return c
	}
	for id, t := range m.topicCaches {
		if offset.Index(t.changed.Load()) > since.applied {
			c.topics[id] = true
		}
	}
	for group, changed := range m.activity.groups {
		if changed > since.applied {
			c.groups[group] = true
		}
	}
	return c
}
