package broker

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Clients up to 4.4 send heartbeats to the client port and everything else but pulls to the VIP port. A broker that has just started must know
// them by their address there, or a new consumer gets no queues for two minutes.
func TestConsumerAsksOnTheVIPPort(t *testing.T) {
	r := newRealBroker(t)
	ask := func() *remoting.Command {
		t.Helper()
		resp, err := r.client.Invoke(t.Context(), r.vip, &remoting.Command{Code: protocol.CodeGetConsumerListByGroup, Version: 253, Ext: fields("consumerGroup", "g")})
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}
	if resp := ask(); resp.Code != protocol.SystemError {
		t.Errorf("before any heartbeat: %d %q", resp.Code, resp.Remark)
	}
	h := subscribed("g", 1, "T")
	h.ClientID = "c1"
	r.expect(protocol.Success, protocol.CodeHeartBeat, nil, h.Encode())
	var ids protocol.ConsumerList
	if resp := ask(); resp.Code != protocol.Success || ids.Decode(resp.Body) != nil || len(ids.ConsumerIDList) != 1 {
		t.Errorf("after the heartbeat: %d %q %s", resp.Code, resp.Remark, resp.Body)
	}
}

// A member that restarted knows no subscriptions, and clients with fingerprints send theirs only with the heartbeat after next.
func TestPullBeforeTheSubscriptionIsToldAgain(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "TAGS\x01TagA\x02", "x", protocol.Success)
		h := subscribed("g", 1000, "T")
		h.ClientID, h.HeartbeatFingerprint, h.WithoutSub = "c", 7, true
		h.ConsumerDataSet[0].SubscriptionDataSet = nil
		h.ConsumerDataSet[0].MessageModel = clients.ModelBroadcasting
		resp := g.call(0, protocol.CodeHeartBeat, nil, h.Encode())
		var header protocol.HeartbeatResponseHeader
		if err := header.Decode(resp.Ext); err != nil || !header.SubChange {
			t.Errorf("heartbeat: %d %+v %v, want to be told the subscriptions", resp.Code, header, err)
		}
		if resp := g.call(0, 11, pullFields("g", "T", 0, 0, "sysFlag", 0, "subVersion", 1000), nil); resp.Code != protocol.Success {
			t.Errorf("pull: %d %q", resp.Code, resp.Remark)
		}
		if v, _ := g.members[0].broker.member.Load().clients.Consumers.Group("g"); v.MessageModel != clients.ModelBroadcasting {
			t.Errorf("the group is taken for %q", v.MessageModel)
		}
	})
}

// A client looks at the tags of what comes by the subscription that it had when it asked. A message of a tag that was added while its pull was parked
// must not come as the answer to that pull: the client would drop it and go on behind it.
func TestSubscriptionChangesUnderAParkedPull(t *testing.T) {
	// A Java client with fingerprints does not tell a version that a rebalance has raised, so its pulls are ahead of what is known.
	for name, version := range map[string]int{"the version that is known": 1000, "a version that was never told": 1500} {
		t.Run(name, func(t *testing.T) { subscriptionChanges(t, version) })
	}
}

func subscriptionChanges(t *testing.T, version int) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "TAGS\x01TagA\x02", "old", protocol.Success)
		beat := func(version int64, tags string) {
			h := subscribed("g", version, "T")
			h.ClientID = "c"
			h.ConsumerDataSet[0].SubscriptionDataSet[0].SubString = tags
			g.call(0, protocol.CodeHeartBeat, nil, h.Encode())
		}
		beat(1000, "TagA")
		ask := func(version int) *remoting.Command {
			return g.call(0, 11, pullFields("g", "T", 0, 1, "sysFlag", protocol.PullSuspend, "subVersion", version), nil)
		}
		parked := make(chan *remoting.Command, 1)
		go func() { parked <- ask(version) }()
		g.pass(time.Second)
		beat(2000, "TagA || TagC")
		g.send(0, "T", 0, "TAGS\x01TagC\x02", "new", protocol.Success)
		if resp := <-parked; resp.Code != protocol.PullRetryImmediately || number(t, resp, "nextBeginOffset") != 1 {
			t.Errorf("the parked pull: %d %v, want to be asked again from 1", resp.Code, resp.Ext)
		}
		if resp := ask(2000); resp.Code != protocol.Success || bodiesOf(t, resp) != "new" {
			t.Errorf("the next pull: %d %q", resp.Code, resp.Remark)
		}
	})
}

// A heartbeat that makes its group waits for that. A client that ended meanwhile would be given queues for two minutes.
func TestWhoEndedMeanwhileIsNoConsumer(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		clients := g.members[leader].broker.member.Load().clients
		consumer := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("consumer").Dial})
		for i := range g.members {
			if i != leader {
				g.net.Cut(g.members[leader].name, g.members[i].name)
			}
		}
		beat := &remoting.Command{Code: 34, Language: protocol.Java, Version: 401, Body: consumerHeartbeat("c", "g", "T")}
		answered := make(chan error, 1)
		consumer.Go(g.members[leader].addr(), beat, time.Second, func(_ *remoting.Command, err error) { answered <- err })
		g.pass(20 * time.Millisecond)
		_ = consumer.Close()
		if err := <-answered; err == nil {
			t.Fatal("the group was made without a majority")
		}
		g.pass(20 * time.Millisecond)
		for i := range g.members {
			if i != leader {
				g.net.Heal(g.members[leader].name, g.members[i].name)
			}
		}
		g.eventually("the group", func() bool { return g.members[leader].broker.State().Group("g") != nil })
		g.pass(time.Second)
		if v, ok := clients.Consumers.Group("g"); ok || clients.Count() != 0 {
			t.Errorf("%d consumers, %d connections that sent heartbeats", len(v.Clients), clients.Count())
		}
	})
}

