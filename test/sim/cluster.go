package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/history"
)

const (
	topic     = history.Topic
	queues    = 4
	restartIn = 500 * time.Millisecond // the supervisor starts a process that ended by itself
	tick      = 50 * time.Millisecond  // at which the driver looks at its processes

	normalLatency = netsim.DefaultLatency
)

// options are set by Option values.
type options struct {
	members     int
	nameServers int
	seed        uint64
	boundary    int64 // bytes of log between two images
	retention   int64 // bytes of log; 0: all
	inFlight    int   // entries; 0: the product's default
	sync        time.Duration
	uneven      int           // times, on the last member
	busy        bool          // many requests through followers
	age         time.Duration // of log; 0: any
	tailCache   int64         // bytes
	dedup       bool          // the topic has a de-duplication window
	slow        bool          // large messages over slow links
	grpc        bool          // a second broker group, and gRPC ports
	growing     bool          // segments start small and grow with the log
}

// Option configures a Cluster.
type Option func(*options)

// Members sets the size of the broker group [3].
func Members(n int) Option { return func(o *options) { o.members = n } }

// NameServers sets their number [2].
func NameServers(n int) Option { return func(o *options) { o.nameServers = n } }

// Seed sets what everything random of the harness is drawn from [1].
func Seed(n uint64) Option { return func(o *options) { o.seed = n } }

// Boundary sets how many bytes of log lie between two images [512 KiB].
func Boundary(bytes int64) Option { return func(o *options) { o.boundary = bytes } }

// Retention sets how many bytes of log are kept [all].
func Retention(bytes int64) Option { return func(o *options) { o.retention = bytes } }

// InFlight sets how many entries the leader has in flight at most [the product's].
func InFlight(entries int) Option { return func(o *options) { o.inFlight = entries } }

// SyncTime sets how long an fsync of the log takes [200 µs].
func SyncTime(d time.Duration) Option { return func(o *options) { o.sync = d } }

// Uneven makes an fsync take so many times as long on the last member [1].
func Uneven(times int) Option { return func(o *options) { o.uneven = max(times, 1) } }

// Growing makes segments start small and grow with the log, as they do with the default sizes.
func Growing(on bool) Option { return func(o *options) { o.growing = on } }

// Dedup gives the topic a de-duplication window.
func Dedup(on bool) Option { return func(o *options) { o.dedup = on } }

// Busy sends many times as many requests through followers.
func Busy(busy bool) Option { return func(o *options) { o.busy = busy } }

// Slow has large messages come over slow links.
func Slow(slow bool) Option { return func(o *options) { o.slow = slow } }

// TailCache sets how much of the log's end is read from memory [1 MiB].
func TailCache(bytes int64) Option { return func(o *options) { o.tailCache = bytes } }

// KeepFor has the log removed by age [never].
func KeepFor(age time.Duration) Option { return func(o *options) { o.age = age } }

// Cluster is NameServers, one broker group and clients in one synctest bubble. All methods but those of History are for one
// goroutine, the driver: it alone makes faults, and while it does nothing else runs.
type Cluster struct {
	History *history.History

	// Each part has one responsibility and points back to the Cluster; see attachParts.
	driver
	processFaults
	networkFaults
	diskFaults
	operator
	finalChecks

	t       testing.TB
	opts    options
	net     *netsim.Network
	rng     *rand.Rand
	group   string   // the name of the broker group
	second  *Cluster // the other broker group, if there is one
	members []*Member
	names   []*nameServer
	ghosts  []*process // halted; they end by themselves
	load    *load
	large   large
	dealer  *dealer
	leases  bool // their topic is there
	loads   int  // that were started
	counts  Counts
	watch   *watch
	clients []*client.Client
	aside   sync.WaitGroup // what the driver has started and must not wait for
	logs    *logs
}

// nameServer is one NameServer's machine.
type nameServer struct {
	host   string
	cancel context.CancelFunc
	ended  chan struct{}
}

