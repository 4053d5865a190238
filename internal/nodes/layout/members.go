package layout

import (
	"cmp"
	"fmt"
	"slices"
)

// Kind says what an operation does, unless it replaces a member by one on another node.
type Kind string

const (
	Add    Kind = "add"    // a further member
	Remove Kind = "remove" // a member, with its data
	Forget Kind = "forget" // a member that Raft no longer has; its data is set aside
	Repair Kind = "repair" // an empty or missing member, on its own node
	Create Kind = "create" // a broker group
)

func (k Kind) removes() bool { return k == Remove || k == Forget }

// NoMajority begins the text of a refusal to leave a broker group without a running majority.
const NoMajority = "no majority would be left"

// MemberChange names the member that a command is about. Raft and NonVoter apply only to a new one.
type MemberChange struct {
	Group    string `json:"group"`
	Node     string `json:"node"`
	Raft     string `json:"raft,omitempty"` // only its port counts: the node registers its host
	NonVoter bool   `json:"nonVoter,omitempty"`
}

// MemberCount is the wanted number of voters of some broker groups, or of all.
type MemberCount struct {
	Groups []string `json:"groups,omitempty"`
	Count  int      `json:"count"`
}

// involves reports whether a move, which may be nil, adds or removes the member on a node.
func (m *Move) involves(node string) bool { return m != nil && (m.From == node || m.To == node) }

func (l *Layout) isMoving(g *Group, node string) bool {
	return g.Move.involves(node) || slices.ContainsFunc(l.Pending, func(m Move) bool { return m.Group == g.Name && m.involves(node) })
}

func (l *Layout) dropPending(matches func(Move) bool) {
	l.Pending = slices.DeleteFunc(l.Pending, matches)
}

// voters returns the wanted members that vote, or will.
func (g *Group) voters() []string {
	return slices.DeleteFunc(g.Wanted(), func(node string) bool { return g.Member(node).NonVoter })
}

// RequiredVoters returns the members that must have their vote before the move of g takes one away. Those that wait
// for a move of their own do not count: after a recovery they may never return, and their move comes after this one.
func (l *Layout) RequiredVoters(g *Group) []string {
	return slices.DeleteFunc(g.voters(), func(node string) bool {
		return !g.Move.involves(node) && (g.Member(node).Intent == Add || l.isMoving(g, node))
	})
}

// IgnoresSpace reports whether the copy of a move of Group.Work goes on when its disk is short of space.
func (l *Layout) IgnoresSpace(m Move) bool {
	g := l.Group(m.Group)
	memberIgnoresSpace := g != nil && g.RunsOn(m.To) && g.Member(m.To).IgnoreSpace
	return l.IgnoreSpace || memberIgnoresSpace
}

// stepOf returns Member.Step as a move without From. It is never stored in that form (invariant 7).
func (g *Group) stepOf(m *Member) Move {
	if m.Held != "" {
		return Move{Group: g.Name, To: m.Node, Phase: Removing, ID: m.Step}
	}
	return Move{Group: g.Name, To: m.Node, Phase: Copying, ID: m.Step}
}

// Work returns what the leader of a broker group has to do: its move, and a move without From for each member that is
// being added or repaired. In the phase Removing, such a move takes back a cancelled repair.
func (g *Group) Work() (moves []Move) {
	if g.Move != nil {
		moves = append(moves, *g.Move)
	}
	for i := range g.Members {
		if m := &g.Members[i]; m.Step != 0 && !g.Retired && !g.Move.involves(m.Node) {
			moves = append(moves, g.stepOf(m))
		}
	}
	return moves
}

// IsBusy reports whether any operation is queued or under way.
func (l *Layout) IsBusy() bool {
	return len(l.Pending) > 0 || find(l.Groups, func(g *Group) bool {
		isBeingCreated := g.Creation != nil && !g.isCancelled()
		changesMembers := !g.Retired && find(g.Members, func(m *Member) bool { return m.Intent != "" || m.Step != 0 }) != nil
		return g.Move != nil || isBeingCreated || changesMembers
	}) != nil
}

// keep takes back the intent to remove a member. That is safe in any phase: its data is still there, so a repair adds
// it again if Raft has already removed it.
func (g *Group) keep(m *Member) {
	m.Established = m.Intent == Forget
	m.Intent = ""
	m.Cancelled = false
	if g.Move.involves(m.Node) {
		g.Move = nil
	}
}

func (l draft) wishRemoval(g *Group, m *Member, how Kind) {
	m.Intent = how
	m.Step = 0
	m.Held = ""
	l.dropPending(func(move Move) bool { return move.Group == g.Name && move.From == m.Node })
}

