package layout

import (
	"bytes"
	"fmt"
	"slices"
)

// Advance returns the layout after the phases that are complete have ended and the moves that can begin have begun. It returns nil if nothing changes.
func Advance(l *Layout, o *Observed) *Layout {
	next := l.successor()
	next.retire(o)
	for i := range next.Groups {
		if g := &next.Groups[i]; g.Move != nil {
			next.advanceMove(g, o)
		}
	}
	pending := next.Pending
	next.Pending = nil
	for _, m := range pending {
		if next.obstacle(m, next.Pending, o) != "" {
			next.Pending = append(next.Pending, m)
			continue
		}
		g := next.Group(m.Group)
		next.addMember(g, m.To)
		m.Phase, m.ID = Copying, next.Version
		g.Move = &m
	}
	next.finish()
	return next.ifChanged(l)
}

func (l *Layout) successor() *Layout {
	next := l.Clone()
	next.Version++
	return next
}

// ifChanged returns l, or nil if it differs from its predecessor only in the version.
func (l *Layout) ifChanged(predecessor *Layout) *Layout {
	if bytes.Equal(l.Encode(), predecessor.successor().Encode()) {
		return nil
	}
	return l
}

// retire stops the retired broker groups, except the one that holds the catalog.
func (l *Layout) retire(o *Observed) {
	for i := 1; i < len(l.Groups); i++ {
		if g := &l.Groups[i]; o.Retired[g.Name] && !g.Retired {
			g.Retired, g.Move = true, nil
			l.Pending = slices.DeleteFunc(l.Pending, func(m Move) bool { return m.Group == g.Name })
		}
	}
}

func (l *Layout) advanceMove(g *Group, o *Observed) {
	switch m := g.Move; {
	case m.Phase == Copying && o.step(*m).Done:
		m.Phase = Draining
	case m.Phase == Draining && o.step(*m).NoMajority: // the new member was lost, and the old one must count again to replace it
		m.Phase, m.ID = Copying, l.Version
	case m.Phase == Draining && o.isDrained(m) && (m.To == "" || o.step(*m).Done):
		m.Phase = Removing
	case m.Phase == Removing && o.step(*m).Done:
		old := g.Member(m.From)
		old.Removed, old.Lineage, g.Move = l.Version, o.step(*m).Lineage, nil
	}
}

// isDrained reports whether the clients have left the old member of a move, or its node cannot act on the move.
func (o *Observed) isDrained(m *Move) bool {
	return o.member(m.From, m.Group).Drained == m.ID || o.Complete && !o.isUp(m.From) || o.problem(m.From) != ""
}

// obstacle says why a pending move cannot begin, or returns "". earlier are the pending moves before it. A node copies one member at a time.
func (l *Layout) obstacle(m Move, earlier []Move, o *Observed) string {
	g := l.Group(m.Group)
	copying := find(l.Groups, func(other *Group) bool {
		return other.Move != nil && other.Move.To == m.To && other.Move.Phase == Copying
	})
	switch former := g.Member(m.To); {
	case !o.isUp(m.To):
		return fmt.Sprintf("node %s is not running", m.To)
	case g.Move != nil || slices.ContainsFunc(earlier, func(other Move) bool { return other.Group == m.Group }):
		return "another move of this broker group comes first"
	case copying != nil:
		return fmt.Sprintf("node %s is copying %s", m.To, copying.Name)
	case former != nil && o.Reports[m.To].Applied < former.Removed:
		return fmt.Sprintf("node %s has not deleted its earlier member yet", m.To)
	case !l.IgnoreSpace:
		return spaceOf(l, o).shortages([]Move{m})[m.To]
	}
	return ""
}

// finish removes the leaving nodes that are empty, and ends a balancing that has no moves left.
func (l *Layout) finish() {
	for i := range l.Nodes {
		if n := &l.Nodes[i]; n.State == Leaving && len(l.groupsOn(n.Name)) == 0 {
			n.State = Removed
		}
	}
	l.Balancing = l.Balancing && len(l.Pending) > 0
	if len(l.Moves()) == 0 {
		l.Rate, l.IgnoreSpace = 0, false
	}
}

func (l *Layout) groupsOn(node string) (names []string) {
	for i := range l.Groups {
		if g := &l.Groups[i]; g.RunsOn(node) {
			names = append(names, g.Name)
		}
	}
	return names
}
