package broker

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func instance(g *testGroup, id string) *attached { return attachFrom(g, "10.1.0.1", id) }

// declare sends the heartbeat of an instance of g that subscribes to T. An expression with = is one of SQL92.
func (a *attached) declare(model, expression string, version int64, members ...int) *attached {
	a.g.t.Helper()
	d := protocol.ConsumerData{GroupName: "g", ConsumeType: "CONSUME_PASSIVELY", MessageModel: model, ConsumeFromWhere: "CONSUME_FROM_FIRST_OFFSET",
		SubscriptionDataSet: []protocol.SubscriptionData{{Topic: "T", SubString: expression, SubVersion: version, ExpressionType: typeOfFilter(expression)}}}
	for _, member := range members {
		if resp := a.ask(member, 34, nil, protocol.HeartbeatData{ClientID: a.id, ConsumerDataSet: []protocol.ConsumerData{d}}.Encode()); resp.Code != 0 {
			a.g.t.Fatalf("heartbeat of %s: %d %q", a.id, resp.Code, resp.Remark)
		}
	}
	return a
}

func typeOfFilter(expression string) string {
	if strings.Contains(expression, "=") {
		return "SQL92"
	}
	return "TAG"
}

// wantPull pulls up to two messages of queue 0 with the filter of the heartbeats.
func (a *attached) wantPull(member int, from int64, code int32, next int64) {
	a.g.t.Helper()
	resp := a.ask(member, 11, pullFields("g", "T", 0, from, "sysFlag", 0, "maxMsgNums", 2), nil)
	if got := number(a.g.t, resp, "nextBeginOffset"); resp.Code != code || got != next {
		a.g.t.Fatalf("%s pulls from %d: code %d (%s), next %d; want %d, %d", a.id, from, resp.Code, resp.Remark, got, code, next)
	}
}

func (a *attached) commitOneway(member int, at int64) {
	a.g.t.Helper()
	a.commitOnewayTo(a.g.members[member].addr(), at)
}

func (a *attached) commitOnewayTo(address string, at int64) {
	a.g.t.Helper()
	ext := fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", at)
	if err := a.conn.Oneway(a.g.t.Context(), address, &remoting.Command{Code: 15, Ext: ext}); err != nil {
		a.g.t.Fatal(err)
	}
	a.g.pass(time.Second)
}

func (g *testGroup) instances(member int) (all protocol.GroupInstancesResponse) {
	g.t.Helper()
	resp := g.administer(member, protocol.CodeGetGroupInstances, fields("consumerGroup", "g"))
	if err := all.Decode(resp.Body); err != nil {
		g.t.Fatal(err, resp.Remark)
	}
	return all
}

// replaceLeader kills and restarts the leader, and returns the new one.
func (g *testGroup) replaceLeader(leader int) int {
	g.kill(leader)
	g.leader(leader)
	g.start(leader)
	g.eventually("the restarted member", func() bool { return g.members[leader].broker.Status().Serving })
	g.alike()
	return g.leader()
}