// outgoingVoter returns a voter that is to be removed and still runs with data, or nil.
func (o *Observed) outgoingVoter(g *Group) *Member {
	return find(g.Members, func(m *Member) bool {
		isMoveSource := g.Move != nil && g.Move.From == m.Node
		goes := m.Intent == Remove || (m.Intent != Forget && isMoveSource)
		return goes && !m.NonVoter && o.hasData(g, m.Node)
	})
}

// removeDeadInstead keeps running members that were to go, and removes dead ones on leaving nodes in their place, until
// most of the voters that stay are running. Otherwise the removal would wait for a majority for ever, and the moves of
// the dead members would wait for the removal.
func (l draft) removeDeadInstead(g *Group, o *Observed) {
	for _, node := range g.voters() {
		outgoing, down := o.outgoingVoter(g), slices.DeleteFunc(g.voters(), o.isUp)
		if outgoing == nil || 2*len(down) < len(g.voters()) {
			return
		}
		if !o.isUp(node) && l.Node(node).State == Leaving {
			g.keep(outgoing)
			l.wishRemoval(g, g.Member(node), Remove)
		}
	}
}

// cancelIntents turns back the additions, removals and repairs in a broker group, or its creation.
func (l draft) cancelIntents(g *Group, o *Observed) {
	if g.Creation != nil && !o.isFounded(g) {
		l.abandon(g, nil)
	}
	for i := range g.Members {
		switch m := &g.Members[i]; {
		case m.Intent == Add && !g.Move.involves(m.Node):
			l.wishRemoval(g, m, Remove)
			m.Cancelled = true
		case m.Intent == Remove && !m.Cancelled:
			g.keep(m)
		case m.Step != 0 && m.Held == "":
			m.Intent = ""
			m.Step = l.Version
			m.Held = cmp.Or(o.member(m.Node, g.Name).Instance, m.Node)
		case m.Intent == Repair:
			m.Intent = ""
		}
	}
}

// changeable returns a broker group whose members a command may change.
func (l draft) changeable(name string, o *Observed) (*Group, error) {
	switch g := l.Group(name); {
	case g == nil || g.Retired:
		return nil, fmt.Errorf("the cluster has no broker group %q", name)
	case o.leader(g).Term == 0:
		return nil, notReady("broker group %s has no leader; a change of its members needs a majority of them", name)
	case !o.Reconciles || o.leader(g).Level < ReconcileLevel:
		return nil, notReady("broker group %s or the catalog group is below feature level %d; finish the upgrade to release 0.8 first", name, ReconcileLevel)
	case g.Provisional:
		return nil, notReady("broker group %s has not reported its members yet", name)
	default:
		return g, nil
	}
}

func errNoMember(g *Group, node string) error {
	return fmt.Errorf("broker group %s has no member on node %q", g.Name, node)
}

func errMoving(g *Group) error {
	return fmt.Errorf("members of broker group %s are being moved; wait for that, or run raftmq cluster moves --cancel", g.Name)
}

// changeMember records the intent to add, remove or repair one member.
func (l draft) changeMember(intent Kind, c *MemberChange, ignoreSpace bool, o *Observed) error {
	g, err := l.changeable(c.Group, o)
	if err != nil {
		return err
	}

	m := g.Member(c.Node)
	switch count, _ := instancesOn(o.leader(g).Peers, c.Node); {
	case intent == Remove && m != nil && (m.Removed != 0 || m.Intent.removes()):
	case intent == Add && l.Has(c.Node) && l.Node(c.Node).State == Leaving:
		return fmt.Errorf("node %s is being removed", c.Node)
	case intent == Add && m != nil && m.Intent.removes():
		g.keep(m)
		m.Intent = Add
		m.NonVoter = c.NonVoter
		m.IgnoreSpace = ignoreSpace
	case intent == Repair && g.Move.involves(c.Node): // the move settles it
	case intent != Repair && l.isMoving(g, c.Node):
		return errMoving(g)
	case intent == Add && !g.RunsOn(c.Node):
		return l.addNamed(g, c, ignoreSpace, o)
	case !g.RunsOn(c.Node):
		return errNoMember(g, c.Node)
	case intent == Remove && count == 0:
		l.wishRemoval(g, m, Forget)
	case intent == Remove:
		l.wishRemoval(g, m, Remove)
		return o.checkMajority(g)
	default:
		if nonVoter := m.NonVoter && (intent == Repair || c.NonVoter); m.Held != "" || nonVoter != m.NonVoter {
			m.Step = 0
			m.Held = ""
			m.NonVoter = nonVoter
		}
		m.Intent, m.IgnoreSpace = cmp.Or(m.Intent, Repair), ignoreSpace
	}
	return nil
}

