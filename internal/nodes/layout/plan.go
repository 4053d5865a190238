package layout

import (
	"cmp"
	"fmt"
	"slices"
)

// planner computes the nodes that each broker group should have.
type planner struct {
	zones   map[string]string // by node
	load    map[string]int    // by node, its number of members
	targets []string          // the nodes that may get members
	groups  []*plannedGroup
	space   space

	machines map[string]string // by node, if it is known
}

type plannedGroup struct {
	name          string
	before, after []string // nodes
	changes       int
}

// Plan returns the moves that take all members off the leaving nodes, once the moves under way are complete. Only
// active nodes for which usable is true get members. With balance, the moves also spread each broker group over the
// machines and zones, and then even out the numbers of members as far as that allows.
//
// It is an error if a broker group that survives the loss of any zone would no longer do so.
func Plan(l *Layout, balance bool, usable func(node string) bool) ([]Move, error) {
	return planWithin(space{}, l, balance, usable)
}

// planWithin is Plan with only those moves that fit. It uses s up, and places the largest broker groups first.
func planWithin(s space, l *Layout, balance bool, usable func(node string) bool) ([]Move, error) {
	p, err := newPlanner(l, usable)
	if err != nil {
		return nil, err
	}
	p.space = s

	slices.SortStableFunc(p.groups, func(a, b *plannedGroup) int { return cmp.Compare(s.size[b.name], s.size[a.name]) })
	for _, g := range p.groups {
		for _, node := range g.before {
			if l.Node(node).State == Active {
				continue
			}
			to := p.bestTarget(g.name, without(g.after, node))
			if to == "" {
				return nil, fmt.Errorf("too few nodes: broker group %s has %d members, and %d running nodes would be left; add a node first", g.name, len(g.before), len(p.targets))
			}
			p.move(g, node, to)
		}
	}
	for balance && (p.spreadZones() || p.evenOut()) { // each step lowers the crowding, or keeps it and lowers the sum of the squared loads
	}

	var moves []Move
	for _, g := range p.groups {
		if p.survivesZoneLoss(g.before) && !p.survivesZoneLoss(g.after) {
			return nil, fmt.Errorf("too few zones: broker group %s would lose its majority with a single zone; add a node in another zone first", g.name)
		}
		moves = append(moves, p.movesOf(g)...)
	}
	return moves, nil
}

func newPlanner(l *Layout, usable func(node string) bool) (*planner, error) {
	p := &planner{zones: map[string]string{}, load: map[string]int{}, machines: map[string]string{}}
	zoned := slices.ContainsFunc(l.Nodes, func(n Node) bool { return n.State == Active && n.Zone != "" })
	for _, n := range l.Nodes {
		if zoned && n.State == Active && n.Zone == "" {
			return nil, fmt.Errorf("node %s has no zone, but other nodes have one; set it with: raftmq node add %[1]s --zone ZONE", n.Name)
		}
		p.machines[n.Name] = n.Machine
		if zoned {
			p.zones[n.Name] = n.Zone
		}
		if n.State == Active && usable(n.Name) {
			p.targets = append(p.targets, n.Name)
		}
	}
	for i := range l.Groups {
		nodes := l.Groups[i].Wanted()
		p.groups = append(p.groups, &plannedGroup{name: l.Groups[i].Name, before: nodes, after: nodes})
		for _, node := range nodes {
			p.load[node]++
		}
	}
	return p, nil
}

// plannerAfterMoves returns a planner for further members, with the loads and the space that all moves leave.
func (l *Layout) plannerAfterMoves(o *Observed) (*planner, error) {
	p, err := newPlanner(l.Final(), o.isUp)
	if err != nil {
		return nil, err
	}
	p.space = spaceOf(l, o)
	for _, m := range l.Pending {
		p.space.take(m.To, p.space.size[m.Group])
	}
	return p, nil
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

func without(nodes []string, unwanted ...string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(unwanted, node) })
}

// sharingZone counts the nodes that are in the zone of node.
func (p *planner) sharingZone(nodes []string, node string) (n int) {
	for _, other := range nodes {
		if p.zones[other] == p.zones[node] {
			n++
		}
	}
	return n
}

