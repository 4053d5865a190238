package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console/internal/outbound"
	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/internal/remedy"
)

// Verdict judges the nodes, which is enough for [health.Report.Unhealthy]. Health adds the warnings about consumer
// groups, backups and disk trends.
func (c *Nodes) Verdict() health.Report { return health.NewReport(health.Merge(c.findings())) }

// Problems is Unhealthy with the findings of one cause below a line for that cause.
func (c *Nodes) Problems() []string { return c.detailedVerdict().Problems() }

// detailedVerdict adds what the ports that refused have asked for.
func (c *Nodes) detailedVerdict() health.Report {
	verdict := c.Verdict()
	for i, f := range verdict.Findings {
		if err := c.failures[f.Params["address"]]; err != nil && f.Detail == "" {
			verdict.Findings[i].Detail = err.Error()
		}
	}
	return verdict
}

// Unhealthy has a line for each finding that fails the verdict.
func (c *Nodes) Unhealthy() []string {
	lines := []string{}
	for _, f := range c.detailedVerdict().Failures() {
		lines = append(lines, f.String())
	}
	return lines
}

// Replicates reports whether the member of a broker group on a node can acknowledge a write.
func (c *Nodes) Replicates(group, node string) bool {
	g := c.facts(group)
	return slices.ContainsFunc(g.Peers, func(p health.Peer) bool { return p.Node == node && g.Replicates(p) })
}

func texts(all []*Sentence) []string {
	out := make([]string, 0, len(all))
	for _, s := range all {
		out = append(out, s.Text)
	}
	return out
}

// findings judges the nodes by the rules of package health. It includes the caller's own findings about them.
func (c *Nodes) findings(own ...health.Finding) []health.Finding {
	var groups []health.Group
	members := c.membersByGroup()
	for _, name := range c.Groups() {
		one := Nodes{Members: members[name], Raft: c.Raft, failures: c.failures} // facts scans all members, several times
		groups = append(groups, one.facts(name))
	}
	found := slices.DeleteFunc(append(health.CheckNodes(groups), own...), func(f health.Finding) bool {
		return f.ID == health.NoLeader.ID && c.hasLeaderWithoutAdminPort(f.Params["group"])
	})
	for _, group := range c.Unseen() {
		if slices.Contains(c.Awaited, group) {
			found = append(found, health.GroupNotStarted.Find("group", group))
		}
	}
	for _, a := range c.Floating {
		found = append(found, health.CheckAddress(a.Address, a.Owner, a.Holders)...)
	}
	for _, one := range c.Certificates {
		found = append(found, health.CheckCertificate(one.Role, one.Name, one.Expires, time.Now())...)
	}
	for _, denied := range c.Denied {
		found = append(found, c.deniedFinding(denied.Address, denied.Err))
	}
	return append(found, c.otherSilentPorts(found)...)
}

// otherSilentPorts returns a finding for each silent admin port that no finding names.
func (c *Nodes) otherSilentPorts(named []health.Finding) (found []health.Finding) {
	addresses := map[string]string{}
	for address, err := range c.failures {
		addresses[err.Error()] = address
	}
	for _, why := range c.Silent {
		address := addresses[why]
		if !slices.ContainsFunc(named, func(f health.Finding) bool { return f.Unhealthy && f.Params["address"] == address }) {
			f := health.AdminSilent.Find("address", address).Failing()
			f.Detail = why
			found = append(found, f)
		}
	}
	return found
}

func (c *Nodes) deniedFinding(address string, err error) health.Finding {
	f := health.AdminDenied.Find("address", address).Failing()
	if outbound.IsHandshakeFailure(err) {
		f.Detail = err.Error()
	}
	if HasExpiredCertificate(err) {
		f = f.WithExpiredCertificate(c.nodeAt(address))
	}
	return f
}

// nodeAt returns the node that has an admin port, or the address if no member knows it.
func (c *Nodes) nodeAt(admin string) string {
	for _, group := range c.Raft {
		for _, p := range group.Members {
			if p.Admin == admin {
				return p.Node
			}
		}
	}
	return admin
}

// hasLeaderWithoutAdminPort reports whether the followers of a broker group have a leader, and only that leader's admin
// port has failed.
func (c *Nodes) hasLeaderWithoutAdminPort(group string) bool {
	return c.Leader(group) == nil &&
		slices.ContainsFunc(c.Raft[group].Members, func(p RaftPeer) bool { return c.failures[p.Admin] != nil && c.hasRaftContact(group, p) })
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
			Node:         m.Node,
			Serving:      m.Serving,
			Drained:      m.Drained,
			Separate:     m.Role == "leader" && !c.InGroup(group, m.ID),
			NameServers:  m.NameServers,
			DiskFull:     m.Disk,
			Damage:       m.Damage,
			Failure:      m.Failure,
			Stalled:      time.Duration(m.StalledMS) * time.Millisecond,
			DiskTotal:    m.DiskTotal,
			DiskFree:     m.DiskFree,
			DiskReserve:  m.DiskReserve,
			DiskSetAside: m.DiskSetAside,
			Catalog: health.Catalog{
				Joining:   m.Catalog == "joining",
				Following: m.Catalog == "following",
				Problem:   m.CatalogProblem,
				Failing:   time.Duration(m.CatalogFailingMS) * time.Millisecond,
			},
			ResizingTopics:   m.ResizingTopics,
			Retiring:         m.Retirement != "",
			Operations:       operationsOf(m.Operations),
			Tier:             m.Tier.facts(),
			Machine:          m.Machine,
			Zone:             m.Zone,
			CredentialErrors: m.CredentialErrors,
			LimitsReached:    m.LimitsReached,
		}
		if m == c.Leader(group) {
			g.Leader = &facts
		}
		g.AwaitsInit = g.AwaitsInit || strings.HasSuffix(m.Waiting, remedy.Initialize)
		g.Members, g.Expected = append(g.Members, facts), max(g.Expected, len(m.Peers))
	}

	for _, p := range c.Raft[group].Members {
		facts := health.Peer{
			Node:     p.Node,
			ID:       p.ID,
			Admin:    p.Admin,
			Voter:    p.Voter,
			Replaced: c.lostDirectory(group, p),
			Stuck:    time.Duration(p.StuckMS) * time.Millisecond,
			Refused:  p.Refused,
			Defect:   p.Unfit,
			Evidence: p.UnfitReason,
		}
		answered := slices.ContainsFunc(g.Members, func(m health.Member) bool { return m.Node == p.Node })
		switch err := c.failures[p.Admin]; {
		case answered:
			facts.CutOff = c.isCutOff(group, p)
		case IsDenied(err):
		case err == nil:
			facts.Down = c.HeardOf(group, p) == "unreachable"
		case !p.Leader && c.hasLeaderWithoutAdminPort(group):
			facts.Unknown = true
			facts.AdminErr = err.Error()
		default:
			facts.Down, facts.AdminErr = !c.hasRaftContact(group, p), err.Error()
		}
		g.Peers = append(g.Peers, facts)
	}
	return g
}

