package layout

import (
	"cmp"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/featurelevel"
	"github.com/raftmq/raftmq/internal/identity"
)

// ReconcileLevel is the feature level from which the catalog group stores a layout by itself, and from which the
// members of a broker group are compared with it.
const ReconcileLevel = featurelevel.Safeguards

// Reconcile is Advance for a catalog group at ReconcileLevel. It also compares the wanted members with the actual ones.
func Reconcile(l *Layout, o *Observed) *Layout {
	next := draft{l.successor()}
	if o.Cluster != "" {
		next.Cluster = o.Cluster
	}
	next.followSite(o)
	if o.File != nil {
		next.NameServers = o.File.NameServers
	}
	next.admitGroups(o)
	next.admitRestored(o)

	for i := range next.Groups {
		g := &next.Groups[i]
		if g.Creation != nil {
			next.create(g, o)
		}
		if g.Creation != nil || g.Retired {
			continue
		}
		next.followLineage(g, o)
		peers := o.peers(l, g)
		if peers != nil {
			next.followMembers(g, peers, o)
		}
		next.repair(g, peers, o)
		next.beginRemoval(g, o)
	}

	next.recordIdentities(o)
	next.advance(o)
	return next.ifChanged(l)
}

// peers returns the Raft members of a broker group, or nil unless its leader has listed them since it got l. An
// earlier list may lack the result of a step that l has recorded.
func (o *Observed) peers(l *Layout, g *Group) []Peer {
	node, leader := o.leaderOn(g)
	r := o.Reports[node]
	hasLayout := r != nil && r.ID == l.ID && r.Version == l.Version
	if !hasLayout || leader.Level < ReconcileLevel || leader.Lineage != g.Lineage {
		return nil
	}
	return leader.Peers
}

func supersedes(lineage, old string) bool {
	return lineage != old && identity.ParseLineage(lineage).Supersedes(identity.ParseLineage(old))
}

// followLineage records the newest history of a broker group. What the layout knew of the earlier one no longer holds.
func (l draft) followLineage(g *Group, o *Observed) {
	newest := o.leader(g).Lineage
	if newest == "" || newest == g.Lineage {
		return
	}
	former := g.Lineage
	g.Lineage = newest
	if former == "" {
		return
	}
	for i := range g.Members {
		m := &g.Members[i]
		leaves := m.Intent.removes() || (g.Move.involves(m.Node) && g.Move.To == "")
		if leaves && o.member(m.Node, g.Name).Lineage == newest { // it may be the only member now
			g.keep(m)
		}
		m.Established = false
	}
	if m := g.Move; m != nil && m.To != "" {
		m.Phase, m.ID = Copying, l.Version
	}
}

// followMembers takes over the changes that an operator has made in Raft itself (invariant 5).
func (l draft) followMembers(g *Group, peers []Peer, o *Observed) {
	for _, p := range peers {
		if g.Member(p.Node) == nil && l.addListed(g, p.Node, o) {
			g.Member(p.Node).Established = true
		}
	}
	if g.Provisional {
		l.confirm(g, peers, o)
	}
	for i := range g.Members {
		m := &g.Members[i]
		switch count, votes := instancesOn(peers, m.Node); {
		case m.Intent == Forget && count > 0:
			g.keep(m)
		case m.Removed != 0 || m.Intent != "" || m.Step != 0 || g.Move.involves(m.Node):
		case count > 0 && (m.Established || votes || m.NonVoter):
			m.Established, m.NonVoter = true, !votes
		case m.Established:
			l.wishRemoval(g, m, Forget)
		}
	}
}

// instancesOn returns the number of Raft members on a node, and whether one of them votes.
func instancesOn(peers []Peer, node string) (count int, votes bool) {
	for _, p := range peers {
		if p.Node == node {
			count, votes = count+1, votes || p.Voter
		}
	}
	return count, votes
}

// repair begins and ends the steps that make a running instance the only Raft member on its node. peers may be nil.
func (l draft) repair(g *Group, peers []Peer, o *Observed) {
	for i := range g.Members {
		m := &g.Members[i]
		r := o.member(m.Node, g.Name)
		switch {
		case m.Removed != 0 || m.Intent.removes() || g.Move.involves(m.Node):
			m.Step = 0
		case m.Step != 0 && o.step(g.stepOf(m)).Done:
			m.Step = 0
			m.Intent = ""
			m.IgnoreSpace = false
			m.Established = m.Established || m.Held == ""
		case m.Step != 0:
			isRejected := m.Held == "" && !g.accepts(r)
			if o.Heard && (isRejected || o.isLost(g)) {
				m.Step = 0
			}
		case peers == nil || l.repairObstacle(g, m, o) != "":
		case m.Intent == "" && isSoleInstance(peers, m, r.Instance):
			m.Held = ""
		case m.Held != r.Instance:
			m.Step = l.Version
			m.Held = ""
			m.Replaced = cmp.Or(otherInstances(peers, m.Node, r.Instance), m.Replaced)
		}
	}
}

