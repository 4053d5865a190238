package broker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/registrar"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// withDoors runs a test with a group of three and a NameServer of ours that shows its doors. All members are
// registered.
func withDoors(t *testing.T, test func(g *testGroup, leader int)) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, func(o *Options) { o.NameServers = append(o.NameServers, "ours:9876") })
		ln, err := g.net.Host("ours").Listen(":9876")
		if err != nil {
			t.Fatal(err)
		}
		s, err := namesrv.New(namesrv.Options{Listener: ln, ReadyAfter: -1})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = s.Run(ctx) })
		t.Cleanup(func() { stop(); running.Wait() })
		leader := g.leader()
		g.send(leader, "T", 0, "", "the topic is made", protocol.Success)
		g.eventually("all members in the route", func() bool { return len(g.route("T").BrokerDatas[0].BrokerAddrs) == 3 })
		test(g, leader)
	})
}

func (g *testGroup) route(topic string) (data protocol.TopicRouteData) {
	g.t.Helper()
	resp, err := g.client.Invoke(g.t.Context(), "ours:9876", &remoting.Command{Code: protocol.CodeGetRouteInfoByTopic, Ext: fields("topic", topic)})
	if err == nil {
		err = data.Decode(resp.Body)
	}
	if err != nil || len(data.BrokerDatas) == 0 {
		g.t.Fatalf("route of %s: %v, %d %q", topic, err, resp.Code, resp.Remark)
	}
	return data
}

// behind is the place of the member whose address clients are told.
func behind(addr string) (place int) {
	fmt.Sscanf(addr, "10.0.0.%d:", &place)
	return place - 1
}

// stockProducer sends as the Java client does by default: over the queues in turn, three times at most, each time to
// another broker name than before. It never asks for the route again.
type stockProducer struct {
	group  *testGroup
	queues []protocol.MessageQueue
	addrs  map[string]string
	next   int
}

func newStockProducer(g *testGroup, topic string) *stockProducer {
	p := &stockProducer{group: g, addrs: map[string]string{}}
	data := g.route(topic)
	slices.SortFunc(data.QueueDatas, func(a, b protocol.QueueData) int { return strings.Compare(a.BrokerName, b.BrokerName) })
	for _, b := range data.BrokerDatas {
		p.addrs[b.BrokerName] = b.BrokerAddrs[0]
	}
	for _, q := range data.QueueDatas {
		for id := range q.WriteQueueNums {
			p.queues = append(p.queues, protocol.MessageQueue{Topic: topic, BrokerName: q.BrokerName, QueueID: id})
		}
	}
	return p
}

func (p *stockProducer) send(body string) error {
	var last string
	var err error
	for range 3 {
		var q protocol.MessageQueue
		for range p.queues { // if there is only one name, to that again
			q = p.queues[p.next%len(p.queues)]
			p.next++
			if q.BrokerName != last {
				break
			}
		}
		last = q.BrokerName
		var resp *remoting.Command
		resp, err = p.group.try(behind(p.addrs[q.BrokerName]), 310, sendFields(q.Topic, int(q.QueueID), unique(body), "n", q.BrokerName), []byte(body))
		if err == nil && resp.Code == protocol.Success {
			return nil
		} else if err == nil {
			err = fmt.Errorf("answered %d %q", resp.Code, resp.Remark)
		}
	}
	return err
}

// A producer gets past any member that stays dead with the route that it had before.
func TestSendsGoOnWithTheOldRoute(t *testing.T) {
	for _, dead := range []string{"leader", "follower"} {
		t.Run(dead, func(t *testing.T) {
			withDoors(t, func(g *testGroup, leader int) {
				p := newStockProducer(g, "T")
				victim := leader
				if dead == "follower" {
					victim = (leader + 1) % 3
				}
				for i := range 200 {
					if i == 50 {
						g.kill(victim)
					}
					if err := p.send(fmt.Sprint("m", i)); err != nil {
						t.Errorf("send %d: %v", i, err)
					}
				}
				leader = g.leader(victim)
				stored := 0
				for queue := range 4 {
					stored += len(g.drain(leader, "T", queue))
				}
				if stored != 201 {
					t.Errorf("%d messages are stored, want 201", stored)
				}
			})
		})
	}
}

