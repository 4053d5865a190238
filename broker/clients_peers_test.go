package broker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rebalance"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// attached is a client with a connection to one member, as behind a balancer. It answers whatever a broker asks with
// its name.
type attached struct {
	g    *testGroup
	id   string
	conn *remoting.Client

	mu    sync.Mutex
	asked map[int32]int // requests by code
}

func attach(g *testGroup, id string) *attached { return attachFrom(g, id, id) }

// attachFrom attaches a client on a host that has others.
func attachFrom(g *testGroup, host, id string) *attached {
	a := &attached{g: g, id: id, asked: map[int32]int{}}
	a.conn = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host(host).Dial, Language: protocol.Java, Version: 401,
		Handler: remoting.HandlerFunc(func(r *remoting.Request) {
			a.mu.Lock()
			a.asked[r.Code]++
			a.mu.Unlock()
			r.Reply(&remoting.Command{Remark: a.id, Body: r.Body})
		})})
	g.t.Cleanup(func() { _ = a.conn.Close() })
	return a
}

func (a *attached) times(code int32) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.asked[code]
}

func (a *attached) ask(member int, code int32, ext protocol.Fields, body []byte) *remoting.Command {
	a.g.t.Helper()
	ctx, cancel := context.WithTimeout(a.g.t.Context(), 3*time.Second)
	defer cancel()
	resp, err := a.conn.Invoke(ctx, a.g.members[member].addr(), &remoting.Command{Code: code, Language: protocol.Java, Version: 401, Ext: ext, Body: body})
	if err != nil {
		a.g.t.Fatalf("%s asks %d: %v", a.id, code, err)
	}
	return resp
}

// beat sends the heartbeat of a consumer of T in g, which also produces in PG.
func (a *attached) beat(member int) {
	a.g.t.Helper()
	var data protocol.HeartbeatData
	if err := data.Decode(consumerHeartbeat(a.id, "g", "T")); err != nil {
		a.g.t.Fatal(err)
	}
	data.ProducerDataSet = []protocol.ProducerData{{GroupName: "PG"}}
	if resp := a.ask(member, 34, nil, data.Encode()); resp.Code != 0 {
		a.g.t.Fatalf("heartbeat of %s: %d %q", a.id, resp.Code, resp.Remark)
	}
}

// consumers is the list of g as a member tells it.
func (a *attached) consumers(member int) string {
	a.g.t.Helper()
	resp := a.ask(member, 38, fields("consumerGroup", "g"), nil)
	var list protocol.ConsumerList
	if resp.Code != 0 {
		return fmt.Sprint(resp.Code, " ", resp.Remark)
	}
	if err := list.Decode(resp.Body); err != nil {
		a.g.t.Fatal(err)
	}
	return strings.Join(list.ConsumerIDList, " ")
}

// toClients are the codes that a broker sends to clients and whose answers other members relay. They answer a
// transaction check themselves (TestARefusedCheckDoesNotCount).
var toClients = []int32{
	protocol.CodeNotifyConsumerIDsChanged, protocol.CodeResetConsumerClientOffset, protocol.CodeGetConsumerStatusFromClient,
	protocol.CodeGetConsumerRunningInfo, protocol.CodeConsumeMessageDirectly,
}

// TestAClientIsKnownEverywhere: three clients, each with a connection to one member.
func TestAClientIsKnownEverywhere(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		id, _ := g.send(leader, "T", 0, "", "look at me", protocol.Success).Ext.Get("msgId")
		all := []*attached{attach(g, "c0"), attach(g, "c1"), attach(g, "c2")}
		for i, c := range all {
			c.beat(i)
			want := []string{"c0", "c0 c1", "c0 c1 c2"}[i]
			if got := c.consumers(i); got != want { // just after the heartbeat
				t.Errorf("%s is told %q, want %q", c.id, got, want)
			}
		}
		g.pass(time.Second)
		for i, c := range all[:2] {
			if n := c.times(protocol.CodeNotifyConsumerIDsChanged); n == 0 {
				t.Errorf("c%d was not told of those that came after it", i)
			}
		}
		for member := range 3 {
			for i, c := range all {
				c.askedBy(member, id)
				if ch, ok := g.members[member].broker.member.Load().clients.Consumers.Find("g", c.id); !ok || ch.IsRemote() != (i != member) {
					t.Errorf("member %d, %s: %v, %v", member, c.id, ch, ok)
				}
			}
			for code, ext := range map[int32]protocol.Fields{203: fields("consumerGroup", "g"), 204: fields("producerGroup", "PG"), 328: nil} {
				resp := g.administer(member, code, ext)
				for _, c := range all {
					if n := strings.Count(string(resp.Body), `"`+c.id+`"`); n != 1 {
						t.Errorf("code %d of member %d names %s %d times: %s", code, member, c.id, n, resp.Body)
					}
				}
			}
		}
		if n := g.members[0].broker.Status().Connections; n != 1 {
			t.Errorf("member 0 counts %d connections", n)
		}
		_ = all[1].conn.Close()
		g.eventually("the end of c1", func() bool { return all[0].consumers(leader) == "c0 c2" })
		all[2].ask(2, 35, fields("clientID", "c2", "consumerGroup", "g", "producerGroup", "PG"), nil)
		g.eventually("that c2 has left", func() bool { return all[0].consumers(2) == "c0" })
	})
}

