package agent_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

const (
	clusterName = simcluster.Name
	topic       = "orders"
	// hop is the time of one network hop, so the steps of a move are at least this far apart.
	hop = simcluster.Hop
)

var secret = []byte("the Raft secret")

// cluster is a NameServer and nodes. The cluster file puts all broker groups on the first nodes.
type cluster struct {
	*simcluster.Cluster
	t      *testing.T
	ctx    context.Context
	net    *netsim.Network
	rng    *rand.Rand
	file   *layout.Layout
	nodes  []*node
	voters int // that each broker group must keep
	client *client.Client
	alone  bool // the members are started without a catalog group, as by release 0.4
	// configure, if set, changes the options of each member.
	configure func(o *broker.Options)

	mu           sync.Mutex
	acknowledged map[string]map[int64]string // by broker group and queue offset
}

// simulate runs a test on stopped nodes, of which the first size have a member of each broker group.
func simulate(t *testing.T, groups, size, nodes int, test func(c *cluster)) {
	o := simcluster.Options{
		Layout: simcluster.Shared(0, nodes), NameServers: 1, NameServer: &namesrv.Options{ReadyAfter: -1, Doors: -1}, ClientTimeout: 3 * time.Second,
	}
	simcluster.Run(t, o, func(sim *simcluster.Cluster) {
		c := &cluster{
			Cluster: sim, t: sim.T, ctx: sim.Ctx, net: sim.Net, rng: sim.Rand, client: sim.Client,
			file: &layout.Layout{}, voters: size, acknowledged: map[string]map[int64]string{},
		}
		c.Invariant, c.OnBoot = c.checkInvariants, func(p *simcluster.Process) { c.node(p.Node.Name).runAgent(p) }
		for _, n := range sim.Nodes {
			c.nodes = append(c.nodes, &node{Node: n, c: c, name: n.Name, host: n.Host})
		}
		for _, n := range c.nodes[:size] {
			c.file.Nodes = append(c.file.Nodes, layout.Node{Name: n.name, Host: n.host, RaftHost: n.host, Admin: ":8082", State: layout.Active})
		}
		for i := range groups {
			g := layout.Group{Name: fmt.Sprint("g", i)}
			for _, n := range c.nodes[:size] {
				g.Members = append(g.Members, layout.Member{Node: n.name, Raft: fmt.Sprint(n.host, ":", 20911+10*i), Client: fmt.Sprint(n.host, ":", 10911+10*i)})
			}
			c.file.Groups = append(c.file.Groups, g)
		}
		defer func() {
			if c.t.Failed() {
				status, _ := c.send(layout.CodeShow, layout.Command{})
				c.t.Logf("%+v", status)
			}
		}()
		test(c)
	})
}

func (c *cluster) must(err error)              { c.t.Helper(); c.Must(err) }
func (c *cluster) run(d time.Duration)         { c.t.Helper(); c.Pass(d) }
func (c *cluster) until(problem func() string) { c.t.Helper(); c.UntilEvery(100*hop, problem) }

func (c *cluster) newClient(user, secret string) *client.Client { return c.NewClient(user, secret) }

func (c *cluster) node(name string) *node {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.name == name })]
}

func unless(ok bool, problem string) string {
	if ok {
		return ""
	}
	return problem
}

// checkInvariants requires that each broker group has its number of voters, and that no voter has deleted its data.
func (c *cluster) checkInvariants() {
	c.t.Helper()
	for _, g := range c.file.Groups {
		leader, status := c.leader(g.Name)
		if leader == nil || !leader.broker(g.Name).Node().LeaseValid() { // a deposed leader has an old list
			continue
		}
		voters := slices.DeleteFunc(status.Members, func(m raftlog.Member) bool { return !m.Voter })
		if len(voters) < c.voters {
			c.t.Fatalf("%s has only the voters %v", g.Name, voters)
		}
		for _, m := range voters {
			if n := c.node(m.ID.Name()); !n.hasData(g.Name) && !n.wiped {
				c.t.Fatalf("%s is a voter of %s, and has deleted its data", m.ID, g.Name)
			}
		}
	}
}

// leader returns the node that leads a broker group in the highest term, or nil.
func (c *cluster) leader(group string) (leader *node, status raftlog.Status) {
	for _, n := range c.nodes {
		if b := n.broker(group); b != nil && b.Node() != nil {
			if now, _ := b.Node().Leadership(); now.Self && now.Term > status.Term {
				leader, status = n, b.Node().Status()
			}
		}
	}
	return leader, status
}

