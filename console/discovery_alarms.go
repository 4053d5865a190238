package console

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console/internal/outbound"
	"github.com/raftmq/raftmq/internal/health"
)

// Unhealthy lists the problems that need an operator's attention.
func (c *Nodes) Unhealthy() []string {
	// The cluster is still healthy if only some NameServers lack a leader, because clients can use the others.
	return texts(slices.DeleteFunc(c.alarms(), func(s *Sentence) bool { return s.Kind == "half_registered" }))
}

func texts(all []*Sentence) []string {
	out := make([]string, 0, len(all))
	for _, s := range all {
		out = append(out, s.Text)
	}
	return out
}

// findings judges the nodes by the rules of package health.
func (c *Nodes) findings() []health.Finding {
	var groups []health.Group
	members := c.membersByGroup()
	for _, name := range c.Groups() {
		one := Nodes{Members: members[name], Raft: c.Raft, failures: c.failures} // facts scans all members, several times
		groups = append(groups, one.facts(name))
	}
	found := health.CheckNodes(groups)
	for _, a := range c.Floating {
		found = append(found, health.CheckAddress(a.Address, a.Owner, a.Holders)...)
	}
	for _, denied := range c.Denied {
		found = append(found, deniedFinding(denied.Address, denied.Err))
	}
	return found
}

func deniedFinding(address string, err error) health.Finding {
	f := health.AdminDenied.Find("address", address)
	if outbound.IsHandshakeFailure(err) {
		f.Detail = err.Error()
	}
	return f
}

// healthFindings is findings without no_leader for a broker group whose followers have a leader, and only that leader's
// admin port has failed. The alarms keep it, because commands need that port.
func (c *Nodes) healthFindings() []health.Finding {
	return slices.DeleteFunc(c.findings(), func(f health.Finding) bool {
		group := f.Params["group"]
		return f.ID == health.NoLeader.ID && c.Leader(group) == nil &&
			slices.ContainsFunc(c.Raft[group].Members, func(p RaftPeer) bool { return c.failures[p.Admin] != nil && c.hasRaftContact(group, p) })
	})
}

// facts returns what is known about the nodes of a broker group.
func (c *Nodes) facts(group string) health.Group {
	g := health.Group{Name: group, LeaderHidden: c.HiddenLeader(group) != "", Expected: len(c.Raft[group].Members)}
	for i := range c.Members {
		m := &c.Members[i]
		if m.Group != group {
			continue
		}
		facts := health.Member{
			Node: m.Node, Serving: m.Serving, Drained: m.Drained, Separate: m.Role == "leader" && !c.InGroup(group, m.ID), NameServers: m.NameServers,
			DiskFull: m.Disk, Damage: m.Damage, Failure: m.Failure, Stalled: time.Duration(m.StalledMS) * time.Millisecond,
			DiskTotal: m.DiskTotal, DiskFree: m.DiskFree, DiskReserve: m.DiskReserve,
			Catalog: health.Catalog{
				Joining: m.Catalog == "joining", Following: m.Catalog == "following", Problem: m.CatalogProblem,
				Failing: time.Duration(m.CatalogFailingMS) * time.Millisecond,
			},
			ResizingTopics: m.ResizingTopics, Retiring: m.Retirement != "", Operations: operationsOf(m.Operations),
			Tier: m.Tier.facts(),
		}
		if m == c.Leader(group) {
			g.Leader = &facts
		}
		g.Members, g.Expected = append(g.Members, facts), max(g.Expected, len(m.Peers))
	}
	for _, p := range c.Raft[group].Members {
		facts := health.Peer{Node: p.Node, ID: p.ID, Admin: p.Admin, Voter: p.Voter, Replaced: c.lostDirectory(group, p),
			Stuck: time.Duration(p.StuckMS) * time.Millisecond, Refused: p.Refused}
		answered := slices.ContainsFunc(g.Members, func(m health.Member) bool { return m.Node == p.Node })
		switch err := c.failures[p.Admin]; {
		case answered || IsDenied(err):
		case err == nil:
			facts.Down = c.HeardOf(group, p) == "unreachable"
		default:
			facts.Down, facts.AdminErr = !c.hasRaftContact(group, p), err.Error()
		}
		g.Peers = append(g.Peers, facts)
	}
	return g
}

