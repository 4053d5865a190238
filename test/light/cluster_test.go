package light

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
)

const (
	clusterName = "Sim"
	nameServer  = "10.1.0.1:9876"
	clientHost  = "10.2.0.1"
)

// cluster is a NameServer and broker groups. It embeds the first broker group, which holds the catalog.
type cluster struct {
	*group
	t       *testing.T
	ctx     context.Context
	net     *netsim.Network
	rng     *rand.Rand
	groups  []*group
	running sync.WaitGroup
	clients []*client.Client
	client  *client.Client // the one that requests use unless target.as says otherwise
	// configure, if set, changes the options of a member each time it starts.
	configure func(o *broker.Options)
}

type group struct {
	c       *cluster
	name    string
	members []*member
}

type member struct {
	g          *group
	name, host string
	disk       *vfs.Mem
	databases  string         // the real directory of the bbolt files
	broker     *broker.Broker // nil while it is down
	cancel     context.CancelFunc
}

// simulate runs a test in virtual time on one stopped broker group. Set c.configure if need be, and call c.start.
func simulate(t *testing.T, members int, test func(c *cluster)) {
	simulateGroups(t, []int{members}, test)
}

// simulateGroups is simulate for several broker groups with the given numbers of members.
func simulateGroups(t *testing.T, sizes []int, test func(c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		c := &cluster{t: t, ctx: ctx, net: netsim.New(), rng: rand.New(rand.NewPCG(1, 1))}
		c.net.SetDefaultLatency(time.Millisecond)
		for i, size := range sizes {
			g := &group{c: c, name: fmt.Sprint("g", i)}
			for n := range size {
				m := &member{g: g, name: fmt.Sprint("n", n), host: fmt.Sprintf("10.0.%d.%d", i, n+1)}
				m.wipe()
				g.members = append(g.members, m)
			}
			c.groups = append(c.groups, g)
		}
		c.group = c.groups[0]
		ln, err := c.net.Host("10.1.0.1").Listen(nameServer)
		c.must(err)
		server, err := namesrv.New(namesrv.Options{Listener: ln, ReadyAfter: -1, AdminAllow: []string{"10.0.0.0/8"}})
		c.must(err)
		c.running.Go(func() { _ = server.Run(ctx) })
		defer func() {
			c.net.HealAll()
			cancel()
			c.running.Wait()
			for _, cl := range c.clients {
				cl.Close()
			}
		}()
		c.client = c.newClient("", "")
		test(c)
	})
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// newClient returns a client with connections of its own. It waits long enough for any long poll.
func (c *cluster) newClient(user, password string) *client.Client {
	cl, err := client.New(client.Options{NameServers: []string{nameServer}, Dial: c.net.Host(clientHost).Dial, AccessKey: user, SecretKey: password, Timeout: 70 * time.Second})
	c.must(err)
	c.clients = append(c.clients, cl)
	return cl
}

