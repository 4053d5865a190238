package console

import (
	"bufio"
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
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/console/internal/outbound"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
)

// testCluster is a NameServer and real broker groups on loopback. Each node has one member and an admin port.
type testCluster struct {
	t           testing.TB
	namesrv     string
	nodes       []*testNode
	nodeChanges atomic.Int64
	sampled     time.Time // of the last call of sample
}

type testNode struct {
	name, group         string
	client, raft, admin net.Listener
	broker              *broker.Broker
	server              *Server
	stop                func() // stops the member, but not its admin port
}

func (n *testNode) address() string { return n.admin.Addr().String() }

// loopbackListener listens on a port that refuses connections from the listener's Close until the test ends. An idle
// connection to the port keeps the kernel from assigning it to another listener, in this process or in the tests of
// another package.
func loopbackListener(t testing.TB) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dialed, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialed.Close() })
	accepted, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return ln
}

// startCluster starts one node for each element of groups, as a member of that broker group. token may be empty.
func startCluster(t testing.TB, token string, groups ...string) *testCluster {
	t.Helper()
	return startClusterWith(t, token, func(*broker.Options) {}, groups...)
}

// startClusterWith is startCluster with changes to the options of each member.
func startClusterWith(t testing.TB, token string, configure func(*broker.Options), groups ...string) *testCluster {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	ln := loopbackListener(t)
	c := &testCluster{t: t, namesrv: ln.Addr().String()}
	for i, group := range groups {
		c.nodes = append(c.nodes, &testNode{name: fmt.Sprint("n", i), group: group, client: loopbackListener(t),
			raft: loopbackListener(t), admin: loopbackListener(t)})
	}
	dir := vfs.MemDir(t)
	t.Cleanup(func() { stop(); running.Wait() })
	names, err := namesrv.New(namesrv.Options{Listener: ln, ReadyAfter: -1})
	if err != nil {
		t.Fatal(err)
	}
	running.Go(func() { names.Run(ctx) })
	for _, n := range c.nodes {
		secret := []byte("the Raft secret of " + n.group)
		o := broker.Options{
			Cluster: "c", Name: n.group, Node: n.name, Advertise: n.client.Addr().String(), Listener: n.client, NameServers: []string{c.namesrv},
			FS: vfs.NewMem(), Dir: "/data", RealDir: mkdir(t, dir, n.name), AutoCreateGroup: true,
			Raft: raftlog.Options{Listener: n.raft, Secret: secret, SegmentBytes: 4 << 20},
		}
		for _, peer := range c.of(n.group) {
			o.Raft.Peers = append(o.Raft.Peers, raftlog.Peer{Name: peer.name, Address: peer.raft.Addr().String()})
		}
		if len(o.Raft.Peers) > 1 { // a busy machine must not cost the leader its lease
			o.Raft.HeartbeatTimeout, o.Raft.LeaderLeaseTimeout = 2*time.Second, 2*time.Second
		}
		configure(&o)
		if n.broker, err = broker.New(o); err != nil {
			t.Fatal(err)
		}
		n.server = New(c.options(n, token, secret, groups))
		own, stop := context.WithCancel(ctx)
		stopped := make(chan struct{})
		n.stop = func() { stop(); <-stopped } // a member that is stopping still votes
		running.Go(func() { defer close(stopped); n.broker.Run(own) })
		clear(n.server.handlers.series.samplers) // tests take the samples, see sample
		running.Go(func() { n.server.Run(ctx) })
	}
	for _, n := range c.nodes {
		c.eventually(n.name+" serves", func() bool {
			st := n.broker.Status()
			return st.Serving && st.NameServers[c.namesrv] == "ok"
		})
	}
	return c
}

func mkdir(t testing.TB, parent, name string) string {
	t.Helper()
	dir := filepath.Join(parent, name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

func (c *testCluster) options(n *testNode, token string, secret []byte, groups []string) Options {
	return Options{
		Listener: n.admin, Brokers: []Member{n.broker}, Token: token, PeerSecrets: [][]byte{secret}, Layout: func() *layout.Layout { return &layout.Layout{} },
		Drainer: &switched{}, Pprof: true,
		Groups:   func() []string { return groups },
		Settings: func() []Setting { return []Setting{{Key: "node", Value: n.name}} },
		Promote: func(context.Context, restore.Promotion) (restore.Promoted, error) {
			c.nodeChanges.Add(1)
			return restore.Promoted{}, nil
		},
		AllowFirstStart: func(context.Context) error { c.nodeChanges.Add(1); return nil },
		Reload:          func() (Reloaded, error) { c.nodeChanges.Add(1); return Reloaded{}, nil },
		PeersOf: func(group string) (names []string) {
			for _, peer := range c.of(group) {
				names = append(names, peer.name)
			}
			return names
		},
		AdminOf: func(_, node string) string {
			return c.nodes[slices.IndexFunc(c.nodes, func(n *testNode) bool { return n.name == node })].address()
		},
	}
}

func (c *testCluster) of(group string) []*testNode {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *testNode) bool { return n.group != group })
}