func TestEachInstanceHasItsFilterAndSkipsAreCounted(t *testing.T) {
	for name, tt := range map[string]struct {
		older, newer string
		distance     int // of the member that is pulled from the leader
		pull         []any
		gets         string
	}{
		"tags":               {"Aa", "Aa || BB", 0, nil, "Aa"}, // these tags have the same hash
		"on a follower":      {"Aa", "Aa || BB", 1, nil, "Aa"},
		"SQL92":              {"TAGS = 'Aa'", "TAGS = 'Aa' OR TAGS = 'BB'", 0, nil, "Aa"},
		"filter in the pull": {"Aa", "Aa || BB", 0, []any{"sysFlag", protocol.PullSubscription, "subscription", "Aa"}, "Aa"},
		"the client filters": {"Aa", "Aa || BB", 0, []any{"subVersion", 3}, "other BB Aa BB"},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && name != "tags" {
				t.Skip("one case is enough for -short")
			}
			three(t, func(t *testing.T, g *testGroup, leader int) {
				for _, tag := range []string{"other", "BB", "Aa", "BB"} {
					g.send(leader, "T", 0, "TAGS\x01"+tag+"\x02", tag, protocol.Success)
				}
				older, newer := instance(g, "old"), instance(g, "new")
				for range 2 { // the same messages are counted once, also by the next leader
					newer.declare("CLUSTERING", tt.newer, 1, 0, 1, 2)
					older.declare("CLUSTERING", tt.older, 2, 0, 1, 2)
					g.alike()
					at, usual := (leader+tt.distance)%3, []any{"sysFlag", 0, "expressionType", typeOfFilter(tt.older)}
					if got := bodiesOf(t, newer.ask(at, 11, pullFields("g", "T", 0, 0, usual...), nil)); got != "BB Aa BB" {
						t.Errorf("the new instance got %q", got)
					}
					if got := bodiesOf(t, older.ask(at, 11, pullFields("g", "T", 0, 0, append(usual, tt.pull...)...), nil)); got != tt.gets {
						t.Errorf("the old instance got %q", got)
					}
					leader = g.replaceLeader(leader)
					if s := g.instances(leader).Skips; len(s) != 1 || fmt.Sprint(s[0].Count, s[0].By, s[0].For, s[0].Queues) != "2 [old] [new] [{RaftNode00 0 1}]" {
						t.Fatalf("skips: %+v", s)
					}
				}
				for _, step := range [][2]int{{2, 1}, {1, 0}} {
					g.administer(leader, 222, resetFields("queueId", 0, "offset", step[0]))
					if s := g.instances(leader).Skips; len(s) != step[1] {
						t.Errorf("after a reset to %d: %+v", step[0], s)
					}
				}
			})
		})
	}
}

// After a rebalance, the former owner of a queue still has a pull parked there, and discards the response.
func TestAParkedPullSkipsNothing(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		older, answered := instance(g, "old").declare("CLUSTERING", "paid", 1, leader), make(chan *remoting.Command, 1)
		go func() {
			answered <- older.ask(leader, 11, pullFields("g", "T", 0, 10, "sysFlag", protocol.PullSuspend), nil)
		}()
		g.pass(time.Second)
		g.send(leader, "T", 0, "TAGS\x01refunded\x02", "m", protocol.Success)
		if next, skips := number(t, <-answered, "nextBeginOffset"), g.instances(leader).Skips; next != 10 || len(skips) != 0 {
			t.Errorf("it continues at %d, and has skipped %+v", next, skips)
		}
		older.wantPull(leader, 10, protocol.PullRetryImmediately, 11)
		if skips := g.instances(leader).Skips; len(skips) != 1 {
			t.Errorf("the next pull has skipped %+v", skips)
		}
	})
}

func TestInstancesWithOtherTopicsOrModelsDoNotInterfere(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		a := instance(g, "a").declare("CLUSTERING", "*", 1, leader)
		instance(g, "b").declare("BROADCASTING", "none", 2, leader)
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "U"))
		a.wantPull(leader, 0, protocol.Success, 2)
		if got := a.consumers(leader); got != "a c" {
			t.Errorf("the queues are divided among %q", got)
		}
	})
}

