package layout

import (
	"cmp"
	"fmt"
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
	Problem string    `json:"problem,omitempty"`    // of the node, or of one of its members
	Room    *int64    `json:"room_bytes,omitempty"` // free disk space above store.disk_free_min
}

// MoveStatus describes a move.
type MoveStatus struct {
	Move
	BytesLeft int64  `json:"bytes_left"` // of log that the new member lacks
	Waiting   string `json:"waiting"`
}

// Describe returns the status of a layout.
func Describe(l *Layout, o *Observed) *Status {
	s := &Status{CatalogGroup: l.Groups[0].Name, Nodes: []NodeStatus{}, Moves: []MoveStatus{}}
	for _, node := range l.Groups[0].Wanted() {
		s.Join = append(s.Join, l.Groups[0].Member(node).Raft)
	}
	for _, name := range l.nodeNames() {
		n := l.Node(name)
		ns := NodeStatus{Name: name, Host: n.Host, Zone: n.Zone, Admin: n.Admin, State: n.State, Up: o.isUp(name), Groups: append([]string{}, l.groupsOn(name)...), Leads: []string{}}
		for _, group := range ns.Groups {
			m := o.member(name, group)
			if m.Term != 0 && m.Term == o.leader(l.Group(group)).Term {
				ns.Leads = append(ns.Leads, group)
			}
			if m.Problem != "" {
				ns.Problem = group + ": " + m.Problem
			}
		}
		ns.Problem = cmp.Or(o.problem(name), ns.Problem)
		if ns.Up {
			ns.Room = o.Reports[name].Room
		}
		s.Nodes = append(s.Nodes, ns)
	}
	if s.Rate, s.LeftOut = l.Rate, l.leftOut(o); l.IgnoreSpace {
		s.AtRisk = l.atRisk(o)
	}
	moves := l.Moves()
	for i, m := range moves {
		ms := MoveStatus{Move: m, Waiting: l.waiting(m, moves[:i], o)}
		if m.Phase == Queued || m.Phase == Copying {
			ms.BytesLeft = o.bytesLeft(l.Group(m.Group), m.To)
		}
		s.Moves = append(s.Moves, ms)
	}
	return s
}

// waiting says what a move waits for.
func (l *Layout) waiting(m Move, earlier []Move, o *Observed) string {
	g, needsNew := l.Group(m.Group), m.To != "" && m.Phase != Removing
	stuck := find(g.Members, func(member *Member) bool {
		return o.problem(member.Node) != "" && (member.Node == m.To && needsNew || o.member(member.Node, g.Name).Term != 0)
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
		return "the broker group has no leader"
	case m.Phase == Draining && o.step(m).Waiting == "":
		return fmt.Sprintf("leadership and clients are leaving %s", m.From)
	}
	return cmp.Or(o.step(m).Waiting, "the leader's next step")
}