// leaderFirst returns the nodes of a broker group, beginning with its leader.
func (c *testCluster) leaderFirst(group string) []*testNode {
	all, at := c.of(group), -1
	c.eventually(group+" has a leader", func() bool {
		at = slices.IndexFunc(all, func(n *testNode) bool { st := n.broker.Status(); return st.Serving && st.BrokerID == 0 })
		return at >= 0
	})
	all[0], all[at] = all[at], all[0]
	return all
}

func (c *testCluster) eventually(what string, is func() bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	if wait.Until(ctx, is) != nil {
		c.t.Fatalf("timed out waiting until %s", what)
	}
}

// wireClient returns a RocketMQ client with the credentials of a user.
func (c *testCluster) wireClient(user, id string) *client.Client {
	c.t.Helper()
	wire, err := client.New(client.Options{NameServers: []string{c.namesrv}, AccessKey: user, SecretKey: passwordOf(user), ClientID: id, Timeout: time.Minute})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { wire.Close() })
	return wire
}

// identity adds credentials to a request.
type identity func(r *http.Request, body []byte)

func anonymous(*http.Request, []byte) {}

func passwordOf(user string) string { return "password-of-" + user }

func withHeaders(pairs ...string) identity {
	return func(r *http.Request, _ []byte) {
		for i := 0; i < len(pairs); i += 2 {
			r.Header.Set(pairs[i], pairs[i+1])
		}
	}
}

func asUser(user string) identity {
	return withHeaders(headerAccessKey, user, headerSecretKey, passwordOf(user))
}

func signedAs(user string) identity {
	return (&Credentials{User: user, Password: passwordOf(user)}).attach
}

// open sends a request as a page of the console does, so that a follower relays it and another node may answer.
func (c *testCluster) open(n *testNode, who identity, method, path, body string) *http.Response {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	c.t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, method, "http://"+n.address()+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	r.Header.Set("Origin", "http://"+n.address())
	r.Header.Set(headerAnyNode, "1")
	who(r, []byte(body))
	resp, err := outbound.Transport(nil).RoundTrip(r)
	if err != nil {
		c.t.Fatalf("%s %s: %v", method, path, err)
	}
	return resp
}

// ask returns the status and the body of an answer; of a stream, its first event.
func (c *testCluster) ask(n *testNode, who identity, method, path, body string) (int, string) {
	c.t.Helper()
	resp := c.open(n, who, method, path, body)
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return resp.StatusCode, nextEvent(bufio.NewReader(resp.Body))
	}
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatalf("%s %s: %v", method, path, err)
	}
	return resp.StatusCode, string(answer)
}

// nextEvent returns the data of the next event of a stream, "" at its end.
func nextEvent(stream *bufio.Reader) string {
	for {
		line, err := stream.ReadString('\n')
		if data, ok := strings.CutPrefix(line, "data: "); ok || err != nil {
			return data
		}
	}
}

func (c *testCluster) must(n *testNode, who identity, method, path, body string) string {
	c.t.Helper()
	status, answer := c.ask(n, who, method, path, body)
	if status != http.StatusOK {
		c.t.Fatalf("%s %s: %d %s", method, path, status, answer)
	}
	return answer
}

// addUser creates a user in one broker group, with rules of the form "ACTIONS RESOURCE".
func (c *testCluster) addUser(group, user string, rules ...string) {
	c.t.Helper()
	n, path := c.leaderFirst(group)[0], groupPath(group, "users", user)
	c.must(n, asUser("root"), "PUT", path, fmt.Sprintf(`{"password":%q,"super":%t}`, passwordOf(user), user == "root"))
	for _, rule := range rules {
		actions, resource, _ := strings.Cut(rule, " ")
		c.must(n, asUser("root"), "PUT", path+"/rules", fmt.Sprintf(`{"resource":%q,"actions":["%s"]}`, resource, strings.ReplaceAll(actions, ",", `","`)))
	}
	c.settle(group)
}

// requireLogin turns authentication and authorization on in a broker group that has the user root.
func (c *testCluster) requireLogin(group string) {
	c.t.Helper()
	c.must(c.leaderFirst(group)[0], asUser("root"), "PUT", groupPath(group, "access"), `{"on":true}`)
	c.settle(group)
}

// settle waits until every member of a broker group has applied what its leader has.
func (c *testCluster) settle(group string) {
	c.t.Helper()
	nodes := c.leaderFirst(group)
	applied := nodes[0].broker.Status().Raft.CommitIndex
	for _, n := range nodes {
		c.eventually(n.name+" has caught up", func() bool { return n.broker.Status().Raft.AppliedIndex >= applied })
	}
}
