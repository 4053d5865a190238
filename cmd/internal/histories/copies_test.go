package histories

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/config"
)

// copyDisks returns stopped machines in the spare network with snapshots of the nodes' disks. Their cluster file has
// the new addresses of the peers and the NameServers, but --join still leads to the original.
func (h *history) copyDisks() *site {
	s := h.spareSite()
	all := s.nodes
	for s.created < h.created {
		all = append(all, s.newNode())
	}
	s.nodes = nil
	for _, n := range h.nodes {
		copied := all[slices.IndexFunc(all, func(other *node) bool { return other.Name == n.Name })]
		copied.Storage, copied.service, s.nodes = n.Snapshot(), n.service, append(s.nodes, copied)
	}
	return s
}

// nameAddedNodes puts the nodes that are no peers into node_hosts.
func (s *site) nameAddedNodes() {
	hosts := map[string]string{}
	for _, n := range s.nodes {
		if len(s.config.Groups(n.Name)) == 0 {
			hosts[n.Name] = n.Host
		}
	}
	s.config.AddedHosts = config.TableOf(hosts)
}

// checkAddresses checks that the cluster is healthy, and has its nodes where the site has them.
func (s *site) checkAddresses() {
	s.T.Helper()
	s.must("cluster status")
	for _, n := range s.nodeList().Nodes {
		isHere := slices.ContainsFunc(s.nodes, func(own *node) bool { return own.Name == n.Name && own.Host == n.Host })
		if len(n.Groups) > 0 && (!isHere || !n.Up) {
			s.T.Errorf("the cluster in %s has the node %+v", s.network, n)
		}
	}
}

// The copy is also the original after a change of all its addresses.
func TestACopyWithOtherAddressesNeverDialsItsOriginal(t *testing.T) {
	for name, grow := range map[string]func(*history){
		"a node and a broker group were added": func(h *history) {
			h.growTo(4)
			h.must("cluster add-group added --nodes n1,n2,n3")
			h.must("cluster balance")
		},
		"no peer of the file is left": func(h *history) { h.removeNodes(h.nodes...) },
	} {
		t.Run(name, func(t *testing.T) {
			onIdleCluster(t, plan{oneGroup}, func(h *history) {
				grow(h)
				h.must("cluster status")
				h.must("topic create orders --queues 1")
				h.must("topic produce orders --count 4 -m before")
				h.Pass(time.Second)
				s := h.copyDisks()
				h.forbidDials(spare, production)
				added := s.nodes[len(s.nodes)-1]
				h.Refused(s.start(added, "%s", added.service).wait(), "add it to node_hosts")

				s.nameAddedNodes()
				for _, n := range slices.Concat(s.nameServers, s.nodes) { // the first ones run without the others for a while
					n.Boot()
					h.Pass(6 * time.Second)
				}
				s.checkAddresses()
				s.hasOrders(4)
				s.must("topic delete orders --yes")
				h.crash(h.nodes[1], s.nodes[0])
				h.Pass(10 * time.Second)
				h.boot()
				s.boot()
				s.checkAddresses()
				h.checkAddresses()
				h.hasOrders(4)
			})
		})
	}
}

// The cluster file of these copies leads to the original's cluster, so they do reach it.
func TestACopyOfOneNodeDoesNotOutwaitItsOriginal(t *testing.T) {
	for name, hasOwnAddress := range map[string]bool{"with its own address": true, "with the address of the original": false} {
		t.Run(name, func(t *testing.T) {
			onIdleCluster(t, plan{oneGroup}, func(h *history) {
				h.must("cluster add-group added") // from now on a node runs on although its members are quarantined
				h.must("cluster status")
				s := h.copyDisks()
				original, copied, moved := h.nodes[1], s.nodes[1], s.config.Brokers[0].Peers[1]
				s.config.Namesrv = h.config.Namesrv
				copy(s.config.Brokers[0].Peers, h.config.Brokers[0].Peers)
				if hasOwnAddress {
					s.config.Brokers[0].Peers[1] = moved
				}
				copied.Boot()
				h.Pass(12 * time.Second)
				h.crash(original)
				h.Pass(20 * time.Second)
				if n := h.nodeList().Nodes[1]; n.Up || n.Host != original.Host || !strings.Contains(n.Problem, "another process") {
					h.T.Errorf("while the original is down, the cluster has the node %+v", n)
				}
				original.Boot()
				h.Pass(5 * time.Second)
				h.crash(copied)
				h.checkAddresses()
			})
		})
	}
}

