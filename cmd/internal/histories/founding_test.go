package histories

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/nodes/nodefile"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/test/simcluster"
	"github.com/raftmq/raftmq/test/simcluster/simproxy"
)

func (n *node) ownDir() string { return filepath.Join(n.RealDir, n.Name) }

func (n *node) storedIdentity() nodefile.Identity {
	id, err := nodefile.Read(vfs.OS(), n.ownDir())
	n.site.Must(err)
	return id
}

func (n *node) storedLineage(group string) string {
	lineage, err := raftlog.StoredLineage(vfs.OS(), n.memberDir(n.Storage, group))
	n.site.Must(err)
	return lineage
}

// startEmpty starts nodes with empty disks and without --join.
func (h *history) startEmpty(nodes ...*node) {
	h.note("%s start with empty disks", namesOf(nodes))
	for _, n := range nodes {
		n.Wipe()
		n.service = "broker --node " + n.Name
	}
	for _, n := range nodes {
		n.Boot()
	}
}

// awaitRefusal waits until the first node says why it does not bootstrap.
func (h *history) awaitRefusal(reason string) {
	h.T.Helper()
	h.UntilEvery(time.Second, func() string {
		j := h.start(h.nodes[0], "cluster status -o json")
		return simcluster.Unless(j.wait() != nil && strings.Contains(j.output(), reason), "no member says %q: %s", reason, j.output())
	})
}

func (h *history) requireLogin() {
	h.must("user create root --super --password-file %s", h.passwordFile())
	h.user = "root"
	h.must("acl on --yes")
}

func TestEmptyNodesFindTheClusterWhenNoPeerOfTheFileIsLeft(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		old := h.nodes
		h.removeNodes(old...)
		wiped := h.nodes[0]
		before, lineage := wiped.storedIdentity(), wiped.storedLineage("g0")
		h.startEmpty(wiped)
		h.startEmpty(old...)
		h.keepsMembers("g0", "n3 n4 n5")
		h.awaitHealth()
		if now := wiped.storedIdentity(); now.Cluster == "" || now.Cluster != before.Cluster || now.NodeID == before.NodeID || wiped.storedLineage("g0") != lineage {
			h.T.Errorf("the wiped node was %+v, and is %+v", before, now)
		}
		for _, n := range old {
			if _, err := os.Stat(n.memberDir(n.Storage, "g0")); err == nil {
				h.T.Errorf("the removed node %s has started a member", n.Name)
			}
		}

		spare := h.newNode()
		h.Refused(h.start(spare, "broker --node n4").wait(), "node n4 is already running")
		err := h.start(spare, "broker --node n7").wait()
		h.Refused(err, `--node: node "n7" is not a peer of any broker group`)
		if _, missing := os.Stat(filepath.Join(spare.RealDir, "n7")); missing == nil || invocation.ExitCode(err) != command.ExitUsage {
			h.T.Errorf("a mistyped name leaves a directory, or exits with %d", invocation.ExitCode(err))
		}
	})
}

func TestADirectoryOfAnotherClusterIsRefused(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		n := h.nodes[2]
		h.Pass(5 * time.Second)
		before := n.storedIdentity()
		n.Wipe()
		h.Must(nodefile.Write(vfs.OS(), n.ownDir(), nodefile.Identity{Cluster: "other", NodeID: "stranger"}))
		log := &job{}
		ctx, stop := command.WithTimeout(h.Ctx, 20*time.Second)
		defer stop()
		h.Must(h.execute(ctx, h.Net.Host(n.Host), command.Environment{Stdout: log, Stderr: log}, n.withFile(n.service)))
		if want := fmt.Sprintf("belongs to cluster other, but this is cluster %s", before.Cluster); !strings.Contains(log.output(), want) {
			h.T.Errorf("the node does not log %q:\n%s", want, log.output())
		}
		var status layout.Status
		h.Must(json.Unmarshal([]byte(h.mustOn(h.nodes[0], "node list -o json")), &status))
		if status.Nodes[2].Up || n.storedLineage("g0") != "" {
			h.T.Errorf("the cluster has admitted %+v", status.Nodes[2])
		}
		if note := status.Nodes[2].Problem; !strings.Contains(note, "belongs to cluster other") {
			h.T.Errorf("node list explains the refused node with %q", note)
		}
	})
}

func TestWhatNodesWithoutDataMayBootstrap(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		restart := func(bootstrap bool) {
			h.crash(h.nodes...)
			h.config.Bootstrap = bootstrap
			h.deleteData("g0")
			h.boot()
		}
		h.Pass(5 * time.Second)
		first := h.nodes[0]
		before := first.storedIdentity()
		restart(false)
		h.awaitRefusal("all members have lost their data")
		restart(true)
		h.awaitHealth()
		h.requireLogin()
		h.Pass(time.Second)
		if origin := identity.ParseLineage(first.storedLineage("g0")).Origin(); origin != identity.Emptied || first.storedIdentity() != before {
			h.T.Errorf("the origin is %d, and the node has changed from %+v to %+v", origin, before, first.storedIdentity())
		}

		restart(true)
		h.awaitRefusal("no running node has its users")
		withLayout := h.checkAdminPort(first, loopback)
		h.config.Bootstrap = false
		h.crash(h.nameServers...)
		h.startEmpty(h.nodes...)
		h.awaitRefusal("no cluster was found")
		if problems := withLayout + h.checkAdminPort(first, loopback); problems != "" {
			h.T.Error(problems)
		}
	})
}