// What a tool gathers from each broker name of a route is there once, and what it has each of them do is done once.
func TestToolsWalkARoute(t *testing.T) {
	withDoors(t, func(g *testGroup, leader int) {
		for i := range 5 {
			g.send(leader, "T", 0, "KEYS\x01order-1\x02", fmt.Sprint("m", i), protocol.Success)
		}
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		g.commit(leader, 6, protocol.Success)
		query := queryFields("T", "order-1")
		var found, resets []string
		var spans []protocol.QueueTimeSpan
		generation := func() uint32 {
			_, n, _ := g.members[leader].broker.member.Load().State.ConsumerOffset("g", "T", 0)
			return n
		}
		before := generation()
		for i, b := range g.route("T").BrokerDatas {
			at := behind(b.BrokerAddrs[0])
			if resp := g.call(at, 12, query, nil); resp.Code == protocol.Success {
				found = append(found, bodiesOf(t, resp))
			}
			var table protocol.TopicStatsTable
			resp := g.administer(at, 202, fields("topic", "T"))
			if err := table.Decode(resp.Body); err != nil {
				t.Fatal(err, resp.Remark)
			}
			if got := table.OffsetTable[protocol.MessageQueue{Topic: "T", BrokerName: "RaftNode00"}].MaxOffset; got != 6 {
				t.Errorf("%s says that the queue ends at %d", b.BrokerName, got)
			}
			var span protocol.ConsumeTimeSpan
			resp = g.administer(at, 303, fields("topic", "T", "group", "g"))
			if err := span.Decode(resp.Body); err != nil || resp.Code != protocol.Success {
				t.Fatal(err, resp.Remark)
			}
			spans = append(spans, span.ConsumeTimeSpanSet...)
			resp = g.administer(at, 222, resetFields("timestamp", 0))
			resets = append(resets, fmt.Sprint(resp.Code, string(resp.Body)))
			if i == 0 {
				before = generation()
			}
		}
		if len(found) != 1 || found[0] != "m4 m3 m2 m1 m0" {
			t.Errorf("found %q", found)
		}
		if len(spans) != 4 {
			t.Errorf("the time spans of 4 queues are %+v", spans)
		}
		if n := slices.Compact(slices.Clone(resets)); len(n) != 1 || !strings.HasPrefix(n[0], "0{") {
			t.Errorf("resets were answered %q", resets)
		}
		if generation() != before {
			t.Error("the offsets were reset again")
		}
		if resp := g.call(leader, 12, query, nil); resp.Code != protocol.Success {
			t.Errorf("the next query: %d %q", resp.Code, resp.Remark)
		}
		for _, way := range []int{leader, (leader + 1) % 3, (leader + 1) % 3} { // the second belongs to the first
			g.administer(way, 222, resetFields("timestamp", 0))
		}
		if got := generation(); got != before+4 {
			t.Errorf("two more resets: generation %d after %d", got, before)
		}
		g.pass(registrar.FanOutTimeout)
		first, second := g.call((leader+1)%3, 12, query, nil), g.call((leader+2)%3, 12, query, nil)
		if first.Code != protocol.Success || second.Code == protocol.Success {
			t.Errorf("a query that reaches only the followers is answered %d and %d", first.Code, second.Code)
		}
	})
}

// What is stored is found by whoever asks for it, however soon others on the same host have asked, and by which
// members.
func TestQueriesThroughOtherMembers(t *testing.T) {
	withDoors(t, func(g *testGroup, leader int) {
		g.send(leader, "T", 0, "KEYS\x01order-1\x02", "m", protocol.Success)
		finds := func(way int, language protocol.Language) bool {
			resp, err := g.client.Invoke(context.Background(), g.members[way%3].addr(),
				&remoting.Command{Code: 12, Language: language, Version: 401, Ext: queryFields("T", "order-1")})
			if err != nil {
				t.Fatal(err)
			}
			return resp.Code == protocol.Success
		}
		for _, way := range []int{leader, leader + 1, leader + 2, leader} { // raftmq asks one member of a group
			if !finds(way, protocol.Go) {
				t.Errorf("nothing is found by member %d of leader %d", way%3, leader)
			}
		}
		var found [2]bool
		for _, ask := range []struct{ tool, way int }{{0, 1}, {1, 0}, {0, 0}, {1, 1}, {1, 2}, {0, 2}} { // two tools of RocketMQ at once
			found[ask.tool] = finds(leader+ask.way, protocol.Java) || found[ask.tool]
		}
		if found != [2]bool{true, true} {
			t.Errorf("the tools found the message: %v", found)
		}
	})
}

// Stock clients ask all broker names at once, and put the answers together. Any of the requests may be the first to
// arrive.
func TestAQueryOfAllBrokerNamesAtOnce(t *testing.T) {
	withDoors(t, func(g *testGroup, leader int) {
		g.send(leader, "T", 0, "KEYS\x01order-1\x02", "m", protocol.Success)
		g.alike()
		for name, ways := range map[string][]int{
			"leader last": {1, 2, 0}, "leader first": {0, 1, 2}, "old route": {1, 2},
			// both doors lead to the other follower
			"leader last, a member is away": {1, 1, 0}, "leader first, a member is away": {0, 1, 1}, "old route, a member is away": {1, 1},
		} {
			found, query := make(chan string, len(ways)), queryFields("T", "order-1")
			for _, way := range ways {
				go func() {
					resp := g.call((leader+way)%3, 12, query, nil)
					found <- bodiesOf(t, resp)
				}()
				g.pass(10 * time.Millisecond)
			}
			all := ""
			for range ways {
				all += <-found
			}
			if all != "m" {
				t.Errorf("%s: found %q", name, all)
			}
			g.pass(registrar.FanOutTimeout)
		}
	})
}