// otherInstances returns the Raft members on a node except one, in the form of Membership.Replaced.
func otherInstances(peers []Peer, node, except string) string {
	var others []string
	for _, p := range peers {
		if p.Node == node && p.Instance != except {
			others = append(others, p.Instance)
		}
	}
	return strings.Join(others, " ")
}

// HasReplaced reports whether the last repair of the member on a node was to remove an instance.
func (g *Group) HasReplaced(node, instance string) bool {
	return g.RunsOn(node) && slices.Contains(strings.Fields(g.Member(node).Replaced), instance)
}

func isSoleInstance(peers []Peer, m *Member, instance string) bool {
	count, _ := instancesOn(peers, m.Node)
	return count == 1 && slices.Contains(peers, Peer{Node: m.Node, Instance: instance, Voter: !m.NonVoter})
}

// accepts reports whether a member runs, and is empty or has the broker group's history (invariant 6).
func (g *Group) accepts(r MemberReport) bool {
	return r.Instance != "" && (r.Lineage == "" || r.Lineage == g.Lineage)
}

// repairObstacle says why a member cannot be added to Raft now, or returns "".
func (l *Layout) repairObstacle(g *Group, m *Member, o *Observed) string {
	switch node, r := o.Reports[m.Node], o.member(m.Node, g.Name); {
	case node == nil:
		return "node " + m.Node + " is not running"
	case r.Instance == "" && r.Problem != "":
		return "the member on " + m.Node + " has failed: " + r.Problem
	case r.Instance == "" || node.Applied < m.Added: // invariant 3
		return "node " + m.Node + " has not started the member yet"
	case !g.accepts(r):
		return "the member on " + m.Node + " has data from before a recovery or restore; run raftmq raft rejoin there"
	case m.Intent == Add && m.Step == 0:
		return l.copyingOn(m.Node, o)
	}
	return ""
}

// beginRemoval begins the move that takes the next unwanted member away. Those that do not run go first, so that the
// others keep their majority.
func (l draft) beginRemoval(g *Group, o *Observed) {
	if last := o.outgoingVoter(g); last != nil && len(g.voters()) == 0 { // an operator has removed those that were to stay
		g.keep(last)
	}
	m := cmp.Or(
		find(g.Members, func(m *Member) bool { return m.Intent == Forget || (m.Intent == Remove && !o.hasData(g, m.Node)) }),
		find(g.Members, func(m *Member) bool { return m.Intent == Remove }))
	if m == nil {
		return
	}
	if now := g.Move; now != nil {
		if overtakes := o.Heard && !o.hasData(g, m.Node) && g.Member(now.From).Intent == Remove && o.hasData(g, now.From); !overtakes {
			return
		}
	}
	g.Move = (&Move{Group: g.Name, From: m.Node, Phase: Draining, ID: l.Version})
	if m.Intent == Forget {
		g.Move.Phase = Removing
	}
}

// hasData reports whether the member on a node runs with a log of the broker group's history.
func (o *Observed) hasData(g *Group, node string) bool {
	r := o.member(node, g.Name)
	return r.LogEnd > 0 && !g.IsOutdated(r.Lineage)
}

// hasMajority reports whether most of the members on some nodes run with data.
func (o *Observed) hasMajority(g *Group, nodes []string) bool {
	return len(slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !o.hasData(g, node) })) > len(nodes)/2
}

// isLost reports whether a broker group has no leader, and too few voters with data to elect one.
func (o *Observed) isLost(g *Group) bool {
	hasHeardEnough := o.Complete || (o.Heard && g.Lineage != "")
	known := o.Reconciles && hasHeardEnough
	if !known || g.Creation != nil || o.leader(g).Term != 0 {
		return false
	}
	var sure, possible []string // without a leader, nobody tells which new members have got their vote
	for _, m := range g.Running() {
		if !m.NonVoter {
			possible = append(possible, m.Node)
			if m.Established {
				sure = append(sure, m.Node)
			}
		}
	}
	return !o.hasMajority(g, possible) || (len(sure) > 0 && !o.hasMajority(g, sure))
}

// isSuspended reports whether a broker group is lost or not founded yet. No command waits for its leader.
func (o *Observed) isSuspended(g *Group) bool { return g.Creation != nil || o.isLost(g) }

// IsOutdated reports whether a lineage, which may be "", is from before the broker group's last recovery or restore.
func (g *Group) IsOutdated(lineage string) bool {
	return lineage != "" && supersedes(g.Lineage, lineage)
}