// askedBy has a member send each request that there is for clients, and tells it through the administration where there
// is one.
func (a *attached) askedBy(member int, msgID string) {
	t := a.g.t
	t.Helper()
	ch, _ := a.g.members[member].broker.member.Load().clients.Consumers.Find("g", a.id)
	for _, code := range toClients {
		before := a.times(code)
		req := &remoting.Command{Code: code, Ext: fields("x", "y"), Body: []byte("body")}
		got := make(chan *remoting.Command, 1)
		ch.Conn.Go(req, time.Second, func(resp *remoting.Command, err error) { got <- resp })
		if resp := <-got; resp == nil || resp.Remark != a.id || string(resp.Body) != "body" {
			t.Errorf("%s answers %v to code %d by member %d", a.id, resp, code, member)
		}
		if err := ch.Conn.Oneway(req); err != nil {
			t.Error(err)
		}
		a.g.eventually("the notice", func() bool { return a.times(code) == before+2 })
	}
	for _, code := range []int32{307, 309} {
		resp := a.g.administer(member, code, fields("consumerGroup", "g", "clientId", a.id, "msgId", msgID))
		if resp.Code != 0 || resp.Remark != a.id {
			t.Errorf("%d for %s by member %d: %d %q", code, a.id, member, resp.Code, resp.Remark)
		}
	}
}

// TestTheListStaysWholeWhenAMemberDies: its clients come back through others, and say who they are with their next
// heartbeat.
func TestTheListStaysWholeWhenAMemberDies(t *testing.T) {
	for name, end := range map[string]func(g *testGroup, i int){"killed": (*testGroup).kill, "stopped": (*testGroup).stop} {
		t.Run(name, func(t *testing.T) {
			threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
				first, second := (leader+1)%3, (leader+2)%3
				moves, stays, dies := attach(g, "moves"), attach(g, "stays"), attach(g, "xdies")
				moves.beat(leader)
				dies.beat(leader)
				stays.beat(first)
				g.pass(time.Second)
				noticed := stays.times(protocol.CodeNotifyConsumerIDsChanged)
				end(g, leader)
				g.leader(leader)
				list := func(want string) {
					t.Helper()
					if got := stays.consumers(first); got != want {
						t.Errorf("stays is told %q, want %q", got, want)
					}
					for _, i := range []int{first, second} {
						ids, _ := g.members[i].broker.member.Load().clients.Consumers.ConsumerIDs("g", func(*clients.Client) bool { return true })
						if got := strings.Join(ids, " "); got != want {
							t.Errorf("member %d lists %q, want %q", i, got, want)
						}
					}
				}
				for range 30 {
					list("moves stays xdies")
					g.pass(time.Second)
				}
				moves.beat(second)
				list("moves stays xdies")
				if n := stays.times(protocol.CodeNotifyConsumerIDsChanged) - noticed; n != 0 {
					t.Errorf("%d notices although nobody came or left", n)
				}
				g.pass(clients.ReconnectGrace - 30*time.Second + 2*clients.ClientScanInterval)
				list("moves stays")
				if stays.times(protocol.CodeNotifyConsumerIDsChanged) == noticed {
					t.Error("no notice that one has left")
				}
			})
		})
	}
}

// TestADeadClientOfALostMemberIsNotWaitedFor if it had connections to the others, too, as clients have that know the
// address of each member.
func TestADeadClientOfALostMemberIsNotWaitedFor(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		dies, stays := attach(g, "dies"), attach(g, "stays")
		for i := range 3 {
			dies.beat(i)
			stays.beat(i)
		}
		g.pass(time.Second)
		g.kill(leader)
		next := g.leader(leader)
		g.pass(2 * time.Second)
		if got := stays.consumers(next); got != "dies stays" {
			t.Errorf("consumers %q", got)
		}
		_ = dies.conn.Close()
		g.pass(time.Second)
		if got := stays.consumers(next); got != "stays" {
			t.Errorf("consumers %q a second after one has died", got)
		}
	})
}

