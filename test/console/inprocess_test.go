package console

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	adminport "github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/test/harness"
)

// faultyCluster runs real members, admin ports and NameServers inside the test, each member on an in-memory file
// system, so that the test can break any of them alone.
type faultyCluster struct {
	t           *testing.T
	nameServers []string
	stopNames   []func()
	nodes       []*faultyNode
	dir         string
}

// faultyNode is one member with its admin port. The fields up to sees may be changed while it is stopped.
type faultyNode struct {
	name, group         string
	client, raft, admin string
	fs                  *vfs.Mem
	realDir             string
	peers               []raftlog.Peer
	cutFrom             string                       // a Raft address that it cannot dial
	floating            []adminport.FloatingAddress  // its view of the floating addresses
	sees                func(other *faultyNode) bool // whether it knows the admin port of another node; nil: of all

	broker                *broker.Broker
	server                *adminport.Server
	stopMember, stopAdmin func()
}

const (
	diskBytes    = 1 << 30
	reserveBytes = 64 << 20
	segmentBytes = 16 << 10
	rootPassword = "password-of-root"
)

// newFaultyCluster describes two NameServers, and a node for each element of groups, as a member of that broker group.
// It starts nothing.
func newFaultyCluster(t *testing.T, groups ...string) *faultyCluster {
	t.Helper()
	needBrowser(t)
	port := harness.FreeBase(t) - 1
	address := func() string { port++; return fmt.Sprint("127.0.0.1:", port) }
	c := &faultyCluster{t: t, nameServers: []string{address(), address()}, dir: harness.DataDir(t)}
	for i, group := range groups {
		n := &faultyNode{name: fmt.Sprint("n", i), group: group, client: address(), raft: address(), admin: address()}
		c.wipe(n)
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		for _, peer := range c.nodes {
			if peer.group == n.group {
				n.peers = append(n.peers, raftlog.Peer{Name: peer.name, Address: peer.raft})
			}
		}
	}
	return c
}

// up starts everything, and waits until each broker group has all its voters.
func (c *faultyCluster) up() *faultyCluster {
	c.t.Helper()
	for _, address := range c.nameServers {
		server, err := namesrv.New(namesrv.Options{Listener: c.listen(address), ReadyAfter: -1})
		harness.Must(c.t, err)
		c.stopNames = append(c.stopNames, c.run(server.Run))
	}
	for _, n := range c.nodes {
		c.start(n)
	}
	for _, n := range c.nodes {
		harness.MustRetry(c.t, func() error {
			st := n.broker.Status()
			if !st.Serving || len(st.Raft.Members) != len(n.peers) || slices.ContainsFunc(st.Raft.Members, func(m raftlog.Member) bool { return !m.Voter }) {
				return fmt.Errorf("%s is not ready: %+v", n.name, st)
			}
			return nil
		})
	}
	return c
}

// leaderFirst returns the nodes of a cluster with one broker group, beginning with the leader.
func (c *faultyCluster) leaderFirst() []*faultyNode {
	c.t.Helper()
	all := slices.Clone(c.nodes)
	harness.MustRetry(c.t, func() error {
		at := slices.IndexFunc(all, func(n *faultyNode) bool { st := n.broker.Status(); return st.Serving && st.Raft.State == "leader" })
		if at < 0 {
			return fmt.Errorf("none of %d nodes leads", len(all))
		}
		all[0], all[at] = all[at], all[0]
		return nil
	})
	return all
}