// demote records that a member is to have no vote, and restarts a step that would give it one.
func (l draft) demote(c *MemberChange, o *Observed) error {
	g, err := l.changeable(c.Group, o)
	switch {
	case err != nil:
		return err
	case !g.RunsOn(c.Node):
		return errNoMember(g, c.Node)
	case g.Move.involves(c.Node):
		return errMoving(g)
	}
	if m := g.Member(c.Node); !m.NonVoter {
		m.NonVoter, m.Step = true, 0
	}
	return nil
}

func (l draft) addNamed(g *Group, c *MemberChange, ignoreSpace bool, o *Observed) error {
	switch n := l.Node(c.Node); {
	case g.Member(c.Node) == nil && l.addListed(g, c.Node, o):
	case n == nil:
		return notReady("the cluster has no node %q; start it with a peer block in its cluster file, or run raftmq node add", c.Node)
	default:
		n.State = Active
		l.addMember(g, c.Node)
	}
	m := g.Member(c.Node)
	if host, usual := split(m.Raft); c.Raft != "" && portOf(c.Raft) != usual {
		port := portOf(c.Raft)
		if port < 1 || l.usedPorts(l.Node(c.Node).Host)[port] {
			return fmt.Errorf("the port of %s is invalid, or this cluster uses it otherwise; add %s to %s with %s", c.Raft, c.Node, g.Name, m.Raft)
		}
		m.Raft = join(host, port)
	}
	m.NonVoter = c.NonVoter
	m.Intent = Add
	m.Added = l.Version
	m.IgnoreSpace = ignoreSpace
	if ignoreSpace {
		return nil
	}
	return spaceOf(l.Layout, o).check([]Move{{Group: g.Name, To: c.Node}})
}

func (o *Observed) checkMajority(g *Group) error {
	actual := o.leader(g).Voters
	if staying := without(actual, without(actual, g.voters()...)...); !o.hasMajority(g, staying) {
		return fmt.Errorf("%s: too few of the other members of broker group %s are running", NoMajority, g.Name)
	}
	return nil
}

// setCount chooses the members to add or to remove. Without names it leaves out the broker groups that are lost.
func (l draft) setCount(c *MemberCount, o *Observed) error {
	if c.Count < 1 || c.Count > membersMax || c.Count%2 == 0 {
		return fmt.Errorf("a broker group needs 1, 3, 5 or 7 members, not %d", c.Count)
	}

	names := c.Groups
	for i := range l.Groups {
		if g := &l.Groups[i]; len(c.Groups) == 0 && !g.Retired && !o.isSuspended(g) {
			names = append(names, g.Name)
		}
	}

	p, err := l.plannerAfterMoves(o)
	if err != nil {
		return err
	}
	for _, name := range names {
		g, err := l.changeable(name, o)
		switch {
		case err != nil || len(g.voters()) == c.Count:
		case slices.ContainsFunc(g.Running(), func(m Member) bool { return m.Intent.removes() || l.isMoving(g, m.Node) }):
			err = errMoving(g)
		case len(g.voters()) < c.Count:
			err = l.grow(g, c.Count, p)
		default:
			err = l.shrink(g, c.Count, p, o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l draft) grow(g *Group, count int, p *planner) error {
	for len(g.voters()) < count {
		node := p.anyTarget(g.Name, g.Wanted())
		if node == "" {
			return notReady("too few nodes: broker group %s needs %d more that are running; add a node first", g.Name, count-len(g.voters()))
		}
		if err := p.space.check([]Move{{Group: g.Name, To: node}}); err != nil && !l.IgnoreSpace {
			return err
		}
		l.addMember(g, node)
		g.Member(node).Intent, g.Member(node).Added = Add, l.Version
		p.load[node]++
		p.space.take(node, p.space.size[g.Name])
	}
	return nil
}

// shrink removes first the members without data, then those in the most crowded zone, then those on the fullest node.
func (l draft) shrink(g *Group, count int, p *planner, o *Observed) error {
	leader, _ := o.leaderOn(g)
	for voters := g.voters(); len(voters) > count; voters = g.voters() {
		rank := func(node string) []int {
			return []int{oneIf(!o.hasData(g, node)), oneIf(!g.Member(node).Established), p.closeness(voters, node), p.load[node], oneIf(node != leader)}
		}
		slices.Reverse(voters) // the newest goes first among equals
		node := slices.MaxFunc(voters, func(a, b string) int { return slices.Compare(rank(a), rank(b)) })
		l.wishRemoval(g, g.Member(node), Remove)
		p.load[node]--
	}
	return o.checkMajority(g)
}

// HasForgotten reports whether an operator has removed the member on a node from Raft. l may be nil.
func (l *Layout) HasForgotten(group, node string) bool {
	if l == nil || l.Group(group) == nil || l.Group(group).Retired {
		return false
	}
	m := l.Group(group).Member(node)
	if m == nil {
		return false
	}
	return m.Intent == Forget || (m.Removed != 0 && m.Lineage == "")
}
