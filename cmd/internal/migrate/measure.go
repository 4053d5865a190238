package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
)

// measured is a copier at the time of a report.
type measured struct {
	from, to client.Queue
	copierState
	planned bool  // the old cluster has the queue
	exists  bool  // so has the new one
	unknown bool  // how much is left
	missed  int64 // messages that the old cluster has removed while no mirror ran, before they were copied
}

// measure returns the queues of the plan and those that the mirror has copied earlier, in order.
func (m *Mirror) measure(ctx context.Context, r *Report, old, new []broker, p *plan) (all []measured) {
	m.mu.Lock()
	copiers := maps.Clone(m.copiers)
	m.mu.Unlock()
	for from := range p.queues {
		if copiers[from] == nil {
			copiers[from] = newCopier(m, p, from)
		}
	}
	failed := map[string]bool{} // one reason is enough for a topic
	for _, from := range slices.SortedFunc(maps.Keys(copiers), inOrder) {
		l := copiers[from]
		q := measured{from: from, to: l.to, copierState: l.state()}
		q.exists = slices.ContainsFunc(new, func(b broker) bool {
			t := b.topics[l.to.Topic]
			return b.name == l.to.Broker && l.to.ID < max(t.ReadQueueNums, t.WriteQueueNums)
		})
		if _, q.planned = p.queues[from]; q.planned && !failed[from.Topic] {
			if err := l.measure(ctx, &q, old); err != nil {
				q.unknown, failed[from.Topic] = true, true
				r.addUnknownLeft(fmt.Sprintf("topic %s on broker %s: %v", from.Topic, from.Broker, err))
			}
		}
		all = append(all, q)
	}
	return all
}

// measure finds where the old queue ends now, and where the copy is: a copier that waits or has failed knows only an
// earlier end.
func (l *copier) measure(ctx context.Context, q *measured, old []broker) error {
	if q.begun {
		end, err := l.m.from.MaxOffset(ctx, l.from)
		if err != nil {
			return err
		}
		q.copierState = l.state()
		q.end = end
		if q.rewindTo != none {
			q.next = min(q.next, q.rewindTo)
		}
		return nil
	}

	groups, noted := readers(old, l.from)
	var resumed bool
	var err error
	if q.exists {
		q.place, resumed, err = l.locate(ctx, groups, noted)
	} else {
		q.place, err = l.beginning(ctx, groups)
	}
	if resumed && !l.isCompacted() && !l.isPopRetry() && noted != none {
		q.missed = max(0, int64(q.first-max(q.next, noted)))
	}
	q.next = max(q.next, q.first)
	if err != nil || !resumed {
		return err
	}

	if l.isPopRetry() {
		q.next = max(q.next, groups[l.pop.group])
		return nil
	}
	return l.measureResets(ctx, q, old)
}

// measureResets adds what offset resets have made necessary while no mirror followed them. It fails if a group would
// skip a message if it moved now.
func (l *copier) measureResets(ctx context.Context, q *measured, old []broker) error {
	groups, _ := readers(old, l.from)
	b := old[slices.IndexFunc(old, func(b broker) bool { return b.name == l.from.Broker })]
	for group := range groups {
		if _, found, err := l.m.to.CommittedOffset(ctx, group, l.to); err != nil || !found {
			return cmp.Or(err, fmt.Errorf("consumer group %s has no offset in the new cluster yet", group))
		}
		read, ok := b.offsets[subscription{l.from.Topic, group}][l.from.ID]
		if !ok || read < 0 {
			continue
		}
		at, _, err := l.m.to.CommittedOffset(ctx, progressGroup(group), l.to)
		if err != nil {
			return err
		}
		r, err := l.findReset(ctx, q.place, group, at, offset.Queue(read))
		if err != nil {
			return err
		}
		if r.copyAgain != none {
			q.next = min(q.next, r.copyAgain)
		}
		if r.to < at {
			return fmt.Errorf("the offset reset of consumer group %s has not been copied yet", group)
		}
	}
	return nil
}
