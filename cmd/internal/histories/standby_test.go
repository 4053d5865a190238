package histories

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// fillWithAddedGroup adds a broker group that the cluster file lacks, and sends a message to each queue of a topic.
func (h *history) fillWithAddedGroup() (messages int) {
	h.must("user create root --super --password-file %s", h.passwordFile())
	h.user = "root"
	h.must("acl on --yes")
	h.must("cluster add-group added")
	h.must("cluster status")
	h.must("topic create orders --queues 1")
	h.must("topic produce orders --count 8 -m order")
	h.Pass(2 * tierInterval)
	return 8
}

func (s *site) hasOrders(want int) {
	s.T.Helper()
	s.must("topic consume orders --from first --count %d", want) // it waits until it has that many
}

// startStandby follows docs/backup.md.
func (h *history) startStandby() *site {
	s := h.spareSite()
	s.config.Bootstrap, s.user = false, ""
	s.boot()
	h.Pass(5 * time.Second)
	return s
}

func (n *node) adminPage(path string) string {
	s := n.site
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return s.Net.Host(s.network+"251").Dial(ctx, address)
	}
	resp, err := (&http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}).Get("http://" + n.Host + ":8082" + path)
	s.Must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	s.Must(err)
	return string(text)
}

func (h *history) deleteObjects(prefix string) {
	for object, err := range h.Bucket.List(h.Ctx, prefix) {
		h.Must(err)
		h.Must(h.Bucket.Delete(h.Ctx, object.Name))
	}
}

func TestStandbyReplacesARunningClusterOnlyOnRequest(t *testing.T) {
	onIdleCluster(t, plan{oneGroup, tier}, func(h *history) {
		sent := h.fillWithAddedGroup()
		s := h.startStandby()
		s.refuses("the newest restorable point in the bucket is", "cluster status")
		if out := s.must("cluster promote --dry-run"); !strings.Contains(out, "added/") {
			h.T.Errorf("the dry run lacks the added broker group:\n%s", out)
		}
		for path, want := range map[string]string{
			"/metrics": `raftmq_standby_restorable_timestamp_seconds{broker_group="added"`, "/readyz": "[-] g0", "/readyz?standby": "ok\n",
		} {
			if got := s.nodes[0].adminPage(path); !strings.Contains(got, want) {
				h.T.Errorf("%s lacks %q:\n%s", path, want, got)
			}
		}
		s.refuses("it has just written to the bucket", "cluster promote")
		s.refuses("cannot leave out", "cluster promote --take-over --without mistyped")
		h.crash(s.nodes[2])
		s.refuses("n2 is not reachable", "cluster promote --dry-run")
		h.crash(s.nodes[1])
		s.refuses("needs a majority of its 3 members", "cluster promote --take-over")
		h.once(h.nodes[0], "topic produce orders -m late")

		s.boot()
		h.Pass(time.Second)
		s.once(s.nodes[1], "cluster promote --take-over")
		s.once(s.nodes[1], "cluster promote") // nothing is left to do
		s.refuses("--at has no effect", "cluster promote --at 5s")
		s.refuses("", "topic produce orders -m anonymous --timeout 1s")
		s.user = h.user
		s.hasOrders(sent)
		s.must("cluster status")

		h.Pass(backup.HeartbeatInterval)
		h.refuses("is fenced", "topic produce orders -m lost --timeout 1s")
		h.hasOrders(sent + 1) // what has stayed behind can be read
		h.checkClientsAreDismissed()

		// A recovery of what is left of the original does not take the archives back.
		h.crash(h.nodes...)
		h.once(h.nodes[0], "raft recover --node n0 --yes")
		h.nodes[0].Boot()
		h.Pass(30 * time.Second)
		h.refuses("is fenced", "topic produce orders -m lost --timeout 1s")
		s.once(s.nodes[0], "topic produce orders --count 8 -m new")
	})
}

// promoteOnce promotes a site at the first attempt, and returns the directories that were set aside.
func (s *site) promoteOnce(flags string) (setAside []restore.SetAside) {
	s.T.Helper()
	j := s.start(s.nodes[1], "cluster promote %s -o json", flags)
	s.Must(j.wait())
	var done restore.Promoted
	s.Must(json.Unmarshal([]byte(j.output()), &done))
	return done.SetAside
}

