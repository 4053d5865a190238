package namesrv

import (
	"net/netip"
	"slices"
	"strings"
)

// routeIndex finds the broker groups of a topic, and tells whether a route has changed.
//
// Every change that clients can see takes the next revision, and records it in the one topic or broker group that
// changed. A route's revision is the highest among its topic and that topic's broker groups. So a change of leader
// costs the same for any number of topics, and leaves all other routes cached.
type routeIndex struct {
	topics         map[string]*indexedTopic
	revision       uint64 // the revision of the latest change
	groupsRevision uint64 // the revision of the latest change of a broker group
}

// indexedTopic is a topic that at least one broker group has.
type indexedTopic struct {
	name     string   // shared with the keys of group.topics
	groups   []*group // sorted by name, including those without members
	revision uint64   // the revision of the latest change of groups, or of the topic's queues in one of them
}

func (x *routeIndex) nextRevision() uint64 {
	x.revision++
	return x.revision
}

// put sets the queues of a topic in g. It does not keep name, which can be part of a large request.
func (x *routeIndex) put(g *group, name string, q queues) {
	old, known := g.topics[name]
	if known && old == q {
		return
	}
	topic := x.topics[name]
	if topic == nil {
		topic = &indexedTopic{name: strings.Clone(name)}
		x.topics[topic.name] = topic
	}
	if !known {
		topic.groups = slices.Insert(topic.groups, topic.position(g), g)
	}
	g.topics[topic.name], topic.revision = q, x.nextRevision()
}

// delete removes a topic from g, which must have it.
func (x *routeIndex) delete(g *group, name string) {
	delete(g.topics, name)
	topic := x.topics[name]
	at := topic.position(g)
	topic.groups, topic.revision = slices.Delete(topic.groups, at, at+1), x.nextRevision()
	if len(topic.groups) == 0 {
		delete(x.topics, name)
	}
}

// position returns where g is, or belongs, in t.groups.
func (t *indexedTopic) position(g *group) int {
	at, _ := slices.BinarySearchFunc(t.groups, g.name, func(other *group, name string) int { return strings.Compare(other.name, name) })
	return at
}

// groupChanged must be called after a change of what routes show of g: its cluster, size or write permission, or its
// members' ids, addresses or views.
func (x *routeIndex) groupChanged(g *group) {
	g.revision = x.nextRevision()
	x.groupsRevision = g.revision
	g.networks = nil
	for _, m := range g.members {
		for _, v := range m.views {
			g.networks = append(g.networks, v.network)
		}
	}
	slices.SortFunc(g.networks, netip.Prefix.Compare)
	g.networks = slices.Compact(g.networks)
}

// groupsOf returns the broker groups that have a topic, including those without members, sorted by name. The slice is
// valid until the next change.
func (x *routeIndex) groupsOf(name string) []*group {
	if topic := x.topics[name]; topic != nil {
		return topic.groups
	}
	return nil
}

// revisionOf returns the revision of a topic's route, or 0 if no broker group has the topic.
func (x *routeIndex) revisionOf(name string) uint64 {
	topic := x.topics[name]
	if topic == nil {
		return 0
	}
	revision := topic.revision
	for _, g := range topic.groups {
		revision = max(revision, g.revision)
	}
	return revision
}

// clientNetwork returns the smallest network in the views of groups that contains client, or the zero Prefix. Two
// networks are either disjoint or nested, so clients with the same result match the same views, and get the same
// addresses.
func clientNetwork(groups []*group, client netip.Addr) netip.Prefix {
	var smallest netip.Prefix
	for _, g := range groups {
		for _, network := range g.networks {
			if network.Bits() > smallest.Bits() && network.Contains(client) {
				smallest = network
			}
		}
	}
	return smallest
}
