package proxy

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
)

// cluster is a NameServer and a broker group whose members serve gRPC, in virtual time on a network in memory.
type cluster struct {
	t       *testing.T
	net     *netsim.Network
	members []*member
	running sync.WaitGroup
	admin   *client.Client // for tools and clients of RocketMQ 4
}

type member struct {
	name string
	stop context.CancelFunc // of the broker and its proxy
	host *netsim.Host
	fs   *vfs.Mem

	proxyListener net.Listener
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
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, net: netsim.New()}
		defer c.running.Wait()
		ctx, stop := context.WithCancel(context.Background())
		defer stop()
		names, err := namesrv.New(namesrv.Options{Listener: c.listen(c.net.Host("ns"), 9876), ReadyAfter: -1, OrderTopicConf: true, AdminAllow: []string{"10.0.0.101/32"}})
		if err != nil {
			t.Fatal(err)
		}
		c.running.Go(func() { _ = names.Run(ctx) })
		for i := range n {
			c.members = append(c.members, &member{name: fmt.Sprint("n", i)})
		}
		for i := range n {
			c.start(ctx, i)
		}
		if c.admin, err = client.New(client.Options{NameServers: []string{"ns:9876"}, Dial: c.net.Host("10.0.0.101").Dial}); err != nil {
			t.Fatal(err)
		}
		defer c.admin.Close()
		c.eventually("the cluster can be used", func() bool {
			_, err := c.admin.RefreshRoute(ctx, "TBW102")
			return err == nil
		})
		test(t, c)
	})
}

func (c *cluster) listen(host *netsim.Host, port int) net.Listener {
	ln, err := host.Listen(fmt.Sprint(":", port))
	if err != nil {
		c.t.Fatal(err)
	}
	return ln
}

// start runs member i until ctx ends, or its stop is called.
func (c *cluster) start(ctx context.Context, i int) {
	m := c.members[i]
	m.host = c.net.Host(hostOf(i))
	m.fs = vfs.NewMem()
	ctx, m.stop = context.WithCancel(ctx)
	o := broker.Options{
		Cluster: "c", Name: groupName, Node: m.name, Advertise: hostOf(i) + ":10911", Listener: c.listen(m.host, 10911),
		NameServers: []string{"ns:9876"}, Dial: m.host.Dial, FS: m.fs, Dir: "/data", RealDir: c.t.TempDir(), AutoCreateTopic: true, AutoCreateGroup: true,
		Raft:       raftlog.Options{Listener: c.listen(m.host, 10912), Dial: m.host.Dial, Secret: []byte("a secret of the tests"), SegmentBytes: 4 << 20},
		AdminAllow: []string{"0.0.0.0/0"}, HotBytes: hotBytes, Catalog: c.catalog(),
	}
	for at, peer := range c.members {
		o.Raft.Peers = append(o.Raft.Peers, raftlog.Peer{Name: peer.name, Address: hostOf(at) + ":10912"})
	}
	b, err := broker.New(o)
	if err != nil {
		c.t.Fatal(err)
	}
	ended := make(chan error, 1)
	m.proxyListener, m.proxyEnded = c.listen(m.host, 8081), ended
	p, err := New(Options{Listener: m.proxyListener, NameServers: o.NameServers, Dial: m.host.Dial,
		Members: map[string]func(context.Context, net.Conn) error{groupName: b.ServeConn}})
	if err != nil {
		c.t.Fatal(err)
	}
	c.running.Go(func() { _ = b.Run(ctx) })
	c.running.Go(func() { ended <- p.Run(ctx) })
}

// catalog returns the options with which a broker group follows the catalog of the first.
func (c *cluster) catalog() broker.CatalogOptions {
	o := broker.CatalogOptions{Group: groupName, Secret: []byte("a secret of the tests")}
	for i := range c.members {
		o.Addresses = append(o.Addresses, hostOf(i)+":10912")
	}
	return o
}

// dial returns a client of the proxy of member i.
func (c *cluster) dial(i int) pb.MessagingServiceClient {
	host := c.net.Host(appHost)
	conn, err := grpc.NewClient("passthrough:///"+hostOf(i)+":8081", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(host.Dial))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { conn.Close() })
	return pb.NewMessagingServiceClient(conn)
}

func (c *cluster) eventually(what string, is func() bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if wait.Until(ctx, is) != nil {
		c.t.Fatalf("never: %s", what)
	}
}