// hasRaftContact reports whether a member whose admin port has failed still takes part in Raft.
func (c *Nodes) hasRaftContact(group string, p RaftPeer) bool {
	if c.Leader(group) != nil {
		return p.LastContactMS >= 0 && p.LastContactMS < peerTimeout.Milliseconds()
	}
	return p.Leader && slices.ContainsFunc(c.Members, func(m NodeMember) bool { return m.Group == group && m.Serving && m.Leader == p.Node })
}

// alarms returns the findings that the commands and GET /v1/nodes report, in their wording, and the admin ports that
// did not answer.
func (c *Nodes) alarms() (all []*Sentence) {
	for _, f := range c.findings() {
		if s := Alarm(f); s != nil {
			all = append(all, s)
		}
	}
	for _, why := range c.Silent {
		all = append(all, say("port_silent", "{why}", "why", why))
	}
	return all
}

// Alarm returns a finding as raftmq cluster status reports it, or nil if that command does not report it.
func Alarm(f health.Finding) *Sentence {
	kind, text, parts := f.Alarm()
	if kind == "" {
		return nil
	}
	return newSentence(kind, text, parts)
}

// lostDirectory reports whether the node of member p runs, but as another instance.
func (c *Nodes) lostDirectory(group string, p RaftPeer) bool {
	as := ""
	for _, m := range c.Members {
		if m.Group == group && m.Node == p.Node {
			as = m.ID
		}
	}
	return as != "" && as != p.ID && !c.InGroup(group, as)
}

// InGroup reports whether the Raft group has the member id; true while its members are not known.
func (c *Nodes) InGroup(group, id string) bool {
	members := c.Raft[group].Members
	return len(members) == 0 || slices.ContainsFunc(members, func(p RaftPeer) bool { return p.ID == id })
}

// Registrations counts the NameServers at which m is registered.
func Registrations(m NodeMember) int {
	n := 0
	for _, result := range m.NameServers {
		if result == "ok" {
			n++
		}
	}
	return n
}

// Absent returns the members that did not answer: they are down, or their admin ports listen on loopback only.
func (c *Nodes) Absent() (all []NodeMember) {
	for _, g := range c.Groups() {
		for _, p := range c.Raft[g].Members {
			if slices.ContainsFunc(c.Members, func(m NodeMember) bool { return m.Group == g && m.Node == p.Node }) {
				continue
			}
			all = append(all, NodeMember{MemberView: MemberView{Group: g, Node: p.Node, ID: p.ID, BrokerID: -1, Role: c.HeardOf(g, p)}, Admin: p.Admin})
		}
	}
	return all
}

// unheardMax exceeds the heartbeat interval at the largest heartbeat_timeout, which is 6 to 12 seconds.
const unheardMax = 15 * time.Second

// HeardFrom reports whether other members have Raft contact with a node, even if its admin port did not answer.
func (c *Nodes) HeardFrom(node string) bool {
	for _, r := range c.Raft {
		for _, p := range r.Members {
			if p.Node == node && (p.Leader || p.LastContactMS >= 0 && p.LastContactMS < unheardMax.Milliseconds()) {
				return true
			}
		}
	}
	return false
}

// HeardOf returns the role of a member whose admin port did not answer, according to its leader.
func (c *Nodes) HeardOf(group string, p RaftPeer) string {
	switch {
	case p.Leader && p.Admin == "":
		return "leader"
	case p.Admin == "" && c.Leader(group) == nil:
		return "unknown"
	case p.Admin == "" && p.LastContactMS >= 0 && p.LastContactMS < unheardMax.Milliseconds():
		return "follower"
	}
	return "unreachable"
}

func operationsOf(all []broker.Operation) (operations []health.Operation) {
	for _, op := range all {
		operations = append(operations, health.Operation(op))
	}
	return operations
}
