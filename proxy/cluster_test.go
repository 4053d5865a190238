package proxy

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/test/simcluster"
)

// cluster is a NameServer and a broker group whose members serve gRPC, in virtual time on a network in memory.
type cluster struct {
	sim     *simcluster.Cluster
	t       *testing.T
	net     *netsim.Network
	members []*member
	admin   *client.Client // for tools and clients of RocketMQ 4

	messageBytesMax atomic.Int32 // of the proxies; 0: the default
}

type member struct {
	name string
	stop context.CancelFunc // of the broker and its proxy
	host *netsim.Host
	fs   *vfs.Mem

	proxyListener net.Listener
	stopProxy     func()     // leaves the broker running
	proxyEnded    chan error // the result of the proxy's Run
}

const (
	groupName = "broker-a"
	hotBytes  = 8 << 20 // a new group starts at the first message of a queue that begins within them
	appHost   = "10.0.0.100"
)

// hostOf is the address of a member: brokers and clients see those of each other.
func hostOf(i int) string { return fmt.Sprint("10.0.0.", i+1) }

// bubble runs a test with a group of n members that has a leader.
func bubble(t *testing.T, n int, test func(*testing.T, *cluster)) {
	bubbleWithNameServers(t, n, []string{"ns"}, test)
}

// bubbleWithNameServers is bubble with a NameServer on each of the hosts.
func bubbleWithNameServers(t *testing.T, n int, hosts []string, test func(*testing.T, *cluster)) {
	simcluster.Run(t, simcluster.Options{Layout: simcluster.Shared(0, n), NameServers: -1}, func(sim *simcluster.Cluster) {
		c := &cluster{sim: sim, t: sim.T, net: sim.Net}
		sim.Net.SetDefaultLatency(netsim.DefaultLatency)
		sim.Configure, sim.OnBoot = configure, c.startProxy
		for _, host := range hosts {
			sim.NameServers = append(sim.NameServers, host+":9876")
			sim.StartNameServer(host+":9876", namesrv.Options{ReadyAfter: -1, OrderTopicConf: true, AdminAllow: []string{"10.0.0.101/32"}})
		}
		sim.AddGroup(groupName, sim.Nodes...).Boot()
		sim.OnBoot = nil
		var err error
		c.admin, err = client.New(client.Options{NameServers: sim.NameServers, Dial: c.net.Host("10.0.0.101").Dial})
		sim.Must(err)
		defer c.admin.Close()
		c.eventually("the cluster can be used", func() bool {
			_, err := c.admin.RefreshRoute(sim.Ctx, "TBW102")
			return err == nil
		})
		test(sim.T, c)
	})
}

func configure(o *broker.Options) {
	o.Cluster, o.AdminAllow, o.HotBytes = "c", []string{"0.0.0.0/0"}, hotBytes
	o.Raft.SegmentBytes, o.Raft.TailCacheBytes, o.Raft.EntryBytesMax = 4<<20, 0, 0
}

func (c *cluster) listen(host *netsim.Host, port int) net.Listener {
	ln, err := host.Listen(fmt.Sprint(":", port))
	if err != nil {
		c.t.Fatal(err)
	}
	return ln
}

func (c *cluster) startProxy(p *simcluster.Process) {
	m := &member{name: p.Node.Name, stop: p.Cancel, host: p.Net, fs: p.Disk, proxyListener: c.listen(p.Net, 8081), proxyEnded: make(chan error, 1)}
	proxy, err := New(Options{Listener: m.proxyListener, NameServers: c.sim.NameServers, Dial: p.Net.Dial,
		CurrentMessageBytesMax: func() int { return int(c.messageBytesMax.Load()) },
		Members:                map[string]func(context.Context, net.Conn) error{groupName: p.Node.Members[0].Broker().ServeConn}})
	c.sim.Must(err)
	stopping, stopProxy := context.WithCancel(context.Background())
	m.stopProxy = stopProxy
	p.Go(func(ctx context.Context) {
		context.AfterFunc(ctx, stopProxy)
		m.proxyEnded <- proxy.Run(stopping)
	})
	c.members = append(c.members, m)
}

// dial returns a client of the proxy of member i.
func (c *cluster) dial(i int) pb.MessagingServiceClient {
	return c.dialFrom(appHost, hostOf(i)+":8081")
}

func (c *cluster) eventually(what string, is func() bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if wait.Until(ctx, is) != nil {
		c.t.Fatalf("never: %s", what)
	}
}
