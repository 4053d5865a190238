package priority

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	nameServer    = "10.1.0.1:9876"
	topic         = "T" // of type PRIORITY
	levels        = 4
	consumerGroup = "G"
	invisible     = 5 * time.Second
)

// group is a NameServer and one broker group.
type group struct {
	t       *testing.T
	ctx     context.Context
	net     *netsim.Network
	level   uint32 // the feature level of the members' binary
	members []*member
	running sync.WaitGroup
	client  *client.Client
	entry   *member // gets all requests, and never crashes
}

type member struct {
	name, host string
	disk       *vfs.Mem
	databases  string // the real directory of the bbolt files
	broker     *broker.Broker
	cancel     context.CancelFunc
}

func (m *member) addr() string { return m.host + ":10911" }

// simulate runs a test on a broker group that has the priority topic and the consumer group.
func simulate(t *testing.T, size int, test func(g *group)) {
	simulateAt(t, size, state.Level(), func(g *group) {
		g.must(g.putTopic(topic, levels, levels, "+message.type=PRIORITY"))
		g.putGroup(func(*protocol.SubscriptionGroupConfig) {})
		test(g)
	})
}

func simulateAt(t *testing.T, size int, level uint32, test func(g *group)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		g := &group{t: t, ctx: ctx, net: netsim.New(), level: level}
		g.net.SetDefaultLatency(time.Millisecond)
		ln, err := g.net.Host("10.1.0.1").Listen(nameServer)
		g.must(err)
		server, err := namesrv.New(namesrv.Options{Listener: ln, ReadyAfter: -1})
		g.must(err)
		g.client, err = client.New(client.Options{NameServers: []string{nameServer}, Dial: g.net.Host("10.2.0.1").Dial, Timeout: 5 * time.Second})
		g.must(err)
		defer g.client.Close()
		defer g.running.Wait()
		defer cancel()
		g.running.Go(func() { _ = server.Run(ctx) })
		for i := range size {
			disk := vfs.NewMem()
			disk.SetCapacity(1 << 40)
			g.members = append(g.members, &member{name: fmt.Sprint("n", i), host: fmt.Sprint("10.0.0.", i+1), disk: disk, databases: vfs.MemDir(t)})
		}
		for _, m := range g.members {
			g.boot(m)
		}
		g.entry = g.members[size-1]
		g.awaitServing()
		test(g)
	})
}

func (g *group) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// pass lets virtual time pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (g *group) awaitServing() {
	g.t.Helper()
	isLate := func(m *member) bool {
		s := m.broker.Status()
		return !s.Serving || s.NameServers[nameServer] != "ok" || s.Level < g.level
	}
	for end := time.Now().Add(time.Minute); slices.ContainsFunc(g.members, isLate) || g.leader() == nil; pass(50 * time.Millisecond) {
		if time.Now().After(end) {
			g.t.Fatal("the members do not serve after a minute")
		}
	}
}

func (g *group) leader() *member {
	for _, m := range g.members {
		if m.broker.Status().Raft.State == "leader" {
			return m
		}
	}
	return nil
}