// Whatever asks under the name of a door gets what it would get under the name of the group.
func TestRequestsUnderTheNameOfADoor(t *testing.T) {
	withDoors(t, func(g *testGroup, leader int) {
		door := g.route("T").BrokerDatas[1]
		at := behind(door.BrokerAddrs[0])
		resp := g.call(at, 310, sendFields("T", 3, "", "n", door.BrokerName), []byte("x"))
		if resp.Code != protocol.Success || number(t, resp, "queueId") != 3 || number(t, resp, "queueOffset") != 0 {
			t.Errorf("send: %d %q %v", resp.Code, resp.Remark, resp.Ext)
		}
		for code, want := range map[int32]int64{30: 1, 31: 0} {
			if got := number(t, g.call(at, code, fields("topic", "T", "queueId", 3, "bname", door.BrokerName), nil), "offset"); got != want {
				t.Errorf("request %d: offset %d, want %d", code, got, want)
			}
		}
		g.alike()
		if _, some := g.pulled(at, pullFields("g", "T", 3, 0, "bname", door.BrokerName)); len(some) != 1 || string(some[0].Body) != "x" {
			t.Errorf("pulled %v", some)
		}
		if resp, _ := g.pulled(at, pullFields("g", "T", 3, 1, "bname", door.BrokerName, "sysFlag", 0)); resp.Code != protocol.PullNotFound {
			t.Errorf("pull at the end: %d %q", resp.Code, resp.Remark) // 20 would have the client ask broker id 0 again, which is this member
		}
		g.alike()
		for i, name := range []string{door.BrokerName, ""} { // old clients name none
			if resp := g.call(at, 11, pullFields(fmt.Sprint("atonce", i), "T", 3, 1, "bname", name), nil); resp.Code != protocol.PullNotFound {
				t.Errorf("a pull that does not wait, under the name %q: %d %q", name, resp.Code, resp.Remark)
			}
			begin := time.Now()
			waits := pullFields(fmt.Sprint("new", i), "T", 3, 1, "bname", name, "sysFlag", protocol.PullSuspend|protocol.PullSubscription,
				"suspendTimeoutMillis", 10_000)
			if resp := g.call(at, 11, waits, nil); resp.Code != protocol.PullNotFound || time.Since(begin) < 10*time.Second {
				t.Errorf("a pull that may wait, under the name %q: %d %q after %s", name, resp.Code, resp.Remark, time.Since(begin))
			}
		}
		asked := protocol.LockBatchRequest{ConsumerGroup: "g", ClientID: "c", MQSet: []protocol.MessageQueue{
			{Topic: "T", BrokerName: door.BrokerName, QueueID: 3}, {Topic: "T", BrokerName: "~other~1", QueueID: 2}}}
		var locked protocol.LockBatchResponse
		resp = g.call(at, 41, nil, asked.Encode())
		if err := locked.Decode(resp.Body); err != nil || !slices.Equal(locked.LockOKMQSet, asked.MQSet[:1]) {
			t.Errorf("locked %v, %v", locked.LockOKMQSet, err)
		}
		if g.members[leader].broker.member.Load().State.LockLease("g", "c") == 0 {
			t.Error("no lock is held")
		}
	})
}

// The attribute follower.aliases removes the aliases of one topic, also after a fail-over, until it is removed.
func TestAliasesOffForOneTopic(t *testing.T) {
	withDoors(t, func(g *testGroup, leader int) {
		update := func(member int, attributes string, wantNames int) {
			t.Helper()
			if resp := g.administer(member, 17, fields("topic", "P", "readQueueNums", 4, "writeQueueNums", 4, "perm", 6,
				"attributes", attributes)); resp.Code != protocol.Success {
				t.Fatalf("%q: %d %q", attributes, resp.Code, resp.Remark)
			}
			if got, other := len(g.route("P").QueueDatas), len(g.route("T").QueueDatas); got != wantNames || other != 3 {
				t.Errorf("after %q: %d broker names, want %d; the other topic has %d, want 3", attributes, got, wantNames, other)
			}
		}
		g.eventually("the feature level", func() bool { return g.members[leader].broker.State().FeatureLevel() >= state.LevelDedup })
		update(leader, "", 3)
		update((leader+1)%3, "+follower.aliases=off", 1)
		g.kill(leader)
		leader = g.leader(leader)
		update(leader, "", 1)
		update(leader, "-follower.aliases", 3)
	})
}

