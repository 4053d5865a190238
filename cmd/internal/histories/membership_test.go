package histories

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/simcluster"
)

// onIdleCluster runs a script on a healthy cluster without applications.
func onIdleCluster(t *testing.T, p plan, script func(*history)) {
	if testing.Short() {
		t.Skip("takes a second or two")
	}
	o := simcluster.Options{Seed: 1, RealFiles: true, NameServers: -1, Layout: func(c *simcluster.Cluster) { c.NameServers = nameServersOf(production) }}
	simcluster.Run(t, o, func(c *simcluster.Cluster) {
		w := newWorld(c)
		defer w.journal.printIfFailed(t)
		h := &history{site: newSite(w, production, initialConfig(w, p)), plan: p}
		for _, g := range h.config.Brokers {
			h.groups = append(h.groups, g.Name)
		}
		h.boot()
		h.must("cluster status")
		script(h)
	})
}

// once runs a command that has to succeed at the first attempt.
func (s *site) once(n *node, format string, args ...any) {
	s.T.Helper()
	s.Must(s.start(n, format, args...).wait())
}

type raftPeer struct {
	Node, Address string
	Voter         bool
}

func (s *site) peersOf(group string) (peers []raftPeer) {
	s.Must(json.Unmarshal([]byte(s.must("raft list-peers --group %s -o json", group)), &peers))
	return peers
}

// keepsMembers checks the Raft members, with non-voters in brackets, after the catalog has had time to undo a change.
func (s *site) keepsMembers(group, want string) {
	s.T.Helper()
	s.Pass(20 * time.Second)
	var got []string
	for _, p := range s.peersOf(group) {
		if !p.Voter {
			p.Node = "[" + p.Node + "]"
		}
		got = append(got, p.Node)
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		s.T.Fatalf("%s has the members %v, want %s", group, got, want)
	}
}

// removeAndAddPeer takes a member out by hand, and adds it again before or after the layout has noticed that.
func (h *history) removeAndAddPeer() {
	group := oneOf(h.Rand, h.groups)
	p := oneOf(h.Rand, h.peersOf(group))
	h.must("raft %s %s --group %s", oneOf(h.Rand, []string{"remove-peer", "demote"}), p.Node, group)
	h.Pass(h.upTo(oneOf(h.Rand, []time.Duration{time.Second, 15 * time.Second})))
	h.must("raft add-peer %s %s --group %s", p.Node, p.Address, group)
}

func TestTheLayoutFollowsTheRaftCommands(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		n0, n2 := h.nodes[0], h.nodes[2]
		add := "raft add-peer n2 " + n2.Host + ":40911"
		for _, step := range []struct{ commands, members string }{
			{"raft demote n2", "[n2] n0 n1"},
			{add + ";raft remove-peer n2", "n0 n1"},
			{add + " --non-voter", "[n2] n0 n1"},
			{add + ";raft remove-peer n2;" + add, "n0 n1 n2"},
			{"raft remove-peer n2", "n0 n1"},
			{"raft rejoin n2", "n0 n1 n2"},
			{"raft remove-peer n2", "n0 n1"},
		} {
			for line := range strings.SplitSeq(step.commands, ";") {
				h.once(n2, "%s", line)
			}
			h.keepsMembers("g0", step.members)
		}
		if err := h.try("cluster status"); invocation.ExitCode(err) != command.ExitUnhealthy {
			h.T.Errorf("with two of the file's three voters: %v", err)
		}
		h.addNode(func(format string, args ...any) { h.once(n0, format, args...) })
		h.once(n0, "raft add-peer n3 %s:40911", h.nodes[3].Host)
		h.crash(n2)
		h.keepsMembers("g0", "n0 n1 n3")
		h.once(n0, "cluster status")
	})
}

func TestRaftCommandsNeedNoCatalogLeader(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.growTo(5)
		h.must("cluster add-group g1 --nodes n2,n3,n4")
		h.must("cluster status")
		h.Pass(10 * time.Second)
		n3, n4 := h.nodes[3], h.nodes[4]
		h.crash(h.nodes[0], h.nodes[1], n4)
		h.Must(os.RemoveAll(n4.memberDir(n4.Storage, "g1")))
		n4.Boot()
		h.Pass(15 * time.Second)
		h.once(n4, "raft rejoin n4")
		h.once(n3, "raft demote n4 --group g1")
		h.once(n3, "raft remove-peer n2 --group g1")
		h.boot()
		h.keepsMembers("g1", "[n4] n3")
	})
}

