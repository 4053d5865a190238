package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/client"
)

// Report describes the progress of a mirror. Left and Delayed are both 0 only if nothing in the old cluster can still
// become a message that the new one lacks.
type Report struct {
	Topics  []TopicReport `json:"topics"`
	Groups  []GroupReport `json:"groups"`
	Copied  int64         `json:"copied"`            // messages, since the mirror runs
	Left    int64         `json:"left"`              // messages that are not copied yet; at least 1 if that is unknown
	Arrived int64         `json:"arrived"`           // messages that came to the old cluster since the report before
	Delayed int64         `json:"delayed"`           // the sum of Waiting; at least 1 if a part of that is unknown
	Waiting []Waiting     `json:"waiting,omitempty"` // what can still become a message in the old cluster, after which it is copied
	Unknown []string      `json:"unknown,omitempty"` // what could not be determined, and why
	Error   string        `json:"error,omitempty"`   // why groups, or what is new, are not carried over
	Removed int64         `json:"removed,omitempty"` // messages that the old cluster's retention removed before they were copied

	Differences []Difference `json:"differences,omitempty"` // the result of Mirror.Compare
	Finished    bool         `json:"finished,omitempty"`    // the progress is deleted, and nothing else is reported

	queues      []measured
	leftUnknown string // the first of Unknown that concerns Left
	complete    bool   // with Options.Once, each queue was copied to its end: Left came later
}

// Waiting counts one kind of what can still become a message in the old cluster.
type Waiting struct {
	// Kind is in_delivery, open_transactions, given_up_transactions, timed, pop_leases or delay_levels.
	Kind  string `json:"kind"`
	Count int64  `json:"count"`
}

// TopicReport is one topic.
type TopicReport struct {
	Topic   string `json:"topic"`
	Queues  int    `json:"queues"`
	Copied  int64  `json:"copied"`
	Left    int64  `json:"left"`
	Removed int64  `json:"removed,omitempty"`
	Error   string `json:"error,omitempty"` // why the copy of a queue does not go on
}

// GroupReport is one consumer group of the old cluster.
type GroupReport struct {
	Group  string `json:"group"`
	Unread int64  `json:"unread"` // in the old cluster
	Old    int    `json:"old_consumers"`
	New    int    `json:"new_consumers"`
}

// Plan says what a mirror would do first, and does nothing.
func (m *Mirror) Plan(ctx context.Context) (*Report, error) {
	if _, _, _, err := m.look(ctx); err != nil {
		return nil, err
	}
	if err := m.findEarlierSources(ctx); err != nil {
		return nil, err
	}
	return m.report(ctx), nil
}

// report measures anew, in the order in which a message moves: the offsets of the groups, what waits, which topics
// there are, and where their queues end.
func (m *Mirror) report(ctx context.Context) *Report {
	r := &Report{Topics: []TopicReport{}, Groups: []GroupReport{}}
	var waiting pendingCounts
	var old, new []broker
	var p *plan
	before, err := read(ctx, m.from, true)
	if err == nil {
		waiting = m.census.count(ctx, before)
		old, new, p, err = m.look(ctx)
	} else {
		err = fmt.Errorf("the old cluster: %w", err)
	}
	if err != nil {
		p, waiting.counts = &plan{}, map[string]int64{}
		r.addUnknownLeft(err.Error())
	}

	missing := m.missing()
	for _, name := range missing {
		r.addUnknownLeft(fmt.Sprintf("broker %s is not registered in the old cluster; if it has left for good, add --ignore-broker %[1]s", name))
	}

	copiers := m.measure(ctx, r, old, new, p)
	r.queues = copiers
	m.addTopics(r, copiers)
	m.addGroups(ctx, r, &waiting, before, copiers)

	m.mu.Lock()
	if m.trouble != nil {
		r.Error = m.trouble.Error()
		r.addUnknownLeft("whether topics, consumer groups and offsets are up to date in the new cluster")
	}
	m.mu.Unlock()

	r.addWaiting(waiting, m.opts.IgnoreGivenUp)
	if r.leftUnknown != "" {
		r.Left = max(r.Left, 1)
	}
	if err != nil || len(missing) > 0 || len(waiting.unknown) > 0 {
		r.Delayed = max(r.Delayed, 1)
	}
	return r
}

