package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// testCluster is a NameServer and a group of three brokers on a network and disks in memory, inside a synctest bubble.
type testCluster struct {
	t       *testing.T
	net     *netsim.Network
	members []*testMember
	ns      context.CancelFunc
	running sync.WaitGroup
}

type testMember struct {
	addr, dir string
	fs        *vfs.Mem
	host      *netsim.Host
	broker    *broker.Broker
	cancel    context.CancelFunc
	ended     chan struct{}
}

// inCluster runs a test in virtual time with a cluster that serves.
func inCluster(t *testing.T, test func(t *testing.T, c *testCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, net: netsim.New()}
		c.startNameServer()
		for i := range 3 {
			c.members = append(c.members, &testMember{addr: fmt.Sprint("10.0.0.", i+1), dir: t.TempDir(), fs: vfs.NewMem()})
		}
		for _, m := range c.members {
			c.start(m)
		}
		c.leader()
		test(t, c)
		for _, m := range c.members {
			m.cancel()
		}
		c.ns()
		c.running.Wait()
	})
}

func (c *testCluster) listen(h *netsim.Host, port int) net.Listener {
	ln, err := h.Listen(fmt.Sprint(":", port))
	if err != nil {
		c.t.Fatal(err)
	}
	return ln
}

func (c *testCluster) startNameServer() {
	s, err := namesrv.New(namesrv.Options{Listener: c.listen(c.net.Host("ns"), 9876), ReadyAfter: -1})
	if err != nil {
		c.t.Fatal(err)
	}
	var ctx context.Context
	ctx, c.ns = context.WithCancel(context.Background())
	c.running.Go(func() { s.Run(ctx) })
}

// start starts a member, also one that was killed, on its old files.
func (c *testCluster) start(m *testMember) {
	m.host = c.net.Host(m.addr)
	o := broker.Options{
		Cluster: "TestCluster", Name: "RaftNode00", Node: m.addr, Advertise: m.addr + ":10911", Listener: c.listen(m.host, 10911), NameServers: []string{"ns:9876"},
		Dial: m.host.Dial, FS: m.fs, Dir: "/data", RealDir: m.dir, AutoCreateTopic: true, AutoCreateGroup: true, FollowerReads: true, AdminAllow: []string{"0.0.0.0/0"},
		Raft: raftlog.Options{Listener: c.listen(m.host, 10912), Dial: m.host.Dial, Secret: []byte("a secret of the tests"), SegmentBytes: 4 << 20},
	}
	for _, peer := range c.members {
		o.Raft.Peers = append(o.Raft.Peers, raftlog.Peer{Name: peer.addr, Address: peer.addr + ":10912"})
	}
	b, err := broker.New(o)
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.broker, m.cancel, m.ended = b, cancel, make(chan struct{})
	c.running.Go(func() {
		b.Run(ctx)
		close(m.ended)
	})
}

// kill takes a member off the network; its process ends unheard.
func (c *testCluster) kill(m *testMember) {
	m.host.Kill()
	m.cancel()
	<-m.ended
}

// leader waits until a member leads and every one that runs serves, and returns it.
func (c *testCluster) leader() *testMember {
	c.t.Helper()
	for range 3000 {
		var leader *testMember
		serving := 0
		for _, m := range c.members {
			select {
			case <-m.ended:
				continue
			default:
			}
			s := m.broker.Status()
			if s.Serving {
				serving++
			}
			if s.Serving && s.BrokerID == 0 {
				leader = m
			}
		}
		if leader != nil && serving >= 2 {
			return leader
		}
		time.Sleep(10 * time.Millisecond)
	}
	c.t.Fatal("no leader")
	return nil
}

func (c *testCluster) target() Target {
	return Target{NameServers: []string{"ns:9876"}, Dial: c.net.Host("10.0.0.99").Dial}
}

