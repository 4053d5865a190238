package floating

import (
	"net/netip"
	"slices"
)

// Durations, in ticks.
const (
	// timeoutTicks is the number of ticks in Options.Timeout. A node sends a report with every tick.
	timeoutTicks = 5
	// rivalTicks is how long an announcement proves that another machine holds an address. A holder announces once per
	// timeout, so one announcement may be lost.
	rivalTicks = 2*timeoutTicks + 2
	// patienceTicks is how long a node that is not ready keeps its address although another could stand in. Nodes that
	// start together do not become ready at the same moment.
	patienceTicks = 2 * timeoutTicks
)

// state is what a node tells the others. It is immutable once published.
type state struct {
	Ready    bool                  `json:"ready"`    // it wants its own address
	Services map[string]bool       `json:"services"` // those that are open; true if they can serve the clients of other nodes
	Votes    map[netip.Addr]string `json:"votes"`
	Holds    []netip.Addr          `json:"holds"`
	// Probation says that it leaves its address with a stand-in that works, although it is ready.
	Probation bool `json:"probation,omitempty"`
}

func (s *state) holds(address netip.Addr) bool { return s != nil && slices.Contains(s.Holds, address) }

func (s *state) canStandIn() bool {
	if s != nil {
		for _, serving := range s.Services {
			if serving {
				return true
			}
		}
	}
	return false
}

// view is what one node knows of the cluster.
type view struct {
	nodes  []Node
	states map[string]*state // the states of this node, and of those that it hears
}

// vote returns the node that should hold the address of nodes[owner]. In this order, that is the owner if it is ready
// and not on probation, the current stand-in, the owner if it is ready, the node with most of the owner's services, and
// the owner. Ties go to the first node after the owner, which spreads the addresses of several dead nodes.
func (v view) vote(owner int) string {
	o := v.nodes[owner]
	ready := v.states[o.Name] != nil && v.states[o.Name].Ready
	if ready && !v.states[o.Name].Probation {
		return o.Name
	}
	best, most := o.Name, -1
	for i := 1; i < len(v.nodes); i++ {
		name := v.nodes[(owner+i)%len(v.nodes)].Name
		s := v.states[name]
		if !s.canStandIn() {
			continue
		}
		if s.holds(o.Address) {
			return name
		}
		shared := 0
		for _, service := range o.Ports {
			if s.Services[service] {
				shared++
			}
		}
		if shared > most && !ready {
			best, most = name, shared
		}
	}
	return best
}

// hasFloated reports whether a node holds the address of owner, or knows that one has held it.
func (v view) hasFloated(owner Node) bool {
	for _, s := range v.states {
		vote := s.Votes[owner.Address]
		votesForStandIn := vote != "" && vote != owner.Name
		if s.holds(owner.Address) || votesForStandIn {
			return true
		}
	}
	return false
}

// hasWon reports whether a majority of the nodes with members votes for node to hold an address.
func (v view) hasWon(node string, address netip.Addr) bool {
	return v.majority(func(s *state) bool { return s.Votes[address] == node })
}

func (v view) hearsMajority() bool { return v.majority(func(*state) bool { return true }) }

// majority reports whether a majority of the nodes with members is heard and agrees.
func (v view) majority(agrees func(*state) bool) bool {
	votes, voters := 0, 0
	for _, n := range v.nodes {
		if n.Empty {
			continue
		}
		voters++
		if s := v.states[n.Name]; s != nil && agrees(s) {
			votes++
		}
	}
	return votes > voters/2
}

// holders returns the nodes that say that they hold an address.
func (v view) holders(address netip.Addr) (names []string) {
	for _, n := range v.nodes {
		if v.states[n.Name].holds(address) {
			names = append(names, n.Name)
		}
	}
	return names
}

// hasStandIn reports whether another node says that it holds the address of owner.
func (v view) hasStandIn(owner string) bool {
	at := slices.IndexFunc(v.nodes, func(n Node) bool { return n.Name == owner })
	return at >= 0 && slices.ContainsFunc(v.holders(v.nodes[at].Address), func(name string) bool { return name != owner })
}

// claim is a node's right to an address.
type claim struct {
	won     bool // a majority votes for it
	justWon bool // it holds the address, and had that majority less than a timeout ago
	owner   bool
	rival   bool // another machine is known to hold the address
}

// entitles reports whether the node may hold the address. A stand-in keeps it for a moment without a majority, so that
// a hand-over leaves no gap. The owner needs no majority, so that the last nodes of a cluster still answer.
func (c claim) entitles() bool { return c.won || (!c.rival && (c.owner || c.justWon)) }
