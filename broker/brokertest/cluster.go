package brokertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/proxy"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	clusterName   = "DefaultCluster"
	brokerName    = "RaftNode00"
	defaultQueues = 8
	// timeout bounds every wait. It is long because test machines are often overloaded.
	timeout = time.Minute
)

// Options configure a Cluster. The zero value starts a single broker.
type Options struct {
	// Members is the size of the broker group: 1 (the default) or 3. Three members elect a new leader after KillLeader.
	Members int
	// Topics are created with 8 queues each. Other topics are created when a 4.x producer first sends to them, but a
	// consumer that is already running can take 30 s to notice that.
	Topics []string
	// Groups are the consumer groups to create. Other consumer groups are created on first use.
	Groups []string
	// Log receives the servers' log, for example t.Output(). By default the log is discarded.
	Log io.Writer
}

// Cluster is a running NameServer, broker group and gRPC proxy. Use Start to create one.
type Cluster struct {
	// NameServerAddr is the "host:port" for clients of the 4.x remoting protocol.
	NameServerAddr string
	// GRPCAddr is the "host:port" for RocketMQ 5 gRPC clients. It accepts plain text, and TLS with a self-signed
	// certificate. The proxy does not belong to a member, and keeps running when one is killed.
	GRPCAddr string

	mu      sync.Mutex // held for the whole of each exported method
	members []*member
}

// Start starts a cluster and returns when it accepts messages and has the topics and consumer groups of o. It fails the
// test if that is not possible. The cluster stops and its data is removed when the test and its subtests have ended.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := &Cluster{}
	check(t, "start", c.start(t, o))
	for _, topic := range o.Topics {
		c.CreateTopic(t, topic, defaultQueues)
	}
	for _, group := range o.Groups {
		c.CreateGroup(t, group)
	}
	return c
}

// CreateTopic creates a topic with the given number of queues, or sets the number of queues of an existing topic. It
// returns when the NameServer has the route. It waits for an election in progress, and fails the test if a majority of
// the members is not running.
func (c *Cluster) CreateTopic(t testing.TB, name string, queues int) {
	t.Helper()
	what := fmt.Sprintf("create topic %q", name)
	check(t, what, message.ValidateTopic(name))
	if queues < 1 || queues > math.MaxInt32 {
		t.Fatalf("brokertest: %s: %d is not a valid number of queues", what, queues)
	}
	n := int32(queues)
	check(t, what, c.administer(func(ctx context.Context, cl *client.Client, leader string) error {
		change := client.TopicChange{Name: name, ReadQueues: &n, WriteQueues: &n, HideUnread: true}
		if _, err := cl.Admin().ChangeTopic(ctx, []string{leader}, change); err != nil {
			return err
		}
		return wait.Until(ctx, func() bool {
			route, err := cl.RefreshRoute(ctx, name)
			return err == nil && slices.ContainsFunc(route.Brokers, func(b client.RouteBroker) bool { return b.ReadQueues == n })
		})
	}))
}

// CreateGroup creates a consumer group with RocketMQ's default settings. It waits for a leader as CreateTopic does.
func (c *Cluster) CreateGroup(t testing.TB, name string) {
	t.Helper()
	what := fmt.Sprintf("create consumer group %q", name)
	check(t, what, message.ValidateGroup(name))
	check(t, what, c.administer(func(ctx context.Context, cl *client.Client, _ string) error {
		return cl.Admin().CreateGroup(ctx, clusterName, protocol.DefaultSubscriptionGroupConfig(name))
	}))
}

// KillLeader stops the leader and returns its member number, counted from 0, for Restart. To clients and to the other
// members this looks like a crash: all connections close at once and new ones are refused. The member's files are
// closed normally.
//
// KillLeader waits for an election in progress, but not for the election that it causes. It fails the test if a
// majority of the members is not running.
func (c *Cluster) KillLeader(t testing.TB) int {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	leader, err := c.awaitLeader()
	check(t, "kill the leader", err)
	check(t, "kill the leader", c.members[leader].kill())
	return leader
}