func TestAliasesOffNeedsTheFeatureLevel(t *testing.T) {
	one(t, func(o *Options) { o.Raft.Level = state.LevelSends }, func(t *testing.T, g *testGroup) {
		if resp := g.updateTopicAttributes("A", "+follower.aliases=off"); resp.Code != protocol.ServiceNotAvailable ||
			!strings.Contains(resp.Remark, "follower.aliases") {
			t.Errorf("got %d %q, want a refusal that names the attribute", resp.Code, resp.Remark)
		}
	})
}

// A topic that is created from each entry of a route equals the source topic, and an administrator can still remove its
// read queues.
func TestTopicCopiedFromARoute(t *testing.T) {
	type update struct {
		member            int // 0 is the leader
		read, write, perm int32
		after             time.Duration
	}
	direct, first, second := update{0, 4, 4, 6, 0}, update{1, 0, 4, 6, 0}, update{2, 0, 4, 6, 0}
	withDoors(t, func(g *testGroup, leader int) {
		for topic, c := range map[string]struct {
			updates []update
			want    string
		}{
			"copy":                      {[]update{direct, first, second}, "r4 w4 p6"},
			"copy-with-permission":      {[]update{direct, {1, 0, 4, 2, 0}, {2, 0, 4, 2, 0}}, "r4 w4 p6"},
			"copy-in-another-order":     {[]update{first, direct, second}, "r4 w4 p6"},
			"copy-with-a-follower-down": {[]update{direct, first, first}, "r4 w4 p6"},
			"copy-of-a-stale-route":     {[]update{{1, 4, 4, 6, 0}, second, {0, 0, 4, 6, 0}}, "r4 w4 p6"},
			"two-copies-at-once":        {[]update{direct, first, direct, first, second, second}, "r4 w4 p6"},
			"zero-from-the-start":       {[]update{first}, "r0 w4 p6"},
			"zero-at-the-leader":        {[]update{direct, first, {0, 0, 4, 6, 0}, second}, "r0 w4 p6"},
			"zero-at-the-same-follower": {[]update{{1, 4, 4, 6, 0}, first}, "r0 w4 p6"},
			"zero-later":                {[]update{direct, {1, 0, 4, 6, registrar.FanOutTimeout}}, "r0 w4 p6"},
			"zero-and-other-writes":     {[]update{direct, {1, 0, 2, 6, 0}}, "r0 w2 p6"},
		} {
			for _, u := range c.updates {
				g.pass(u.after)
				if resp := g.administer((leader+u.member)%3, 17,
					fields("topic", topic, "readQueueNums", u.read, "writeQueueNums", u.write, "perm", u.perm)); resp.Code != protocol.Success {
					t.Fatalf("%s, %+v: %d %q", topic, u, resp.Code, resp.Remark)
				}
			}
			q := g.route(topic).QueueDatas[0]
			if got := fmt.Sprintf("r%d w%d p%d", q.ReadQueueNums, q.WriteQueueNums, q.Perm); got != c.want {
				t.Errorf("%s: got %s, want %s", topic, got, c.want)
			}
		}
		g.administer(leader, 17, topicFields("own-tool", 4, 4, 6))
		zero := &remoting.Command{Code: 17, Language: protocol.Go, Version: 401, Ext: topicFields("own-tool", 0, 4, 6)}
		if _, err := g.local(nil).client.Invoke(g.t.Context(), g.members[(leader+1)%3].addr(), zero); err != nil ||
			g.route("own-tool").QueueDatas[0].ReadQueueNums != 0 {
			t.Errorf("raftmq's own client could not remove the read queues: %v", err)
		}
	})
}

// A program that reads every listed queue from its committed offset, one after the other, gets each message once.
func TestAliasesShareConsumerOffsets(t *testing.T) {
	withDoors(t, func(g *testGroup, leader int) {
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		g.commit(leader, 0, protocol.Success)
		g.alike()
		read, names := 0, g.route("T").BrokerDatas
		for _, b := range slices.Backward(names) {
			at := behind(b.BrokerAddrs[0])
			from := number(t, g.call(at, 14, fields("consumerGroup", "g", "topic", "T", "queueId", 0, "bname", b.BrokerName), nil), "offset")
			_, messages := g.pulled(at, pullFields("g", "T", 0, from, "bname", b.BrokerName))
			g.commit(at, from+int64(len(messages)), protocol.Success)
			read += len(messages)
		}
		if read != 1 {
			t.Errorf("one message was read %d times under %d broker names", read, len(names))
		}
	})
}
