package lightqueue

import (
	"cmp"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/broker/state/litesub"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// These queries of package lightadmin read the applied state, and check no permissions.

// List implements lightadmin.Inspector.
func (s *Queues) List(req lightadmin.Request) (page lightadmin.Page, found bool) {
	view, filter := s.State.Light(), light.Filter{Prefix: msginfo.LightPrefix + req.Prefix, After: req.After}
	page = lightadmin.Page{Queues: []lightadmin.Queue{}, Total: view.Usage().Queues}
	if req.Topic != "" {
		parent := s.State.Topic(req.Topic)
		if parent == nil {
			return page, false
		}
		if filter.Parent, page.Total = parent.ID, view.Count(parent.ID); page.Total == 0 {
			return page, true
		}
		if parent.Kind().Is(topicattr.Lite) {
			filter.Prefix = topicattr.LiteQueue(parent.Name, req.Prefix)
		}
	}
	if strings.HasPrefix(req.Prefix, "%") {
		filter.Prefix = req.Prefix
	}
	for q := range view.Queues(filter) {
		if page.More = len(page.Queues) == req.Limit; page.More {
			break
		}
		page.Queues = append(page.Queues, s.summary(q))
	}
	return page, true
}

func (s *Queues) summary(q light.Queue) lightadmin.Queue {
	held, now := s.State.LightRange(q.Name), s.groupTime()
	summary := lightadmin.Queue{
		Name:             q.Name,
		MinOffset:        int64(held.Min),
		MaxOffset:        int64(held.Max),
		SinceWriteMillis: max(now-q.LastWrite, 0),
		SinceUseMillis:   max(now-q.LastUse, 0),
	}
	_, summary.LiteTopic, _ = topicattr.SplitLiteQueue(q.Name)
	if parent := s.State.TopicByID(q.Parent); parent != nil {
		summary.Parent = parent.Name
	}
	return summary
}

// Describe implements lightadmin.Inspector.
func (s *Queues) Describe(req lightadmin.Request, visible func(group string) bool) (d lightadmin.Details, found bool) {
	view := s.State.Light()
	q, found := view.Queue(req.Topic)
	if !found {
		return d, false
	}

	d = lightadmin.Details{Queue: s.summary(q), Consumers: []lightadmin.Consumer{}, Subscribers: []lightadmin.Subscriber{}}
	for after := req.After; len(d.Consumers) <= req.Limit; {
		batch := view.Consumers(q.Name, after, req.Limit+1)
		if len(batch) == 0 {
			break
		}
		for _, c := range batch {
			after = c.Group
			if visible(c.Group) {
				d.Consumers = append(d.Consumers, s.progress(q, c))
			}
		}
	}
	if d.LiteTopic != "" && d.Parent != "" {
		s.addLiteGroups(&d, req.After, visible)
	}

	// A lite group that has an offset was added twice.
	slices.SortStableFunc(d.Consumers, func(a, b lightadmin.Consumer) int { return cmp.Compare(a.Group, b.Group) })
	d.Consumers = slices.CompactFunc(d.Consumers, func(a, b lightadmin.Consumer) bool { return a.Group == b.Group })
	if d.More = len(d.Consumers) > req.Limit; d.More {
		d.Consumers = d.Consumers[:req.Limit]
	}
	return d, true
}

// addLiteGroups adds the consumer groups that are bound to the parent of a lite topic, and their subscribers. Such a
// group has lag even without an offset.
func (s *Queues) addLiteGroups(d *lightadmin.Details, after string, visible func(group string) bool) {
	for _, g := range topics.LiteGroups(s.State)[d.Parent] {
		if !visible(g.Name) {
			continue
		}
		if g.Name > after {
			q, c, _ := s.State.Light().Consumer(d.Name, g.Name)
			c.Group = g.Name
			d.Consumers = append(d.Consumers, s.progress(q, c))
		}
		clients := []string{"*"}
		if !topicattr.LiteGroupOf(g.Attributes).Wildcard {
			s.State.ReadLiteSubscriptions(func(t *litesub.Table) { clients = t.Subscribers(g.Name, d.LiteTopic) })
		}
		for _, id := range clients[:min(len(clients), lightadmin.LimitMax-len(d.Subscribers))] {
			d.Subscribers = append(d.Subscribers, lightadmin.Subscriber{Group: g.Name, Client: id})
		}
	}
}

func (s *Queues) progress(q light.Queue, c light.Consumer) lightadmin.Consumer {
	left := backlog.WithoutRemoved(s.State, q, c)
	return lightadmin.Consumer{Group: c.Group, Offset: int64(c.Offset()), Lag: left.Lag(q), InFlight: len(left.Leases)}
}
