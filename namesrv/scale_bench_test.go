//go:build unix

package namesrv

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The cluster of BenchmarkThousandGroups. Every broker group has three members and 1,000 topics.
const (
	largeGroups  = 1000
	wideTopics   = 10  // are on all broker groups
	narrowTopics = 330 // start at each broker group, and are also on the next two
)

// BenchmarkThousandGroups measures a NameServer with 1,000 broker groups, from the decoded frame to the response. The
// cases named "tcp" add a loopback connection and its client. cpu-ns/op is the CPU time of the process, garbage
// collection included, which depends less on other load than ns/op.
//
// The file also compiles in release 0.4, for comparison.
func BenchmarkThousandGroups(b *testing.B) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	s, err := New(Options{Listener: ln, ReadyAfter: -1})
	if err != nil {
		b.Fatal(err)
	}
	conn := &remoting.Conn{}
	conn.SetRemoteAddr(netip.MustParseAddrPort("10.9.9.9:1"))
	handle := func(b *testing.B, c remoting.Command) []byte {
		resp, err := rules[c.Code].handle(s, &remoting.Request{Command: c, Conn: conn})
		if err != nil {
			b.Fatal(err)
		}
		return resp.Body
	}

	var fill time.Duration
	empty := liveHeap()
	for i := range largeGroups {
		g := i * 7 % largeGroups // not in the order of their names
		requests := []remoting.Command{largeRegistration(g, 0, largeTopics(g)), largeRegistration(g, 1, nil), largeRegistration(g, 2, nil)}
		start := cpuTime(b)
		for _, c := range requests {
			handle(b, c)
		}
		fill += cpuTime(b) - start
	}
	held := liveHeap() - empty

	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- s.Run(ctx) }()
	defer func() { stop(); <-stopped }()
	client := remoting.NewClient(remoting.ClientOptions{})
	defer client.Close()
	overTCP := func(b *testing.B, c remoting.Command) []byte {
		call, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		resp, err := client.Invoke(call, ln.Addr().String(), &c)
		if err != nil || resp.Code != protocol.Success {
			b.Fatal(resp, err)
		}
		return resp.Body
	}
	run := func(name string, op func(*testing.B) (body []byte)) {
		b.Run(name, func(b *testing.B) {
			size, start := len(op(b)), cpuTime(b)
			for b.Loop() {
				op(b)
			}
			b.ReportMetric(float64(cpuTime(b)-start)/float64(b.N), "cpu-ns/op")
			b.ReportMetric(float64(size), "body-bytes")
		})
	}
	wiped := false
	changeGroup := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		wiped = !wiped
		s.mu.table.wipeWrite(largeGroupName(500), wiped)
	}

	for _, c := range []struct {
		name    string
		request remoting.Command
	}{
		{"route-3-groups", remoting.Command{Code: protocol.CodeGetRouteInfoByTopic, Ext: protocol.Fields{{Key: "topic", Value: narrowTopic(500, 0)}}}},
		{"route-all-groups", remoting.Command{Code: protocol.CodeGetRouteInfoByTopic, Ext: protocol.Fields{{Key: "topic", Value: "wide-0"}}}},
		{"cluster-info", remoting.Command{Code: protocol.CodeGetBrokerClusterInfo}}, // last: from here on the connections belong to a tool
	} {
		run(c.name+"/cached", func(b *testing.B) []byte { return handle(b, c.request) })
		run(c.name+"/uncached", func(b *testing.B) []byte { changeGroup(); return handle(b, c.request) })
		run(c.name+"/tcp", func(b *testing.B) []byte { return overTCP(b, c.request) })
	}
	run("topic-list", func(b *testing.B) []byte {
		return handle(b, remoting.Command{Code: protocol.CodeGetAllTopicListFromNameServer})
	})
	run("closed-connection", func(*testing.B) []byte {
		s.mu.Lock() // not Server.connClosed, which does nothing after a pause of the process
		defer s.mu.Unlock()
		s.mu.table.connClosed(epoch, 1<<40)
		return nil
	})
	run("expiry-tick", func(*testing.B) []byte { s.expire(); return nil })

	whole, unchanged := largeRegistration(500, 0, largeTopics(500)), largeRegistration(500, 0, nil)
	run("register/all-topics", func(b *testing.B) []byte { handle(b, whole); return whole.Body })
	run("register/unchanged", func(b *testing.B) []byte { handle(b, unchanged); return unchanged.Body })

	var heartbeats []remoting.Command
	for i := range 3 * largeGroups {
		h := protocol.BrokerHeartbeatHeader{ClusterName: "DefaultCluster", BrokerName: largeGroupName(i / 3), BrokerAddr: largeAddr(i/3, i%3), BrokerID: int64(i % 3)}
		heartbeats = append(heartbeats, remoting.Command{Code: protocol.CodeBrokerHeartbeat, Ext: h.AppendFields(nil)})
	}
	sent := 0
	nextHeartbeat := func() remoting.Command { sent++; return heartbeats[sent%len(heartbeats)] }
	run("heartbeat/direct", func(b *testing.B) []byte { return handle(b, nextHeartbeat()) })
	run("heartbeat/tcp", func(b *testing.B) []byte { return overTCP(b, nextHeartbeat()) })

	b.Run("first-registrations", func(b *testing.B) {
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(float64(fill.Milliseconds()), "cpu-ms")
		b.ReportMetric(float64(held)/(1<<20), "heap-MiB")
	})
}

func largeGroupName(g int) string { return fmt.Sprintf("broker-%04d", g) }
func largeAddr(g, id int) string  { return fmt.Sprintf("10.%d.%d.%d:10911", id, g/250, g%250+1) }
func narrowTopic(g, i int) string { return fmt.Sprintf("orders-of-shop-%06d", g*narrowTopics+i) }

// largeTopics returns the topics of broker group g.
func largeTopics(g int) []protocol.TopicConfig {
	var topics []protocol.TopicConfig
	add := func(name string) {
		topics = append(topics, protocol.TopicConfig{TopicName: name, ReadQueueNums: 8, WriteQueueNums: 8, Perm: 6})
	}
	for i := range wideTopics {
		add(fmt.Sprint("wide-", i))
	}
	for i := range 3 * narrowTopics {
		add(narrowTopic((g+largeGroups-i%3)%largeGroups, i/3))
	}
	return topics
}

// largeRegistration returns the request that a member sends. A leader that sends no topics reports that none has
// changed.
func largeRegistration(g, id int, topics []protocol.TopicConfig) remoting.Command {
	table := protocol.RegisterBrokerBody{DataVersion: protocol.DataVersion{StateVersion: 1}, Topics: topics}
	h := protocol.RegisterBrokerHeader{
		ClusterName: "DefaultCluster", BrokerName: largeGroupName(g), BrokerAddr: largeAddr(g, id), BrokerID: int64(id),
		HeartbeatTimeoutMillis: timeoutMax.Milliseconds(), Compressed: id != 0 || topics != nil,
	}
	ext := protocol.Fields{{Key: protocol.RegisterMembersField, Value: "3"}, {Key: protocol.RegisterTableField, Value: "v"}}
	var body []byte
	if h.Compressed {
		body, ext = table.EncodeCompressed(true), ext.Set(protocol.RegisterTopicsField, protocol.RegisterFull)
	} else {
		body, ext = table.Encode(), ext.Set(protocol.RegisterTopicsField, protocol.RegisterChanged).Set(protocol.RegisterSinceField, "v")
	}
	return remoting.Command{Code: protocol.CodeRegisterBroker, Ext: slices.Concat(h.AppendFields(nil), ext), Body: body}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