// TestLocksEndWithTheClient and not with the member that has its connection.
func TestLocksEndWithTheClient(t *testing.T) {
	for _, tt := range []struct {
		name  string
		does  func(g *testGroup, a *orderly, c *attached, leader int)
		after time.Duration // another client gets the queue; 0: not within LockLease
	}{
		{"unregisters", func(_ *testGroup, _ *orderly, c *attached, leader int) {
			c.ask((leader+1)%3, 35, fields("clientID", "a", "consumerGroup", "g"), nil)
		}, time.Second},
		{"dies", func(_ *testGroup, a *orderly, c *attached, _ int) { _, _ = a.client.Close(), c.conn.Close() }, rebalance.LockGrace},
		{"comes back through another member", func(g *testGroup, a *orderly, c *attached, leader int) {
			a.client.CloseAddr(g.members[(leader+1)%3].addr())
			c.conn.CloseAddr(g.members[(leader+1)%3].addr())
			c.beat((leader + 2) % 3)
			go a.renew((leader + 2) % 3)
		}, 0},
		{"comes back when its member is dead", func(g *testGroup, a *orderly, c *attached, leader int) {
			g.kill((leader + 1) % 3)
			c.beat((leader + 2) % 3)
			go a.renew((leader + 2) % 3)
		}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
				g.send(leader, "T", 0, "", "x", protocol.Success)
				a, b, c := newOrderly(g, "a"), newOrderly(g, "b"), attach(g, "a")
				c.beat((leader + 1) % 3)
				a.want((leader+1)%3, "[0]", 0)
				locked := time.Now()
				g.pass(time.Second)
				tt.does(g, a, c, leader)
				b.getsIt(leader, locked, tt.after)
			})
		})
	}
}

// TestSubscribedThroughAFollower: what is sent after the answer to the first heartbeat is for the group, whichever
// member answered.
func TestSubscribedThroughAFollower(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "before", protocol.Success)
		follower := (leader + 1) % 3
		c := attach(g, "c")
		data := protocol.HeartbeatData{ClientID: "c", ConsumerDataSet: []protocol.ConsumerData{{
			GroupName: "fresh", ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_LAST_OFFSET",
			SubscriptionDataSet: []protocol.SubscriptionData{{Topic: "T", SubString: "*", SubVersion: 1}},
		}}}
		if resp := c.ask(follower, 34, nil, data.Encode()); resp.Code != 0 {
			t.Fatalf("heartbeat: %d %q", resp.Code, resp.Remark)
		}
		st := g.members[leader].broker.State()
		if st.Group("fresh") == nil || st.Topic(message.RetryTopic("fresh")) == nil || !st.Subscribed("fresh", "T") {
			t.Error("the group, its retry topic or its beginning is not there when the heartbeat is answered")
		}
	})
}

// TestReportsAreForMembersOnly: a client that sends one is told what it is told of any code that does not exist.
func TestReportsAreForMembersOnly(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		if resp := g.call(0, rpc.CodeClientReport, fields(clients.ConnKey, 1), consumerHeartbeat("c", "g", "T")); resp.Code != protocol.RequestCodeNotSupported {
			t.Errorf("%d %q", resp.Code, resp.Remark)
		}
	})
}

// TestManyClientsAreTold in more than one go, and a member that comes later hears of all.
func TestManyClientsAreTold(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		var ids []string
		for i := range clients.ReportBatchMax + 50 {
			c := attach(g, fmt.Sprintf("c%03d", i))
			data := subscribed("g", 1, "T")
			data.ClientID, data.ConsumerDataSet[0].MessageModel = c.id, clients.ModelBroadcasting // so that nobody is told of the others
			c.ask((leader+1)%3, 34, nil, data.Encode())
			ids = append(ids, c.id)
		}
		slices.Sort(ids)
		late := (leader + 2) % 3
		g.stop(late)
		g.start(late)
		g.eventually("all of them at the member that came later", func() bool {
			m := g.members[late].broker.member.Load()
			if m == nil {
				return false
			}
			got, _ := m.clients.Consumers.ConsumerIDs("g", func(*clients.Client) bool { return false })
			return slices.Equal(got, ids)
		})
	})
}

// TestNobodyCountsForAMemberThatIsDead: it is told of all connections when it comes back, and of none that has ended.
func TestNobodyCountsForAMemberThatIsDead(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		dead := (leader + 1) % 3
		id := g.members[dead].broker.Node().Status().Self
		g.kill(dead)
		for range 100 {
			c := attach(g, "c")
			c.beat(leader)
			_ = c.conn.Close()
		}
		g.pass(time.Second)
		if n := g.members[leader].broker.member.Load().peers.UnreportedCount(id); n != 0 {
			t.Errorf("%d connections are kept for it", n)
		}
	})
}