func TestSitesTakeTurnsWithoutAWipe(t *testing.T) {
	onIdleCluster(t, plan{oneGroup, tier}, func(h *history) {
		sent := h.fillWithAddedGroup()
		east, west := h.site, h.startStandby()
		h.crash(west.nodes[0]) // which would restore
		west.promoteOnce("--take-over")
		west.user = h.user
		west.boot()
		west.must("cluster status")
		west.keepsMembers("added", "n0 n1 n2")
		west.once(west.nodes[0], "topic produce orders --count 2 -m west")
		h.Pass(2 * tierInterval)

		withToken := east.config.Admin
		east.config.Admin.Token, east.config.Admin.TokenFile = "", ""
		east.refuses("needs the admin token", "cluster promote --dry-run")
		east.config.Admin = withToken
		east.must("cluster promote --dry-run")
		east.refuses("it has just written to the bucket", "cluster promote")
		if page := east.nodes[0].adminPage("/metrics"); !strings.Contains(page, "raftmq_standby_restorable_timestamp_seconds{") {
			h.T.Error("a fenced node does not export the age of the backups")
		}
		west.once(west.nodes[0], "topic produce orders --count 2 -m last") // too late for the backup
		if moved := east.promoteOnce("--take-over"); len(moved) != 6 {
			h.T.Errorf("the fail-back has set aside %v, want six members", moved)
		}
		east.must("cluster status")
		east.once(east.nodes[0], "topic produce orders --count 2 -m east")
		east.hasOrders(sent + 4)
		h.Pass(2 * tierInterval)

		h.crash(slices.Concat(east.nodes, east.nameServers, west.nodes[:1])...)
		h.Pass(time.Second) // a write that was under way would be a sign of life
		out := &job{}
		for _, moved := range west.promoteOnce("") {
			if moved.Node == "n1" {
				h.Must(h.execute(h.Ctx, h.Net.Host(simcluster.ClientHost), command.Environment{Stdout: out, Stderr: out}, "topic extract --topic orders "+moved.Dir))
			}
		}
		extracted := out.output()
		if strings.Count(extracted, `"body":"last"`) != 2 {
			h.T.Errorf("the data that was set aside has the messages\n%s", extracted)
		}
		west.once(west.nodes[1], "topic produce orders --count 2 -m again")
		west.hasOrders(sent + 6)
		west.boot()
		west.keepsMembers("added", "n0 n1 n2")
		west.must("cluster status")
	})
}

func TestPromotionWaitsForANodeThatMayHaveCurrentData(t *testing.T) {
	onIdleCluster(t, plan{oneGroup, tier}, func(h *history) {
		h.Pass(2 * tierInterval)
		h.crash(h.nodes...)
		for _, n := range h.nodes[:2] {
			h.Must(os.RemoveAll(n.memberDir(n.Storage, "g0")))
			n.Boot()
		}
		h.Pass(5 * time.Second)
		h.refuses("n2 is not reachable, and may still have data of g0", "cluster promote --take-over")
	})
}

// checkClientsAreDismissed checks that a NameServer makes a client connect again, and so resolve its name again.
func (h *history) checkClientsAreDismissed() {
	dials := 0
	c := remoting.NewClient(remoting.ClientOptions{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		dials++
		return h.Net.Host(production+"251").Dial(ctx, address)
	}})
	defer c.Close()
	for range 2 {
		request := &remoting.Command{Code: protocol.CodeGetRouteInfoByTopic, Ext: protocol.Fields{}.Set("topic", "orders")}
		_, err := c.Invoke(h.Ctx, h.config.Namesrv.Addrs[0], request)
		h.Must(err)
		h.Pass(2 * time.Second)
	}
	if dials != 2 {
		h.T.Errorf("the client has connected %d times, want 2", dials)
	}
}

// Releases before 0.8 wrote no manifest. The restore goes onto one node, although the cluster had three.
func TestBucketWithoutAManifestIsRestored(t *testing.T) {
	onIdleCluster(t, plan{oneGroup, tier}, func(h *history) {
		sent := h.fillWithAddedGroup()
		h.crash(slices.Concat(h.nodes, h.nameServers)...)
		h.Pass(backup.HeartbeatInterval) // their last writes arrive
		h.deleteObjects("_cluster/")
		s := h.spareSite()
		s.config.Brokers[0].Peers, s.nodes, s.user = s.config.Brokers[0].Peers[:1], s.nodes[:1], ""
		s.boot()
		h.Pass(5 * time.Second)
		s.refuses("the bucket has a backup", "cluster status")
		s.refuses("cluster promote", "backup restore --from-bucket")
		h.crash(s.nodes...)
		s.once(s.nodes[0], "backup restore --from-bucket")
		s.boot()
		s.user = h.user
		s.hasOrders(sent)
	})
}

func TestBrokerGroupsWithoutABackupAreNamed(t *testing.T) {
	onIdleCluster(t, plan{tier}, func(h *history) {
		h.fillWithAddedGroup()
		h.crash(slices.Concat(h.nodes, h.nameServers)...)
		h.Pass(backup.HeartbeatInterval) // their last writes arrive
		listed := h.groups[1]
		h.deleteObjects(listed + "/")
		h.deleteObjects("added/")
		h.spareSite().refuses("no backup of broker group "+listed+", added", "backup restore --from-bucket")
		s := h.startStandby()
		s.refuses("no backup of broker group "+listed+", added", "cluster promote")
		s.once(s.nodes[0], "cluster promote --without added,%s", listed)
		s.user = h.user
		s.must("cluster retire-group added --force --yes")
		s.must("cluster status")
		s.must("topic create payments")
	})
}