// A process has several consumers, and one of them has a name that no group may have, as Java clients up to 4.9.8 allow. The others are registered.
func TestAGroupThatCannotExistTakesNoOtherAway(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for _, wrong := range []string{strings.Repeat("x", 121), strings.Repeat("x", 255), "a/b", ""} {
			h := subscribed("orders", 1, "T")
			h.ClientID = "c"
			h.ConsumerDataSet = append(subscribed(wrong, 1, "T").ConsumerDataSet, h.ConsumerDataSet...)
			if resp := g.call(0, protocol.CodeHeartBeat, nil, h.Encode()); resp.Code != protocol.Success {
				t.Errorf("with %.10q… the heartbeat is answered %d %q", wrong, resp.Code, resp.Remark)
			}
			if resp := g.call(0, protocol.CodeGetConsumerListByGroup, fields("consumerGroup", "orders"), nil); resp.Code != protocol.Success {
				t.Errorf("beside %.10q… the group has nobody: %d %q", wrong, resp.Code, resp.Remark)
			}
			if n := len(g.members[0].broker.member.Load().clients.Consumers.GroupsOfTopic("T")); n != 1 {
				t.Errorf("%d groups", n)
			}
			g.call(0, protocol.CodeUnregisterClient, fields("clientID", "c", "consumerGroup", "orders"), nil)
			h.ConsumerDataSet = h.ConsumerDataSet[:1]
			if resp := g.call(0, protocol.CodeHeartBeat, nil, h.Encode()); resp.Code != protocol.InvalidParameter {
				t.Errorf("%.10q… alone is answered %d %q", wrong, resp.Code, resp.Remark)
			}
		}
	})
}

// A consumer sends its heartbeats one after the other, and may ask for the list of its group before the leader has one.
func TestAConsumerAsksBetweenItsHeartbeats(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		for _, first := range []string{"a member of the group", "another group"} {
			c := attach(g, first)
			if first != "another group" {
				c.beat((leader + 1) % 3)
			}
			go func() {
				g.pass(100 * time.Millisecond)
				c.beat(leader)
			}()
			if got := c.consumers(leader); got != c.id {
				t.Errorf("%s has heard it: it is told %q", first, got)
			}
			_ = c.conn.Close()
			g.pass(time.Second)
		}
	})
}

// Who is not in the list of its group's consumers drops all its queues. After a rolling restart the leader is a member that has just started: it knows the clients of
// the others from these, but not those of a member of an older release, which only names who asks. All consumers are behind one address.
func TestNobodyIsToldAListWithoutHim(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		consumers := []*attached{attachFrom(g, "office", "c1"), attachFrom(g, "office", "c2")}
		for _, c := range consumers {
			for i := range g.members {
				c.beat(i)
			}
		}
		next := (leader + 1) % 3
		g.stop(next)
		g.start(next)
		g.eventually("the restarted member", func() bool { return g.members[next].broker.Status().Serving })
		consumers[0].beat(next)
		g.eventually("the other members' reports of their clients", func() bool {
			_, found := g.members[next].broker.member.Load().clients.Consumers.Find("g", "c2")
			return found
		})
		g.alike()
		if err := g.members[leader].broker.Node().TransferLeadership(t.Context(), g.members[next].name); err != nil {
			t.Fatal(err)
		}
		g.eventually("the next leader", func() bool { return g.members[next].broker.roles.Load().Ready })
		for i := range g.members {
			for _, c := range consumers {
				if i == next && c.id == "c2" {
					continue // it is told when its heartbeat has come
				}
				if got := c.consumers(i); got != "c1 c2" {
					t.Errorf("member %d tells %s %q", i, c.id, got)
				}
			}
		}

		nc, err := g.members[leader].broker.Node().OpenStream(t.Context(), g.members[next].broker.Node().Status().Self)
		if err != nil {
			t.Fatal(err)
		}
		older := remoting.NewConn(nc, remoting.ClientOptions{})
		defer older.Close()
		c1, _ := g.members[next].broker.member.Load().clients.Consumers.Find("g", "c1")
		for id, want := range map[string]int32{"c2": protocol.Success, "c3": protocol.SystemError} {
			resp, err := older.Invoke(t.Context(), &remoting.Command{Code: protocol.CodeGetConsumerListByGroup, Ext: rpc.WithClient(fields("consumerGroup", "g"), c1.Conn.RemoteAddr()).Set(rpc.ClientIDKey, id)})
			if err != nil || resp.Code != want {
				t.Errorf("%s is answered %v %v through an older member, want %d", id, resp, err, want)
			}
		}
	})
}

func subscribed(group string, version int64, topics ...string) *protocol.HeartbeatData {
	d := protocol.ConsumerData{GroupName: group, MessageModel: "CLUSTERING", ConsumeType: "CONSUME_PASSIVELY", SubscriptionDataSet: []protocol.SubscriptionData{}}
	for _, topic := range topics {
		d.SubscriptionDataSet = append(d.SubscriptionDataSet, protocol.SubscriptionData{Topic: topic, SubString: "*", SubVersion: version})
	}
	return &protocol.HeartbeatData{ConsumerDataSet: []protocol.ConsumerData{d}}
}