// New starts a cluster and waits until it serves. It must be called in a synctest bubble; Close ends it.
func New(t testing.TB, opts ...Option) *Cluster {
	o := options{members: 3, nameServers: 2, seed: 1, boundary: 512 << 10, sync: syncTime, uneven: 1, tailCache: 1 << 20}
	for _, set := range opts {
		set(&o)
	}
	c := &Cluster{t: t, opts: o, net: netsim.New(), rng: rand.New(rand.NewPCG(o.seed, 1)), History: history.New(), logs: newLogs(), group: brokerName}
	c.attachParts()
	c.History.Kept = o.retention == 0
	for i := range o.nameServers {
		c.names = append(c.names, &nameServer{host: fmt.Sprint("10.0.1.", i+1)})
		c.startNameServer(i)
	}
	c.startMembers()
	if o.grpc {
		c.addSecondGroup()
		c.second.waitHealthy(30 * time.Second)
	}
	c.waitHealthy(30 * time.Second)
	c.createTopic()
	return c
}

// attachParts points the embedded parts of a new Cluster at it.
func (c *Cluster) attachParts() {
	c.driver.c, c.processFaults.c, c.networkFaults.c, c.diskFaults.c, c.operator.c, c.finalChecks.c = c, c, c, c, c, c
}

func (c *Cluster) startMembers() {
	for i := range c.opts.members {
		c.addMember(i)
	}
	for _, m := range c.members {
		m.start()
	}
	c.watch = newWatch(c)
}

// memberOf names a member of a broker group and its machine.
func memberOf(group string, i int) (name, host string) {
	if group == secondName {
		return fmt.Sprint("m", i), fmt.Sprint("10.0.3.", i+1)
	}
	return fmt.Sprint("n", i), fmt.Sprint("10.0.0.", i+1)
}

func (c *Cluster) addMember(i int) *Member {
	m := &Member{cluster: c, files: files{newMem(), vfs.MemDir(c.t)}}
	m.name, m.host = memberOf(c.group, i)
	c.members = append(c.members, m)
	return m
}

func newMem() *vfs.Mem {
	m := vfs.NewMem()
	m.SetCapacity(capacity)
	return m
}

func (c *Cluster) startNameServer(i int) {
	n := c.names[i]
	ln, err := c.net.Host(n.host).Listen(n.host + ":9876")
	if err != nil {
		c.t.Fatal(err)
	}
	groups := []string{brokerName}
	if c.opts.grpc {
		groups = append(groups, secondName)
	}
	s, err := namesrv.New(namesrv.Options{Listener: ln, Groups: groups, AdminAllow: []string{"10.0.0.0/8"}, Logger: c.logger("ns")})
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	n.cancel, n.ended = cancel, ended
	go func() {
		s.Run(ctx)
		close(ended)
	}()
}

func (c *Cluster) nameServers() []string {
	var all []string
	for _, n := range c.names {
		all = append(all, n.host+":9876")
	}
	return all
}

// client makes a client on a machine of its own.
func (c *Cluster) client(name string) *client.Client { return c.patientClient(name, 0) }

// patientClient waits so long for an answer; 0 is the default.
func (c *Cluster) patientClient(name string, timeout time.Duration) *client.Client {
	host := c.net.Host(clientHost(len(c.clients)))
	cl, err := client.New(client.Options{NameServers: c.nameServers(), Dial: host.Dial, ClientID: name, RoutePoll: 5 * time.Second, Timeout: timeout})
	if err != nil {
		c.t.Fatal(err)
	}
	c.clients = append(c.clients, cl)
	return cl
}

func (c *Cluster) createTopic() {
	admin := c.client("admin").Admin()
	spec := client.TopicSpec{Name: topic, ReadQueues: queues}
	if c.History.Dedup = c.opts.dedup; c.opts.dedup {
		spec.Attributes = "+dedup.window=10m"
	}
	var err error
	made := c.until("topic and groups are made", 30*time.Second, func() bool {
		err = errors.Join(admin.CreateTopic(context.Background(), "Sim", spec), createGroups(admin))
		return err == nil
	})
	if !made {
		c.fail("K15", "topic and groups are not made: %v", err)
	}
}