// run lets virtual time pass. A virtual minute of three members costs about 50 ms of CPU.
func (c *cluster) run(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// until lets up to three virtual minutes pass until problem returns "".
func (c *cluster) until(problem func() string) {
	c.t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; c.run(50 * time.Millisecond) {
		why := problem()
		if why == "" {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("after three minutes: %s", why)
		}
	}
}

// unless returns "" if ok, and else the formatted problem.
func unless(ok bool, format string, args ...any) string {
	if ok {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// start starts all members that are down, and waits until they serve at their binary's feature level and are registered.
func (c *cluster) start() {
	c.t.Helper()
	var all []*member
	for _, g := range c.groups {
		all = append(all, g.members...)
	}
	for _, m := range all {
		m.boot()
	}
	var o broker.Options
	if c.configure != nil {
		c.configure(&o)
	}
	c.until(func() string {
		for _, m := range all {
			if s := m.broker.Status(); !s.Serving || s.NameServers[nameServer] != "ok" || s.Level < cmp.Or(o.Raft.Level, state.Level()) {
				return fmt.Sprintf("%s of %s does not serve: %s", m.name, m.g.name, s.Raft.State)
			}
		}
		return ""
	})
}

// leader waits for a member that leads and serves.
func (g *group) leader() (leader *member) {
	g.c.t.Helper()
	g.c.until(func() string {
		for _, m := range g.members {
			if m.broker == nil {
				continue
			}
			if s := m.broker.Status(); s.Raft.State == "leader" && s.Serving {
				leader = m
			}
		}
		return unless(leader != nil, "%s has no leader", g.name)
	})
	return leader
}

// follower returns a running member that does not lead.
func (g *group) follower() *member {
	leader := g.leader()
	return g.members[slices.IndexFunc(g.members, func(m *member) bool { return m != leader && m.broker != nil })]
}

// state returns the leader's state.
func (g *group) state() *state.State { return g.leader().broker.State() }

// transferLeadership makes a follower the leader.
func (g *group) transferLeadership() {
	g.c.t.Helper()
	to := g.follower()
	g.c.must(g.leader().broker.Node().TransferLeadership(g.c.ctx, to.name))
	g.c.until(func() string { return unless(g.leader() == to, "%s does not lead", to.name) })
}

// withTier returns a value for cluster.configure that archives messages in store, and removes them from the log soon afterwards.
func withTier(store *memstore.Store) func(o *broker.Options) {
	return func(o *broker.Options) {
		o.Tier = broker.TierOptions{Store: store, Interval: 2 * time.Second, LocalRetention: 4 * time.Second}
	}
}

// evictAll waits until all messages that were sent so far are only in the archive, on all running members. It needs withTier.
func (g *group) evictAll() {
	c := g.c
	c.t.Helper()
	c.until(func() string { return unless(g.state().Archive() != nil, "the tier is off") })
	boundary, err := g.leader().broker.Boundary(c.ctx)
	c.must(err)
	c.until(func() string {
		return unless(!slices.ContainsFunc(g.members, func(m *member) bool { return m.broker != nil && m.broker.State().Retained() < boundary }),
			"the log before snapshot point %d is not removed", boundary)
	})
}

// restore replaces a running broker group of one member by one that is restored from its backup.
func (g *group) restore() {
	c, m := g.c, g.members[0]
	c.t.Helper()
	node := m.broker.Node()
	backup, err := node.Backup(c.ctx, node.Status().CommitIndex, "test")
	c.must(err)
	var file bytes.Buffer
	c.must(errors.Join(backup.Write(&file), backup.Close()))
	m.wipe()
	reader, err := raftlog.OpenBackup(&file)
	c.must(err)
	o := m.raftOptions()
	o.Level = state.Level()
	_, err = reader.Restore(o)
	c.must(err)
	c.start()
}

func (m *member) address() string     { return m.host + ":10911" }
func (m *member) raftAddress() string { return m.host + ":10912" }

func (m *member) raftOptions() raftlog.Options {
	o := raftlog.Options{
		FS: m.disk, Dir: "/data", RealDir: m.databases, Group: m.g.name, Name: m.name, Secret: []byte("secret of " + m.g.name),
		SegmentBytes: 256 << 10, TailCacheBytes: 256 << 10, ReserveBytes: 1 << 20, EntryBytesMax: 128 << 10,
	}
	for _, peer := range m.g.members {
		o.Peers = append(o.Peers, raftlog.Peer{Name: peer.name, Address: peer.raftAddress()})
	}
	return o
}

// boot starts the member if it is down. With RAFTMQ_TEST_LOG set, it logs to standard error.
func (m *member) boot() {
	if m.broker != nil {
		return
	}
	c, host := m.g.c, m.g.c.net.Host(m.host)
	o := broker.Options{
		Cluster: clusterName, Name: m.g.name, Node: m.name, Advertise: m.address(), NameServers: []string{nameServer}, Dial: host.Dial,
		FS: m.disk, Dir: "/data", RealDir: m.databases, AutoCreateTopic: true, AutoCreateGroup: true, AdminAllow: []string{"10.0.0.0/8"}, Raft: m.raftOptions(),
		Retention: 72 * time.Hour, FollowerReads: true,
		Catalog: broker.CatalogOptions{Group: c.name, Secret: []byte("secret of " + c.name)},
	}
	for _, holder := range c.members {
		o.Catalog.Addresses = append(o.Catalog.Addresses, holder.raftAddress())
	}
	if os.Getenv("RAFTMQ_TEST_LOG") != "" {
		o.Logger = hclog.New(&hclog.LoggerOptions{Name: m.g.name + "/" + m.name})
	}
	if c.configure != nil {
		c.configure(&o)
	}
	var err error
	o.Listener, err = host.Listen(m.address())
	c.must(err)
	o.Raft.Listener, err = host.Listen(m.raftAddress())
	c.must(err)
	o.Raft.Dial = host.Dial
	b, err := broker.New(o)
	c.must(err)
	ctx, cancel := context.WithCancel(c.ctx)
	m.broker, m.cancel = b, cancel
	c.running.Go(func() {
		if err := b.Run(ctx); err != nil && ctx.Err() == nil && !host.Killed() {
			c.t.Errorf("%s of %s ended: %v", m.name, m.g.name, err)
		}
	})
}

// crash cuts the member's power. Its goroutines end on a copy of its files.
func (m *member) crash() {
	if m.broker == nil {
		return
	}
	c := m.g.c
	c.net.Host(m.host).Kill()
	synctest.Wait()
	m.disk, m.databases, m.broker = m.disk.CrashClone(c.rng), m.copyDatabases(), nil
	m.cancel()
}

// copyDatabases copies the bbolt files to a new directory. Their commits count as atomic.
func (m *member) copyDatabases() string {
	to := vfs.MemDir(m.g.c.t)
	for _, name := range []string{"stable.db", "state.db"} {
		if b, err := os.ReadFile(filepath.Join(m.databases, name)); !errors.Is(err, fs.ErrNotExist) {
			m.g.c.must(errors.Join(err, os.WriteFile(filepath.Join(to, name), b, 0o600)))
		}
	}
	return to
}

// wipe crashes the member and gives it an empty disk.
func (m *member) wipe() {
	m.crash()
	m.disk, m.databases = vfs.NewMem(), vfs.MemDir(m.g.c.t)
	m.disk.SetCapacity(1 << 40)
}
