package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/remedy"
)

// Status is the response to a Command.
type Status struct {
	// CatalogGroup holds the catalog. Any other broker group sets only this field.
	CatalogGroup string `json:"catalog_group"`
	// NotReady is the reason of a NotReadyError. The other fields are empty then.
	NotReady string `json:"not_ready,omitempty"`

	Join  []string     `json:"join"` // the Raft addresses of the catalog group
	Nodes []NodeStatus `json:"nodes"`
	Moves []MoveStatus `json:"moves"`

	Rate    int64    `json:"rate,omitempty"`     // the limit of each move, in bytes per second
	AtRisk  []string `json:"at_risk,omitempty"`  // the broker groups on the disks that the queued moves will overfill
	LeftOut int      `json:"left_out,omitempty"` // the moves of a balancing for which there is no disk space

	Groups []GroupStatus `json:"groups,omitempty"` // none below ReconcileLevel
	// Retired are the broker groups whose names cannot be used again.
	Retired []string `json:"retired_groups,omitempty"`
}

// GroupStatus compares the wanted members of a broker group with the actual ones.
type GroupStatus struct {
	Name       string   `json:"name"`
	Wanted     []string `json:"wanted"`            // the nodes that should have a voter
	Missing    []string `json:"missing,omitempty"` // those of them without a running one
	Lost       bool     `json:"lost,omitempty"`    // it has lost its majority
	Reconciled bool     `json:"reconciled"`        // it has reached ReconcileLevel
}

// Reconciles reports whether the commands that need ReconcileLevel work for a broker group.
func (s *Status) Reconciles(group string) bool {
	return slices.ContainsFunc(s.Groups, func(g GroupStatus) bool { return g.Name == group && g.Reconciled })
}

// Changing reports whether the member of a broker group on a node is still being added, repaired or removed.
func (s *Status) Changing(group, node string) bool {
	return slices.ContainsFunc(s.Moves, func(m MoveStatus) bool { return m.Group == group && m.involves(node) })
}

// NodeStatus describes a node of the cluster.
type NodeStatus struct {
	Name    string    `json:"name"`
	Host    string    `json:"host"`
	Zone    string    `json:"zone"`
	Admin   string    `json:"admin"` // listen address
	State   NodeState `json:"state"`
	Up      bool      `json:"up"`
	Groups  []string  `json:"groups"`
	Leads   []string  `json:"leads"`
	Problem string    `json:"problem,omitempty"`    // a problem of the node, or of one of its members
	Room    *int64    `json:"room_bytes,omitempty"` // free disk space above store.disk_free_min

	Views map[string]string `json:"client_views,omitempty"` // the views of raftmq node add
}

// MoveStatus describes a move.
type MoveStatus struct {
	Move
	BytesLeft int64  `json:"bytes_left"` // the size of log that the new member lacks
	Waiting   string `json:"waiting"`
	Kind      Kind   `json:"kind,omitempty"`
	Blocked   bool   `json:"blocked,omitempty"` // it waits for the operator, e.g. since its broker group is lost
}

const noLeader = "the broker group has no leader"

// Describe returns the status of a layout.
func Describe(l *Layout, o *Observed) *Status {
	s := &Status{CatalogGroup: l.Groups[0].Name, Nodes: []NodeStatus{}, Moves: []MoveStatus{}}
	for _, node := range l.Groups[0].Wanted() {
		s.Join = append(s.Join, l.Groups[0].Member(node).Raft)
	}
	for _, name := range l.nodeNames() {
		n := l.Node(name)
		ns := NodeStatus{
			Name:   name,
			Host:   n.Host,
			Zone:   n.Zone,
			Admin:  n.Admin,
			State:  n.State,
			Up:     o.isUp(name),
			Groups: append([]string{}, l.groupsOn(name)...),
			Leads:  []string{},
		}
		for _, group := range ns.Groups {
			m := o.member(name, group)
			if m.Term != 0 && m.Term == o.leader(l.Group(group)).Term {
				ns.Leads = append(ns.Leads, group)
			}
			if l.Group(group).Member(name).Held != "" {
				ns.Problem = group + ": its repair was cancelled; raftmq raft rejoin resumes it"
			}
			if m.Problem != "" {
				ns.Problem = group + ": " + m.Problem
			}
		}
		ns.Problem = cmp.Or(o.problem(name), ns.Problem, o.Refused[name], o.zoneConflict(n))
		ns.Views = n.Views.Map()
		if ns.Up {
			ns.Room = o.Reports[name].Room
		}
		s.Nodes = append(s.Nodes, ns)
	}

	s.Rate, s.LeftOut = l.Rate, l.leftOut(o)
	if l.IgnoreSpace {
		s.AtRisk = l.atRisk(o)
	}

	moves := l.Moves()
	for i, m := range moves {
		ms := MoveStatus{Move: m, Waiting: l.waiting(m, moves[:i], o)}
		if m.To == "" {
			ms.Kind = l.Group(m.Group).Member(m.From).Intent
		}
		s.Moves = append(s.Moves, ms)
	}

	for i := range l.Groups {
		g := &l.Groups[i]
		s.Moves = append(s.Moves, l.describeWishes(g, o)...)
		if o.Reconciles && !g.Retired {
			s.Groups = append(s.Groups, describeGroup(g, o))
		}
		if g.Retired && g.Creation == nil {
			s.Retired = append(s.Retired, g.Name)
		}
	}
	for i := range s.Moves {
		m, g := &s.Moves[i], l.Group(s.Moves[i].Group)
		if m.To != "" && (m.Phase == Queued || m.Phase == Copying) {
			m.BytesLeft = o.bytesLeft(g, m.To)
		}
		if o.isLost(g) {
			m.Blocked, m.Waiting = true, noLeader+"; "+remedy.Advise("start its members, unless they are gone for good", remedy.Recover, remedy.ForceRetirement)
		}
	}
	return s
}