// After each step, offsets from before the reset arrive by every path. The leader changes after one of the steps.
func TestNoLateCommitUndoesAReset(t *testing.T) {
	for failAfter := range 5 {
		t.Run(fmt.Sprint("fail-over after step ", failAfter), func(t *testing.T) {
			if testing.Short() && failAfter != 1 {
				t.Skip("one step is enough for -short")
			}
			resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
				owner, slow := instance(g, "owner").declare("CLUSTERING", "*", 1, 0, 1, 2), instance(g, "slow").declare("CLUSTERING", "*", 1, 0, 1, 2)
				reset := func() { g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3, "raftmqResetId", 7) }
				want := int64(3)
				for i, step := range []func(){
					reset,
					func() { owner.wantPull(leader, 10, protocol.PullOffsetMoved, 3) },
					func() { owner.wantPull(leader, 3, protocol.Success, 5) },
					func() { slow.wantPull(leader, 10, protocol.PullOffsetMoved, 3) },
					func() { owner.wantPull((leader+1)%3, 5, protocol.Success, 7); owner.commitOneway(leader, 6); want = 6 },
					reset, // a repetition
				} {
					step()
					if i == failAfter {
						leader = g.replaceLeader(leader)
						owner.declare("CLUSTERING", "*", 1, 0, 1, 2)
						slow.declare("CLUSTERING", "*", 1, 0, 1, 2)
						if i == 1 { // the response may have been lost
							step()
						}
					}
					owner.commitOneway(leader, 10)
					owner.commitOneway((leader+1)%3, 10)
					slow.ask(leader, 15, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 10), nil)
					g.wantOffset(leader, want)
				}
				owner.wantPull(leader, 7, protocol.Success, 9)
			})
		})
	}
}

// The client may have missed the responses, or may keep its own offsets.
func TestAClientIsRedirectedAgainButNotForever(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		a := instance(g, "a").declare("CLUSTERING", "*", 1, leader)
		g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
		for range 10 {
			a.wantPull(leader, 8, protocol.PullOffsetMoved, 3)
			a.commitOneway(leader, 8) // takes a second
		}
		g.wantOffset(leader, 3)
		a.wantPull(leader, 8, protocol.Success, 10)
		a.commitOneway(leader, 10)
		g.wantOffset(leader, 10)
	})
}

// A job that keeps its own offsets may fail on every redirect, and start again.
func TestAClientThatReconnectsIsNotRedirectedForever(t *testing.T) {
	if testing.Short() {
		t.Skip("lets minutes pass")
	}
	one(t, nil, func(t *testing.T, g *testGroup) {
		for range 3 {
			g.send(0, "T", 0, "", "m", protocol.Success)
		}
		g.call(0, 34, nil, consumerHeartbeat("c", "g", "T"))
		g.reset(0, "map[{RaftNode00 0 T}:1]", "queueId", 0, "offset", 1)
		for range 10 {
			instance(g, "job").wantPull(0, 2, protocol.PullOffsetMoved, 1)
			g.pass(time.Second)
		}
		g.pass(11 * time.Minute)
		attachFrom(g, "10.1.0.2", "other").wantPull(0, 2, protocol.PullOffsetMoved, 1)
		instance(g, "job").wantPull(0, 2, protocol.Success, 3)
	})
}

// vipListener gives a simulated listener the kind of address that a real one has.
type vipListener struct{ net.Listener }

func (vipListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 10909} }

func (l vipListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return vipConn{c}, err
}

type vipConn struct{ net.Conn }

func (vipConn) LocalAddr() net.Addr { return vipListener{}.Addr() }

// Clients up to 4.4 commit on the VIP port, where they send no heartbeats.
func TestCommitsOnTheVIPPortCountWhileAFollowerServesAReplay(t *testing.T) {
	if testing.Short() {
		t.Skip("lets a minute pass")
	}
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		g.change = func(o *Options) {
			ln, _ := g.net.Host(o.Node).Listen(":10909")
			o.VIPListener = vipListener{ln}
		}
		for g.members[leader].broker.options.VIPListener == nil {
			leader = g.replaceLeader(leader)
		}
		owner := instance(g, "owner").declare("CLUSTERING", "*", 1, leader)
		slow := attachFrom(g, "10.1.0.2", "slow").declare("CLUSTERING", "*", 1, leader)
		g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
		owner.wantPull(leader, 3, protocol.Success, 5)
		g.pass(90 * time.Second)
		owner.declare("CLUSTERING", "*", 1, 0, 1, 2).commitOneway(leader, 5)
		owner.wantPull((leader+1)%3, 5, protocol.Success, 7)
		vip := g.members[leader].name + ":10909"
		owner.commitOnewayTo(vip, 7)
		slow.commitOnewayTo(vip, 10)
		g.wantOffset(leader, 7)
	})
}

