package health

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/identity"
)

// Group has the facts about the nodes of one broker group.
type Group struct {
	Name         string
	Leader       *Member  // the leader with the highest term among Members, or nil
	LeaderHidden bool     // the members know a leader, but its admin port is unknown
	AwaitsInit   bool     // a member waits for raftmq cluster init
	Members      []Member // those whose admin port responded
	Peers        []Peer   // the Raft configuration
	Expected     int      // the number of members that the broker group is meant to have
}

// Member is what a member reports about itself.
type Member struct {
	Node                             string
	Serving, Drained                 bool
	Separate                         bool              // it leads a Raft group that is not the one of Group.Leader
	NameServers                      map[string]string // by address, "ok" or the error of the last registration
	DiskFull, Damage                 string            // the reason, or "" if all is well
	Failure                          string            // why it has stopped while its node runs, or ""
	Stalled                          time.Duration     // age of a storage call that has not returned
	DiskTotal, DiskFree, DiskReserve int64             // in bytes; all 0 if unknown
	DiskSetAside                     int64             // what sends must leave besides the reserve
	Catalog                          Catalog
	ResizingTopics                   []string
	Retiring                         bool // its broker group is being retired
	Tier                             Tier
	Operations                       []Operation
	Machine, Zone                    string // "" if unknown

	CredentialErrors map[string]string // by node, or by address outside the broker group, why a new connection to it would fail
	LimitsReached    []string          // the settings whose limits have made its process refuse clients within RefusalWindow
}

// Operation is the resize of a topic or the retirement of a broker group.
type Operation struct{ Topic, Group, State string }

// Peer is what the others know about a member.
type Peer struct {
	Node, ID string
	Admin    string // the address of its admin port, or "" if that is unknown
	Voter    bool
	Down     bool          // it responds neither on its admin port nor to the leader
	Unknown  bool          // neither its admin port nor the leader's responds, so it may be down or not
	CutOff   bool          // it responds on its admin port, but has no Raft contact with the leader
	AdminErr string        // why its admin port did not respond, or ""
	Replaced bool          // its node runs with another data directory
	Defect   string        // why it is unfit to lead: the id of SlowDisk or WrongClock, another cause, or ""
	Evidence string        // the measurements behind Defect
	Stuck    time.Duration // for how long it has answered heartbeats without accepting entries
	Refused  string        // why the others refuse it, or ""
}

// CheckNodes judges the nodes of all broker groups.
func CheckNodes(groups []Group) (found []Finding) {
	for _, check := range []func(*Group) []Finding{checkLeader, checkMembers, checkPeers, checkCredentials, checkMissing, checkPlacement, checkTier} {
		for i := range groups {
			found = append(found, check(&groups[i])...)
		}
	}
	return slices.Concat(found, checkNameServers(groups), checkCatalog(groups), checkSpread(groups))
}

func checkLeader(g *Group) []Finding {
	switch l := g.Leader; {
	case l == nil && g.LeaderHidden:
	case l == nil || (!l.Serving && !l.isOutranked()):
		f := NoLeader.Find("group", g.Name)
		f.awaitsInit = g.AwaitsInit
		return []Finding{f}
	case len(l.NameServers) > 0 && !l.isRegistered(), l.isOutranked():
		var reasons []string
		for _, address := range slices.Sorted(maps.Keys(l.NameServers)) {
			reasons = append(reasons, address+": "+l.NameServers[address])
		}
		f := Unregistered.Find("node", l.Node, "group", g.Name).withDetail(strings.Join(reasons, "; "))
		f.lacksNameServer = !l.isOutranked()
		return []Finding{f}
	}
	return nil
}

// checkPlacement names the resizes and retirements in progress.
func checkPlacement(g *Group) (found []Finding) {
	if g.Leader == nil {
		return nil
	}
	for _, topic := range g.Leader.ResizingTopics {
		found = append(found, TopicResizing.Find("topic", topic, "group", g.Name))
	}
	for _, op := range g.Leader.Operations {
		if op.State == "waiting" && op.Topic != "" {
			found = append(found, ResizeWaiting.Find("topic", op.Topic))
		} else if op.State == "waiting" {
			found = append(found, RetirementWaiting.Find("group", op.Group))
		}
	}
	if g.Leader.Retiring {
		found = append(found, GroupRetiring.Find("group", g.Name))
	}
	return found
}

// isOutranked reports whether a NameServer has given the member's broker name to another broker group.
func (m *Member) isOutranked() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(m.NameServers)), func(result string) bool {
		return strings.HasPrefix(result, identity.ErrOutranked.Error())
	})
}

func (m *Member) isRegistered() bool {
	return slices.Contains(slices.Collect(maps.Values(m.NameServers)), "ok")
}