func TestWipedNodesDoNotReplaceAClusterThatRequiresALogin(t *testing.T) {
	onIdleCluster(t, plan{}, func(h *history) {
		h.requireLogin()
		h.Pass(5 * time.Second)
		h.startEmpty(h.nodes...)
		h.awaitRefusal("remembers a cluster that requires a login")
		if err := h.start(h.nodes[0], "cluster init --timeout 3s").wait(); err == nil || !strings.Contains(err.Error(), "remembers a cluster") {
			h.T.Errorf("cluster init does not say what the nodes wait for: %v", err)
		}
		for _, group := range h.groups {
			if h.nodes[0].storedLineage(group) != "" {
				h.T.Errorf("%s was bootstrapped", group)
			}
		}
		h.user = ""
		h.crash(h.nameServers...)
		h.boot()
		h.awaitHealth()
	})
}

// A cluster whose feature level is held has neither an id nor a layout.
func TestAnEmptiedCatalogGroupStaysClosedWhileTheLevelIsHeld(t *testing.T) {
	onIdleCluster(t, plan{}, func(h *history) {
		h.config.FeatureLevelMax = 12
		h.startEmpty(h.nodes...)
		h.must("cluster status")
		h.checkProbes()
		h.requireLogin()
		h.Pass(10 * time.Second)
		h.crash(slices.Concat(h.nodes, h.nameServers)...)
		h.deleteData("g0")
		h.boot()
		h.every(time.Second, func() string { return h.forRoutes(h.Client, h.checkClientPort) })
		h.awaitRefusal("remove feature_level_max")
		h.crash(h.nodes...)
		h.config.FeatureLevelMax = 0
		h.boot()
		h.awaitHealth()
		h.Refused(h.anonymously("topic create other"), "authentication failed")
	})
}

func (s *site) anonymously(line string) error {
	defer func(user string) { s.user = user }(s.user)
	s.user = ""
	return s.try("%s", line)
}

// deleteData deletes the directories of a broker group on all nodes, which must be stopped.
func (s *site) deleteData(group string) {
	for _, n := range s.nodes {
		s.Must(os.RemoveAll(n.memberDir(n.Storage, group)))
	}
}

func TestARestoreOnNewMachinesTakesOverFromARunningOriginal(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.Pass(5 * time.Second)
		s := h.spareSite()
		s.config.Namesrv.Addrs, s.nameServers = h.config.Namesrv.Addrs, nil
		s.mustOn(s.nodes[0], "backup restore %s --take-over", h.backUp()["g0"])
		s.nodes[0].Boot()
		h.Pass(15 * time.Second) // it searches for a layout meanwhile
		s.boot()
		h.Pass(20 * time.Second)
		s.must("cluster status")
		if problem := h.forRoutes(h.Client, func(_, address string) string {
			return simcluster.Unless(strings.HasPrefix(address, spare), "clients are routed to %s", address)
		}); problem != "" {
			h.T.Error(problem)
		}
	})
}

// The nodes keep the id and the layout of the cluster that they have founded after the loss.
func TestARestoreReplacesAClusterThatWasFoundedMeanwhile(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.checkProbes()
		h.requireLogin()
		h.Pass(5 * time.Second)
		file, id := h.backUp()["g0"], h.nodes[0].storedIdentity().Cluster
		h.crash(h.nameServers...)
		h.startEmpty(h.nodes...)
		h.boot()
		h.Pass(15 * time.Second)
		h.crash(h.nodes...)
		h.deleteData("g0")
		h.mustOn(h.nodes[0], "backup restore %s", file)
		h.boot()
		h.every(50*time.Millisecond, func() string {
			return h.forNodes(func(n *node) string { return h.checkAdminPort(n, simcluster.ClientHost) })
		})
		h.Pass(15 * time.Second)
		h.awaitHealth()
		for _, n := range h.nodeList().Nodes {
			if got := h.machineAt(n.Host).storedIdentity().Cluster; got != id || !n.Up {
				h.T.Errorf("%+v is in cluster %s, want %s", n, got, id)
			}
		}
	})
}