// closeness measures how many of nodes would fail together with node. One on its machine outweighs all in its zone.
func (p *planner) closeness(nodes []string, node string) int {
	n := p.sharingZone(nodes, node)
	for _, other := range nodes {
		if other != node && p.machines[node] != "" && p.machines[other] == p.machines[node] {
			n += membersMax + 1
		}
	}
	return n
}

// crowding returns by how much a move raises the closeness of all pairs of members.
func (p *planner) crowding(nodes []string, from, to string) int {
	others := without(nodes, from)
	return p.closeness(others, to) - p.closeness(others, from)
}

func (p *planner) survivesZoneLoss(nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(node string) bool { return len(nodes)-p.sharingZone(nodes, node) <= len(nodes)/2 })
}

// bestTarget returns the node for a further member beside others: in the zone with the fewest of them, the one with the
// fewest members. It returns "" if there is none that has the space.
func (p *planner) bestTarget(group string, others []string) string {
	candidates := slices.DeleteFunc(without(p.targets, others...), func(node string) bool { return !p.space.fits(group, node) })
	if len(candidates) == 0 {
		return ""
	}
	return slices.MinFunc(candidates, func(a, b string) int {
		return cmp.Or(p.closeness(others, a)-p.closeness(others, b), p.load[a]-p.load[b])
	})
}

// anyTarget is bestTarget, but returns a node without the space if there is no other.
func (p *planner) anyTarget(group string, others []string) string {
	unlimited := *p
	unlimited.space = space{}
	return cmp.Or(p.bestTarget(group, others), unlimited.bestTarget(group, others))
}

func (p *planner) move(g *plannedGroup, from, to string) {
	g.after = append(without(g.after, from), to)
	g.changes++
	p.load[from]--
	p.load[to]++
	p.space.take(to, p.space.size[g.name])
}

// spreadZones moves members to zones in which their broker group has fewer, and reports whether it has moved any.
func (p *planner) spreadZones() (moved bool) {
	for _, g := range p.groups {
		for _, from := range slices.SortedStableFunc(slices.Values(g.after), func(a, b string) int { return p.load[b] - p.load[a] }) {
			if to := p.bestTarget(g.name, without(g.after, from)); to != "" && p.crowding(g.after, from, to) < 0 {
				p.move(g, from, to)
				moved = true
			}
		}
	}
	return moved
}

// evenOut moves one member to a node that has at least two fewer, and reports false if the zones allow no such move. It
// prefers the broker group with the fewest changes, because the moves of one broker group cannot run at the same time.
func (p *planner) evenOut() bool {
	byLoad := slices.SortedStableFunc(slices.Values(p.targets), func(a, b string) int { return p.load[a] - p.load[b] })
	for _, from := range slices.Backward(byLoad) {
		for _, to := range byLoad {
			if p.load[from]-p.load[to] < 2 {
				break
			}
			var best *plannedGroup
			for _, g := range p.groups {
				if !p.space.fits(g.name, to) {
					continue
				}
				isBetter := best == nil || g.changes < best.changes
				canMove := slices.Contains(g.after, from) && !slices.Contains(g.after, to)
				if isBetter && canMove && p.crowding(g.after, from, to) <= 0 {
					best = g
				}
			}
			if best != nil {
				p.move(best, from, to)
				return true
			}
		}
	}
	return false
}

// movesOf pairs the nodes that a broker group loses with those that it gains, so that no member moves twice. The pair
// that is best for the zones goes first.
func (p *planner) movesOf(g *plannedGroup) (moves []Move) {
	for now := g.before; ; {
		var pairs []Move
		for _, from := range without(now, g.after...) {
			for _, to := range without(g.after, now...) {
				pairs = append(pairs, Move{Group: g.name, From: from, To: to, Phase: Queued})
			}
		}
		if len(pairs) == 0 {
			return moves
		}
		next := slices.MinFunc(pairs, func(a, b Move) int { return p.crowding(now, a.From, a.To) - p.crowding(now, b.From, b.To) })
		moves, now = append(moves, next), append(without(now, next.From), next.To)
	}
}
