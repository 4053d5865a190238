package histories

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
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

// startStandby follows docs/standby.md.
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
		s.refuses("n2 is not reachable", "cluster promote --take-over")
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