func TestCommandsFindAClusterWithoutThePeersOfTheFile(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.must("user create root --super --password-file %s", h.passwordFile())
		h.user = "root"
		h.must("acl on --yes")
		h.removeNodes(h.nodes...)
		h.must("cluster status")
		laptop, wiped := h.newNode(), h.nodes[0]
		for _, line := range []string{"cluster status", "raft list-peers", "raft boundary", "events", "node list"} {
			h.once(laptop, "%s", line)
		}
		h.setJoin(wiped)
		h.crash(wiped)
		wiped.Wipe()
		wiped.Boot()
		h.keepsMembers("g0", "n3 n4 n5")
		h.once(wiped, "raft rejoin n3") // although the cluster was faster
		h.Pass(5 * time.Second)
		if err := h.start(wiped, "raft rejoin n3").wait(); invocation.ExitCode(err) != command.ExitUsage {
			h.T.Errorf("a second rejoin: %v", err)
		}
	})
}

func TestNodesRegisterChangedAddresses(t *testing.T) {
	for name, moving := range map[string]int{"one node, in its own file": 1, "all nodes": 3} {
		t.Run(name, func(t *testing.T) {
			onIdleCluster(t, plan{oneGroup}, func(h *history) {
				h.must("cluster add-group unlisted")
				h.must("cluster status")
				s := h.spareSite()
				s.config.Namesrv = h.config.Namesrv
				copy(s.config.Brokers[0].Peers[moving:], h.config.Brokers[0].Peers[moving:])
				h.crash(h.nodes[:moving]...)
				for i, n := range s.nodes[:moving] {
					h.Must(os.Rename(h.nodes[i].memberDir(h.nodes[i].Storage, ""), n.memberDir(n.Storage, "")))
					h.nodes[i] = n
					n.Boot()
				}
				h.Pass(30 * time.Second)
				h.once(h.newNode(), "cluster status") // with the old file
				for i, n := range h.nodeList().Nodes {
					if n.Host != h.nodes[i].Host {
						h.T.Errorf("%s is at %s, want %s", n.Name, n.Host, h.nodes[i].Host)
					}
				}
			})
		})
	}
}

func TestCommandsKnowTheBrokerGroupsOfTheCatalog(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.growTo(4)
		n0, n3 := h.nodes[0], h.nodes[3]
		h.must("topic create orders --queues 1")
		for i, flags := range []string{"", "--timeout 100ms"} { // the second does not wait for the routes
			h.once(n0, "cluster add-group added%d --nodes n3 %s", i, flags)
			if out := h.mustOn(n0, "topic expand orders"); strings.Count(out, "created") != 1 {
				h.T.Errorf("topic expand after add-group %s:\n%s", flags, out)
			}
		}
		h.Pass(5 * time.Second)
		h.crash(append(h.nameServers, n3)...)
		for _, ns := range h.nameServers {
			ns.Boot()
		}
		h.Pass(3 * time.Second)
		h.once(n0, "cluster add-group stuck --nodes n3 --timeout 1s") // the node still counts as running
		for _, line := range []string{"topic expand orders", "topic create invoices --groups stuck", "topic resize orders --groups stuck --yes"} {
			h.Refused(h.start(n0, "%s", line).wait(), "stuck is still being created")
		}
		h.Refused(h.start(h.newNode(), "group create billing -n %s", h.config.Namesrv.Addrs[0]).wait(), "added0: skipped because it had no leader")
	})
}

// The NameServers know the cluster only from its members, and a command only from the NameServers.
func TestCommandsMissABrokerGroupThatOnlyTheCatalogKnows(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.crash(slices.Concat(h.nodes, h.nameServers)...)
		first, n3 := h.config.Brokers, h.newNode()
		alone := first[0]
		alone.Name, alone.Peers = "alone", []config.Peer{{ID: n3.Name, Raft: n3.Host + ":40911", Client: n3.Host + ":10911"}}
		h.config.Brokers, h.nodes = append(slices.Clone(first), alone), append(h.nodes, n3)
		h.boot()
		h.must("cluster status")
		h.must("topic create orders --queues 1")
		h.must("group create billing")
		h.Pass(5 * time.Second)

		h.crash(append(h.nameServers, n3)...)
		whole := h.config.Brokers
		h.config.Brokers = first
		for _, ns := range h.nameServers {
			ns.Boot()
		}
		h.config.Brokers = whole
		h.Pass(35 * time.Second) // until ready_after, a NameServer waits for the missing broker group
		run := func(line string) error {
			return h.start(h.nodes[0], "%s -n %s", line, h.config.Namesrv.Addrs[0]).wait()
		}
		for _, line := range []string{"group create audit", "group delete billing --yes", "topic create invoices"} {
			h.Refused(run(line), "alone")
		}

		h.config.Brokers = first // the operator gives it up
		for _, n := range h.nodes[:3] {
			n.withFile("")
		}
		h.Pass(10 * time.Second)
		h.Must(run("group create audit"))
	})
}
