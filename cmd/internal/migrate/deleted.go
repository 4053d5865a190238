package migrate

import (
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
)

// inventory is what the new cluster has before a plan is carried out.
type inventory struct {
	brokers       map[string]broker
	missingGroups map[string]bool // the consumer groups that the plan creates
}

func inventoryOf(new []broker, p *plan) inventory {
	in := inventory{brokers: map[string]broker{}, missingGroups: map[string]bool{}}
	for _, b := range new {
		in.brokers[b.name] = b
		for _, g := range p.groups[b.name] {
			in.missingGroups[g.GroupName] = true
		}
	}
	return in
}

func (in inventory) hasTopic(q client.Queue) bool {
	_, ok := in.brokers[q.Broker].topics[q.Topic]
	return ok
}

// isPurged reports whether a dead-letter topic is missing although its consumer group is not. Deleting that topic is
// the usual end of dead letters that have been dealt with, so those that were copied must not come back.
func (in inventory) isPurged(q client.Queue) bool {
	group, isDead := strings.CutPrefix(q.Topic, message.DLQPrefix)
	return isDead && !in.hasTopic(q) && !in.missingGroups[group]
}

// recheck repeats the work that a change in the new cluster has outdated. The queues of a deleted topic are copied
// again. An offset is carried over again if it was deleted with its topic or consumer group, or if it waits at a direct
// message, which the group may have read by now.
func (m *Mirror) recheck(target inventory) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.copiers {
		switch is := l.state(); {
		case target.isPurged(l.to):
			l.forgetCopies()
		case is.begun && !target.hasTopic(l.to):
			l.forgetFormerQueue()
			l.rewind(max(is.floor, is.first))
		}
	}

	for r, was := range m.carried {
		to := m.copiers[r.queue].to
		if _, hasGroup := target.brokers[to.Broker].groups[r.group]; !hasGroup || !target.hasTopic(to) {
			delete(m.carried, r)
		} else if was.next == unreadDirect {
			was.next = noObstacle
			m.carried[r] = was
		}
	}
}

// forgetCopies records that the new queue has lost its copies. They are then made again only for a consumer group that
// has yet to read them in the old cluster.
func (l *copier) forgetCopies() {
	l.Lock()
	defer l.Unlock()
	l.floor, l.floorAt, l.anewAt = l.next, 0, 0
}

// forgetFormerQueue records that the new queue has lost the copies of a former old queue, with all others.
func (l *copier) forgetFormerQueue() {
	l.Lock()
	defer l.Unlock()
	l.anewAt = 0
}
