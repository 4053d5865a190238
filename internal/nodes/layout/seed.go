package layout

import (
	"maps"
	"slices"

	"github.com/raftmq/raftmq/internal/identity"
)

// Source names the copy from which a layout was stored again.
type Source struct {
	ID      string `json:"id"`
	Version uint64 `json:"version"`
}

// IsBehind reports whether a node has changes that l lacks, because the catalog has lost them.
func (l *Layout) IsBehind(r *Report) bool {
	isBehindOwn := r.ID == l.ID && r.Version > l.Version
	isBehindSource := l.Source != nil && r.ID == l.Source.ID && r.Version > l.Source.Version
	return isBehindOwn || isBehindSource
}

// Restore returns the layout that replaces stored, which may be nil, with the given id: the newest copy on a node or,
// if there is none, what the cluster file says. It returns nil if stored lacks nothing, and a NotReadyError while it
// waits for a node.
func Restore(stored *Layout, id string, o *Observed) (*Layout, error) {
	var newest *Report
	for _, r := range o.Reports {
		isAhead := stored != nil && stored.IsBehind(r)
		isUsableCopy := stored == nil && r.ID != "" && !o.isForeign(r.Cached)
		counts := isAhead || isUsableCopy
		if counts && (newest == nil || r.Version > newest.Version) {
			newest = r
		}
	}

	var l *Layout
	switch {
	case stored != nil && newest == nil:
		return nil, nil
	case newest == nil:
		l = &Layout{Seeded: true}
		l.Merge(o.File)
		for i := range l.Groups {
			l.Groups[i].Provisional = true
		}
	case newest.Cached == nil:
		return nil, notReady("node %s has not sent its copy of the layout yet", newest.Node)
	case stored != nil && newest.ID != stored.ID:
		l, id = stored.withLateCopy(newest.Cached), stored.ID
	default:
		l = newest.Cached.Clone()
		for i := range l.Groups {
			l.Groups[i].Touched = false
		}
	}
	if stored == nil && !o.HasHeardAll(l) {
		return nil, ErrUnheard
	}
	if newest != nil {
		l.Source = &Source{newest.Cached.ID, newest.Cached.Version}
	}

	catalog := o.File.Groups[0].Name
	if l.Group(catalog) == nil {
		draft{l}.addFromFile(o.File, catalog)
	}
	at := slices.IndexFunc(l.Groups, func(g Group) bool { return g.Name == catalog })
	l.Groups[0], l.Groups[at] = l.Groups[at], l.Groups[0]
	l.ID, l.Cluster = id, o.Cluster
	return l.successor(), nil
}

// isForeign reports whether a node's copy, which may be nil, is the layout of another cluster. An emptied catalog group
// has a new id if no copy of the catalog was left, but its nodes are the same.
func (o *Observed) isForeign(l *Layout) bool {
	if l == nil {
		return false
	}
	hasOtherID := l.Cluster != "" && o.Cluster != "" && l.Cluster != o.Cluster
	sharesGroup := slices.ContainsFunc(o.File.Groups, func(g Group) bool { return l.Group(g.Name) != nil })
	return (hasOtherID && o.Origin != identity.Emptied) || !sharesGroup
}

// ErrUnheard is the NotReadyError until HasHeardAll.
var ErrUnheard = notReady("the catalog group has a new leader, which has not heard from all nodes yet")

// HasHeardAll reports whether the nodes of l have reported, or have had the time to.
func (o *Observed) HasHeardAll(l *Layout) bool {
	return o.Heard || !slices.ContainsFunc(l.nodeNames(), func(node string) bool { return !o.isUp(node) })
}

// withLateCopy returns l with a later version of its source, from a node that was down. That version decides about the
// broker groups that have not been changed since. In the others it only keeps an outdated mark from deleting data.
func (l *Layout) withLateCopy(late *Layout) *Layout {
	l, late = l.Clone(), late.Clone()
	for _, theirs := range late.Groups {
		theirs.Touched = false
		switch ours := l.Group(theirs.Name); {
		case ours == nil:
			l.Groups = append(l.Groups, theirs)
		case !ours.Touched && !supersedes(ours.Lineage, theirs.Lineage):
			*ours = theirs
			l.dropPending(func(m Move) bool {
				return m.Group == theirs.Name && (!theirs.RunsOn(m.From) || theirs.Move.involves(m.From) || theirs.RunsOn(m.To))
			})
		default:
			for _, m := range theirs.Running() {
				if known := ours.Member(m.Node); known != nil {
					known.Lineage = ""
				} else if ours.Lineage == theirs.Lineage {
					ours.Members = append(ours.Members, m)
				}
			}
		}
	}

	for _, n := range late.Nodes {
		if l.Node(n.Name) == nil {
			l.Nodes = append(l.Nodes, n)
		}
		switch ours, isEmpty := l.Node(n.Name), len(l.Final().groupsOn(n.Name)) == 0; {
		case !isEmpty:
			ours.State = Active
		case n.State == Removed && ours.State == Active:
			ours.State = Leaving
		}
	}

	l.Version, l.Seeded = max(l.Version, late.Version), l.Seeded && late.Seeded
	return l
}

