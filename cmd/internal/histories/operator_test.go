package histories

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// refuses runs a command that has to fail with a text.
func (s *site) refuses(want, format string, args ...any) {
	s.T.Helper()
	if err := s.try(format, args...); err == nil || !strings.Contains(err.Error(), want) {
		s.T.Errorf("%s: got %v, want an error with %q", format, err, want)
	}
}

func TestEveryBrokersMachineMayAdminister(t *testing.T) {
	onIdleCluster(t, plan{}, func(h *history) {
		h.crash(slices.Concat(h.nodes, h.nameServers)...)
		h.config.Admin.Allow = nil // as config init leaves it
		h.boot()
		h.Pass(40 * time.Second) // the leaders spread
		h.refuses("admin.allow", "topic create orders")
		for _, n := range h.nodes {
			h.terminal = n.Host
			for _, line := range []string{"user create " + n.Name + " --password-file " + h.passwordFile(), "topic create orders",
				"topic delete orders --yes", "node list"} {
				h.once(n, "%s", line)
			}
		}
		former := h.nodes[2]
		h.terminal = h.nodes[0].Host
		h.removeNodes(former)
		h.terminal = h.nodes[2].Host
		h.must("topic create orders")
		h.terminal = former.Host
		h.refuses("admin.allow", "topic create payments")
	})
}

func TestAChangeThatOneBrokerGroupWouldRefuseIsMadeInNone(t *testing.T) {
	onIdleCluster(t, plan{}, func(h *history) {
		token, err := h.config.Admin.LoadToken()
		h.Must(err)
		h.Pass(40 * time.Second) // the leaders spread
		h.must("topic create kept")
		h.must("topic produce kept -m hello")
		h.must("group create readers")
		h.must("group reset readers --topic kept --to first")
		allowed := h.config.Admin.Allow
		for _, n := range h.nodes {
			h.config.Admin.Allow = nil
			h.mustReload("admin.allow", string(token), n)
			for _, line := range []string{"topic create orders", "topic update kept --queues 16", "topic delete kept --yes", "group create billing",
				"group delete readers --yes", "group reset readers --topic kept --to last"} {
				h.refuses("nothing was changed", "%s", line)
			}
			h.refuses("admin.allow", "user create shop --password-file %s", h.passwordFile())
			h.config.Admin.Allow = allowed
			h.mustReload("admin.allow", string(token), n)
		}
		lists := h.must("topic list") + h.must("group list") + h.must("user list")
		for name, want := range map[string]bool{"kept": true, "readers": true, "orders": false, "billing": false, "shop": false} {
			if strings.Contains(lists, name) != want {
				h.T.Errorf("%s was changed:\n%s", name, lists)
			}
		}
	})
}

func TestCreatingTheFirstUsersLeavesNoRefusals(t *testing.T) {
	onIdleCluster(t, plan{}, func(h *history) {
		h.must("user create root --super --password-file %s", h.passwordFile())
		h.must("user create shop --password-file %s", h.passwordFile())
		h.must("acl allow shop pub Topic:orders")
		if out := h.must("acl check"); !strings.Contains(out, "none") {
			h.T.Error(out)
		}
	})
}

func TestCommandsIncludeNodesWithoutMembers(t *testing.T) {
	onIdleCluster(t, plan{}, func(h *history) {
		h.growTo(4)
		n0, late := h.nodes[0], h.newNode()
		h.once(n0, "node add n4 --host %s", late.Host)
		for _, flags := range []string{"", "--admin " + n0.Host + ":8082"} {
			if steps := h.must("upgrade --dry-run --with restart-{node} %s", flags); !strings.Contains(steps, "n3") || strings.Contains(steps, "n4") {
				h.T.Errorf("want the running n3, and not the stopped n4:\n%s", steps)
			}
		}
		h.once(n0, "node remove n2 --dry-run") // a node that never starts blocks nothing
		h.setJoin(late)
		removal := h.start(n0, "node remove n2")
		h.Pass(2 * time.Second)
		late.Boot()
		h.Must(removal.wait())
		if nodes := h.nodeList().Nodes; len(nodes[len(nodes)-1].Groups) == 0 {
			h.T.Errorf("the node that was starting has got nothing: %+v", nodes)
		}
		h.growTo(5)
		h.once(n0, "node drain n5")
	})
}

