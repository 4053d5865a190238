package clients

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// peer is a client's end of a connection: it counts the notices it gets.
type peer struct {
	conn *remoting.Conn // the server's end

	mu      sync.Mutex
	notices map[string]int
}

func (p *peer) noticed(group string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.notices[group]
	delete(p.notices, group)
	return n
}

// newPeer opens a connection through memory.
func newPeer(t *testing.T) *peer {
	t.Helper()
	p := &peer{notices: map[string]int{}}
	got := make(chan *remoting.Conn, 1)
	server := remoting.NewServer(remoting.ServerOptions{Handler: remoting.HandlerFunc(func(r *remoting.Request) {
		got <- r.Conn
		r.Reply(&remoting.Command{})
	})})
	near, far := net.Pipe()
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.ServeConn(ctx, near) })
	client := remoting.NewConn(far, remoting.ClientOptions{Handler: remoting.HandlerFunc(func(r *remoting.Request) {
		group, _ := r.Ext.Get("consumerGroup")
		p.mu.Lock()
		if r.Code == protocol.CodeNotifyConsumerIDsChanged && r.IsOneway() {
			p.notices[group]++
		}
		p.mu.Unlock()
		r.Reply(&remoting.Command{})
	})})
	t.Cleanup(func() {
		cancel()
		_ = client.Close()
		wg.Wait()
	})
	if _, err := client.Invoke(ctx, &remoting.Command{Code: 1}); err != nil {
		t.Fatal(err)
	}
	p.conn = <-got
	return p
}

func (p *peer) channel(id string) Client {
	return Client{Conn: p.conn, ClientID: id, Language: protocol.Java, Version: 401, LastHeartbeat: time.Now()}
}

func subscribed(group string, version int64, topics ...string) *protocol.HeartbeatData {
	d := protocol.ConsumerData{GroupName: group, MessageModel: "CLUSTERING", ConsumeType: "CONSUME_PASSIVELY", SubscriptionDataSet: []protocol.SubscriptionData{}}
	for _, topic := range topics {
		d.SubscriptionDataSet = append(d.SubscriptionDataSet, protocol.SubscriptionData{Topic: topic, SubString: "*", SubVersion: version})
	}
	return &protocol.HeartbeatData{ConsumerDataSet: []protocol.ConsumerData{d}}
}

func newTestClients() *Registry { return NewRegistry(func(string) bool { return true }, openGuard()) }

func TestConsumersAreToldOfEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		a, b := newPeer(t), newPeer(t)
		expect := func(what string, toA, toB int) {
			t.Helper()
			synctest.Wait()
			if gotA, gotB := a.noticed("g"), b.noticed("g"); gotA != toA || gotB != toB {
				t.Errorf("%s: %d and %d notices, want %d and %d", what, gotA, gotB, toA, toB)
			}
		}
		c.Heartbeat(a.channel("a"), subscribed("g", 1, "T"))
		expect("the first joins", 1, 0)
		c.Heartbeat(b.channel("b"), subscribed("g", 1, "T"))
		expect("the second joins", 1, 1)
		c.Heartbeat(b.channel("b"), subscribed("g", 1, "T"))
		expect("a heartbeat that says nothing new", 0, 0)
		c.Heartbeat(b.channel("b"), subscribed("g", 2, "T", "U"))
		expect("another topic", 1, 1)
		c.Unregister(b.conn.ID(), "", "g")
		expect("the second leaves", 1, 0)
		c.Heartbeat(b.channel("b"), subscribed("g", 2, "T", "U"))
		expect("it comes back", 1, 1)
		c.ConnectionClosed(a.conn.ID())
		expect("the first one's connection closes", 0, 1)
		if ids, has := c.Consumers.ConsumerIDs("g", func(asks *Client) bool { return asks.Conn == b.conn }); !slices.Equal(ids, []string{"b"}) || !has {
			t.Errorf("consumers = %v, %v", ids, has)
		}
		c.ConnectionClosed(b.conn.ID())
		if _, ok := c.Consumers.Group("g"); ok || c.Count() != 0 {
			t.Error("the group is kept without channels")
		}
	})
}

// A client that came back while its old connection is not known to be dead is one consumer: stock clients share the queues out by this list, and
// nobody would read the share of its second entry.
func TestAClientWithTwoConnectionsIsOneConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		for _, id := range []string{"a", "b", "a"} {
			c.Heartbeat(newPeer(t).channel(id), subscribed("g", 1, "T"))
		}
		if ids, _ := c.Consumers.ConsumerIDs("g", func(*Client) bool { return false }); !slices.Equal(ids, []string{"a", "b"}) {
			t.Errorf("consumers = %v, want each once", ids)
		}
	})
}

