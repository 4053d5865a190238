package console

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/test/harness"
)

func TestFindingsAboutMissingNodes(t *testing.T) {
	t.Parallel()
	c := newFaultyCluster(t, "g", "g", "g", "g", "g").up()
	nodes := c.leaderFirst()
	p, hidden, lost := c.overview(nodes[0]), nodes[1], nodes[2]
	hidden.stopAdmin()
	lost.stop()
	c.stopNames[0]()
	p.showsFinding("admin_unreachable", hidden.name+" takes part in g, but its admin port "+hidden.admin, "Check admin.listen")
	p.showsFinding("node_down_tolerated", lost.name+" is down. g can tolerate 1 more failure.")
	p.showsFinding("nameserver_missing_leader", "NameServer "+c.nameServers[0]+" does not know the leader of g")

	c.wipe(lost)
	c.start(lost)
	c.stopNames[1]()
	p.showsFinding("lost_directory", lost.name+" runs with an empty data directory", "raftmq raft rejoin "+lost.name)
	p.showsFinding("not_serving", lost.name+" is running but not serving")
	p.showsFinding("unregistered", nodes[0].name+" leads g but is not registered")

	// These members have no agent that would repair one.
	p.press("Nodes")
	p.press("Rejoin")
	p.confirm("Rejoin")
	harness.MustRetry(t, func() error {
		st := lost.broker.Status().Raft
		for _, m := range st.Members {
			if m.ID == st.Self && m.Voter && len(st.Members) == len(nodes) {
				return nil
			}
		}
		return fmt.Errorf("%s has not replaced its old instance: %v", st.Self, st.Members)
	})
}

func TestFindingsAboutMembership(t *testing.T) {
	t.Parallel()
	c := newFaultyCluster(t, "g", "g", "g").up()
	nodes := c.leaderFirst()
	p, leader, n := c.overview(nodes[0]), nodes[0], nodes[1]
	n.stop()
	restore := c.copyDisk(n)
	c.start(n)
	c.fillSegments(leader)
	committed := leader.broker.Status().Raft.CommitIndex
	harness.MustRetry(t, func() error {
		for _, m := range leader.broker.Status().Raft.Members {
			if m.MatchIndex < committed {
				return fmt.Errorf("%s lacks index %d", m.ID, committed)
			}
		}
		return nil
	})
	n.stop()
	restore()
	n.cutFrom = nodes[2].raft // it ends at the first refusal, and the page shows those of the leader
	c.start(n)
	p.showsFinding("member_refused", "The other members of g refuse "+n.name, "raftmq raft rejoin "+n.name)

	c.change(leader, http.MethodPost, "/members/"+n.name+"/demote", "")
	n.stop()
	c.wipe(n)
	n.peers = n.peers[slices.Index(c.nodes, n):][:1] // alone in its cluster file, it founds a broker group
	c.start(n)
	p.showsFinding("split_group", "leads a separate copy of g", leader.name, n.name)
	n.stop()
	p.showsFinding("few_voters", "only 2 of 3 members vote")
}

// A follower whose disk has no room for a new segment answers heartbeats, but takes no entries.
func TestFindingsAboutFullDisks(t *testing.T) {
	t.Parallel()
	c := newFaultyCluster(t, "g", "g", "g").up()
	nodes := c.leaderFirst()
	p, stuck, low := c.overview(nodes[0]), nodes[1], nodes[2]
	stuck.fs.AddHook(func(op *vfs.Op) error {
		if op.Kind == vfs.OpPreallocate && strings.Contains(op.Path, "commitlog") {
			return syscall.ENOSPC
		}
		return nil
	})
	c.fillSegments(nodes[0])
	c.leaveFree(low, reserveBytes*3/2)
	p.showsFinding("disk_low", "The disk of "+low.name+" is nearly full", "MiB free", "Free disk space")
	c.leaveFree(low, reserveBytes/2)
	p.showsFinding("disk_full", "The disk of "+low.name+" is full")
	p.showsFinding("member_stuck", stuck.name+" answers heartbeats but does not accept log entries")
}

func TestFindingsAboutBrokenDisks(t *testing.T) {
	t.Parallel()
	c := newFaultyCluster(t, "g", "h").up()
	p, slow, damaged := c.overview(c.nodes[0]), c.nodes[0], c.nodes[1]
	c.fillSegments(slow)
	c.fillSegments(damaged)

	// The only member of a broker group keeps running with a damaged log. A read finds the damage.
	names, err := damaged.fs.List("/data/commitlog")
	harness.Must(c.t, err)
	names = slices.DeleteFunc(names, func(name string) bool { return strings.Trim(name, "0123456789") != "" }) // only segments
	slices.Sort(names)
	harness.Must(c.t, damaged.fs.FlipBit(path.Join("/data/commitlog", names[1]), 8*segmentBytes/4))
	harness.MustRetry(t, func() error {
		_ = call(damaged.admin, http.MethodGet, "/v1/groups/h/topics/orders/messages", "") // fails once the message is read from the disk
		return p.hasFinding("log_damaged", "The log of n1 is corrupt", "raftmq raft rejoin n1")
	})

	// One storage call after the other hangs, each for less than the time after which a member gives up.
	slow.fs.AddHook(func(op *vfs.Op) error {
		if op.Kind == vfs.OpSync {
			select {
			case <-time.After(10 * time.Second):
			case <-t.Context().Done():
			}
		}
		return nil
	})
	go func() {
		for tick := time.Tick(100 * time.Millisecond); t.Context().Err() == nil; <-tick {
			_ = call(slow.admin, http.MethodPost, "/v1/groups/g/topics/orders/messages", `{"body":"x"}`) // refused while the disk hangs
		}
	}()
	p.showsFinding("storage_stalled", "The disk of n0 is not responding.")
}

// A broker group that cannot be checked is never counted as healthy.
func TestFindingsAboutOtherBrokerGroups(t *testing.T) {
	t.Parallel()
	c := newFaultyCluster(t, "g", "hidden", "older", "locked", "down")
	here, hidden, older, locked, down := c.nodes[0], c.nodes[1], c.nodes[2], c.nodes[3], c.nodes[4]
	here.sees = func(other *faultyNode) bool { return other != hidden }
	c.up()
	down.stop()
	c.change(locked, http.MethodPut, "/users/root", `{"password":"`+rootPassword+`","super":true}`)
	c.change(locked, http.MethodPut, "/access", `{"on":true}`)
	older.stopAdmin()
	withoutHealth := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/health") {
			http.NotFound(w, r)
			return
		}
		older.server.Handler().ServeHTTP(w, r)
	})}
	go withoutHealth.Serve(c.listen(older.admin))
	t.Cleanup(func() { withoutHealth.Close() })

	p := open(t, here.admin, "en")
	p.visit(calmOverview)
	p.showsFinding("group_down", "No node of down responds.")
	p.showsFinding("group_unreachable", "The health of hidden is unknown")
	p.showsFinding("older_release", "of older were not checked, because n2 runs an older release")
	p.showsFinding("admin_denied", "The admin port "+locked.admin+" refuses your credentials")
	p.reads("The figures leave out hidden, locked, down")
	p.visit("/topics")
	p.reads("The data of broker group down is missing or out of date")
}