func (g *group) boot(m *member) {
	host := g.net.Host(m.host)
	o := broker.Options{
		Cluster: "Sim", Name: "g0", Node: m.name, Advertise: m.addr(), NameServers: []string{nameServer}, Dial: host.Dial,
		FS: m.disk, Dir: "/data", RealDir: m.databases, AdminAllow: []string{"10.0.0.0/8"},
		Raft: raftlog.Options{Dial: host.Dial, Secret: []byte("a secret of the tests"), Level: g.level, SegmentBytes: 256 << 10, TailCacheBytes: 256 << 10, ReserveBytes: 1 << 20, EntryBytesMax: 64 << 10},
	}
	for _, peer := range g.members {
		o.Raft.Peers = append(o.Raft.Peers, raftlog.Peer{Name: peer.name, Address: peer.host + ":10912"})
	}
	var err error
	o.Listener, err = host.Listen(m.addr())
	g.must(err)
	o.Raft.Listener, err = host.Listen(m.host + ":10912")
	g.must(err)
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

// crash cuts a member's power. Its goroutines end on the old files, and its next boot uses a copy.
func (g *group) crash(m *member, rng *rand.Rand) {
	g.net.Host(m.host).Kill()
	synctest.Wait()
	databases := vfs.MemDir(g.t)
	for _, name := range []string{"stable.db", "state.db"} {
		if b, err := os.ReadFile(filepath.Join(m.databases, name)); !errors.Is(err, fs.ErrNotExist) {
			g.must(errors.Join(err, os.WriteFile(filepath.Join(databases, name), b, 0o600)))
		}
	}
	m.disk, m.databases = m.disk.CrashClone(rng), databases
	m.cancel()
}

func (g *group) ask(code int32, header protocol.Header, body []byte) error {
	_, err := g.client.Invoke(g.ctx, g.entry.addr(), code, header, body)
	return err
}

func (g *group) putTopic(name string, read, write int32, attributes string) error {
	return g.ask(protocol.CodeUpdateAndCreateTopic, &protocol.CreateTopicHeader{
		Topic: name, DefaultTopic: message.AutoCreateKey, ReadQueueNums: read, WriteQueueNums: write, Perm: 6, TopicFilterType: "SINGLE_TAG", Attributes: attributes}, nil)
}

func (g *group) putGroup(change func(*protocol.SubscriptionGroupConfig)) {
	g.t.Helper()
	config := protocol.DefaultSubscriptionGroupConfig(consumerGroup)
	config.RetryMaxTimes = 1000
	change(&config)
	g.must(g.ask(protocol.CodeUpdateAndCreateSubscriptionGroup, nil, config.Encode()))
}

// properties encodes names and values.
func properties(pairs ...string) string {
	var text []byte
	for pair := range slices.Chunk(pairs, 2) {
		text = message.AppendProperty(text, pair[0], pair[1])
	}
	return string(text)
}

func withPriority(p int) string { return properties(message.PropertyPriority, strconv.Itoa(p)) }

// sendHeader is that of a producer that has chosen queue 1.
func sendHeader(topic, properties string) *protocol.SendMessageHeader {
	return &protocol.SendMessageHeader{ProducerGroup: "P", Topic: topic, DefaultTopic: message.AutoCreateKey, QueueID: 1, Properties: properties, MaxReconsumeTimes: -1}
}

func (g *group) trySend(h *protocol.SendMessageHeader, body []byte) (stored protocol.SendMessageResponseHeader, err error) {
	resp, err := g.client.Invoke(g.ctx, g.entry.addr(), protocol.CodeSendMessageV2, h, body)
	if err == nil {
		err = stored.Decode(resp.Ext)
	}
	return stored, err
}

// send sends a message with a priority to the priority topic. More properties follow as names and values.
func (g *group) send(body string, p int, more ...string) {
	g.t.Helper()
	_, err := g.trySend(sendHeader(topic, withPriority(p)+properties(more...)), []byte(body))
	g.must(err)
}

// popped is a message with its receipt.
type popped struct {
	message.Message
	receipt protocol.Receipt
}

func (g *group) tryPop(queue, most int32) (all []popped, err error) {
	h := protocol.PopMessageHeader{ConsumerGroup: consumerGroup, Topic: topic, QueueID: queue, MaxMsgNums: most, InvisibleTime: invisible.Milliseconds()}
	resp, err := g.client.Invoke(g.ctx, g.entry.addr(), protocol.CodePopMessage, &h, nil)
	if client.IsCode(err, protocol.PollingTimeout) {
		return nil, nil
	}
	var answer protocol.PopMessageResponseHeader
	if err == nil {
		err = answer.Decode(resp.Ext)
	}
	for err == nil && len(resp.Body) > 0 {
		var m message.Message
		var size int
		m, size, err = message.DecodeStored(resp.Body)
		all, resp.Body = append(all, popped{m, answer.Receipt("g0", m.QueueID, int64(m.QueueOffset))}), resp.Body[size:]
	}
	return all, err
}

// pop returns the bodies of up to so many messages, which it leaves unacknowledged.
func (g *group) pop(most int32) (bodies []string) {
	g.t.Helper()
	all, err := g.tryPop(protocol.AnyQueue, most)
	g.must(err)
	for _, m := range all {
		bodies = append(bodies, string(m.Body))
	}
	return bodies
}

func (g *group) expectPop(most int32, want ...string) {
	g.t.Helper()
	if got := g.pop(most); !slices.Equal(got, want) {
		g.t.Fatalf("a pop of %d got %q, want %q", most, got, want)
	}
}

func (g *group) ack(m *popped) error {
	return g.ask(protocol.CodeAckMessage, &protocol.AckMessageHeader{ConsumerGroup: consumerGroup, Topic: topic, QueueID: m.QueueID, Receipt: m.receipt.String(), Offset: int64(m.QueueOffset)}, nil)
}