// do makes a run and returns it.
func (c *testCluster) do(s Settings, faults ...Fault) *Run {
	c.t.Helper()
	j := Job{Target: c.target(), Settings: s, Faults: faults}
	r, err := j.Do(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

func seconds(n float64) Duration { return Duration{time.Duration(n * float64(time.Second))} }

func TestProduceAndConsume(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		sent := c.do(Settings{Kind: Produce, Size: 100, Concurrency: 8, Queues: 4, Messages: 500, Duration: seconds(60), Tags: 2, Keys: true, PropertyBytes: 10})
		if m := sent.Main(); m.Messages != 500 || m.Bytes != 50_000 || m.Errors != 0 || m.Latency.Count != 500 || m.Rate <= 0 {
			t.Errorf("sent: %d messages, %d bytes, %d errors, latency %+v", m.Messages, m.Bytes, m.Errors, m.Latency)
		}
		read := c.do(Settings{Kind: Consume, Queues: -1})
		if m := read.Main(); m.Messages != 500 || m.Bytes != 50_000 || m.Errors != 0 {
			t.Errorf("read: %d messages, %d bytes, %v", m.Messages, m.Bytes, read.Failures)
		}
		began := time.Now()
		slow := c.do(Settings{Kind: Consume, Queues: -1, Rate: 100})
		if took := time.Since(began); slow.Main().Messages != 500 || took < 5*time.Second || took > 6*time.Second {
			t.Errorf("read %d messages in %v, want 500 at 100 a second", slow.Main().Messages, took)
		}
		some := c.do(Settings{Kind: Consume, Queues: -1, Messages: 100, Concurrency: 1})
		if n := some.Main().Messages; n < 100 || n > 132 {
			t.Errorf("asked for 100 messages: read %d", n)
		}
	})
}

// writeCounter counts the frames that are written to a connection.
type writeCounter struct {
	net.Conn
	sends *atomic.Int64
}

func (w writeCounter) Write(b []byte) (int, error) {
	w.sends.Add(int64(bytes.Count(b, []byte(`"code":310`))))
	return w.Conn.Write(b)
}

func TestAliasesSpreadSendsOverAllMembers(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.do(Settings{Kind: Produce, Queues: 4, Messages: 1, Duration: seconds(60)})
		time.Sleep(5 * time.Second) // virtual; all followers have registered then
		for aliases, want := range map[bool][]int64{false: {0, 0, 120}, true: {40, 40, 40}} {
			var sends [3]atomic.Int64
			target := c.target()
			dial := target.Dial
			target.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := dial(ctx, addr)
				if i := slices.IndexFunc(c.members, func(m *testMember) bool { return strings.HasPrefix(addr, m.addr+":") }); err == nil && i >= 0 {
					conn = writeCounter{conn, &sends[i]}
				}
				return conn, err
			}
			j := Job{Target: target, Settings: Settings{Kind: Produce, Queues: 4, Concurrency: 8, Messages: 120, Duration: seconds(60), Aliases: aliases}}
			r, err := j.Do(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			got := []int64{sends[0].Load(), sends[1].Load(), sends[2].Load()}
			if slices.Sort(got); !slices.Equal(got, want) || r.Main().Messages != 120 || r.Main().Errors != 0 {
				t.Errorf("aliases %t: the members got %v sends, want %v; %d acknowledged, %v", aliases, got, want, r.Main().Messages, r.Failures)
			}
		}
	})
}

func TestSendsReachEveryLiteTopic(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		target, queues := c.target(), int32(4)
		admin, err := target.connect(0)
		if err != nil {
			t.Fatal(err)
		}
		defer admin.Close()
		c.do(Settings{Kind: Produce, Messages: 1, Duration: seconds(60)})
		time.Sleep(5 * time.Second) // virtual; the feature level has risen then
		leader := []string{c.leader().addr + ":10911"}
		if _, err := admin.Admin().ChangeTopic(t.Context(), leader, client.TopicChange{Name: "sessions", ReadQueues: &queues, WriteQueues: &queues, Attributes: "+message.type=LITE"}); err != nil {
			t.Fatal(err)
		}
		sent := c.do(Settings{Kind: Produce, Topic: "sessions", LiteTopics: 50, Messages: 50, Duration: seconds(60)})
		resp, err := admin.Invoke(t.Context(), leader[0], protocol.CodeGetParentTopicInfo, &protocol.TopicHeader{Topic: "sessions"}, nil)
		var info protocol.ParentTopicInfo
		if err == nil {
			err = info.Decode(resp.Body)
		}
		if err != nil || info.LiteTopics != 50 {
			t.Errorf("%d lite topics, %v; failures %v", info.LiteTopics, err, sent.Failures)
		}
	})
}