func TestMistypedPeersAreRefused(t *testing.T) {
	onIdleCluster(t, plan{}, func(h *history) {
		n2 := h.nodes[2]
		var peers []struct{ ID string }
		h.Must(json.Unmarshal([]byte(h.must("raft list-peers --group g0 -o json")), &peers))
		replaced := peers[2].ID
		h.Pass(10 * time.Second)
		h.crash(n2)
		n2.Wipe()
		n2.Boot()
		h.keepsMembers("g0", "n0 n1 n2")
		h.once(n2, "raft remove-peer %s --group g0", replaced)
		h.refuses("member", "raft remove-peer %sx --group g0", replaced[:len(replaced)-1])

		h.growTo(4)
		host := h.nodes[3].Host
		h.once(n2, "raft add-peer n3 %s:40911 --group g0", host)
		h.refuses("with "+host+":40921", "raft add-peer n3 %s:40911 --group %s", host, h.groups[1])
		h.once(n2, "raft add-peer n3 %s:40921 --group %s", host, h.groups[1])
	})
}

func TestADemotionLastsOrFails(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.growTo(5)
		h.must("cluster add-group g1 --nodes n2,n3,n4")
		h.must("cluster status")
		h.Pass(10 * time.Second)
		n3, n4 := h.nodes[3], h.nodes[4]
		h.crash(h.nodes...)
		h.once(n3, "raft recover --node n3 --group g1 --yes")
		h.Must(os.RemoveAll(n4.memberDir(n4.Storage, "g1")))
		n3.Boot()
		n4.Boot()
		h.mustOn(n4, "raft add-peer n4 --group g1 %s:40921", n4.Host)
		h.refuses("will promote it again", "raft demote n4 --group g1") // the catalog has not seen the recovery
		h.boot()
		h.must("raft demote n4 --group g1")
		h.keepsMembers("g1", "[n4] n3")
	})
}

func TestAllMachinesAreReplacedAfterARecovery(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.growTo(6)
		h.die(h.nodes[1], h.nodes[2])
		n0 := h.nodes[0]
		h.crash(n0)
		h.once(n0, "raft recover --node n0 --yes")
		n0.Boot()
		h.must("node remove n0 --no-wait") // its move waits for the votes of the dead
		h.Pass(10 * time.Second)
		h.once(n0, "node remove n1 n2")
		h.keepsMembers("g0", "n3 n4 n5")
	})
}

func TestLostBrokerGroupsAreGivenUp(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.must("user create root --super --password-file %s", h.passwordFile())
		h.user = "root"
		h.must("acl on --yes")
		h.growTo(6)
		n0 := h.nodes[0]
		h.must("cluster add-group lost --nodes n1,n2,n3")
		h.must("cluster status")
		h.must("raft transfer-leader --to n0 --group g0")
		h.must("topic create orders")
		h.Pass(10 * time.Second)
		h.die(h.nodes[2], h.nodes[3], h.nodes[5])
		h.once(n0, "cluster add-group unborn --nodes n0,n1,n5") // only the layout ever knows it
		h.Pass(20 * time.Second)
		h.refuses("stays queued", "node remove n2 n3 --rate 1MiB")
		h.keepsMembers("g0", "n0 n1 n4")
		h.refuses("no broker group", "cluster retire-group mistyped --force --yes")
		h.once(n0, "cluster retire-group unborn --force --yes")
		h.once(n0, "cluster retire-group lost --force --yes")
		h.once(n0, "node remove n2 n3 n5")
		h.must("cluster status")
		h.once(n0, "topic create payments")
	})
}