func TestOffsetsThatAreMinutesLateDoNotUndoAReset(t *testing.T) {
	if testing.Short() {
		t.Skip("lets minutes pass")
	}
	for _, stale := range []int64{1, 9} { // the reset skips, or replays
		resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
			owner, slow := instance(g, "owner").declare("CLUSTERING", "*", 1, leader), instance(g, "slow").declare("CLUSTERING", "*", 1, leader)
			g.commit(leader, stale, protocol.Success)
			g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
			owner.wantPull(leader, 3, protocol.Success, 5)
			leader = g.replaceLeader(leader)
			g.pass(90 * time.Second)
			follower := (leader + 1) % 3
			owner.declare("CLUSTERING", "*", 1, 0, 1, 2).commitOneway(follower, stale)
			slow.ask(leader, 11, pullFields("g", "T", 0, stale), nil)
			slow.commitOneway(leader, stale)
			slow.declare("CLUSTERING", "*", 1, 0, 1, 2).commitOneway(leader, stale)
			g.wantOffset(leader, 3)
			slow.wantPull(follower, stale, protocol.PullOffsetMoved, 3)

			owner.wantPull(follower, 5, protocol.Success, 7)
			owner.commitOneway(leader, 7)
			g.wantOffset(leader, 7)
			slow.wantPull(leader, 7, protocol.Success, 9) // it takes the queue over
			slow.commitOneway(follower, 9)
			g.wantOffset(leader, 9)
		})
	}
}

func TestAliasesDoNotDoubleAResetAcrossALeaderChange(t *testing.T) {
	if testing.Short() {
		t.Skip("waits until a request is no longer taken for a copy")
	}
	withDoors(t, func(g *testGroup, leader int) {
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		tool := attach(g, "127.0.0.1")
		send := func(member int, want uint32) {
			t.Helper()
			resp := tool.ask(member, 222, resetFields(), nil)
			if _, generation, _ := g.members[leader].broker.State().ConsumerOffset("g", "T", 0); resp.Code != 0 || (generation+1)/2 != want {
				t.Fatalf("code %d after %d resets, want %d", resp.Code, (generation+1)/2, want)
			}
		}
		first := leader
		send(first, 1)
		g.kill(first)
		leader = g.leader(first)
		send((first+1)%3, 1)
		send((first+2)%3, 1)
		g.pass(15 * time.Second)
		send(leader, 2)
	})
}

func TestAResetReachesEachBroadcastingInstanceOnce(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		all := []*attached{instance(g, "twin"), instance(g, "twin"), instance(g, "fast"), instance(g, "slow")}
		for _, a := range all {
			a.declare("BROADCASTING", "*", 1, 0, 1, 2)
		}
		if shared := g.instances(leader).SharedIDs; len(shared) != 2 {
			t.Errorf("shared ids: %q", shared)
		}
		if resp := g.administer(leader, 223, fields("topic", "T", "group", "g")); strings.Count(resp.Remark, "twin at ") != 2 {
			t.Errorf("no client reports its offsets, and the remark is %q", resp.Remark)
		}
		g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
		for i, a := range all {
			if a.id == "slow" {
				leader = g.replaceLeader(leader)
				all[2].declare("BROADCASTING", "*", 1, leader).wantPull(leader, 7, protocol.Success, 9)
				a.declare("BROADCASTING", "*", 1, leader)
			}
			if awaited := g.instances(leader).AwaitReset; len(awaited) != len(all)-i || !slices.Contains(awaited, "slow") {
				t.Errorf("%d have followed, and the reset awaits %q", i, awaited)
			}
			a.wantPull(leader, 10, protocol.PullOffsetMoved, 3)
			a.wantPull(leader, 3, protocol.Success, 5)
			a.wantPull(leader, 5, protocol.Success, 7)
		}
	})
}