// Restart starts a member that KillLeader has stopped, with the same data and addresses. It returns when all running
// members serve clients. It fails the test if the member does not exist or is running.
func (c *Cluster) Restart(t testing.TB, member int) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	check(t, fmt.Sprintf("restart member %d", member), c.restart(member))
}

func check(t testing.TB, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("brokertest: %s: %v", what, err)
	}
}

// start registers a cleanup for each part. Cleanups run in reverse order, so the proxy stops first and the data is
// removed last.
func (c *Cluster) start(t testing.TB, o Options) error {
	size := cmp.Or(o.Members, 1)
	if size != 1 && size != 3 {
		return fmt.Errorf("Options.Members is %d, but must be 1 or 3", size)
	}
	logger := hclog.NewNullLogger()
	if o.Log != nil {
		log := &logWriter{out: o.Log}
		t.Cleanup(log.close)
		logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Info, Output: log})
	}
	dir := t.TempDir()
	if err := c.startNameServer(t, logger); err != nil {
		return fmt.Errorf("NameServer: %w", err)
	}
	if err := c.startMembers(t, size, dir, logger); err != nil {
		return err
	}
	if err := c.startProxy(t, logger); err != nil {
		return fmt.Errorf("gRPC proxy: %w", err)
	}
	_, err := c.awaitLeader()
	return err
}

func (c *Cluster) startNameServer(t testing.TB, logger hclog.Logger) error {
	ln, err := listen(anyPort)
	if err != nil {
		return err
	}
	t.Cleanup(func() { ln.Close() })
	server, err := namesrv.New(namesrv.Options{
		Listener:   ln,
		ReadyAfter: -1,
		Cluster:    clusterName,
		Groups:     []string{brokerName},
		Logger:     logger,
	})
	if err != nil {
		return err
	}
	c.NameServerAddr = ln.Addr().String()
	cleanUp(t, "NameServer", run(server.Run).stop)
	return nil
}

func (c *Cluster) startMembers(t testing.TB, size int, dir string, logger hclog.Logger) error {
	var peers []raftlog.Peer
	advertised := map[string]string{}
	for i := range size {
		m := &member{name: fmt.Sprintf("n%d", i)}
		for _, p := range []*port{&m.clientPort, &m.raftPort} {
			t.Cleanup(p.release)
			if err := p.reserve(); err != nil {
				return err
			}
		}
		peers = append(peers, raftlog.Peer{Name: m.name, Address: m.raftPort.addr})
		advertised[m.name] = m.clientPort.addr
		c.members = append(c.members, m)
	}

	cleanUp(t, "broker group", c.killAll)
	for _, m := range c.members {
		m.options = broker.Options{
			Cluster:         clusterName,
			Name:            brokerName,
			Node:            m.name,
			Advertise:       m.clientPort.addr,
			Advertised:      advertised,
			NameServers:     []string{c.NameServerAddr},
			Dir:             filepath.Join(dir, m.name),
			Logger:          logger.Named(m.name),
			AutoCreateTopic: true,
			AutoCreateGroup: true,
			FollowerReads:   true,
			DefaultQueues:   defaultQueues,
			Raft: raftlog.Options{
				Peers:          peers,
				SegmentBytes:   8 << 20,
				TailCacheBytes: 4 << 20,
				ReserveBytes:   8 << 20,
			},
		}
		if err := m.start(); err != nil {
			return fmt.Errorf("member %s: %w", m.name, err)
		}
	}
	return nil
}

func (c *Cluster) startProxy(t testing.TB, logger hclog.Logger) error {
	config, err := selfSignedConfig()
	if err != nil {
		return err
	}
	ln, err := listen(anyPort)
	if err != nil {
		return err
	}
	n := newNetwork()
	t.Cleanup(n.disconnect)
	server, err := proxy.New(proxy.Options{
		Listener:    optionalTLSListener{n.listener(ln), config},
		NameServers: []string{c.NameServerAddr},
		Logger:      logger,
	})
	if err != nil {
		return err
	}
	c.GRPCAddr = ln.Addr().String()
	running := run(server.Run)
	cleanUp(t, "gRPC proxy", func() error {
		n.disconnect() // otherwise the proxy waits for clients that the test has left open
		return running.stop()
	})
	return nil
}

