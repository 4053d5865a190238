package tier

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
)

const (
	clusterName = "Sim"
	groupName   = "g0"
	nameServer  = "10.1.0.1:9876"

	// The tier's times in these tests. A virtual minute of three members costs about 50 ms of CPU.
	interval       = 2 * time.Second
	localRetention = 4 * time.Second
	deleteDelay    = 20 * time.Second
)

// group is one broker group with a NameServer and a client, on a network of their own.
type group struct {
	t       *testing.T
	ctx     context.Context
	net     *netsim.Network
	rng     *rand.Rand
	running sync.WaitGroup
	members []*member
	store   *memstore.Store
	// configure, if set, changes the options of a member each time it starts.
	configure func(o *broker.Options)

	client   *client.Client
	producer *client.Producer
	sent     map[client.Queue][]sentMessage // acknowledged, in order
}

type member struct {
	g          *group
	name, host string
	disk       *vfs.Mem
	databases  string         // the real directory of the bbolt files
	broker     *broker.Broker // nil while it is down
	cancel     context.CancelFunc
}

// simulate runs a test in virtual time on a stopped broker group with an empty object store. Set g.configure if need be, and call g.start.
func simulate(t *testing.T, members int, test func(g *group)) {
	synctest.Test(t, func(t *testing.T) {
		g, stop := newGroup(t, members, &memstore.Store{})
		defer stop()
		test(g)
	})
}

// newGroup returns a stopped broker group, and the function that ends it. Several groups may share a store, as the copies of one broker group do.
func newGroup(t *testing.T, members int, store *memstore.Store) (g *group, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	g = &group{t: t, ctx: ctx, net: netsim.New(), rng: rand.New(rand.NewPCG(1, 1)), store: store, sent: map[client.Queue][]sentMessage{}}
	g.net.SetDefaultLatency(time.Millisecond)
	for n := range members {
		m := &member{g: g, name: fmt.Sprint("n", n), host: fmt.Sprint("10.0.0.", n+1)}
		m.wipe()
		g.members = append(g.members, m)
	}
	ln, err := g.net.Host("10.1.0.1").Listen(nameServer)
	g.must(err)
	server, err := namesrv.New(namesrv.Options{Listener: ln, ReadyAfter: -1, AdminAllow: []string{"10.0.0.0/8"}})
	g.must(err)
	g.running.Go(func() { _ = server.Run(ctx) })
	g.client, err = client.New(client.Options{NameServers: []string{nameServer}, Dial: g.net.Host("10.2.0.1").Dial, Timeout: 5 * time.Second})
	g.must(err)
	g.producer = g.client.NewProducer(client.ProducerOptions{RetryFor: 10 * time.Second})
	return g, func() {
		g.net.HealAll()
		cancel()
		g.running.Wait()
		g.client.Close()
	}
}