func TestBatches(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		for _, rate := range []float64{0, 1000} {
			topic := fmt.Sprint("batches-", rate)
			sent := c.do(Settings{Kind: Produce, Topic: topic, Size: 100, Concurrency: 8, Queues: 4, Messages: 500, Batch: 10, Rate: rate, Duration: seconds(60), Tags: 2, Keys: true})
			if m := sent.Main(); m.Messages != 500 || m.Bytes != 50_000 || m.Errors != 0 || m.Latency.Count != 50 || rate > 0 && (m.Seconds < 0.4 || m.Seconds > 0.6) {
				t.Errorf("rate %g: sent %+v, %v", rate, m, sent.Failures)
			}
			for filter, want := range map[string]int64{"": 500, "tag1": 250} {
				read := c.do(Settings{Kind: Consume, Topic: topic, Queues: -1, Filter: filter, FilterType: "tag"})
				if m := read.Main(); m.Messages != want || m.Bytes != 100*want || m.Errors != 0 {
					t.Errorf("rate %g, tags %q: read %d messages, %d bytes, %v", rate, filter, m.Messages, m.Bytes, read.Failures)
				}
			}
		}
	})
}

// RocketMQ's own benchmark uses this topic, which brokers have and nobody can create.
func TestSystemTopicIsUsedAsItIs(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		r := c.do(Settings{Kind: Produce, Topic: "BenchmarkTest", Messages: 20, Duration: seconds(60)})
		if r.Main().Messages != 20 || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "as it is, with 1024 queues") {
			t.Errorf("%d messages, notes %q", r.Main().Messages, r.Notes)
		}
		j := Job{Target: c.target(), Settings: Settings{Kind: Produce, Topic: "no/topic"}}
		if _, err := j.Do(t.Context()); err == nil {
			t.Error("a topic that cannot be is used as it is")
		}
	})
}

func TestConsumeWithADurationFollows(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.do(Settings{Kind: Produce, Queues: 2, Messages: 50, Duration: seconds(60)})
		followed := make(chan *Run)
		go func() {
			j := Job{Target: c.target(), Settings: Settings{Kind: Consume, Queues: -1, Duration: seconds(5)}}
			r, err := j.Do(t.Context())
			if err != nil {
				t.Error(err)
			}
			followed <- r
		}()
		time.Sleep(2 * time.Second)
		c.do(Settings{Kind: Produce, Queues: 2, Messages: 50, Duration: seconds(60)})
		if r := <-followed; r.Main().Messages != 100 || r.Main().Errors != 0 {
			t.Errorf("followed %d messages of 100, %v", r.Main().Messages, r.Failures)
		}
	})
}

// A worker does not stay for ever with a queue that always has more.
func TestFollowingReadsEveryQueue(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.do(Settings{Kind: Produce, Queues: 4, Messages: 4, Duration: seconds(60)})
		followed := make(chan *Run)
		go func() {
			j := Job{Target: c.target(), Settings: Settings{Kind: Consume, Queues: -1, Concurrency: 1, Duration: seconds(4)}}
			r, err := j.Do(t.Context())
			if err != nil {
				t.Error(err)
			}
			followed <- r
		}()
		c.do(Settings{Kind: Produce, Queues: 4, Rate: 200, Duration: seconds(6)})
		if n := (<-followed).Main().Messages; n < 600 {
			t.Errorf("one worker read %d of about 800 messages in four queues", n)
		}
	})
}

func TestConsumeWithADurationEndsAfterItsMessages(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.do(Settings{Kind: Produce, Queues: 2, Messages: 500, Duration: seconds(60)})
		began := time.Now()
		r := c.do(Settings{Kind: Consume, Queues: -1, Messages: 100, Duration: seconds(60)})
		if took := time.Since(began); took > 10*time.Second || r.Main().Messages < 100 {
			t.Errorf("read %d messages in %v", r.Main().Messages, took)
		}
	})
}

func TestEndToEndFindsEverything(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		r := c.do(Settings{Kind: EndToEnd, Rate: 200, Size: 64, Queues: 3, Warmup: seconds(1), Duration: seconds(2), Payload: "zero", CompressAbove: 32})
		want := Checks{Sent: 600, Acked: 600, Found: 600}
		if *r.Checks != want {
			t.Errorf("checks %+v, want %+v", *r.Checks, want)
		}
		acked, delivered := r.Streams[0], r.Streams[1]
		if acked.Messages != 400 || delivered.Messages != 400 || delivered.Bytes != 400*64 {
			t.Errorf("measured: acked %d, delivered %d messages with %d bytes", acked.Messages, delivered.Messages, delivered.Bytes)
		}
		if delivered.Latency.P50 < acked.Latency.Min {
			t.Errorf("delivered before acked: %+v, %+v", delivered.Latency, acked.Latency)
		}
	})
}

