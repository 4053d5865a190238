package simcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	Name       = "Sim" // of the cluster
	ClientHost = "10.2.0.1"
	// Hop is the latency of the network, so the steps of a protocol are at least this far apart.
	Hop = time.Millisecond

	// The times of the tier. A virtual minute of three members costs about 50 ms of CPU.
	TierInterval   = 2 * time.Second
	LocalRetention = 4 * time.Second
	DeleteDelay    = 20 * time.Second

	network = "10.0.0.0/8" // of all hosts
)

// Options describe a cluster. The zero value is what raftmq config init writes: three broker groups on three nodes, and
// three NameServers without follower aliases.
type Options struct {
	Layout      Layout // default Shared(3, 3)
	NameServers int    // default 3; negative: none
	// NameServer replaces the options of the NameServers. By default they are ready at once, and have follower aliases
	// only if there is one broker group.
	NameServer *namesrv.Options
	Tier       bool            // the members archive their log in the bucket
	Bucket     *memstore.Store // default: an empty one
	Seed       uint64          // of Cluster.Rand
	// RealFiles says that the nodes keep all their files in RealDir, which is then in memory only if there is much room.
	RealFiles     bool
	ClientTimeout time.Duration // default 5 s
	// Deadline is the virtual time after which a cluster that is still open ends the test program, with the stacks of all
	// goroutines. The default is four hours, since some tests wait out a lease of three.
	Deadline time.Duration
}

// Layout adds the nodes and broker groups to an empty cluster.
type Layout func(c *Cluster)

// Shared is the layout in which each of the broker groups g0, g1, … has a member on each of the nodes n0, n1, ….
func Shared(groups, nodes int) Layout {
	return func(c *Cluster) {
		for i := range nodes {
			c.AddNode(fmt.Sprint("n", i), fmt.Sprint("10.0.0.", i+1))
		}
		for i := range groups {
			c.AddGroup(fmt.Sprint("g", i), c.Nodes...)
		}
	}
}

// Separate is the layout in which each broker group has the given number of nodes to itself, each counting from n0.
func Separate(sizes ...int) Layout {
	return func(c *Cluster) {
		for g, size := range sizes {
			var nodes []*Node
			for i := range size {
				nodes = append(nodes, c.AddNode(fmt.Sprint("n", i), fmt.Sprintf("10.0.%d.%d", g, i+1)))
			}
			c.AddGroup(fmt.Sprint("g", g), nodes...)
		}
	}
}

// Cluster is a simulated cluster. Its methods fail the test instead of returning errors.
type Cluster struct {
	T      *testing.T
	Ctx    context.Context // ends when the cluster is closed
	Net    *netsim.Network
	Rand   *rand.Rand // decides which unsynced writes survive a crash
	Bucket *memstore.Store
	Client *client.Client // anonymous until EnableAuthentication

	Nodes       []*Node
	Groups      []*Group // the first one holds the catalog
	NameServers []string // the addresses that members and clients get when they start

	// Configure changes the options of a member whenever it starts or reloads. o.Name and o.Node say which member.
	Configure func(o *broker.Options)
	// OnBoot starts what a node runs besides its Members. It is called after those have been started.
	OnBoot func(p *Process)
	// ExpectsEnd reports whether a member may end by itself with this error. If it is nil, none may.
	ExpectsEnd func(error) bool
	// Invariant is called every 50 ms while the test waits, when all other goroutines are blocked. It must not wait.
	Invariant func()
	// Patience is the virtual time after which Until fails. The default is three minutes.
	Patience time.Duration

	options     Options
	deadline    *time.Timer
	cancel      context.CancelFunc
	running     sync.WaitGroup
	nameServers map[string]func() // stops the one at an address
}

// Run runs a test in virtual time, on a cluster whose NameServers run and whose nodes are down.
func Run(t *testing.T, o Options, test func(c *Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, o)
		defer c.Close()
		test(c)
	})
}