func (g *group) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// refused fails the test unless err contains text.
func (g *group) refused(err error, text string) {
	g.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		g.t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// run lets virtual time pass.
func (g *group) run(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// until lets up to three virtual minutes pass until problem returns "".
func (g *group) until(problem func() string) {
	g.t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; g.run(100 * time.Millisecond) {
		why := problem()
		if why == "" {
			return
		}
		if time.Now().After(end) {
			g.t.Fatalf("after three minutes: %s", why)
		}
	}
}

// await returns at the very moment at which event is closed.
func (g *group) await(event <-chan struct{}) {
	g.t.Helper()
	select {
	case <-event:
	case <-time.After(3 * time.Minute):
		g.t.Fatal("nothing has happened for three minutes")
	}
}

// unless returns "" if ok, and else the formatted problem.
func unless(ok bool, format string, args ...any) string {
	if ok {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// start starts the members that are down, and waits until all serve and are registered.
func (g *group) start() {
	g.t.Helper()
	for _, m := range g.members {
		m.boot()
	}
	g.until(func() string {
		for _, m := range g.members {
			if s := m.broker.Status(); !s.Serving || s.NameServers[nameServer] != "ok" || s.Level < state.LevelCatalog {
				return fmt.Sprintf("%s does not serve: %s", m.name, s.Raft.State)
			}
		}
		return ""
	})
}

func (g *group) crash() {
	for _, m := range g.members {
		m.crash()
	}
}

// leader waits for a member that serves as the leader.
func (g *group) leader() (leader *member) {
	g.t.Helper()
	g.until(func() string {
		for _, m := range g.members {
			if m.broker != nil && m.broker.Status().Serving && m.broker.Node().LeaseValid() {
				leader = m
				return ""
			}
		}
		return "no leader"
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

// awaitTier waits until the tier is on.
func (g *group) awaitTier() {
	g.t.Helper()
	g.until(func() string { return unless(g.state().Archive() != nil, "the tier is off") })
}

// archiveAll makes a snapshot point, and waits until the log before it is archived.
func (g *group) archiveAll() {
	g.t.Helper()
	g.awaitTier()
	boundary, err := g.leader().broker.Boundary(g.ctx)
	g.must(err)
	g.until(func() string {
		return unless(g.state().Archive().Boundary >= boundary, "snapshot point %d is not archived", boundary)
	})
}

// evictAll waits until all messages that were sent so far are only in the archive, on all running members.
func (g *group) evictAll() {
	g.t.Helper()
	g.archiveAll()
	boundary := g.state().Archive().Boundary
	g.until(func() string {
		return unless(!slices.ContainsFunc(g.members, func(m *member) bool { return m.broker != nil && m.broker.State().Retained() < boundary }),
			"the log before snapshot point %d is not removed", boundary)
	})
	g.until(func() string { // the files follow the state a little later, and a backup would still contain them
		return unless(g.leader().broker.Status().Raft.FirstIndex >= boundary, "the leader still has the log before snapshot point %d", boundary)
	})
}

// snapshotPointsOnRequest configures a member to make no snapshot points by time, so that a test knows which messages share an interval. Archived log is
// removed at once.
func snapshotPointsOnRequest(o *broker.Options) {
	o.Tier.Interval, o.Tier.LocalRetention, o.RetentionBytes = time.Hour, time.Hour, 1
}

// errOutage is the answer of the store during an outage.
var errOutage = errors.New("the store is down")

// outage makes every request to the store fail, until g.store.SetFaults(nil).
func (g *group) outage() {
	g.store.SetFaults(func(memstore.Request) memstore.Fault { return memstore.Fault{Err: errOutage} })
}

// objects lists the objects whose names contain part.
func (g *group) objects(part string) (all []objectstore.Object) {
	g.t.Helper()
	for object, err := range g.store.List(g.ctx, "") {
		g.must(err)
		if strings.Contains(object.Name, part) {
			all = append(all, object)
		}
	}
	return all
}

// backup returns a tar backup of the leader.
func (g *group) backup() []byte {
	g.t.Helper()
	node := g.leader().broker.Node()
	backup, err := node.Backup(g.ctx, node.Status().CommitIndex, "test")
	g.must(err)
	var file bytes.Buffer
	g.must(errors.Join(backup.Write(&file), backup.Close()))
	return file.Bytes()
}

// restore fills a stopped, empty broker group of one member from a tar backup.
func (g *group) restore(file []byte) {
	g.t.Helper()
	reader, err := raftlog.OpenBackup(bytes.NewReader(file))
	g.must(err)
	o := g.members[0].raftOptions()
	o.Level = state.Level()
	_, err = reader.Restore(o)
	g.must(err)
}

func (m *member) address() string     { return m.host + ":10911" }
func (m *member) raftAddress() string { return m.host + ":10912" }

func (m *member) raftOptions() raftlog.Options {
	o := raftlog.Options{
		FS: m.disk, Dir: "/data", RealDir: m.databases, Group: groupName, Name: m.name, Secret: []byte("secret of " + groupName),
		SegmentBytes: 256 << 10, TailCacheBytes: 256 << 10, ReserveBytes: 1 << 20, EntryBytesMax: 64 << 10,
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
	g, host := m.g, m.g.net.Host(m.host)
	o := broker.Options{
		Cluster: clusterName, Name: groupName, Node: m.name, Advertise: m.address(), NameServers: []string{nameServer}, Dial: host.Dial,
		FS: m.disk, Dir: "/data", RealDir: m.databases, AutoCreateTopic: true, AutoCreateGroup: true, AdminAllow: []string{"10.0.0.0/8"}, Raft: m.raftOptions(),
		Retention: 72 * time.Hour,
		Tier:      broker.TierOptions{Store: g.store, Interval: interval, LocalRetention: localRetention, DeleteDelay: deleteDelay},
	}
	if os.Getenv("RAFTMQ_TEST_LOG") != "" {
		o.Logger = hclog.New(&hclog.LoggerOptions{Name: m.name})
	}
	if g.configure != nil {
		g.configure(&o)
	}
	var err error
	o.Listener, err = host.Listen(m.address())
	g.must(err)
	o.Raft.Listener, err = host.Listen(m.raftAddress())
	g.must(err)
	o.Raft.Dial = host.Dial
	b, err := broker.New(o)
	g.must(err)
	ctx, cancel := context.WithCancel(g.ctx)
	m.broker, m.cancel = b, cancel
	g.running.Go(func() {
		if err := b.Run(ctx); err != nil && ctx.Err() == nil && !host.Killed() {
			g.t.Errorf("%s ended: %v", m.name, err)
		}
	})
}

// crash cuts the member's power. Its goroutines end on a copy of its files.
func (m *member) crash() {
	if m.broker == nil {
		return
	}
	m.g.net.Host(m.host).Kill()
	synctest.Wait()
	m.disk, m.databases, m.broker = m.disk.CrashClone(m.g.rng), m.copyDatabases(), nil
	m.cancel()
}

// copyDatabases copies the bbolt files to a new directory. Their commits count as atomic.
func (m *member) copyDatabases() string {
	to := vfs.MemDir(m.g.t)
	for _, name := range []string{"stable.db", "state.db"} {
		if b, err := os.ReadFile(filepath.Join(m.databases, name)); !errors.Is(err, fs.ErrNotExist) {
			m.g.must(errors.Join(err, os.WriteFile(filepath.Join(to, name), b, 0o600)))
		}
	}
	return to
}

// wipe crashes the member and gives it an empty disk.
func (m *member) wipe() {
	m.crash()
	m.disk, m.databases = vfs.NewMem(), vfs.MemDir(m.g.t)
	m.disk.SetCapacity(1 << 40)
}

// replace puts an empty instance in the place of a member, and waits until it has caught up.
func (m *member) replace() {
	g := m.g
	g.t.Helper()
	m.wipe()
	m.boot()
	g.until(func() string { return unless(m.broker.Node() != nil, "%s is starting", m.name) })
	node := g.leader().broker.Node()
	g.must(node.AddMember(g.ctx, m.name, m.raftAddress(), true))
	for _, old := range node.Status().Members {
		if old.ID.Name() == m.name && old.ID != m.broker.Node().ID() {
			g.must(node.RemoveMember(g.ctx, string(old.ID)))
		}
	}
	g.start()
}