func cleanUp(t testing.TB, what string, stop func() error) {
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Errorf("brokertest: %s: %v", what, err)
		}
	})
}

// killAll stops the members in parallel. Their data is about to be removed, so an orderly departure would only take
// time.
func (c *Cluster) killAll() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := make([]error, len(c.members))
	var wg sync.WaitGroup
	for i, m := range c.members {
		wg.Go(func() { errs[i] = m.kill() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (c *Cluster) restart(i int) error {
	if i < 0 || i >= len(c.members) {
		return fmt.Errorf("the members are numbered from 0 to %d", len(c.members)-1)
	}
	if c.members[i].isRunning() {
		return errors.New("it is already running")
	}
	if err := c.members[i].start(); err != nil {
		return err
	}
	_, err := c.awaitLeader()
	return err
}

var errNoQuorum = errors.New("there is no leader because a majority of the members is not running; call Restart first")

// awaitLeader waits until every running member serves clients and the NameServer names the leader, and returns the
// leader's number.
func (c *Cluster) awaitLeader() (int, error) {
	running := slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return !m.isRunning() })
	if len(running) <= len(c.members)/2 {
		return 0, errNoQuorum
	}
	cl, err := c.newClient()
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var leader *member
	if wait.Until(ctx, func() bool {
		leader, err = findLeader(ctx, cl, running)
		return err == nil || errors.Is(err, errStopped)
	}) != nil {
		err = fmt.Errorf("not ready after %v: %w", timeout, err)
	}
	return slices.Index(c.members, leader), err
}

// findLeader returns the leader, or the reason why the broker group is not ready.
func findLeader(ctx context.Context, cl *client.Client, running []*member) (*member, error) {
	for _, m := range running {
		if err := m.service.failure(); err != nil {
			return nil, fmt.Errorf("member %s: %w", m.name, err)
		}
	}
	var leader *member
	for _, m := range running {
		status := m.broker.Status()
		if registration := status.NameServers[m.options.NameServers[0]]; !status.Serving || registration != "ok" {
			return nil, fmt.Errorf("member %s: Raft state %q, serving: %t, registration: %s", m.name, status.Raft.State, status.Serving, registration)
		}
		if status.BrokerID == 0 {
			leader = m
		}
	}
	listed, err := cl.Admin().Leaders(ctx, clusterName)
	if err != nil {
		return nil, err
	}
	if leader == nil || !slices.Contains(listed, leader.clientPort.addr) {
		return nil, errors.New("the NameServer does not list the current leader")
	}
	return leader, nil
}

// administer calls do with a new client and the leader's address. It repeats the call if leadership moved in the
// meantime or the leader was temporarily unavailable, as it is during a slow fsync, so do must be idempotent.
func (c *Cluster) administer(do func(ctx context.Context, cl *client.Client, leader string) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	cl, err := c.newClient()
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_ = wait.Until(ctx, func() bool { // on a timeout, err is that of the last attempt
		var i int
		if i, err = c.awaitLeader(); err != nil {
			return true
		}
		leader := c.members[i]
		term := leader.broker.Status().Raft.Term
		if err = do(ctx, cl, leader.clientPort.addr); err == nil {
			return true
		}
		after := leader.broker.Status()
		return after.BrokerID == 0 && after.Raft.Term == term && !client.IsCode(err, protocol.ServiceNotAvailable, protocol.SystemBusy)
	})
	return err
}

func (c *Cluster) newClient() (*client.Client, error) {
	return client.New(client.Options{NameServers: []string{c.NameServerAddr}, Timeout: timeout})
}

// logWriter discards what is logged after the cluster has stopped, because t.Output() panics if it is used after the
// end of its test.
type logWriter struct {
	mu  sync.Mutex
	out io.Writer
}

func (w *logWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Write(p)
}

func (w *logWriter) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.out = io.Discard
}