func TestOtherMembersAreToldWhenAConsumerBecomesFullAndWhenThatEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		a, b := newPeer(t).channel("a"), newPeer(t).channel("b")
		c.Heartbeat(a, subscribed("g", 1, "T"))
		c.Heartbeat(b, subscribed("g", 1, "T"))
		for i, step := range []struct {
			client                     Client
			isFull, isReported, allAre bool
		}{{a, true, true, false}, {b, true, true, true}, {b, true, false, true}, {a, false, true, false}} {
			step.client.IsFull = step.isFull
			_, isReported := c.Heartbeat(step.client, subscribed("g", 1, "T"))
			_, saysFull := c.Report(step.client.Conn.ID()).Ext.Get(protocol.FieldFull)
			if allAre := c.Consumers.AreFull("g"); isReported != step.isReported || saysFull != step.isFull || allAre != step.allAre {
				t.Errorf("step %d: reported %t, as full %t, all are full %t", i, isReported, saysFull, allAre)
			}
		}
	})
}

// What is for a client goes over the connection that it speaks on: of the other nobody may know yet that it is dead.
func TestAClientIsAskedWhereItSpokeLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		peers := []*peer{newPeer(t), newPeer(t)}
		for _, i := range []int{0, 1, 0, 1, 1, 0} {
			time.Sleep(30 * time.Second)
			c.Heartbeat(peers[i].channel("a"), subscribed("g", 1, "T"))
			if ch, ok := c.Consumers.Find("g", "a"); !ok || ch.Conn != peers[i].conn {
				t.Errorf("after a heartbeat over connection %d the client is asked over the other one", i)
			}
		}
	})
}

func TestBroadcastersAndSilentGroupsAreNotTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewRegistry(func(group string) bool { return group != "silent" }, openGuard())
		p := newPeer(t)
		h := subscribed("b", 1, "T")
		h.ConsumerDataSet[0].MessageModel = ModelBroadcasting
		c.Heartbeat(p.channel("p"), h)
		c.Heartbeat(p.channel("p"), subscribed("silent", 1, "T"))
		synctest.Wait()
		if n := p.noticed("b") + p.noticed("silent"); n != 0 {
			t.Errorf("%d notices", n)
		}
	})
}

func TestClientsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		a, b := newPeer(t), newPeer(t)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { c.Run(ctx) })
		h := subscribed("g", 1, "T")
		h.ProducerDataSet = []protocol.ProducerData{{GroupName: "p"}}
		c.Heartbeat(a.channel("a"), h)
		time.Sleep(60 * time.Second)
		c.Heartbeat(b.channel("b"), subscribed("g", 1, "T"))
		synctest.Wait()
		b.noticed("g")
		time.Sleep(75 * time.Second)
		if ids, _ := c.Consumers.ConsumerIDs("g", func(*Client) bool { return false }); !slices.Equal(ids, []string{"b"}) {
			t.Errorf("consumers = %v, want the one that was heard from", ids)
		}
		if len(c.Producers.Group("p")) != 0 {
			t.Error("the producer did not expire")
		}
		synctest.Wait()
		if b.noticed("g") != 1 {
			t.Error("the other consumer was not told")
		}
		cancel()
		wg.Wait()
	})
}

func TestSubscriptionReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		a, b := newPeer(t), newPeer(t)
		tagged := func(version int64, tag string) *protocol.HeartbeatData {
			h := subscribed("g", version, "T")
			h.ConsumerDataSet[0].SubscriptionDataSet[0].SubString = tag
			return h
		}
		expect := func(what, want string) {
			t.Helper()
			if s := c.Consumers.Subscription("g", "T"); s.Subscription == nil || s.Subscription.Data.SubString != want {
				t.Errorf("%s: %+v, want %s", what, s, want)
			}
		}
		c.Heartbeat(a.channel("a"), tagged(2000, "A"))
		c.Heartbeat(b.channel("b"), tagged(1000, "B"))
		expect("an older version beside another client", "A")
		c.ConnectionClosed(a.conn.ID())
		c.Heartbeat(b.channel("b"), tagged(1000, "B"))
		expect("the full heartbeat of the only client", "B")
		c.Heartbeat(b.channel("b"), tagged(3000, "C"))
		expect("a newer version", "C")
		c.Heartbeat(b.channel("b"), subscribed("g", 3000, "U"))
		if s := c.Consumers.Subscription("g", "T"); !s.Known || s.Subscription != nil {
			t.Errorf("a topic that is left out stays: %+v", s)
		}
	})
}