// The alias of a member that is down leads to the other follower, which so forwards two copies.
func TestAliasesDoNotDoubleAResetWhileAMemberIsDown(t *testing.T) {
	withDoors(t, func(g *testGroup, leader int) {
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		g.kill((leader + 2) % 3)
		tool, follower := attach(g, "127.0.0.1"), (leader+1)%3
		for run, route := range [][]int{{leader, follower, follower}, {follower, leader, follower}, {follower, follower, leader}} {
			for _, member := range route {
				tool.ask(member, 222, resetFields(), nil)
				g.pass(300 * time.Millisecond)
			}
			if _, generation, _ := g.members[leader].broker.State().ConsumerOffset("g", "T", 0); int(generation) != 2*run+1 {
				t.Fatalf("%d runs of the tool made %d resets", run+1, (generation+1)/2)
			}
		}
	})
}

// A client that has reconnected pulls for up to 30 s before its next heartbeat.
func TestAReconnectedInstanceDoesNotGetAnothersFilter(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for _, tag := range []string{"a", "b"} {
			g.send(leader, "T", 0, "TAGS\x01"+tag+"\x02", tag, protocol.Success)
		}
		older := instance(g, "old").declare("CLUSTERING", "a", 1, leader)
		instance(g, "new").declare("CLUSTERING", "b", 2, leader)
		instance(g, "newest").declare("CLUSTERING", "b", 3, leader)
		_ = older.conn.Close()
		for _, pause := range []time.Duration{time.Second, 10 * time.Second} { // before and after the leader notes that it has left
			g.pass(pause)
			for version, want := range []string{"a b", "a b", "b", "b"} { // Go clients send 0
				for _, member := range []int{leader, (leader + 1) % 3} {
					resp := instance(g, "").ask(member, 11, pullFields("g", "T", 0, 0, "sysFlag", 0, "subVersion", version), nil)
					if got := bodiesOf(t, resp); got != want {
						t.Errorf("after %s, version %d gets %q from member %d, want %q", pause, version, got, member, want)
					}
				}
			}
		}
		if skips := g.instances(leader).Skips; len(skips) != 1 || skips[0].Count != 1 {
			t.Errorf("the old instance discards b, and the skips are %+v", skips)
		}
	})
}

// Heartbeats with an unchanged fingerprint carry no subscriptions.
func TestATopicLeavesWithItsLastInstance(t *testing.T) {
	if testing.Short() {
		t.Skip("waits until the leader notes that an instance has left")
	}
	for distance := range 2 {
		three(t, func(t *testing.T, g *testGroup, leader int) {
			g.send(leader, "T", 0, "", "m", protocol.Success)
			at := (leader + distance) % 3
			older, newer := instance(g, "old").declare("CLUSTERING", "*", 1, at), instance(g, "new")
			var d protocol.HeartbeatData
			if err := d.Decode(consumerHeartbeat("new", "g", "U")); err != nil {
				t.Fatal(err)
			}
			d.HeartbeatFingerprint = 7
			newer.ask(at, 34, nil, d.Encode())
			d.WithoutSub, d.ConsumerDataSet[0].SubscriptionDataSet = true, nil
			for _, want := range []string{"active", "idle"} {
				newer.ask(at, 34, nil, d.Encode())
				g.pass(25 * time.Second)
				if rec, _ := g.members[leader].broker.State().Subscription("g", "T"); rec.Status.String() != want {
					t.Errorf("the subscription is %s, want %s", rec.Status, want)
				}
				_ = older.conn.Close()
				g.pass(time.Second)
			}
		})
	}
}
