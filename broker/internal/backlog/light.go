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

// pageSize is how many references or consumers of a light queue are read at a time.
const pageSize = 1024

// lightScan finds the messages of a window that are unread in the light queues of its topic. It reads only memory, and
// serves one call.
type lightScan struct {
	view    light.View
	parent  *state.Topic
	window  window
	origins []offset.Queue // by queue id
	found   []span         // by queue id
	page    []light.Reference
}

func lightScanOf(s *state.State, t *state.Topic, w window) *lightScan {
	scan := &lightScan{view: s.Light(), parent: t, window: w, found: make([]span, len(w))}
	for queue := range w {
		scan.origins = append(scan.origins, s.Origin(keyOf(t, int32(queue))))
	}
	return scan
}

// eachLiteLag visits what a lite group has not acknowledged.
func (l *lightScan) eachLiteLag(group string, visit func(span)) {
	for p := range l.view.Progress(light.Filter{Parent: l.parent.ID, Prefix: topicattr.LiteQueue(l.parent.Name, "")}, group, true) {
		l.walk(p.Queue, p.Consumer.Offset(), func(at offset.Queue, queue int32, stored offset.Queue) {
			if at >= p.Consumer.Next || p.Consumer.Lease(at) != nil {
				l.add(group, queue, stored)
			}
		})
	}
	l.report(loss.Lag, visit)
}

// eachUnread visits what the slowest consumer group of each light queue has not consumed, or all of a light queue that
// has none.
func (l *lightScan) eachUnread(visit func(span)) {
	for q := range l.queues() {
		group, from := l.slowest(q)
		l.walk(q, from, func(_ offset.Queue, queue int32, stored offset.Queue) { l.add(group, queue, stored) })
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
		l.walk(q, q.First, func(_ offset.Queue, queue int32, stored offset.Queue) {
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

func (l *lightScan) slowest(q light.Queue) (group string, from offset.Queue) {
	from = q.First
	for after := ""; ; {
		page := l.view.Consumers(q.Name, after, pageSize)
		for _, c := range page {
			if after = c.Group; group == "" || c.Offset() < from {
				group, from = c.Group, c.Offset()
			}
		}
		if len(page) < pageSize {
			return group, from
		}
	}
}

// walk visits the messages of q from an offset on that lie in the window, with their places in the parent topic.
func (l *lightScan) walk(q light.Queue, from offset.Queue, visit func(at offset.Queue, queue int32, stored offset.Queue)) {
	for at := from; at < q.Next; {
		var now light.Queue
		if l.page, now = l.view.References(l.page[:0], q.Name, at, pageSize); len(l.page) == 0 {
			return
		}
		at = max(at, now.First)
		for _, ref := range l.page {
			if int(ref.Queue) < len(l.window) {
				if stored, r := ref.Ordinal+l.origins[ref.Queue], l.window[ref.Queue]; stored >= r.Min && stored < r.Max {
					visit(at, ref.Queue, stored)
				}
			}
			at++
		}
	}
}

func (l *lightScan) add(group string, queue int32, stored offset.Queue) {
	s := &l.found[queue]
	if s.messages == 0 || stored < s.first {
		s.group, s.queue, s.first = group, queue, stored
	}
	s.messages++
}

func (l *lightScan) report(kind loss.Kind, visit func(span)) {
	for _, s := range l.found {
		if s.kind = kind; s.messages > 0 {
			visit(s)
		}
	}
}