func TestFailoverLosesNothingAndMeasuresTheGap(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		var killed *testMember
		faults := []Fault{
			{At: 3 * time.Second, Name: "kill leader", Do: func(context.Context) (string, error) {
				killed = c.leader()
				c.kill(killed)
				return killed.addr, nil
			}},
			{At: 6 * time.Second, Name: "start", Do: func(context.Context) (string, error) { c.start(killed); return "", nil }},
		}
		r := c.do(Settings{Kind: Failover, Rate: 100, Concurrency: 32, Size: 64, Queues: 4, Duration: seconds(10)}, faults...)
		if k := r.Checks; k.Broken() || k.Acked != 1000 || k.Found != 1000 || k.Foreign != 0 {
			t.Errorf("checks %+v", *k)
		}
		if len(r.Faults) != 2 || r.Faults[0].From != 3 || r.Faults[0].Detail == "" || r.Faults[0].Error != "" {
			t.Fatalf("faults %+v", r.Faults)
		}
		if g := r.Faults[0].Gap; g.Millis < 15 || g.Millis > 5000 || g.From < 2.9 || g != *r.Gap {
			t.Errorf("gap %+v, longest %+v", g, *r.Gap)
		}
		if g := r.Faults[0].DeliveryGap; g.Millis < 15 || g.Millis > 5000 || g.From < 2.9 || g != *r.DeliveryGap {
			t.Errorf("delivery gap %+v, longest %+v", g, *r.DeliveryGap)
		}
	})
}

func TestRunThatEndsEarlyHeals(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		var done []string
		fault := func(at time.Duration, name string, heals bool) Fault {
			return Fault{At: at, Name: name, Heals: heals, Do: func(context.Context) (string, error) {
				done = append(done, name)
				return "", nil
			}}
		}
		r := c.do(Settings{Kind: Failover, Rate: 100, Size: 64, Duration: seconds(3)},
			fault(time.Second, "kill", false), fault(30*time.Second, "start", true), fault(40*time.Second, "kill again", false), fault(50*time.Second, "start again", true))
		if !slices.Equal(done, []string{"kill", "start"}) {
			t.Errorf("done: %q; the node that was killed is to come back, and nothing else", done)
		}
		var marks []string
		for _, m := range r.Faults {
			marks = append(marks, m.Name+" "+m.Error)
		}
		if want := []string{"kill ", "start ", "kill again " + errOver.Error()}; !slices.Equal(marks, want) {
			t.Errorf("marks %q, want %q: a run without its fault has shown nothing", marks, want)
		}
		if g := r.Faults[0].Gap; g.Millis > 1000 {
			t.Errorf("the time after the run counts as a gap: %+v", g)
		}
	})
}

// A run takes no queues from a topic, and gives it more only when their number was asked for.
func TestARunLeavesItsTopicAsItIs(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		admin, err := client.New(client.Options{NameServers: []string{"ns:9876"}, Dial: c.net.Host("10.0.0.98").Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer admin.Close()
		for _, tt := range []struct {
			name                  string
			read, write           int32 // before
			queues                int   // of the settings
			readAfter, writeAfter int32
			used                  int
		}{
			{"wide", 16, 16, 0, 16, 16, 16},
			{"wide-by-number", 16, 16, 4, 16, 16, 4},
			{"wide-to-its-end", 16, 16, -1, 16, 16, 16},
			{"narrow", 2, 2, 0, 2, 2, 2},
			{"narrow-by-number", 16, 2, 4, 16, 4, 4},
		} {
			if err := admin.Admin().CreateTopic(t.Context(), "", client.TopicSpec{Name: tt.name, ReadQueues: tt.read, WriteQueues: tt.write}); err != nil {
				t.Fatal(err)
			}
			for route, err := admin.Route(t.Context(), tt.name); err != nil || len(route.WriteQueues()) == 0; route, err = admin.RefreshRoute(t.Context(), tt.name) {
				time.Sleep(10 * time.Millisecond)
			}
			r := c.do(Settings{Kind: Produce, Topic: tt.name, Queues: tt.queues, Messages: 64, Concurrency: 1, Duration: seconds(60)})
			route, err := admin.RefreshRoute(t.Context(), tt.name)
			if err != nil || route.Brokers[0].ReadQueues != tt.readAfter || route.Brokers[0].WriteQueues != tt.writeAfter {
				t.Errorf("%s: %+v, %v", tt.name, route, err)
			}
			stats, err := admin.Admin().TopicStats(t.Context(), tt.name)
			used := 0
			for _, q := range stats {
				if q.Bounds.Max > 0 {
					used++
				}
			}
			if err != nil || used != tt.used || tt.queues > 0 && r.Settings.Queues != tt.used || tt.queues <= 0 && r.Settings.Queues != -1 {
				t.Errorf("%s: %d queues were used, the settings say %d, want %d; %v", tt.name, used, r.Settings.Queues, tt.used, err)
			}
		}
	})
}

