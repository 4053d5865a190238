package broker

import (
	"net/netip"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A consumer sends heartbeats to every member. It goes on over the same connections with the credentials of a new user
// that has the same rules.
func TestConsumerChangesItsUser(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		admin := g.withTenants(leader)
		admin.createUser(leader, protocol.UserInfo{Username: "pay2", Password: "pay2-password"}, protocol.Success)
		admin.allow(leader, "pay2", "Topic:payroll", "All", "Allow", protocol.Success)
		admin.allow(leader, "pay2", "Group:hr", "All", "Allow", protocol.Success)
		user, app := "pay", *g
		app.client = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("127.0.0.1").Dial,
			Sign: func(c *remoting.Command) { signAs(user, user+"-password")(c) }})
		defer app.client.Close()
		h := subscribed("hr", 1, "payroll")
		h.ClientID = "pay@1"
		for _, user = range []string{"pay", "pay2", "pay2", "pay2"} {
			for i := range g.members {
				if resp := app.call(i, protocol.CodeHeartBeat, nil, h.Encode()); resp.Code != protocol.Success {
					t.Errorf("heartbeat at member %d: %s", i, resp.Remark)
				}
			}
			g.pass(30 * time.Second)
		}
	})
}

// The user may look up every topic and is denied consuming payroll, which hides its messages
// (TestDenyingSubHidesMessagesFromGet).
func TestDeniedTopicIsNotFoundInTheBrokersOwnTopics(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		admin, shop := g.withTenants(0), g.tenant("shop")
		admin.allow(0, "shop", "Topic:*", "Get", "Allow", protocol.Success)
		admin.allow(0, "shop", "Topic:payroll", "Sub", "Deny", protocol.Success)
		for topic, kind := range map[string][]string{
			message.ScheduleTopic: {"DELAY", "18"}, message.TimerTopic: {"TIMER_DELAY_SEC", "9000"}, message.HalfTopic: {"TRAN_MSG", "true", "PGROUP", "PG"},
		} {
			position := admin.store(0, "payroll", secretText, append(kind, "KEYS", "k")...)
			g.pass(time.Second)
			shop.wantCode(0, protocol.NoPermission, protocol.CodeViewMessageByID, fields("offset", position), nil)
			if resp := shop.call(0, protocol.CodeQueryMessage, fields("topic", topic, "key", "k", "maxNum", 1, "beginTimestamp", 0, "endTimestamp", 1<<50),
				nil); resp.Code == protocol.Success {
				m, _, _ := message.DecodeStored(resp.Body)
				t.Errorf("shop finds %q in %s", m.Body, topic)
			}
		}
	})
}

// previousRelease is a stream from a follower to the leader, on which the test sends what a member sends whose release
// does not report users.
func (g *testGroup) previousRelease(leader int) func(code int32, ext protocol.Fields, body []byte) *remoting.Command {
	follower := g.members[(leader+1)%3].broker.member.Load()
	to := follower.roles.Load().Leader
	nc, err := follower.node.OpenStream(g.t.Context(), to)
	if err != nil {
		g.t.Fatal(err)
	}
	stream := remoting.NewConn(nc, remoting.ClientOptions{Language: protocol.Go, Version: protocol.Version})
	g.t.Cleanup(func() { _ = stream.Close() })
	return func(code int32, ext protocol.Fields, body []byte) *remoting.Command {
		answer := make(chan *remoting.Command, 1)
		req := &remoting.Command{Code: code, Ext: rpc.WithClient(ext, netip.MustParseAddrPort("127.0.0.1:5000")), Body: body, Serialize: remoting.RocketMQ}
		stream.Go(req, 5*time.Second, func(resp *remoting.Command, err error) {
			if err != nil {
				resp = &remoting.Command{Code: protocol.SystemError, Remark: err.Error()}
			}
			answer <- resp
		})
		return <-answer
	}
}

// There are no users yet. A follower of the previous release forwards the request that makes the first super user.
func TestFirstSuperUserThroughThePreviousRelease(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.administered(leader)
		body := protocol.UserInfo{Password: "admin-password", UserType: "Super"}.Encode()
		if resp := g.previousRelease(leader)(protocol.CodeAuthCreateUser, fields("username", "admin"), body); resp.Code != protocol.Success {
			t.Error(resp.Code, resp.Remark)
		}
	})
}

// A consumer that is denied its topic is evicted. Its next heartbeat of version 2 names no subscriptions.
func TestEvictedConsumerStaysOut(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		admin := g.withTenants(0)
		admin.allow(0, "shop", "Group:hr", "Sub", "Allow", protocol.Success)
		admin.allow(0, "shop", "Topic:payroll", "Sub", "Allow", protocol.Success)
		pay, shop := g.tenant("pay"), g.tenant("shop")
		h := subscribed("hr", 1, "payroll")
		h.ClientID, h.HeartbeatFingerprint = "pay@1", 7
		pay.wantCode(0, protocol.Success, protocol.CodeHeartBeat, nil, h.Encode())
		h.ClientID = "shop@1"
		shop.wantCode(0, protocol.Success, protocol.CodeHeartBeat, nil, h.Encode())
		admin.allow(0, "shop", "Topic:payroll", "Sub", "Deny", protocol.Success)
		g.pass(2 * time.Second)
		h.WithoutSub, h.ConsumerDataSet[0].SubscriptionDataSet = true, nil
		resp := shop.call(0, protocol.CodeHeartBeat, nil, h.Encode())
		g.pass(2 * time.Second)
		if ids, _ := g.members[0].broker.member.Load().clients.Consumers.ConsumerIDs("hr", func(*clients.Client) bool { return false }); len(ids) != 1 {
			t.Errorf("the queues are shared among %v; the heartbeat was answered with %d %v", ids, resp.Code, resp.Ext)
		}
	})
}

// A member was down while the users were made. It comes back, and is asked before it has caught up.
func TestMemberThatIsBehindForwardsSignedRequests(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		behind := (leader + 1) % 3
		g.eventually("the feature level", func() bool { return g.members[leader].broker.State().FeatureLevel() >= state.LevelAccess })
		g.stop(behind)
		g.withTenants(leader)
		g.start(behind)
		resp, err := g.tenant("pay").try(behind, protocol.CodeSendMessageV2, sendFields("payroll", 0, ""), []byte("x"))
		if err != nil {
			t.Fatal(err)
		}
		if resp.Code == protocol.NoPermission {
			t.Errorf("a send with valid credentials: %s", resp.Remark)
		}
	})
}

// The status of a placement has the lag of all consumer groups of the topic, whoever owns them.
func TestPlacementStatusNeedsThePermissionToChangeTheTopic(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		admin := g.withTenants(0)
		admin.allow(0, "shop", "Topic:payroll", "Get", "Allow", protocol.Success)
		g.tenant("shop").wantCode(0, protocol.NoPermission, placement.CodeStatus, fields("topic", "payroll"), []byte("{}"))
		g.tenant("pay").wantCode(0, protocol.Success, placement.CodeStatus, fields("topic", "payroll"), []byte("{}"))
	})
}
