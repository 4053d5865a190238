package upgrade

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/health"
)

// node is one process with its members, as the admin ports show it.
type node struct {
	name    string
	host    string // where the other members dial it
	admin   string // "" if nobody here knows its admin port
	groups  []string
	leads   []string  // the broker groups that it leads
	version string    // "" if it does not answer
	started time.Time // the start time of its process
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
		n.admin = m.Admin
		n.version = m.Version
		n.started = m.Started
		n.drained = n.drained || m.Drained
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

// unaffected are the failures of the verdict that an upgrade does not wait for. A restart does not make them worse, and
// the new release may be their cure. A node without members is started in its turn.
var unaffected = []string{health.DiskFull.ID, health.TierFenced.ID, health.TierDamaged.ID, health.AdminSilent.ID}

// unsettled returns the reason why no further node may be stopped now, or "". Beyond the verdict, an upgrade needs the
// admin port of every member, and waits for non-voters and drained members too.
func unsettled(c *console.Nodes) string {
	for _, f := range c.Verdict().Failures() {
		if !slices.Contains(unaffected, f.ID) {
			return f.String()
		}
	}
	for _, group := range c.Groups() {
		for _, p := range c.Raft[group].Members {
			at := slices.IndexFunc(c.Members, func(m console.NodeMember) bool { return m.Group == group && m.ID == p.ID })
			switch {
			case at < 0:
				return fmt.Sprintf("%s of %s does not answer", p.Node, group)
			case !c.Members[at].Serving:
				return fmt.Sprintf("%s of %s has not caught up", p.Node, group)
			}
		}
	}
	return ""
}