// admitGroups adds the broker groups that were founded from a new block of a cluster file. It forgets those whose
// block was changed or deleted before they ever ran.
func (l draft) admitGroups(o *Observed) {
	for _, node := range slices.Sorted(maps.Keys(o.Reports)) {
		r := o.Reports[node]
		for _, m := range r.Members {
			if m.Term == 0 || o.Retired[m.Group] || l.Group(m.Group) != nil {
				continue
			}
			if file := o.fileWith(m.Group, node); file != nil {
				l.addFromFile(file, m.Group)
			}
		}
	}
	for i := len(l.Groups) - 1; i > 0 && o.File != nil; i-- {
		g := l.Groups[i]
		if !g.Provisional || g.Lineage != "" || o.isFounded(&g) {
			continue
		}
		if listed := o.File.Group(g.Name); listed == nil || !slices.Equal(listed.Wanted(), g.Wanted()) {
			l.Groups = slices.Delete(l.Groups, i, i+1)
			l.dropPending(func(m Move) bool { return m.Group == g.Name })
			l.forgetNodes(g.Members, o)
		}
	}
}

// admitRestored adds the broker groups that were restored although no cluster file lists them. The node with the data
// comes first, and the catalog group's nodes get the other members.
func (l draft) admitRestored(o *Observed) {
	for _, node := range slices.Sorted(maps.Keys(o.Reports)) {
		restored := o.Reports[node].Restored
		for _, name := range slices.Sorted(maps.Keys(restored)) {
			if l.Group(name) != nil || o.Retired[name] || !l.Has(node) || !IsName(name) {
				continue
			}
			usual := l.Groups[0].Wanted()
			l.Groups, l.Seeded = append(l.Groups, Group{Name: name, Lineage: restored[name], Unlisted: true}), false
			for _, member := range append([]string{node}, without(usual, node)...)[:max(len(usual), 1)] {
				l.addMember(l.Group(name), member)
			}
		}
	}
}

// fileWith returns a cluster file that has a peer: that of its own node, or else the leader's. It may return nil.
func (o *Observed) fileWith(group, node string) *Layout {
	files := []*Layout{nil, o.File}
	if r := o.Reports[node]; r != nil {
		files[0] = r.File
	}
	for _, file := range files {
		if file != nil && file.Group(group) != nil && file.Group(group).Member(node) != nil {
			return file
		}
	}
	return nil
}

func (l draft) addFromFile(file *Layout, group string) {
	l.Groups = append(l.Groups, Group{Name: group, Provisional: true})
	for _, m := range file.Group(group).Members {
		l.addPeer(l.Group(group), file, m.Node)
	}
}

// addListed adds the member on a node with the addresses of its peer block, and reports false if it has none.
func (l draft) addListed(g *Group, node string, o *Observed) bool {
	file := o.fileWith(g.Name, node)
	if file != nil {
		l.addPeer(g, file, node)
		l.dropPending(func(m Move) bool { return m.Group == g.Name && m.To == node && l.Node(m.From).State == Active })
	}
	return file != nil
}

func (l draft) addPeer(g *Group, file *Layout, node string) {
	if l.Node(node) == nil {
		l.Nodes = append(l.Nodes, *file.Node(node))
	}
	l.Node(node).State = Active
	g.Members = append(g.Members, *file.Group(g.Name).Member(node))
}

// confirm drops the members that only the cluster file has. After a recovery or a restore the others are missing,
// not unwanted.
func (l draft) confirm(g *Group, peers []Peer, o *Observed) {
	if !slices.ContainsFunc(peers, func(p Peer) bool { return g.Member(p.Node) != nil }) {
		return
	}
	listed, origin := g.Members, identity.ParseLineage(g.Lineage).Origin()
	g.Members, g.Provisional = nil, false
	for _, m := range listed {
		count, _ := instancesOn(peers, m.Node)
		m.Established = count > 0 && !g.Move.involves(m.Node)
		wasRebuilt := origin == identity.Recovered || origin == identity.Restored
		if count > 0 || m.Removed != 0 || l.isMoving(g, m.Node) || wasRebuilt {
			g.Members = append(g.Members, m)
		}
	}
	l.forgetNodes(listed, o)
}

// forgetNodes drops the nodes of some former members, unless they run or the layout still refers to them.
func (l draft) forgetNodes(of []Member, o *Observed) {
	for _, m := range of {
		if !o.isUp(m.Node) && find(l.Groups, func(g *Group) bool { return g.Member(m.Node) != nil || l.isMoving(g, m.Node) }) == nil {
			l.Nodes = slices.DeleteFunc(l.Nodes, func(n Node) bool { return n.Name == m.Node })
		}
	}
}
