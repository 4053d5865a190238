package upgrade

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/console"
)

// node is one process with its members, as the admin ports show it.
type node struct {
	name    string
	host    string // where the other members dial it
	admin   string // "" if nobody here knows its admin port
	groups  []string
	leads   []string  // of the groups
	version string    // "" if it does not answer
	started time.Time // of its process
	drained bool
}

func (n *node) answers() bool { return n.version != "" }

// nodesOf are the nodes of all groups, by name.
func nodesOf(c *console.Nodes) []*node {
	found := map[string]*node{}
	for _, group := range c.Groups() {
		for _, p := range c.Raft[group].Members {
			n := found[p.Node]
			if n == nil {
				n = &node{name: p.Node, admin: p.Admin}
				n.host, _, _ = net.SplitHostPort(p.Address)
				found[p.Node] = n
			}
			n.groups = append(n.groups, group)
		}
	}
	for _, m := range c.Members {
		n := found[m.Node]
		if n == nil {
			continue // it is not in the group
		}
		n.admin, n.version, n.started, n.drained = m.Admin, m.Version, m.Started, n.drained || m.Drained
		if leader := c.Leader(m.Group); leader != nil && leader.Node == n.name {
			n.leads = append(n.leads, m.Group)
		}
	}
	var all []*node
	for _, n := range found {
		all = append(all, n)
	}
	slices.SortFunc(all, func(a, b *node) int { return strings.Compare(a.name, b.name) })
	return all
}

func named(all []*node, name string) *node {
	for _, n := range all {
		if n.name == name {
			return n
		}
	}
	return nil
}

// unsettled is what keeps the cluster from doing without one more node, "" if nothing does.
func unsettled(c *console.Nodes) string {
	for _, group := range c.Groups() {
		leader := c.Leader(group)
		switch {
		case leader == nil || !leader.Serving:
			return group + " has no serving leader"
		case len(leader.NameServers) > 0 && console.Registrations(*leader) == 0:
			return leader.Node + " leads " + group + " and is not registered at any NameServer yet"
		}
		for _, m := range c.Members {
			if m.Group == group && m.Failure != "" {
				return fmt.Sprintf("%s of %s has stopped: %s", m.Node, group, m.Failure)
			}
		}
		for _, p := range c.Raft[group].Members {
			at := slices.IndexFunc(c.Members, func(m console.NodeMember) bool { return m.Group == group && m.ID == p.ID })
			switch {
			case at < 0:
				return fmt.Sprintf("%s of %s does not answer", p.Node, group)
			case !c.Members[at].Serving || p.StuckMS > 0:
				return fmt.Sprintf("%s of %s has not caught up", p.Node, group)
			case p.Refused != "":
				return fmt.Sprintf("%s of %s is refused by the others: %s", p.Node, group, p.Refused)
			}
		}
	}
	return ""
}
