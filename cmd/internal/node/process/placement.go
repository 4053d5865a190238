package process

import (
	"slices"

	"github.com/raftmq/raftmq/config"
)

// placement says which node should lead a broker group. Every node computes the same placements from the cluster file.
type placement struct {
	// leaders are the nodes that should lead, the better one first. Without any, leadership stays where an election has
	// put it.
	leaders []string
	// electionOffset rotates the order in which followers stand for election when the leader's process has died.
	electionOffset int
	// shared is true if it comes from the layout, which changes, but is soon the same on all nodes.
	shared bool
}

// placeLeaders returns the placements by the name of the broker group.
//
// A preferred_leader is kept. The other broker groups that share a node with another one are spread as evenly as their
// peers allow. If a node leads several broker groups, its other peers take turns as their successors, so that no
// survivor gets them all.
func placeLeaders(c *config.Config) map[string]placement {
	memberships := map[string]int{}
	for i := range c.Brokers {
		for _, p := range c.Brokers[i].Peers {
			memberships[p.ID]++
		}
	}

	led := assignment{}
	for i := range c.Brokers {
		if g := &c.Brokers[i]; g.Raft.PreferredLeader != "" {
			led[g.Raft.PreferredLeader] = append(led[g.Raft.PreferredLeader], g)
		}
	}
	for i := range c.Brokers {
		g := &c.Brokers[i]
		if g.Raft.PreferredLeader == "" && slices.ContainsFunc(g.Peers, func(p config.Peer) bool { return memberships[p.ID] > 1 }) {
			led.add(g)
		}
	}

	all := map[string]placement{}
	for node, groups := range led {
		for turn, g := range groups {
			p := placement{leaders: []string{node}, electionOffset: turn}
			if others := otherPeers(g, node); len(groups) > 1 && len(others) > 0 && g.Raft.PreferredLeader == "" {
				p.leaders = append(p.leaders, others[turn%len(others)])
			}
			all[g.Name] = p
		}
	}
	return all
}

// otherPeers returns the peers of g except node, in the order in which they stand for election: that of their member
// ids, "name@instance".
func otherPeers(g *config.Broker, node string) (others []string) {
	for _, p := range g.Peers {
		if p.ID != node {
			others = append(others, p.ID)
		}
	}
	slices.SortFunc(others, func(a, b string) int { return slices.Compare([]byte(a+"@"), []byte(b+"@")) })
	return others
}

// assignment lists the broker groups that each node leads.
type assignment map[string][]*config.Broker

// add assigns g to one of its peers. That peer may pass one of its broker groups on to another node, and so on; a
// breadth-first search finds the chain that ends at the node with the fewest leaders. This yields an optimal
// semi-matching: the counts differ by at most one if any assignment achieves that.
func (led assignment) add(g *config.Broker) {
	type move struct {
		group *config.Broker
		from  string // "" for g
	}
	moveTo := map[string]move{}
	var reached []string
	reach := func(m move) {
		for _, p := range m.group.Peers {
			if _, seen := moveTo[p.ID]; !seen {
				moveTo[p.ID], reached = m, append(reached, p.ID)
			}
		}
	}

	reach(move{group: g})
	for i := 0; i < len(reached); i++ {
		for _, other := range led[reached[i]] {
			if other.Raft.PreferredLeader == "" {
				reach(move{other, reached[i]})
			}
		}
	}

	node := slices.MinFunc(reached, func(a, b string) int { return len(led[a]) - len(led[b]) }) // the first of equals has the shortest chain
	for node != "" {
		m := moveTo[node]
		led[node] = append(led[node], m.group)
		if node = m.from; node != "" {
			led[node] = slices.DeleteFunc(led[node], func(other *config.Broker) bool { return other == m.group })
		}
	}
}