// TestAConsumerWithoutSubscriptions: one that pulls from queues of its own choice says nothing of the topics that its group reads, neither of those that others subscribe to
// nor of those where it has offsets.
func TestAConsumerWithoutSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		pulls, subscribes := newPeer(t), newPeer(t)
		expect := func(what, topic string, want bool) {
			t.Helper()
			if left := c.Consumers.HasUnsubscribed("g", topic); left != want {
				t.Errorf("%s: the group has left %s: %v, want %v", what, topic, left, want)
			}
		}
		c.Heartbeat(pulls.channel("pulls"), subscribed("g", 1))
		expect("alone", "T", false)
		c.Heartbeat(subscribes.channel("subscribes"), subscribed("g", 1, "T"))
		expect("beside one that subscribes", "T", false)
		expect("beside one that subscribes", "U", true)
		c.Heartbeat(pulls.channel("pulls"), subscribed("g", 2))
		if s := c.Consumers.Subscription("g", "T"); s.Subscription == nil {
			t.Errorf("the subscription is gone: %+v", s)
		}
		c.ConnectionClosed(subscribes.conn.ID())
		c.Heartbeat(pulls.channel("pulls"), subscribed("g", 3))
		expect("alone again", "U", false)
	})
}

func TestFingerprintHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		p := newPeer(t)
		v2 := func(fingerprint int32, withoutSub bool) bool {
			h := subscribed("g", 1, "T")
			h.HeartbeatFingerprint, h.WithoutSub = fingerprint, withoutSub
			if withoutSub {
				h.ConsumerDataSet[0].SubscriptionDataSet = nil
			}
			changed, _ := c.Heartbeat(p.channel("p"), h)
			return changed
		}
		steps := []struct {
			what        string
			fingerprint int32
			withoutSub  bool
			want        bool
		}{
			{"subscriptions left out that were never told", 7, true, true},
			{"then told in full", 7, false, false},
			{"left out and known", 7, true, false},
			{"another fingerprint", 8, true, true},
			{"that one again", 8, true, false},
		}
		for _, s := range steps {
			if got := v2(s.fingerprint, s.withoutSub); got != s.want {
				t.Errorf("%s: IS_SUB_CHANGE = %v", s.what, got)
			}
		}
		if s := c.Consumers.Subscription("g", "T"); s.Subscription == nil {
			t.Error("a heartbeat without subscriptions removed them")
		}
	})
}

func TestManyGroupsLeaveNothingBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		p := newPeer(t)
		for i := range 1000 {
			c.Heartbeat(p.channel("p"), &protocol.HeartbeatData{ProducerDataSet: []protocol.ProducerData{{GroupName: fmt.Sprint("g", i)}}})
		}
		if n := len(c.Producers.Groups()); n != 1000 {
			t.Errorf("%d groups", n)
		}
		c.ConnectionClosed(p.conn.ID())
		if len(c.Producers.Groups())+len(c.producers)+len(c.groups) != 0 {
			t.Error("groups are kept after their connection closed")
		}
	})
}

// TestAPauseOfTheBrokerSilencesNobody: a process that stood still has heard nobody, whoever was there. A client that is silent while the broker runs is gone.
func TestAPauseOfTheBrokerSilencesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		ch := newPeer(t).channel("a")
		h := subscribed("g", 1, "T")
		h.ProducerDataSet = []protocol.ProducerData{{GroupName: "p"}}
		c.Heartbeat(ch, h)
		time.Sleep(3 * clientExpiry) // and nothing looks at the clients
		c.expire()
		if ids, _ := c.Consumers.ConsumerIDs("g", func(*Client) bool { return false }); len(ids) != 1 || len(c.Producers.Group("p")) != 1 {
			t.Errorf("after a pause: consumers %v, producers %v", ids, c.Producers.Group("p"))
		}
		c.scan(clientExpiry + 10*time.Second)
		if ids, _ := c.Consumers.ConsumerIDs("g", func(*Client) bool { return false }); len(ids) != 0 || len(c.Producers.Group("p")) != 0 {
			t.Errorf("after two minutes of silence: consumers %v, producers %v", ids, c.Producers.Group("p"))
		}
	})
}