func checkMembers(g *Group) (found []Finding) {
	for _, m := range g.Members {
		find := func(r *Rule, detail string, more ...string) {
			found = append(found, r.Find(append(more, "node", m.Node, "group", g.Name)...).withDetail(detail))
		}

		if m.Failure != "" {
			find(MemberFailed, m.Failure)
			continue
		}
		if m.DiskFull != "" {
			find(DiskFull, m.DiskFull)
		} else if m.DiskTotal > 0 && isDiskLow(m.DiskFree-m.DiskSetAside, m.DiskReserve) {
			find(DiskLow, "", "free_bytes", number(m.DiskFree))
		}
		if m.Damage != "" {
			find(LogDamaged, m.Damage)
		}
		if m.Stalled > StalledAfter {
			find(StorageStalled, "")
		}
		if len(m.LimitsReached) > 0 {
			find(ClientsRefused, "", "name", strings.Join(m.LimitsReached, ", "))
		}
		if m.Separate && g.Leader != nil {
			find(SplitGroup, "", "leader", g.Leader.Node)
		}

		isStarting := !m.Serving && !m.Drained && m.Damage == ""
		if isStarting && g.Leader != nil && g.Leader.Serving {
			found = append(found, checkCatchingUp(g, m.Node)...)
		}
	}
	return found
}

// checkCatchingUp judges a member that does not serve although its leader does. The broker group depends on it only if
// it votes.
func checkCatchingUp(g *Group, node string) []Finding {
	f := NotServing.Find("node", node, "group", g.Name)
	switch p := g.peer(node); {
	case p.Replaced || p.Refused != "": // checkPeers fails the verdict, with the cause
	case p.CutOff:
		return nil
	case p.Voter:
		f = f.Failing()
	}
	return []Finding{f}
}

// peer returns the zero Peer for a node that is not in the Raft configuration.
func (g *Group) peer(node string) Peer {
	if at := slices.IndexFunc(g.Peers, func(p Peer) bool { return p.Node == node }); at >= 0 {
		return g.Peers[at]
	}
	return Peer{}
}

// checkPeers names the members that run and do not replicate.
func checkPeers(g *Group) (found []Finding) {
	if voters, _ := g.voters(); voters > 0 && voters < min(g.Expected, 3) {
		found = append(found, FewVoters.Find("group", g.Name, "voters", number(voters), "expected", number(g.Expected)).Failing())
	}
	for _, p := range g.Peers {
		find := func(r *Rule, detail string) {
			found = append(found, r.Find("node", p.Node, "group", g.Name).withDetail(detail).Failing())
		}
		if p.Replaced {
			find(LostDirectory, p.ID)
			continue
		}
		for _, r := range []*Rule{SlowDisk, WrongClock} { // a full disk and a lost object store have rules of their own
			if p.Defect == r.ID {
				found = append(found, r.Find("node", p.Node, "group", g.Name).withDetail(p.Evidence))
			}
		}
		if p.Stuck > 0 {
			find(MemberStuck, p.Stuck.String())
		}
		if p.Refused != "" {
			find(MemberRefused, p.Refused)
		} else if p.CutOff {
			find(MemberCutOff, "")
		}
	}
	return found
}

// Replicates reports whether a member can acknowledge a write.
func (g *Group) Replicates(p Peer) bool {
	failed := slices.ContainsFunc(g.Members, func(m Member) bool { return m.Node == p.Node && m.Failure != "" })
	isReachable := !p.Down && !p.Unknown && !p.CutOff
	takesEntries := !p.Replaced && p.Stuck == 0 && p.Refused == ""
	return !failed && isReachable && takesEntries
}

// voters returns the number of voters, and how many of them replicate.
func (g *Group) voters() (all, working int) {
	for _, p := range g.Peers {
		if p.Voter {
			all++
			if g.Replicates(p) {
				working++
			}
		}
	}
	return all, working
}

// checkMissing names the members that do not respond, and says how many more failures the broker group can tolerate.
func checkMissing(g *Group) (found []Finding) {
	voters, working := g.voters()
	spare := working - (voters/2 + 1)
	if g.Leader != nil && g.Leader.Serving { // it has a majority, whatever the admin ports suggest
		spare = max(spare, 0)
	}
	for _, p := range g.Peers {
		var f Finding
		switch {
		case p.Unknown:
			f = AdminSilent.Find()
		case p.Down && spare < 0:
			f = NodeDownNoQuorum.Find()
		case p.Down && spare == 0:
			f = NodeDown.Find()
		case p.Down:
			f = NodeDownTolerated.Find("spare", number(spare))
		case p.AdminErr != "":
			f = AdminUnreachable.Find()
		default:
			continue
		}
		f.Params["node"], f.Params["group"] = p.Node, g.Name
		if p.Admin != "" {
			f.Params["address"] = p.Admin
		}
		found = append(found, f.withDetail(p.AdminErr).Failing())
	}
	return found
}

// checkNameServers names the NameServers that lack a leader which other NameServers have.
func checkNameServers(groups []Group) (found []Finding) {
	missing, why := map[string][]string{}, map[string]string{}
	for _, g := range groups {
		if l := g.Leader; l != nil && l.Serving && l.isRegistered() {
			for address, result := range l.NameServers {
				if result != "ok" {
					missing[address], why[address] = append(missing[address], g.Name), result
				}
			}
		}
	}
	for _, address := range slices.Sorted(maps.Keys(missing)) {
		found = append(found, NameServerMissingLeader.Find("address", address, "group", strings.Join(missing[address], ", ")).withDetail(why[address]))
	}
	return found
}