// start boots all nodes, waits until the broker groups serve, and creates the topic.
func (c *cluster) start() {
	c.t.Helper()
	c.bootAll()
	for _, g := range c.file.Groups {
		c.until(func() string {
			_, err := c.at(g.Name).Invoke(c.ctx, protocol.CodeUpdateAndCreateTopic, &protocol.CreateTopicHeader{
				Topic: topic, DefaultTopic: "TBW102", ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6, TopicFilterType: "SINGLE_TAG"}, nil)
			return unless(err == nil, fmt.Sprint(err))
		})
	}
}

func (c *cluster) bootAll() {
	for _, n := range c.nodes {
		n.boot()
	}
}

func (c *cluster) at(group string) admin.Leader {
	return admin.RegisteredLeader(c.client, clusterName, group)
}

// send makes one attempt at a command.
func (c *cluster) send(code int32, command layout.Command) (*layout.Status, error) {
	body, _ := json.Marshal(command)
	resp, err := c.at("g0").Invoke(c.ctx, code, nil, body)
	if err != nil {
		return nil, err
	}
	status := &layout.Status{}
	if err = json.Unmarshal(resp.Body, status); err == nil && status.NotReady != "" {
		err = errors.New(status.NotReady)
	}
	return status, err
}

// command repeats a command until it is accepted.
func (c *cluster) command(command layout.Command) (status *layout.Status) {
	c.t.Helper()
	c.until(func() string {
		var err error
		status, err = c.send(layout.CodeChange, command)
		return unless(err == nil, fmt.Sprint(err))
	})
	return status
}

// refused requires that a command comes to be refused with text, is never accepted, and changes nothing.
func (c *cluster) refused(command layout.Command, text string) {
	c.t.Helper()
	c.until(func() string {
		n, _ := c.leader("g0")
		return unless(n != nil && n.broker("g0").Status().Serving, "g0 has no leader")
	})
	before := c.commanded()
	c.until(func() string {
		_, err := c.send(layout.CodeChange, command)
		if err == nil {
			c.t.Fatalf("the command was accepted, want an error with %q", text)
		}
		return unless(strings.Contains(err.Error(), text), fmt.Sprintf("got %v, want an error with %q", err, text))
	})
	if after := c.commanded(); before != after {
		c.t.Fatalf("a refused command has changed the layout from\n%s\nto\n%s", before, after)
	}
}

// commanded describes what commands have made of the layout, without what the cluster records by itself.
func (c *cluster) commanded() (text string) {
	l := c.layout()
	if l == nil || l.Seeded {
		return ""
	}
	for _, n := range l.Nodes {
		text += fmt.Sprintln(n.Name, n.Zone, n.State)
	}
	for _, g := range l.Groups {
		text += fmt.Sprintln(g.Name, g.Wanted())
	}
	return text + fmt.Sprintln(l.Moves(), l.Rate, l.IgnoreSpace)
}

// stored returns the layout in the catalog as text, or "".
func (c *cluster) stored() string {
	if n, _ := c.leader("g0"); n != nil && n.broker("g0").State() != nil {
		for _, rec := range n.broker("g0").State().Catalog().Records("layout") {
			return rec.Value
		}
	}
	return ""
}

// layout returns the layout in the catalog, or nil if it has none or no leader.
func (c *cluster) layout() *layout.Layout {
	l, _ := layout.Decode([]byte(c.stored()))
	return l
}

func (c *cluster) add(nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes {
		c.command(layout.Command{AddNode: &layout.Node{Name: n.name, Host: n.host}})
	}
}

func remove(nodes ...string) layout.Command { return layout.Command{RemoveNodes: nodes} }

// settle waits until no move is left, the Raft members are those of the layout, and the running nodes have exactly
// their members.
func (c *cluster) settle() (l *layout.Layout) {
	c.t.Helper()
	c.until(func() string {
		if l = c.layout(); l == nil || l.IsBusy() {
			return "there are moves"
		}
		for _, g := range l.Groups {
			var members []string
			_, status := c.leader(g.Name)
			for _, m := range status.Members {
				members = append(members, m.ID.Name())
			}
			if wanted := slices.Sorted(slices.Values(g.Wanted())); !slices.Equal(members, wanted) {
				return fmt.Sprintf("%s has the members %v, want %v", g.Name, members, wanted)
			}
			for _, n := range c.nodes {
				if runs := g.RunsOn(n.name); n.Process() != nil && (runs != (n.broker(g.Name) != nil) || (runs != n.hasData(g.Name) && !g.Retired)) {
					return fmt.Sprintf("%s should have a member of %s: %t", n.name, g.Name, runs)
				}
			}
		}
		return ""
	})
	return l
}