func TestAddedNodesKeepOrChangeTheirAddresses(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.growTo(4)
		h.must("cluster add-group added --nodes n1,n2,n3")
		h.must("cluster status")
		h.crash(slices.Concat(h.nodes, h.nameServers)...)
		s := h.copyDisks()
		stays, later := h.nodes[3], s.nodes[3]
		stays.site, s.nodes[3] = s, stays
		for _, n := range slices.Concat(s.nameServers, s.nodes[:3]) {
			n.Boot()
		}
		h.Pass(20 * time.Second)
		if n := s.nodeList().Nodes[3]; n.Host != "n3.invalid" {
			h.T.Errorf("a node that the file does not name is at %s", n.Host)
		}
		stays.Boot()
		h.Pass(5 * time.Second)
		s.checkAddresses()

		h.crash(stays)
		later.Storage, s.nodes[3] = stays.Snapshot(), later
		s.nameAddedNodes()
		later.Boot()
		h.Pass(10 * time.Second)
		s.checkAddresses()
	})
}

// The files are edited and reloaded before the cluster is stopped for its move.
func TestAReloadMovesNoNode(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.growTo(4)
		h.must("cluster add-group added --nodes n1,n2,n3")
		h.must("cluster status")
		token, err := h.config.Admin.LoadToken()
		h.Must(err)
		present, moved := h.config, h.copyDisks()
		moved.nameAddedNodes()
		h.config.Brokers, h.config.AddedHosts = moved.config.Brokers, moved.config.AddedHosts
		for _, n := range h.nodes {
			_, err := h.reload(n, token)
			h.Must(err)
		}
		h.config = present
		h.Pass(20 * time.Second)
		h.checkAddresses()
	})
}

// All files have all new addresses, without a reload, and then one node after the other moves.
func TestNodesMoveOneByOneWithFilesThatWereEditedBeforehand(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.growTo(4)
		h.must("cluster add-group added --nodes n1,n2,n3")
		h.must("topic create orders --queues 1")
		h.must("cluster status")
		s := h.copyDisks()
		s.nameAddedNodes()
		s.config.Namesrv = h.config.Namesrv
		h.config = s.config
		for _, n := range h.nodes {
			n.withFile("")
		}
		for _, i := range []int{3, 0, 1, 2} { // the first has no member of the catalog group
			h.crash(h.nodes[i])
			s.nodes[i].Storage, h.nodes[i] = h.nodes[i].Snapshot(), s.nodes[i]
			h.nodes[i].Boot()
			h.Pass(10 * time.Second)
			h.checkAddresses()
			h.must("topic produce orders -m x")
		}
		h.hasOrders(4)
	})
}

// The original's files are edited before the snapshots are taken, and the original keeps running.
func TestARunningNodeIsNotInvitedElsewhere(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.Pass(5 * time.Second)
		present, s := h.config, h.copyDisks()
		h.config = s.config
		for _, n := range h.nodes {
			n.withFile("")
		}
		h.config = present
		h.forbidDials(spare, production)
		h.forbidDials(production, spare)
		s.nodes[0].Boot()
		h.Pass(15 * time.Second)
	})
}

// The running copy gets the original's file by mistake, and so calls the original's node in place of its own.
func TestACopyInvitesNoNodeOfItsOriginal(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.Pass(5 * time.Second)
		s := h.copyDisks()
		h.forbidDials(production, spare)
		s.boot()
		s.checkAddresses()
		own := s.config
		s.config = h.config
		for _, n := range s.nodes {
			n.withFile("")
		}
		s.config = own
		h.crash(s.nodes[1])
		h.Pass(10 * time.Second)
		h.crash(h.nodes[0], h.nodes[2]) // the third node looks for the catalog at all addresses that it knows
		h.Pass(15 * time.Second)
		h.crash(s.nodes[0], s.nodes[2])
		h.boot()
		h.checkAddresses()
	})
}