func (r *Report) addUnknownLeft(why string) {
	r.Unknown, r.leftUnknown = append(r.Unknown, why), cmp.Or(r.leftUnknown, why)
}

func (r *Report) addWaiting(t pendingCounts, ignoreGivenUp bool) {
	r.Unknown = append(r.Unknown, t.unknown...)
	for _, kind := range kinds {
		n := t.counts[kind]
		if n > 0 {
			r.Waiting = append(r.Waiting, Waiting{kind, n})
		}
		if kind != kindGivenUp || !ignoreGivenUp {
			r.Delayed += n
		}
	}
}

func (m *Mirror) addTopics(r *Report, copiers []measured) {
	ends := int64(0)
	for _, q := range copiers {
		if n := len(r.Topics); n == 0 || r.Topics[n-1].Topic != q.from.Topic {
			r.Topics = append(r.Topics, TopicReport{Topic: q.from.Topic})
		}
		t, left := &r.Topics[len(r.Topics)-1], max(0, int64(q.end-q.next))
		if q.unknown {
			left = max(left, 1)
		}
		t.Queues++
		t.Copied, t.Left, t.Removed = t.Copied+q.copied, t.Left+left, t.Removed+q.removed
		r.Copied, r.Left, r.Removed = r.Copied+q.copied, r.Left+left, r.Removed+q.removed
		ends += int64(q.end)
		if q.trouble != nil {
			t.Error = q.trouble.Error()
		}
	}
	if m.reported {
		r.Arrived = ends - m.ends // correct also if the sums have overflowed
	}
	m.ends, m.reported = ends, true
}

// askedAtOnce limits the concurrent requests for consumer lists. raftmq waits for a heartbeat before it answers that a
// group has none.
const askedAtOnce = 32

// addGroups adds the groups that read one of the topics. What a group with consumers in the old cluster has not read
// there can still become a retry.
func (m *Mirror) addGroups(ctx context.Context, r *Report, waiting *pendingCounts, old []broker, copiers []measured) {
	type counted struct {
		GroupReport
		oldErr, newErr error
	}
	all := map[string]*counted{}
	var asking sync.WaitGroup
	slots := make(chan struct{}, 2*askedAtOnce)
	count := func(c *client.Client, group string, q client.Queue, n *int, err *error) {
		slots <- struct{}{}
		asking.Go(func() {
			*n, *err = consumers(ctx, c, group, q)
			<-slots
		})
	}

	for _, q := range copiers {
		if !q.planned {
			continue
		}
		groups, _ := readers(old, q.from)
		for group, read := range groups {
			g := all[group]
			if g == nil {
				g = &counted{GroupReport: GroupReport{Group: group}}
				all[group] = g
				count(m.from, group, q.from, &g.Old, &g.oldErr)
				if q.exists {
					count(m.to, group, q.to, &g.New, &g.newErr)
				}
			}
			g.Unread += max(0, int64(q.end-max(read, q.first)))
		}
	}
	asking.Wait()

	for _, name := range slices.Sorted(maps.Keys(all)) {
		g := all[name]
		r.Groups = append(r.Groups, g.GroupReport)
		if g.Old > 0 {
			waiting.counts[kindDelivering] += g.Unread
		}
		if g.oldErr != nil {
			waiting.unknown = append(waiting.unknown, fmt.Sprintf("consumers of consumer group %s in the old cluster: %v", name, g.oldErr))
		}
		if g.newErr != nil {
			r.Unknown = append(r.Unknown, fmt.Sprintf("consumers of consumer group %s in the new cluster: %v", name, g.newErr))
		}
	}
}
