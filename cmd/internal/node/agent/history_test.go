package agent_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/raftlog"
)

var (
	everyStep = flag.Bool("every-step", false, "let TestFaultAtEachStep try every fault at every step, not one for each")
	histories = flag.Int("histories", 0, "how many histories TestHistories runs; each takes some seconds")
	firstSeed = flag.Uint64("seed", 1, "the seed of the first history")
)

// step is a moment of the move of a broker group's member from n0 to n3. reached also holds at later moments, except
// for the last step.
type step struct {
	name    string
	reached func(c *cluster, group string) bool
}

func inPhase(phases ...layout.Phase) func(*cluster, string) bool {
	return func(c *cluster, group string) bool {
		l := c.layout()
		if l == nil {
			return false
		}
		g := l.Group(group)
		return (g.Move != nil && slices.Contains(phases, g.Move.Phase)) || !g.RunsOn("n0")
	}
}

func raftMember(c *cluster, group, node string) (m raftlog.Member, known bool) {
	leader, status := c.leader(group)
	if at := slices.IndexFunc(status.Members, func(m raftlog.Member) bool { return m.ID.Name() == node }); at >= 0 {
		m = status.Members[at]
	}
	return m, leader != nil
}

var steps = []step{
	{"planned", func(*cluster, string) bool { return true }},
	{"begun", inPhase(layout.Copying, layout.Draining, layout.Removing)},
	{"started", func(c *cluster, group string) bool { return c.nodes[3].hasData(group) }},
	{"added", func(c *cluster, group string) bool { m, _ := raftMember(c, group, "n3"); return m.ID != "" }},
	{"promoted", func(c *cluster, group string) bool { m, _ := raftMember(c, group, "n3"); return m.Voter }},
	{"draining", inPhase(layout.Draining, layout.Removing)},
	{"drained", inPhase(layout.Removing)},
	{"removed", func(c *cluster, group string) bool {
		m, known := raftMember(c, group, "n0")
		return known && m.ID == ""
	}},
	{"recorded", inPhase()},
	{"stopped", func(c *cluster, group string) bool { return c.nodes[0].broker(group) == nil }},
}

type fault struct {
	name   string
	inject func(c *cluster, group string)
}

func crashLeader(c *cluster, group string) {
	if n, _ := c.leader(group); n != nil {
		n.crash()
	}
}

var faults = []fault{
	{"old node crashes", func(c *cluster, _ string) { c.nodes[0].crash() }},
	{"new node crashes", func(c *cluster, _ string) { c.nodes[3].crash() }},
	{"leader crashes", crashLeader},
	{"catalog leader crashes", func(c *cluster, _ string) { crashLeader(c, "g0") }},
	{"all crash", func(c *cluster, _ string) {
		for _, n := range c.nodes {
			n.crash()
		}
	}},
	{"leader is isolated", func(c *cluster, group string) {
		if n, _ := c.leader(group); n != nil {
			c.net.Isolate(n.host)
		}
	}},
	{"cancelled", func(c *cluster, _ string) { c.command(layout.Command{Cancel: true}) }},
}

// TestFaultAtEachStep removes n0, which moves a member of the catalog group and one of another broker group.
func TestFaultAtEachStep(t *testing.T) {
	for g, group := range []string{"g0", "g1"} {
		for s, step := range steps {
			for f, fault := range faults {
				sampled := f == (s+g)%len(faults) && s%2 == g
				if testing.Short() || race.Enabled {
					sampled = sampled && s%3 == 1
				}
				if !*everyStep && !sampled {
					continue
				}
				t.Run(fmt.Sprintf("%s %s %s", group, step.name, fault.name), func(t *testing.T) { faultAt(t, group, step, fault) })
			}
		}
	}
}

func faultAt(t *testing.T, group string, step step, fault fault) {
	simulate(t, 2, 3, 4, func(c *cluster) {
		c.start()
		verify := c.load()
		c.add(c.nodes[3])
		c.command(remove("n0"))
		c.UntilEvery(hop, func() string { return unless(step.reached(c, group), "the step is not reached") })
		fault.inject(c, group)
		c.run(2 * time.Second)
		c.net.HealAll()
		c.bootAll()
		if l := c.settle(); l.Has("n0") && fault.name != "cancelled" {
			t.Errorf("n0 is still in the cluster")
		}
		verify()
	})
}

// TestHistories gives random commands between random faults, and then shrinks the cluster to nodes that the cluster
// file does not have.
func TestHistories(t *testing.T) {
	if *histories == 0 {
		t.Skip("needs -histories")
	}
	for i := range uint64(*histories) {
		t.Run(fmt.Sprint("seed ", *firstSeed+i), func(t *testing.T) {
			simulate(t, 3, 3, 6, func(c *cluster) {
				c.rng = rand.New(rand.NewPCG(*firstSeed+i, 2))
				c.start()
				verify := c.load()
				c.add(c.nodes[3:]...)
				c.command(layout.Command{Balance: true})
				for range 25 {
					c.disturb()
				}
				c.net.HealAll()
				c.bootAll()
				c.command(layout.Command{Cancel: true})
				c.add(c.nodes...)
				c.command(remove("n0", "n1", "n2"))
				c.settle()
				for _, n := range c.nodes[:3] {
					n.crash()
				}
				verify()
			})
		})
	}
}

func (c *cluster) disturb() {
	n := c.nodes[c.rng.IntN(len(c.nodes))]
	command := []layout.Command{remove(n.name), remove(n.name), {AddNode: &layout.Node{Name: n.name}}, {Balance: true},
		{Balance: true}, {Cancel: true}}[c.rng.IntN(6)]
	_, err := c.send(layout.CodeChange, command)
	c.run(time.Duration(c.rng.Int64N(int64(3 * time.Second))))
	fault := faults[c.rng.IntN(len(faults)-1)]
	fault.inject(c, c.file.Groups[c.rng.IntN(len(c.file.Groups))].Name)
	c.t.Logf("%+v: %v; then: %s", command, err, fault.name)
	c.run(time.Duration(c.rng.Int64N(int64(2 * time.Second))))
	if c.rng.IntN(4) > 0 {
		c.net.HealAll()
		c.bootAll()
		c.run(2 * time.Second)
	}
}
