package upgrade

import (
	"context"
	"net"
	"slices"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// emptyNodes returns the names and addresses of the nodes without a member, which only the layout lists.
func emptyNodes(ctx context.Context, a *command.Admin, c *console.Nodes) (empty []*node) {
	var l *layout.Layout
	adminOf := registeredAdmin
	if _, file, _ := a.Current(ctx); file != nil && len(a.Addresses) == 0 { // Look has reported an error
		l, adminOf = file.Layout(), func(n layout.Node) string { return file.DialAdmin(n.Name) }
	} else {
		ctx, cancel := command.WithTimeout(ctx, command.LookTimeout)
		defer cancel()
		l, _ = console.Layout(ctx, c.Client(c.Members[0].Admin)) // a release before 0.8 does not tell it
	}
	if l == nil {
		return nil
	}
	for _, n := range l.Nodes {
		if l.Has(n.Name) && !slices.ContainsFunc(l.Groups, func(g layout.Group) bool { return g.RunsOn(n.Name) }) {
			empty = append(empty, &node{name: n.Name, host: n.RaftHost, admin: adminOf(n)})
		}
	}
	return empty
}

// registeredAdmin returns where a node's admin port is dialled.
func registeredAdmin(n layout.Node) string {
	if host, port, err := net.SplitHostPort(n.Admin); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		return net.JoinHostPort(n.RaftHost, port)
	}
	return n.Admin
}

// allNodes is nodesOf with the present state of the empty nodes.
func allNodes(ctx context.Context, c *console.Nodes, empty []*node) []*node {
	all := nodesOf(c)
	for _, known := range empty {
		if named(all, known.name) != nil {
			continue // it has got a member
		}
		n := &node{name: known.name, host: known.host, admin: known.admin, groups: []string{}}
		asking, cancel := command.WithTimeout(ctx, command.LookTimeout)
		p, err := c.Client(n.admin).Process(asking)
		cancel()
		if err == nil && (len(p.Members) == 0 || p.Members[0].Node == n.name) { // on loopback, another node may answer
			n.version, n.started = p.Version, p.Started
		}
		all = append(all, n)
	}
	return all
}