// New is for tests that are in a synctest bubble already, for example to have a second cluster. They must call Close.
func New(t *testing.T, o Options) *Cluster {
	c := &Cluster{
		T: t, Net: netsim.New(), Rand: rand.New(rand.NewPCG(cmp.Or(o.Seed, 1), 1)), Bucket: cmp.Or(o.Bucket, &memstore.Store{}),
		Patience: 3 * time.Minute, options: o, nameServers: map[string]func(){},
	}
	c.Ctx, c.cancel = context.WithCancel(context.Background())
	c.deadline = panicAfter(t, cmp.Or(o.Deadline, 4*time.Hour))
	c.Net.SetDefaultLatency(Hop)
	if o.Layout == nil {
		o.Layout = Shared(3, 3)
	}
	o.Layout(c)
	c.startNameServers()
	c.Client = c.NewClient("", "")
	return c
}

// panicAfter ends a test that hangs. Raft's timers keep virtual time running, so synctest would see no deadlock, and
// only a panic can end a test whose own goroutine is blocked.
func panicAfter(t *testing.T, limit time.Duration) *time.Timer {
	return time.AfterFunc(limit, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("%s has not ended after %v of virtual time", t.Name(), limit))
	})
}

// Close stops everything, and waits for it.
func (c *Cluster) Close() {
	c.Net.HealAll()
	c.cancel()
	c.running.Wait()
	c.deadline.Stop()
}

// Go runs f on a goroutine for which Close waits. f must return when Ctx ends.
func (c *Cluster) Go(f func()) { c.running.Go(f) }

// Must fails the test if err is not nil.
func (c *Cluster) Must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}

// Refused fails the test unless err contains text.
func (c *Cluster) Refused(err error, text string) {
	c.T.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		c.T.Fatalf("got %v, want an error with %q", err, text)
	}
}

// Start boots the nodes of the given broker groups, or of all, and waits until those broker groups are ready.
func (c *Cluster) Start(groups ...*Group) {
	c.T.Helper()
	if len(groups) == 0 {
		groups = c.Groups
	}
	for _, g := range groups {
		g.Boot()
	}
	c.Until(func() (problem string) {
		for _, g := range groups {
			problem = cmp.Or(problem, g.NotReady())
		}
		return problem
	})
}

// Reload is Node.Reload for all nodes.
func (c *Cluster) Reload() {
	c.T.Helper()
	for _, n := range c.Nodes {
		n.Reload()
	}
}

// NewClient returns a client with connections of its own, which is closed with the cluster. An empty user is anonymous.
func (c *Cluster) NewClient(user, password string) *client.Client {
	cl, err := client.New(client.Options{
		NameServers: c.NameServers, Dial: c.Net.Host(ClientHost).Dial, AccessKey: user, SecretKey: password, Timeout: cmp.Or(c.options.ClientTimeout, 5*time.Second),
	})
	c.Must(err)
	c.Go(func() {
		<-c.Ctx.Done()
		cl.Close()
	})
	return cl
}

// EnableAuthentication creates a super user, makes Client sign as that user, and waits until all running members refuse
// anonymous clients.
func (c *Cluster) EnableAuthentication(user, password string) {
	c.T.Helper()
	anonymous, catalog := c.Client, c.Groups[0].Leader().Address
	account := &protocol.PlainAccountHeader{AccessKey: user, SecretKey: password, Admin: true}
	_, err := anonymous.Invoke(c.Ctx, catalog, protocol.CodeUpdateAndCreateACLConfig, account, nil)
	c.Must(err)
	c.Client = c.NewClient(user, password)
	_, err = c.Client.Invoke(c.Ctx, catalog, protocol.CodeUpdateBrokerConfig, nil, []byte("authenticationEnabled=true"))
	c.Must(err)
	for _, g := range c.Groups {
		for _, m := range g.Running() {
			c.Until(func() string {
				_, err := anonymous.Invoke(c.Ctx, m.Address, protocol.CodeGetAllTopicConfig, nil, nil)
				return Unless(client.IsCode(err, protocol.NoPermission), "%s answers an anonymous client with %v", m, err)
			})
		}
	}
}

// ErrOutage is the answer of the bucket during an outage.
var ErrOutage = errors.New("the store is down")

// BucketOutage makes every request to the bucket fail until end is called.
func (c *Cluster) BucketOutage() (end func()) {
	c.Bucket.SetFaults(func(memstore.Request) memstore.Fault { return memstore.Fault{Err: ErrOutage} })
	return func() { c.Bucket.SetFaults(nil) }
}
