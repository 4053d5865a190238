package backlog

import (
	"iter"
	"strings"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// pageSize is how many consumers of a light queue are read at a time.
const pageSize = 1024

// lightScan finds the messages of a window that are unread in the light queues of its topic. It reads only memory, and
// serves one call.
type lightScan struct {
	locator
	view   light.View
	parent *state.Topic
	window window
	found  []span // by queue id
}

func lightScanOf(s *state.State, t *state.Topic, w window) *lightScan {
	return &lightScan{locator: newLocator(s), view: s.Light(), parent: t, window: w, found: make([]span, len(w))}
}

// eachLiteLag visits what a lite group has not acknowledged.
func (l *lightScan) eachLiteLag(group string, visit func(span)) {
	for p := range l.view.Progress(liteTopicsOf(l.parent), group, true) {
		l.walk(p.Queue, p.Consumer, l.add)
	}
	l.report(loss.Lag, visit)
}

// eachUnread visits what the slowest consumer group of each light queue has not consumed, or all of a light queue that
// has none.
func (l *lightScan) eachUnread(visit func(span)) {
	for q := range l.queues() {
		group, from := SlowestReader(l.view, q)
		l.walk(q, light.Consumer{Group: group, Next: from}, l.add)
	}
	l.report(loss.LightQueues, visit)
}

// eachUnlisted visits the messages that no light queue lists.
func (l *lightScan) eachUnlisted(visit func(span)) {
	listed := make([][]byte, len(l.window)) // a bit for each message
	for queue, r := range l.window {
		listed[queue] = make([]byte, max(r.Max-r.Min, 0)/8+1)
	}
	for q := range l.queues() {
		l.walk(q, light.Consumer{}, func(_ string, queue int32, stored offset.Queue) {
			i := stored - l.window[queue].Min
			listed[queue][i/8] |= 1 << (i % 8)
		})
	}
	for queue, r := range l.window {
		for i := range r.Max - r.Min {
			if listed[queue][i/8]&(1<<(i%8)) == 0 {
				l.add("", int32(queue), r.Min+i)
			}
		}
	}
	l.report(loss.NoGroup, visit)
}

// queues yields the light queues of the topic that are not lite topics.
func (l *lightScan) queues() iter.Seq[light.Queue] {
	return func(yield func(light.Queue) bool) {
		for q := range l.view.Queues(light.Filter{Parent: l.parent.ID}) {
			if !strings.HasPrefix(q.Name, topicattr.LiteQueuePrefix) && !yield(q) {
				return
			}
		}
	}
}

// SlowestReader returns the lowest consumer offset in a light queue, or no group and the first message if it has none.
func SlowestReader(view light.View, q light.Queue) (group string, from offset.Queue) {
	from = q.First
	for after := ""; ; {
		page := view.Consumers(q.Name, after, pageSize)
		for _, c := range page {
			after = c.Group
			if group == "" || c.Offset() < from {
				group, from = c.Group, c.Offset()
			}
		}
		if len(page) < pageSize {
			return group, from
		}
	}
}

// walk visits the messages of q in the window that c has not consumed, with their places in the parent topic.
func (l *lightScan) walk(q light.Queue, c light.Consumer, visit func(group string, queue int32, stored offset.Queue)) {
	for m := range l.unconsumed(light.Progress{Queue: q, Consumer: c}, q.Next) {
		if queue := m.Key.Queue; int(queue) < len(l.window) && m.Offset >= l.window[queue].Min && m.Offset < l.window[queue].Max {
			visit(c.Group, queue, m.Offset)
		}
	}
}

func (l *lightScan) add(group string, queue int32, stored offset.Queue) {
	s := &l.found[queue]
	if s.messages == 0 || stored < s.first {
		s.group = group
		s.queue = queue
		s.first = stored
	}
	s.messages++
}

func (l *lightScan) report(kind loss.Kind, visit func(span)) {
	for _, s := range l.found {
		s.kind = kind
		if s.messages > 0 {
			visit(s)
		}
	}
}