func describeGroup(g *Group, o *Observed) GroupStatus {
	leader := o.leader(g)
	s := GroupStatus{Name: g.Name, Wanted: g.voters(), Lost: o.isLost(g), Reconciled: leader.Level >= ReconcileLevel}
	s.Missing = slices.DeleteFunc(g.voters(), func(node string) bool {
		instance := o.member(node, g.Name).Instance
		return o.hasData(g, node) && (!s.Reconciled || slices.Contains(leader.Peers, Peer{Node: node, Instance: instance, Voter: true}))
	})
	return s
}

// describeWishes returns the operations of a broker group other than its moves.
func (l *Layout) describeWishes(g *Group, o *Observed) (all []MoveStatus) {
	if g.Creation != nil && !g.isCancelled() {
		s := MoveStatus{
			Move:    Move{Group: g.Name, To: strings.Join(g.founders(), ","), Phase: Queued},
			Kind:    Create,
			Waiting: "its members are starting",
		}
		for _, node := range g.founders() {
			if g.Retired && !l.Has(node) && slices.Contains(draft{l}.substitute(g, o), node) {
				s.Blocked, s.Waiting = true, fmt.Sprintf("node %s was removed, and no other can take its place; add a node, or cancel", node)
				break
			}
			if problem := o.member(node, g.Name).Problem; problem != "" {
				s.Waiting = fmt.Sprintf("the member on %s has failed: %s", node, problem)
			} else if !o.isUp(node) {
				s.Waiting = fmt.Sprintf("node %s is not running; start it, replace it, or cancel", node)
			} else {
				continue
			}
			s.Blocked = o.Complete && l.Node(node).State == Active
		}
		return []MoveStatus{s}
	}

	for _, m := range g.Running() {
		s := MoveStatus{Move: g.stepOf(&m), Kind: cmp.Or(m.Intent, Repair)}
		switch {
		case g.Move.involves(m.Node) || (m.Intent == "" && m.Step == 0):
			continue
		case m.Intent.removes():
			s.Move = Move{Group: g.Name, From: m.Node, Phase: Queued}
		case m.Step == 0:
			s.Phase, s.Waiting = Queued, l.repairObstacle(g, &m, o)
			s.Blocked = (o.Heard && !o.isUp(m.Node)) || g.IsOutdated(o.member(m.Node, g.Name).Lineage)
		default:
			s.Waiting = l.waiting(s.Move, nil, o)
		}
		all = append(all, s)
	}
	return all
}

// waiting says what a move waits for.
func (l *Layout) waiting(m Move, earlier []Move, o *Observed) string {
	g, needsNew := l.Group(m.Group), m.To != "" && m.Phase != Removing
	stuck := find(g.Members, func(member *Member) bool {
		isNewMember := needsNew && member.Node == m.To
		return o.problem(member.Node) != "" && (isNewMember || o.member(member.Node, g.Name).Term != 0)
	})
	switch problem := o.member(m.To, m.Group).Problem; {
	case m.Phase == Queued:
		return l.obstacle(m, earlier, o)
	case needsNew && !o.isUp(m.To):
		return fmt.Sprintf("node %s is not running", m.To)
	case stuck != nil:
		return fmt.Sprintf("node %s %s", stuck.Node, o.problem(stuck.Node))
	case needsNew && problem != "":
		return fmt.Sprintf("the member on %s has failed: %s", m.To, problem)
	case o.leader(g).Term == 0:
		return noLeader
	case m.Phase == Draining && o.step(m).Waiting == "":
		return fmt.Sprintf("leadership and clients are leaving %s", m.From)
	}
	return cmp.Or(o.step(m).Waiting, "the leader's next step")
}