func TestRunGoesOnAtTheNewLeader(t *testing.T) {
	faults := map[string]func(c *testCluster, leader *testMember){
		"the leader dies":       func(_ *testCluster, leader *testMember) { leader.host.Kill() },
		"the leader is cut off": func(c *testCluster, leader *testMember) { c.net.Isolate(leader.addr) }, // its connections stay
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *testCluster) {
				time.AfterFunc(3*time.Second, func() { fault(c, c.leader()) })
				r := c.do(Settings{Kind: Produce, Rate: 50, Queues: 4, Duration: seconds(15), Timeout: seconds(1)})
				last := r.Main().Series[14]
				if r.Main().Errors == 0 || last.Messages < 40 || last.Errors != 0 {
					t.Errorf("%d errors; the last second: %+v", r.Main().Errors, last)
				}
				c.net.HealAll()
			})
		})
	}
}

func TestInterruptedRunHasAResult(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		for _, kind := range []Kind{Produce, EndToEnd, Failover} {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			j := Job{Target: c.target(), Settings: Settings{Kind: kind, Rate: 100, Size: 64, Duration: seconds(60)}}
			r, err := j.Do(ctx)
			cancel()
			if err != nil {
				t.Fatal(err)
			}
			if m := r.Main(); !r.Interrupted || m.Messages < 200 || m.Messages > 300 || m.Seconds > 3.5 || r.Unsent != 0 {
				t.Errorf("%s: interrupted %v, %d messages in %g s, %d unsent", kind, r.Interrupted, m.Messages, m.Seconds, r.Unsent)
			}
			if r.Checks != nil && (r.Checks.Broken() || r.Checks.Found != r.Checks.Acked) {
				t.Errorf("%s: checks %+v", kind, *r.Checks)
			}
		}
	})
}

func TestNoNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := netsim.New()
		j := Job{Target: Target{NameServers: []string{"ns:9876"}, Dial: net.Host("c").Dial}, Settings: Settings{Kind: Produce}}
		if r, err := j.Do(t.Context()); err == nil {
			t.Errorf("a run without a NameServer: %+v", r)
		}
	})
}

// The deadline for preparing a run may expire during the first route request, during a later one, or between two.
func TestASilentNameServerIsNamedWhicheverDeadlineExpiresFirst(t *testing.T) {
	const address = "ns:9876"
	for _, timeout := range []time.Duration{reachTimeout + time.Second, reachTimeout, reachTimeout - 10*time.Millisecond, reachTimeout * 2 / 3} {
		for _, settings := range []Settings{{Kind: Produce, Queues: 2}, {Kind: Consume, Queues: -1}} {
			t.Run(fmt.Sprint(settings.Kind, " ", timeout), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					network := netsim.New()
					ln, err := network.Host("ns").Listen(address) // connections are established, and nothing reads from them
					if err != nil {
						t.Fatal(err)
					}
					defer ln.Close()
					settings.Timeout.Duration = timeout
					j := Job{Target: Target{NameServers: []string{address}, Dial: network.Host("c").Dial}, Settings: settings}
					if _, err := j.Do(t.Context()); !errors.Is(err, client.ErrNoNameServer) || !strings.Contains(err.Error(), address) {
						t.Errorf("got %q, want ErrNoNameServer with the address %s", err, address)
					}
				})
			})
		}
	}
}

func TestWithoutALeaderNothingIsCalledLost(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		down := Fault{At: 2 * time.Second, Name: "kill two", Do: func(context.Context) (string, error) {
			leader := c.leader()
			c.kill(leader)
			for _, m := range c.members {
				if m != leader {
					c.kill(m)
					break
				}
			}
			return "", nil
		}}
		r := c.do(Settings{Kind: Failover, Rate: 50, Concurrency: 10, Size: 64, Queues: 2, Duration: seconds(4)}, down)
		k := r.Checks
		if k.Acked < 99 || k.Lost != 0 || k.Unread != k.Acked || k.Broken() || len(r.Notes) != 1 {
			t.Errorf("checks %+v, notes %q", *k, r.Notes)
		}
		if b := (&Report{Runs: []Run{*r}}).Broken(); len(b) != 1 {
			t.Errorf("what could not be verified passes: %q", b)
		}
		if r.Main().Errors == 0 || r.Unsent == 0 {
			t.Errorf("%d errors, %d unsent", r.Main().Errors, r.Unsent)
		}
	})
}
