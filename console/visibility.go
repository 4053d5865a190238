package console

import (
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/console/internal/history"
	"github.com/raftmq/raftmq/remoting/message"
)

// The methods of this file remove from an answer what its caller may not see.

func (c *caller) seesCluster() bool { return c.may(clusterResource, access.Get) == nil }

func (c *caller) readsTopic(name string) bool {
	return c.may(topicResource(name), access.Sub|access.Get) == nil
}

func (c *caller) readsMessage(m *message.Message) bool {
	return !slices.ContainsFunc(c.logins, func(l *broker.Login) bool { return l.MayRead(m.Topic, m.Properties) != nil })
}

// knowsGroup reports whether an answer about something else may mention a consumer group.
func (c *caller) knowsGroup(name string) bool {
	return c.seesCluster() || c.may(groupResource(name), access.Sub|access.Get) == nil
}

// seesGroup reports whether the caller may see the state of a consumer group.
func (c *caller) seesGroup(name string) bool {
	return c.seesCluster() || c.may(groupResource(name), access.Get) == nil
}

// hideUsers removes the users of clients for a caller who would be refused the list of users.
func (c *caller) hideUsers(clients []broker.Client) {
	if c.privileged && c.seesCluster() {
		return
	}
	for n := range clients {
		clients[n].User = ""
	}
}

// hideConsumption removes from a topic's chart the series that include foreign consumer groups.
func (c *caller) hideConsumption(chart *history.Chart) {
	if !c.seesCluster() {
		maps.DeleteFunc(chart.Values, func(name string, _ []float32) bool { return name != "in" })
		maps.DeleteFunc(chart.Latest, func(name string, _ float32) bool { return name != "in" })
	}
}

func (c *caller) visibleTopics(all []Topic) []Topic {
	if c.may(clusterResource, access.Get|access.List) == nil {
		return all
	}
	return slices.DeleteFunc(all, func(t Topic) bool { return !c.readsTopic(t.Name) })
}

func (c *caller) visibleGroups(all []broker.ConsumerGroup) []broker.ConsumerGroup {
	if c.seesCluster() {
		return all
	}
	return slices.DeleteFunc(all, func(g broker.ConsumerGroup) bool { return c.may(groupResource(g.Name), access.Get) != nil })
}

// visibleTopic removes foreign consumer groups from the readers of a topic, which may be nil.
func (c *caller) visibleTopic(t *broker.Topic) *broker.Topic {
	if t != nil {
		t.Readers = slices.DeleteFunc(t.Readers, func(r broker.TopicReader) bool { return !c.knowsGroup(r.Group) })
	}
	return t
}

// hideOtherGroups removes the producer groups and the foreign consumer groups to which the clients of a consumer group
// also belong.
func (c *caller) hideOtherGroups(g *broker.Consumer) {
	if c.seesCluster() {
		return
	}
	for n := range g.Members {
		m := &g.Members[n]
		m.Producers, m.Consumers = nil, slices.DeleteFunc(m.Consumers, func(name string) bool { return !c.knowsGroup(name) })
	}
}

// hideForeignGroups removes foreign consumer groups from a message's delivery status. Producers choose ids, so the
// released message with the same id may be in a foreign topic.
func (c *caller) hideForeignGroups(s *Story) {
	s.Groups = slices.DeleteFunc(s.Groups, func(f broker.Fate) bool { return !c.knowsGroup(f.Group) })
	if s.Ended != nil && s.Ended.Topic != "" && !c.readsTopic(s.Ended.Topic) {
		s.Ended = nil
	}
}

// visibleEvents hides users and rules from a caller who would be refused the list of users.
func (c *caller) visibleEvents(all []state.Event) []state.Event {
	if c.privileged {
		return all
	}
	all = slices.DeleteFunc(all, func(e state.Event) bool {
		request := e.Fields["request"]
		return e.Kind == broker.EventChange && (strings.HasPrefix(request, "AUTH_") || strings.HasSuffix(request, "_ACL_CONFIG"))
	})
	for n := range all {
		switch e := &all[n]; e.Kind {
		case broker.EventChange:
			delete(e.Fields, "by")
		case broker.EventSettings:
			if from := e.Fields["from"]; from != "" {
				e.Fields["by"] = from
			}
		}
	}
	return all
}