// isCutOff reports whether a member that answers on its admin port and the leader do not hear each other. A follower
// notices that after its heartbeat timeout, and the leader's view covers a link that fails in one direction.
func (c *Nodes) isCutOff(group string, p RaftPeer) bool {
	leader := c.Leader(group)
	if leader == nil || !leader.Serving || leader.Node == p.Node {
		return false
	}
	return slices.ContainsFunc(c.Members, func(m NodeMember) bool {
		isPeer := m.Group == group && m.ID == p.ID
		takesPart := isPeer && (m.Role == "follower" || m.Role == "candidate") && m.Damage == ""
		knowsNoLeader := m.Recovered && !m.Serving && m.Leader == ""
		return takesPart && (knowsNoLeader || !isHeard(p))
	})
}

// isHeard reports whether the leader has Raft contact with a member.
func isHeard(p RaftPeer) bool {
	return p.LastContactMS >= 0 && p.LastContactMS < health.ContactMax.Milliseconds()
}

// hasRaftContact reports whether a member whose admin port has failed still takes part in Raft.
func (c *Nodes) hasRaftContact(group string, p RaftPeer) bool {
	if c.Leader(group) != nil {
		return p.LastContactMS >= 0 && p.LastContactMS < peerTimeout.Milliseconds()
	}
	return p.Leader && slices.ContainsFunc(c.Members, func(m NodeMember) bool { return m.Group == group && m.Serving && m.Leader == p.Node })
}

// alarms returns the findings that GET /v1/nodes reports.
func (c *Nodes) alarms() []*Sentence {
	all := []*Sentence{}
	for _, f := range health.NewReport(c.findings()).Findings {
		if s := Alarm(f); s != nil {
			all = append(all, s)
		}
	}
	return all
}

// releasedKinds are the kinds that GET /v1/nodes has released for findings, where they differ from the rule's id.
var releasedKinds = map[string]string{
	health.NodeDown.ID: "member_silent", health.NodeDownTolerated.ID: "member_silent", health.NodeDownNoQuorum.ID: "member_silent",
	health.AdminUnreachable.ID: "port_silent", health.AdminSilent.ID: "port_silent", health.AdminDenied.ID: "port_silent",
	health.SplitGroup.ID: "two_groups", health.DiskFull.ID: "disk_refuses", health.LogDamaged.ID: "damaged", health.MemberStuck.ID: "stuck",
	health.MemberRefused.ID: "peer_refused", health.NameServerMissingLeader.ID: "half_registered",
}

// Alarm returns a finding as GET /v1/nodes reports it, with the released names of kinds and parts. It returns nil for
// a finding that neither fails the verdict nor has a released kind.
func Alarm(f health.Finding) *Sentence {
	kind := releasedKinds[f.ID]
	if kind == "" && !f.Unhealthy {
		return nil
	}
	if kind == "member_silent" && f.Params["address"] != "" {
		kind = "port_silent"
	}
	s := &Sentence{
		Kind:  cmp.Or(kind, f.ID),
		Parts: map[string]string{"why": f.Detail},
		Text:  health.NewReport([]health.Finding{f}).Findings[0].String(),
	}
	maps.Copy(s.Parts, f.Params)
	switch f.ID {
	case health.FewVoters.ID:
		s.Parts["meant"] = f.Params["expected"]
	case health.LostDirectory.ID:
		s.Parts["member"] = f.Detail
	case health.MemberStuck.ID:
		s.Parts["time"] = f.Detail
	case health.NameServerMissingLeader.ID:
		s.Parts["groups"] = f.Params["group"]
	}
	return s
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
			all = append(all, NodeMember{
				MemberView: MemberView{Group: g, Node: p.Node, ID: p.ID, BrokerID: -1, Role: c.HeardOf(g, p)},
				Admin:      p.Admin,
			})
		}
	}
	return all
}

// HeardFrom reports whether other members have Raft contact with a node, even if its admin port did not answer.
func (c *Nodes) HeardFrom(node string) bool {
	for _, r := range c.Raft {
		for _, p := range r.Members {
			if p.Node == node && (p.Leader || isHeard(p)) {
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
	case p.Admin == "" && isHeard(p):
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