// scan does what run does, for so long.
func (c *Registry) scan(d time.Duration) {
	for range d / ClientScanInterval {
		time.Sleep(ClientScanInterval)
		c.expire()
	}
}

// TestWhoLeftDuringAPauseMayBeElsewhere: what closed its connection to a broker that stood still has gone to another member, which does not know its name yet.
func TestWhoLeftDuringAPauseMayBeElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		a, b := newPeer(t), newPeer(t)
		c.Heartbeat(a.channel("a"), subscribed("g", 1, "T"))
		c.Heartbeat(b.channel("b"), subscribed("g", 1, "T"))
		producer, told := newPeer(t), false
		c.Heartbeat(producer.channel("p"), &protocol.HeartbeatData{ProducerDataSet: []protocol.ProducerData{{GroupName: "p"}}})
		c.reportToPeers = func(conn uint64) { told = told || conn == producer.conn.ID() }
		c.scan(5 * time.Second)
		synctest.Wait()
		b.noticed("g")
		list := func() string {
			ids, _ := c.Consumers.ConsumerIDs("g", func(*Client) bool { return false })
			synctest.Wait()
			return fmt.Sprintf("%v %d", ids, b.noticed("g"))
		}
		time.Sleep(5 * time.Second) // and nothing looks at the clients
		c.ConnectionClosed(a.conn.ID())
		if c.ConnectionClosed(producer.conn.ID()); !told {
			t.Error("the other members are not told that a producer has left")
		}
		c.scan(ReconnectGrace - time.Second)
		if got := list(); got != "[a b] 0" {
			t.Errorf("before the lease is over: consumers and notices %s", got)
		}
		c.scan(2 * time.Second)
		if got := list(); got != "[b] 1" {
			t.Errorf("after it: consumers and notices %s", got)
		}
		if len(c.groups) != 1 {
			t.Errorf("%d connections are kept", len(c.groups))
		}
		c.ConnectionClosed(b.conn.ID())
		if got := list(); got != "[] 0" {
			t.Errorf("after another connection has closed: %s", got)
		}
	})
}

// openGuard is the guard of a broker group without users.
func openGuard() *auth.Authorizer {
	s := state.New(state.Options{})
	return auth.New(s.Access, settings.New(nil, s), hclog.NewNullLogger())
}

func TestConsumerOutlastsAMoveOfItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClients()
		go c.Run(t.Context())
		stays, moves := newPeer(t), newPeer(t)
		c.Heartbeat(moves.channel("moves"), subscribed("g", 1, "T"))
		c.Heartbeat(stays.channel("stays"), subscribed("g", 1, "T"))
		c.ConnectionLost(moves.conn.ID())
		c.ConnectionLost(newPeer(t).conn.ID()) // it is in no group
		for _, want := range []int{2, 1} {
			time.Sleep(ReconnectGrace - time.Second)
			if ids, _ := c.Consumers.ConsumerIDs("g", func(*Client) bool { return false }); len(ids) != want {
				t.Errorf("the consumers are %v, want %d", ids, want)
			}
		}
	})
}

func TestRevisionChangesWithTheConsumers(t *testing.T) {
	c, a, b := newTestClients(), newPeer(t).channel("a"), newPeer(t).channel("b")
	broadcasting := subscribed("g", 1, "T")
	broadcasting.ConsumerDataSet[0].MessageModel = ModelBroadcasting
	seen := map[uint64]bool{0: true}
	for _, step := range []struct {
		name  string
		do    func()
		isNew bool
	}{
		{"a consumer joins", func() { c.Heartbeat(a, subscribed("g", 1, "T", "U")) }, true},
		{"it repeats its heartbeat", func() { c.Heartbeat(a, subscribed("g", 1, "T", "U")) }, false},
		{"it drops a topic", func() { c.Heartbeat(a, subscribed("g", 1, "T")) }, true},
		{"it broadcasts", func() { c.Heartbeat(a, broadcasting) }, true},
		{"another joins", func() { c.Heartbeat(b, broadcasting) }, true},
		{"the first leaves", func() { c.ConnectionClosed(a.Conn.ID()) }, true},
		{"the last is replaced", func() { c.ConnectionClosed(b.Conn.ID()); c.Heartbeat(a, broadcasting) }, true},
	} {
		step.do()
		revision := c.Consumers.Revision("g")
		if seen[revision] == step.isNew {
			t.Errorf("%s: revision %d after %v", step.name, revision, seen)
		}
		seen[revision] = true
	}
}