func (c *faultyCluster) start(n *faultyNode) {
	c.t.Helper()
	const timeout = 20 * time.Second // so that a busy machine causes no election
	var err error
	n.broker, err = broker.New(broker.Options{
		Name: n.group, Node: n.name, Advertise: n.client, Listener: c.listen(n.client), NameServers: c.nameServers,
		ForwardBudget: harness.Patience, FS: n.fs, Dir: "/data", RealDir: n.realDir,
		Raft: raftlog.Options{
			Listener: c.listen(n.raft), Peers: n.peers, HeartbeatTimeout: timeout, LeaderLeaseTimeout: timeout,
			Dial: func(ctx context.Context, address string) (net.Conn, error) {
				if address == n.cutFrom {
					return nil, net.ErrClosed
				}
				return new(net.Dialer).DialContext(ctx, "tcp", address)
			},
			SegmentBytes: segmentBytes, TailCacheBytes: 1, ReserveBytes: reserveBytes, ScrubRate: 2 * segmentBytes,
		},
	})
	harness.Must(c.t, err)
	n.stopMember = c.run(n.broker.Run)
	n.server = adminport.New(adminport.Options{
		Listener: c.listen(n.admin), Brokers: []adminport.Member{n.broker},
		Floating: func() []adminport.FloatingAddress { return n.floating },
		Groups: func() (all []string) {
			for _, other := range c.nodes {
				all = append(all, other.group)
			}
			return all
		},
		AddressesOf: func(_, node string) (raft, client string) {
			for _, other := range c.nodes {
				if other.name == node {
					raft = other.raft
				}
			}
			return raft, ""
		},
		PeersOf: func(group string) (all []string) {
			for _, other := range c.nodes {
				if other.group == group {
					all = append(all, other.name)
				}
			}
			return all
		},
		AdminOf: func(_, node string) string {
			if other := c.nodes[slices.IndexFunc(c.nodes, func(n *faultyNode) bool { return n.name == node })]; n.sees == nil || n.sees(other) {
				return other.admin
			}
			return ""
		},
	})
	n.stopAdmin = c.run(n.server.Run)
}

func (n *faultyNode) stop() {
	n.stopAdmin()
	n.stopMember()
}

// wipe gives a stopped node an empty disk.
func (c *faultyCluster) wipe(n *faultyNode) {
	c.t.Helper()
	var err error
	n.realDir, err = os.MkdirTemp(c.dir, n.name)
	harness.Must(c.t, err)
	n.fs = vfs.NewMem()
	n.fs.SetCapacity(diskBytes)
}

// copyDisk returns a function that gives a stopped node the disk back that it has now, while it is stopped too.
func (c *faultyCluster) copyDisk(n *faultyNode) (restore func()) {
	c.t.Helper()
	fs, dir := n.fs.KillClone(), filepath.Join(c.dir, "copy-of-"+n.name)
	harness.Must(c.t, os.CopyFS(dir, os.DirFS(n.realDir)))
	return func() { n.fs, n.realDir = fs, dir }
}

// leaveFree shrinks the disk of a node to its content and some free bytes.
func (c *faultyCluster) leaveFree(n *faultyNode, bytes int64) {
	c.t.Helper()
	total, free, err := n.fs.Usage("/data")
	harness.Must(c.t, err)
	n.fs.SetCapacity(total - free + bytes)
}

// change repeats an idempotent request to the API of a node until it succeeds.
func (c *faultyCluster) change(n *faultyNode, method, path, body string) {
	c.t.Helper()
	harness.MustRetry(c.t, func() error { return call(n.admin, method, "/v1/groups/"+n.group+path, body) })
}

func call(admin, method, path, body string) error {
	r, err := http.NewRequest(method, "http://"+admin+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("X-Access-Key", "root") // only a test that turns authentication on creates this user
	r.Header.Set("X-Secret-Key", rootPassword)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if answer, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s %s (%v)", method, path, resp.Status, answer, err)
	}
	return nil
}

// fillSegments sends enough messages to seal some segments of the log.
func (c *faultyCluster) fillSegments(n *faultyNode) {
	c.t.Helper()
	c.change(n, http.MethodPut, "/topics/orders", `{"queues":1}`)
	for range 8 {
		c.change(n, http.MethodPost, "/topics/orders/messages", fmt.Sprintf(`{"body":%q}`, strings.Repeat("x", segmentBytes/2)))
	}
}

// run runs a server until stop is called or the test ends.
func (c *faultyCluster) run(server func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := server(ctx); err != nil {
			c.t.Log("a server has ended:", err) // which some faults cause
		}
	})
	stop = func() { cancel(); running.Wait() }
	c.t.Cleanup(stop)
	return stop
}

func (c *faultyCluster) listen(address string) net.Listener {
	c.t.Helper()
	ln, err := net.Listen("tcp", address)
	harness.Must(c.t, err)
	c.t.Cleanup(func() { ln.Close() })
	return ln
}

// overview opens the overview that a node serves, and waits until it is healthy.
func (c *faultyCluster) overview(n *faultyNode) *page {
	c.t.Helper()
	p := open(c.t, n.admin, "en")
	p.visit(calmOverview)
	p.reads("Healthy")
	return p
}