// TestAnOddClientHidesNoOther: a version that no header between members can have.
func TestAnOddClientHidesNoOther(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		odd, other := attach(g, "odd"), attach(g, "other")
		beat := &remoting.Command{Code: protocol.CodeHeartBeat, Language: protocol.Java, Version: 100_000, Body: consumerHeartbeat("odd", "g", "T")}
		if _, err := odd.conn.Invoke(t.Context(), g.members[follower].addr(), beat); err != nil {
			t.Fatal(err)
		}
		other.beat(follower)
		g.pass(time.Second)
		if got := other.consumers(follower); got != "odd other" {
			t.Errorf("consumers %q", got)
		}
		if n := len(g.members[leader].broker.member.Load().clients.Producers.Group("PG")); n != 1 {
			t.Errorf("%d producers, want 1", n)
		}
	})
}

// TestTheLastConsumerIsBelieved everywhere, also if its clock is behind that of one that has left: what others wanted
// would have its messages passed over.
func TestTheLastConsumerIsBelieved(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		beat := func(c *attached, member int, tag string, version int64) {
			data := subscribed("g", version, "T")
			data.ClientID, data.ConsumerDataSet[0].SubscriptionDataSet[0].SubString = c.id, tag
			c.ask(member, 34, nil, data.Encode())
			g.pass(time.Second)
		}
		left, last := attach(g, "left"), attach(g, "last")
		beat(left, leader, "A", 2000)
		beat(last, (leader+1)%3, "B", 1000)
		_ = left.conn.Close()
		g.pass(time.Second)
		beat(last, (leader+1)%3, "B", 1000)
		for i := range g.members {
			if s := g.members[i].broker.member.Load().clients.Consumers.Subscription("g", "T"); s.Subscription == nil || s.Subscription.Data.SubString != "B" {
				t.Errorf("member %d: %+v", i, s.Subscription)
			}
		}
	})
}

// TestTheLastThatSubscribedHasLeft: the others of its group pull from queues of their own choice. What it was
// subscribed to hides no progress anywhere.
func TestTheLastThatSubscribedHasLeft(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		beat := func(c *attached, member int, topics ...string) {
			data := subscribed("g", 1, topics...)
			data.ClientID = c.id
			c.ask(member, 34, nil, data.Encode())
			g.pass(time.Second)
		}
		hides := func(want bool) {
			t.Helper()
			for i := range g.members {
				if left := g.members[i].broker.member.Load().clients.Consumers.HasUnsubscribed("g", "U"); left != want {
					t.Errorf("member %d: the group has left U: %v, want %v", i, left, want)
				}
			}
		}
		subscribes, all := attach(g, "subscribes"), []*attached{attach(g, "a"), attach(g, "b"), attach(g, "c")}
		beat(subscribes, leader, "T")
		for i, c := range all {
			beat(c, i)
		}
		hides(true)
		_ = subscribes.conn.Close()
		g.pass(time.Second)
		for i, c := range all {
			beat(c, i)
		}
		hides(false)
	})
}

// TestAGoodByeThatComesLate frees nothing: its client has started again meanwhile, under the same name as containers
// do, and has locked its queue.
func TestAGoodByeThatComesLate(t *testing.T) {
	secret := secretly(t)
	for name, change := range map[string]func(*Options){"in plain text": behindOne, "by TLS": func(o *Options) { behindOne(o); secret(o) }} {
		for _, cutFor := range []time.Duration{2 * time.Second, 15 * time.Second} {
			t.Run(fmt.Sprint(name, ", after ", cutFor), func(t *testing.T) {
				threeWith(t, change, func(t *testing.T, g *testGroup, leader int) {
					g.send(leader, "T", 0, "", "x", protocol.Success)
					cut, other := (leader+1)%3, (leader+2)%3
					before, after, b := attach(g, "before"), newOrderly(g, "a"), newOrderly(g, "b")
					before.id = "a"
					before.beat(cut)
					g.pass(time.Second)
					g.net.CutOneWay(g.members[cut].name, g.members[leader].name)
					before.ask(cut, 35, fields("clientID", "a", "consumerGroup", "g"), nil)
					after.want(other, "[0]", 0)
					g.pass(cutFor)
					after.want(other, "[0]", 0)
					g.net.HealAll()
					g.pass(time.Second)
					if got := b.lock(leader, 0); got != "[]" {
						t.Errorf("another client gets %s, too", got)
					}
				})
			})
		}
	}
}
