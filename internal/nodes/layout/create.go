package layout

import (
	"slices"
)

// Creation is the state of a broker group between raftmq cluster add-group and its founding, which needs all members.
//
// If one of them cannot take part, the attempt is abandoned: the broker group counts as retired until the nodes have
// dropped their members, and then begins again on Next. It has not served, so nothing is lost.
type Creation struct {
	Pinned bool     `json:"pinned,omitempty"` // the operator has chosen the nodes, so only their removal replaces them
	Next   []string `json:"next,omitempty"`   // empty after a cancellation
}

// isCancelled reports whether a broker group was never founded and is no longer wanted. Its name is free.
func (g *Group) isCancelled() bool {
	return g.Creation != nil && g.Retired && len(g.Creation.Next) == 0
}

// founders returns the nodes on which a broker group is being created.
func (g *Group) founders() []string {
	if g.Retired {
		return g.Creation.Next
	}
	return g.Wanted()
}

func (o *Observed) isFounded(g *Group) bool {
	_, follows := o.Retired[g.Name]
	return follows || slices.ContainsFunc(g.Wanted(), func(node string) bool { return o.hasData(g, node) })
}

// create takes the next step of a creation.
func (l draft) create(g *Group, o *Observed) {
	if o.isFounded(g) {
		g.Creation = nil
		return
	}
	if g.isCancelled() {
		return
	}
	nodes := l.substitute(g, o)
	if !slices.Equal(nodes, g.founders()) {
		l.abandon(g, nodes)
	}
	if g.Retired && !slices.ContainsFunc(nodes, func(node string) bool { return !l.canFound(g, node, o) }) {
		g.Retired, g.Creation = false, &Creation{Pinned: g.Creation.Pinned}
		for _, node := range nodes {
			l.addMember(g, node)
		}
	}
}

func (l draft) canFound(g *Group, node string, o *Observed) bool {
	former := g.Member(node)
	return o.isUp(node) && l.Node(node).State == Active && (former == nil || o.Reports[node].Applied >= former.Removed)
}

// substitute returns the founders of g, with other nodes in place of those that cannot take part.
func (l draft) substitute(g *Group, o *Observed) []string {
	nodes := slices.Clone(g.founders())
	for i, node := range nodes {
		down, leaves := o.Complete && !o.isUp(node), l.Node(node).State != Active
		replacesDown := down && !g.Creation.Pinned
		replacesLeaving := leaves && (down || g.Retired || o.member(node, g.Name).Problem != "")
		if !replacesDown && !replacesLeaving {
			continue
		}
		p, err := newPlanner(l.Layout, o.isUp)
		if err != nil {
			break
		}
		p.space = spaceOf(l.Layout, o)
		p.space.size[g.Name] = o.leader(&l.Groups[0]).EmptyBytes
		if l.IgnoreSpace {
			p.space = space{}
		}
		if to := p.bestTarget(g.Name, without(nodes, node)); to != "" {
			nodes[i] = to
		}
	}
	return nodes
}

// abandon ends an attempt to found g. The nodes set aside whatever their members have stored.
func (l draft) abandon(g *Group, next []string) {
	for _, m := range g.Running() {
		g.Member(m.Node).Removed = l.Version
	}
	g.Retired, g.Creation = true, &Creation{Pinned: g.Creation.Pinned, Next: next}
	l.dropPending(func(m Move) bool { return m.Group == g.Name })
}