// Without a layout, only its own state tells a member that is catching up alone that it has something to protect.
func TestAMemberThatIsCutOffWhileItCatchesUpShowsNoData(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.config.FeatureLevelMax = 12
		h.startEmpty(h.nodes...)
		h.must("cluster status")
		h.checkProbes()
		h.requireLogin()
		for range 10 {
			h.must("topic produce %s -m %s", probeTopic, strings.Repeat("x", 3000))
		}
		wiped, others := h.nodes[2], h.nodes[:2]
		for _, n := range others {
			h.Net.SetRate(n.Host, wiped.Host, 5_000)
		}
		wiped.Wipe()
		rejoin := h.start(wiped, "raft rejoin --node %s", wiped.Name)
		h.Pass(6 * time.Second)
		wiped.Boot()
		h.UntilEvery(100*time.Millisecond, func() string { return simcluster.Unless(wiped.storedLineage("g0") != "", "it has not been added") })
		h.Pass(2 * time.Second)
		rejoin.kill()
		h.crash(others...)
		h.Pass(time.Second)
		if problem := h.checkAdminPort(wiped, simcluster.ClientHost); problem != "" {
			h.T.Error(problem)
		}
	})
}

func TestNodesThatLackTheUsersServeNoAnonymousClient(t *testing.T) {
	onIdleCluster(t, plan{oneGroup}, func(h *history) {
		h.checkProbes()
		for range 20 { // a new member takes a while to replay this time without authentication
			h.must("topic produce %s -m %s", probeTopic, strings.Repeat("x", 3000))
		}
		h.requireLogin()
		wiped := h.nodes[2]
		h.growTo(4)
		memberless := h.nodes[3]
		for _, n := range without(h.nodes, wiped) {
			h.Net.SetRate(n.Host, wiped.Host, 50_000)
		}
		h.startEmpty(wiped)
		const often = 100 * time.Millisecond
		h.every(often, func() string { return h.checkClientPort("g0", h.config.Brokers[0].Peer(wiped.Name).Client) })
		for _, n := range []*node{wiped, memberless} {
			proxy := simproxy.Dial(h.Cluster, n.Node)
			h.every(often, func() string { return h.checkGRPCPort(n, proxy) })
			h.every(often, func() string { return h.checkAdminPort(n, loopback) + h.checkAdminPort(n, simcluster.ClientHost) })
		}
		h.Pass(2 * time.Second)
		h.mustOn(h.nodes[0], "user create guest --password-file %s", h.passwordFile())
		h.Pass(time.Second / 2)
		for _, n := range []*node{wiped, memberless} {
			got := []int{
				h.adminStatus(n, "/healthz", "", ""), h.adminStatus(n, "/v1/goroutines", "root", password),
				h.adminStatus(n, "/v1/goroutines", "root", "wrong"), h.adminStatus(n, "/v1/goroutines", "guest", password),
			}
			if !slices.Equal(got, []int{200, 200, 403, 403}) {
				h.T.Errorf("%s answers a probe, a super user, a wrong password and an ordinary user with %v", n.Name, got)
			}
		}
		h.awaitHealth()
	})
}

// adminStatus returns the HTTP status with which a node answers a user on another machine.
func (h *history) adminStatus(n *node, path, user, secret string) int {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return h.Net.Host(simcluster.ClientHost).Dial(ctx, address)
	}
	req, err := http.NewRequestWithContext(h.Ctx, http.MethodGet, "http://"+n.Host+":8082"+path, nil)
	h.Must(err)
	req.Header.Set("X-Access-Key", user)
	req.Header.Set("X-Secret-Key", secret)
	resp, err := (&http.Transport{DisableKeepAlives: true, DialContext: dial}).RoundTrip(req)
	h.Must(err)
	defer resp.Body.Close()
	return resp.StatusCode
}

func TestClusterInitCreatesOnlyANewCluster(t *testing.T) {
	onIdleCluster(t, plan{}, func(h *history) {
		refuses := func(reason string) {
			h.T.Helper()
			j := h.start(h.nodes[0], "cluster init --timeout 3s")
			if err := j.wait(); err == nil || !strings.Contains(err.Error()+j.output(), reason) {
				h.T.Fatalf("got %v, want %q: %s", err, reason, j.output())
			}
		}
		succeeds := func(outcome string) {
			h.T.Helper()
			j := h.start(h.nodes[0], "cluster init")
			if err := j.wait(); err != nil || !strings.Contains(j.output(), outcome) {
				h.T.Fatalf("got %v, want %q: %s", err, outcome, j.output())
			}
		}
		h.config.Bootstrap = false
		h.crash(h.nameServers...)
		h.crash(h.nodes...)
		h.startEmpty(h.nodes...)
		h.boot()
		h.awaitRefusal("run raftmq cluster init")
		h.crash(h.nodes[2])
		refuses("needs all nodes")
		refuses("g0 waits on n0: ")
		h.boot()
		h.Pass(20 * time.Second)
		h.awaitRefusal("no cluster was found")

		succeeds("created the cluster")
		lineage := h.nodes[0].storedLineage("g0")
		succeeds("exists already")
		if now := h.nodes[0].storedLineage("g0"); now == "" || now != lineage {
			h.T.Errorf("the lineage has changed from %q to %q", lineage, now)
		}

		h.Pass(5 * time.Second)
		h.crash(h.nodes...)
		for _, group := range h.groups {
			h.deleteData(group)
		}
		h.boot()
		h.awaitRefusal("all members have lost their data")
		refuses("already belongs to a cluster")
	})
}
