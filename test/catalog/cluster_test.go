package catalog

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
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	clusterName = "Sim"
	nameServer  = "10.1.0.1:9876"
	// step is the time of one network hop and of one fsync, so the steps of a protocol are at least this far apart.
	step = time.Millisecond
)

// cluster is a NameServer and broker groups. The first group holds the catalog.
type cluster struct {
	t       *testing.T
	ctx     context.Context
	net     *netsim.Network
	rng     *rand.Rand
	groups  []*group
	running sync.WaitGroup
	clients []*client.Client
	client  *client.Client // the one that requests use
	checker checker

	nameServers    []string          // at which members register
	stopNameServer map[string]func() // by address
}

type group struct {
	c       *cluster
	name    string
	members []*member
	alone   bool   // it is started without a catalog group, as by release 0.4
	level   uint32 // the feature level of its binary; 0 is the present one
	secret  string // with which it dials the catalog group, if not the right one
}

type member struct {
	g          *group
	name, host string
	disk       *vfs.Mem
	databases  string         // the real directory of the bbolt files
	broker     *broker.Broker // nil while it is down
	cancel     context.CancelFunc
}

// simulate runs a test on a cluster of stopped broker groups with the given numbers of members.
func simulate(t *testing.T, sizes []int, test func(c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		c := &cluster{t: t, ctx: ctx, net: netsim.New(), rng: rand.New(rand.NewPCG(1, 1))}
		c.net.SetDefaultLatency(step)
		for i, size := range sizes {
			g := &group{c: c, name: fmt.Sprint("g", i)}
			for n := range size {
				g.members = append(g.members, &member{g: g, name: fmt.Sprint("n", n), host: fmt.Sprintf("10.0.%d.%d", i, n+1), disk: newDisk(), databases: vfs.MemDir(t)})
			}
			c.groups = append(c.groups, g)
		}
		c.nameServers, c.stopNameServer = []string{nameServer}, map[string]func(){}
		c.startNameServer(nameServer, namesrv.Options{ReadyAfter: -1})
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

// startNameServer starts an empty NameServer, in place of the one that runs at the address.
func (c *cluster) startNameServer(addr string, o namesrv.Options) {
	if stop := c.stopNameServer[addr]; stop != nil {
		stop()
	}
	host, _, _ := strings.Cut(addr, ":")
	ln, err := c.net.Host(host).Listen(addr)
	c.must(err)
	o.Listener, o.AdminAllow = ln, []string{"10.0.0.0/8"}
	server, err := namesrv.New(o)
	c.must(err)
	ctx, cancel := context.WithCancel(c.ctx)
	ended := make(chan struct{})
	c.running.Go(func() {
		defer close(ended)
		_ = server.Run(ctx)
	})
	c.stopNameServer[addr] = func() {
		cancel()
		<-ended
	}
}

func newDisk() *vfs.Mem {
	disk := vfs.NewMem()
	disk.SetCapacity(1 << 40)
	return disk
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// refused fails the test unless err contains text.
func (c *cluster) refused(err error, text string) {
	c.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		c.t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func (c *cluster) newClient(user, password string) *client.Client {
	cl, err := client.New(client.Options{NameServers: []string{nameServer}, Dial: c.net.Host("10.2.0.1").Dial, AccessKey: user, SecretKey: password, Timeout: 5 * time.Second})
	c.must(err)
	c.clients = append(c.clients, cl)
	return cl
}

// run lets virtual time pass.
func (c *cluster) run(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// until lets up to a virtual minute pass until problem returns "".
func (c *cluster) until(problem func() string) {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); ; c.run(50 * time.Millisecond) {
		why := problem()
		if why == "" {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("after a minute: %s", why)
		}
	}
}

// start starts the members of groups that are down, and waits until they all serve and their leaders are registered.
func (c *cluster) start(groups ...*group) {
	c.t.Helper()
	for _, g := range groups {
		g.boot()
	}
	c.until(func() string {
		for _, g := range groups {
			for _, m := range g.members {
				if s := m.broker.Status(); !s.Serving || s.NameServers[nameServer] != "ok" || s.Level < cmp.Or(g.level, state.Level()) {
					return fmt.Sprintf("%s of %s does not serve: %s, %+v", m.name, g.name, s.Raft.State, s.Catalog)
				}
			}
		}
		return ""
	})
}

func (g *group) boot() {
	for _, m := range g.members {
		m.boot()
	}
}

func (g *group) crash() {
	for _, m := range g.members {
		m.crash()
	}
}

func (g *group) raftAddresses() (addresses []string) {
	for _, m := range g.members {
		addresses = append(addresses, m.host+":10912")
	}
	return addresses
}

func (m *member) raftOptions() raftlog.Options {
	o := raftlog.Options{
		FS: m.disk, Dir: "/data", RealDir: m.databases, Group: m.g.name, Name: m.name, Secret: []byte("secret of " + m.g.name), Level: m.g.level,
		SegmentBytes: 256 << 10, TailCacheBytes: 256 << 10, ReserveBytes: 1 << 20, EntryBytesMax: 64 << 10,
	}
	for i, address := range m.g.raftAddresses() {
		o.Peers = append(o.Peers, raftlog.Peer{Name: m.g.members[i].name, Address: address})
	}
	return o
}

func (m *member) boot() {
	if m.broker != nil {
		return
	}
	c, host := m.g.c, m.g.c.net.Host(m.host)
	m.disk.AddHook(func(op *vfs.Op) error {
		if op.Kind == vfs.OpSync && strings.Contains(op.Path, "/commitlog/") {
			<-time.After(step)
		}
		return nil
	})
	o := broker.Options{
		Cluster: clusterName, Name: m.g.name, Node: m.name, Advertise: m.host + ":10911", NameServers: c.nameServers, Dial: host.Dial,
		FS: m.disk, Dir: "/data", RealDir: m.databases, AutoCreateTopic: true, AutoCreateGroup: true, AdminAllow: []string{"10.0.0.0/8"}, Raft: m.raftOptions(),
	}
	if first := c.groups[0]; !m.g.alone {
		o.Catalog = broker.CatalogOptions{Group: first.name, Addresses: first.raftAddresses(), Secret: []byte("secret of " + first.name + m.g.secret)}
	}
	var err error
	o.Listener, err = host.Listen(o.Advertise)
	c.must(err)
	o.Raft.Listener, err = host.Listen(m.host + ":10912")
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

// wipe crashes a broker group and deletes its data.
func (g *group) wipe() {
	g.crash()
	for _, m := range g.members {
		m.disk, m.databases = newDisk(), vfs.MemDir(g.c.t)
	}
}

// recover does what raftmq raft recover does to a stopped broker group of one member.
func (g *group) recover() {
	s, err := raftlog.OpenSurvivor(g.members[0].raftOptions())
	g.c.must(err)
	g.c.must(errors.Join(s.Recover(), s.Close()))
}

// restoreAs replaces a running broker group of one member by a stopped one that is restored from its backup.
func (g *group) restoreAs(name string) {
	node := g.members[0].broker.Node()
	backup, err := node.Backup(g.c.ctx, node.Status().CommitIndex, "test")
	g.c.must(err)
	var file bytes.Buffer
	g.c.must(errors.Join(backup.Write(&file), backup.Close()))
	g.wipe()
	g.name = name
	reader, err := raftlog.OpenBackup(&file)
	g.c.must(err)
	o := g.members[0].raftOptions()
	o.Level = state.Level()
	_, err = reader.Restore(o)
	g.c.must(err)
}

// cutFrom drops the traffic between two broker groups. Both still reach the NameServer and the clients.
func (g *group) cutFrom(other *group) {
	for _, a := range g.members {
		for _, b := range other.members {
			g.c.net.Cut(a.host, b.host)
		}
	}
}

// leader returns a member that believes to lead, or else the first.
func (g *group) leader() *member {
	at := slices.IndexFunc(g.members, func(m *member) bool { return m.broker != nil && m.broker.Status().Raft.State == "leader" })
	return g.members[max(at, 0)]
}

func (g *group) state() *state.State          { return g.leader().broker.State() }
func (g *group) status() broker.CatalogStatus { return g.leader().broker.Status().Catalog }

// target sends requests to one member.
type target struct {
	c    *cluster
	cl   *client.Client
	addr string
}

func (m *member) at() target { return target{m.g.c, m.g.c.client, m.host + ":10911"} }
func (g *group) at() target  { return g.leader().at() }

// fields is a request header of names and values.
type fields []string

func (f fields) AppendFields(dst protocol.Fields) protocol.Fields {
	for pair := range slices.Chunk(f, 2) {
		dst = dst.Set(pair[0], pair[1])
	}
	return dst
}

func (to target) invoke(code int32, header protocol.Header, body []byte) (*remoting.Command, error) {
	return to.cl.Invoke(to.c.ctx, to.addr, code, header, body)
}

func (to target) ask(code int32, header protocol.Header, body []byte) error {
	_, err := to.invoke(code, header, body)
	return err
}

// putTopic creates a topic of one queue. mark is stored as its sysFlag.
func (to target) putTopic(name string, mark int32) error {
	return to.ask(protocol.CodeUpdateAndCreateTopic, &protocol.CreateTopicHeader{
		Topic: name, DefaultTopic: "TBW102", ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6, TopicFilterType: "SINGLE_TAG", TopicSysFlag: mark}, nil)
}

func (to target) deleteTopic(name string, everywhere bool) error {
	return to.ask(protocol.CodeDeleteTopicInBroker, fields{"topic", name, protocol.AllGroupsField, fmt.Sprint(everywhere)}, nil)
}

func (to target) putGroup(name string, retries int32) error {
	g := protocol.DefaultSubscriptionGroupConfig(name)
	g.RetryMaxTimes = retries
	return to.ask(protocol.CodeUpdateAndCreateSubscriptionGroup, nil, g.Encode())
}

func (to target) deleteGroup(name string) error {
	return to.ask(protocol.CodeDeleteSubscriptionGroup, &protocol.DeleteGroupHeader{GroupName: name, CleanOffset: true}, nil)
}

// putUser creates or updates a super user.
func (to target) putUser(name, password string) error {
	return to.ask(protocol.CodeUpdateAndCreateACLConfig, &protocol.PlainAccountHeader{AccessKey: name, SecretKey: password, Admin: true}, nil)
}

func (to target) deleteUser(name string) error {
	return to.ask(protocol.CodeAuthDeleteUser, &protocol.UserHeader{Username: name}, nil)
}

func (to target) allow(user, topic string) error {
	body := fmt.Sprintf(`{"subject":"User:%s","policies":[{"policyType":"Custom","entries":[{"resource":"Topic:%s","actions":["Pub"],"decision":"Allow"}]}]}`, user, topic)
	return to.ask(protocol.CodeAuthCreateACL, fields{"subject", "User:" + user}, []byte(body))
}

func (to target) set(settings string) error {
	return to.ask(protocol.CodeUpdateBrokerConfig, nil, []byte(settings))
}

// send stores a message in queue 0, and creates the topic if it is missing.
func (to target) send(topic string) error {
	return to.ask(protocol.CodeSendMessage, fields{"producerGroup", "p", "topic", topic, "defaultTopic", "TBW102", "defaultTopicQueueNums", "1", "queueId", "0",
		"sysFlag", "0", "bornTimestamp", "1", "flag", "0"}, []byte("hello"))
}

// subscribe sends the heartbeat of a push consumer that starts at the end of a queue.
func (to target) subscribe(group string, topics ...string) error {
	consumer := protocol.ConsumerData{GroupName: group, ConsumeFromWhere: "CONSUME_FROM_LAST_OFFSET", ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING"}
	for _, topic := range topics {
		consumer.SubscriptionDataSet = append(consumer.SubscriptionDataSet, protocol.SubscriptionData{Topic: topic, SubString: "*", ExpressionType: "TAG", SubVersion: 1})
	}
	heartbeat := protocol.HeartbeatData{ClientID: "c1", ConsumerDataSet: []protocol.ConsumerData{consumer}}
	return to.ask(protocol.CodeHeartBeat, nil, heartbeat.Encode())
}

// messages returns the number of messages in queue 0 of a topic, or -1 if the broker group has no such topic.
func (g *group) messages(topic string) int {
	s := g.state()
	t := s.Topic(topic)
	if t == nil {
		return -1
	}
	k := queueKey(t)
	return int(s.Range(k).Max - s.Range(k).Min)
}

func (c *cluster) leaders() (leaders []admin.Leader) {
	for _, g := range c.groups {
		leaders = append(leaders, admin.RegisteredLeader(c.client, clusterName, g.name))
	}
	return leaders
}

// adopt does what raftmq cluster adopt does.
func (c *cluster) adopt(prefer string) (*admin.Adoption, error) {
	ctx, cancel := context.WithTimeout(c.ctx, 10*time.Second)
	defer cancel()
	plan, err := admin.PlanAdoption(ctx, c.leaders(), prefer)
	if err != nil {
		return nil, err
	}
	return plan, plan.Run(ctx)
}