func createGroups(admin *client.Admin) error {
	for _, name := range []string{consumerGroup, offsetGroup, "tailers", "resets", "drain"} {
		g := protocol.SubscriptionGroupConfig{GroupName: name, ConsumeEnable: true, ConsumeFromMinEnable: true, RetryQueueNums: 1, RetryMaxTimes: 16,
			NotifyConsumerIDsChangedEnable: true}
		if err := admin.CreateGroup(context.Background(), "Sim", g); err != nil {
			return err
		}
	}
	return nil
}

func clientHost(i int) string { return fmt.Sprint("10.0.2.", i+1) }

func (c *Cluster) peers() []raftlog.Peer {
	var all []raftlog.Peer
	for _, m := range c.members[:c.opts.members] {
		all = append(all, raftlog.Peer{Name: m.name, Address: m.RaftAddr()})
	}
	return all
}

func (c *Cluster) resolve(name string) (string, bool) {
	if m := c.member(name); m != nil {
		return m.RaftAddr(), true
	}
	return "", false
}

// member finds a member by name.
func (c *Cluster) member(name string) *Member {
	for _, m := range c.members {
		if m.name == name {
			return m
		}
	}
	return nil
}

// Leader is the name of the member that leads in the highest term; "" if none does.
func (c *Cluster) Leader() string {
	best, term := "", uint64(0)
	for _, m := range c.members {
		if n := m.node(); n != nil && !m.proc.hasEnded() {
			if l, _ := n.Leadership(); l.Self && uint64(l.Term) > term {
				best, term = m.name, uint64(l.Term)
			}
		}
	}
	return best
}

// Followers are the names of the members that run and do not lead.
func (c *Cluster) Followers() []string {
	leader := c.Leader()
	var all []string
	for _, m := range c.members {
		if m.name != leader && m.node() != nil && !m.proc.hasEnded() {
			all = append(all, m.name)
		}
	}
	return all
}

// healthy reports whether every member that may takes part, and all have applied what is committed.
func (c *Cluster) healthy() bool {
	leader := c.member(c.Leader())
	if leader == nil {
		return false
	}
	commit := leader.node().Status().CommitIndex
	for _, m := range c.members {
		if m.proc == nil || m.proc.hasEnded() {
			return false
		}
		s := m.proc.broker.Status()
		if !s.Serving || s.Raft.AppliedIndex < commit {
			return false
		}
	}
	return true
}

func (c *Cluster) describe() string {
	var b strings.Builder
	for _, m := range c.members {
		switch n := m.node(); {
		case m.quarantined != nil:
			fmt.Fprintf(&b, "%s quarantined: %v; ", m.name, m.quarantined)
		case n == nil:
			fmt.Fprintf(&b, "%s down; ", m.name)
		default:
			s := n.Status()
			fmt.Fprintf(&b, "%s %s term %d leader %s last %d commit %d applied %d; ", m.name, s.State, s.Term, s.Leader, s.LastIndex, s.CommitIndex, s.AppliedIndex)
		}
	}
	return b.String()
}

// fail records that something does not hold.
func (c *Cluster) fail(checker, format string, args ...any) {
	c.History.Fail(checker, format, args...)
}

// Close ends everything that runs. Members stop in order, so that their files can be verified.
func (c *Cluster) Close() {
	c.stopLoad()
	if c.large.stop != nil {
		c.large.stop()
		c.large.wg.Wait()
	}
	stopDealer(c)
	for _, g := range c.groups() {
		g.stopMembers()
	}
	for _, n := range c.names {
		n.cancel()
	}
	for _, n := range c.names {
		<-n.ended
	}
	for _, cl := range c.clients {
		cl.Close()
	}
	for _, g := range c.groups() {
		for _, p := range g.ghosts {
			<-p.ended
		}
		g.watch.end()
		g.aside.Wait()
	}
}

func (c *Cluster) logger(name string) hclog.Logger { return c.logs.logger(name) }
