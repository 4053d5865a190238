package broker

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/produce"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The tests of tenants have three users: admin, shop with topic orders and consumer group billing, and pay with topic
// payroll and consumer group hr. The body of each message of pay contains secretText.
const (
	secretText    = "salary"
	tenantReplies = "TestCluster" + message.ReplyTopicPostfix
)

// tenant is a client of one user, with connections of its own. It keeps what brokers push to it, and answers with
// success.
type tenant struct {
	*testGroup
	mu     sync.Mutex
	pushed []*remoting.Command
}

// signAs signs requests as stock clients do.
func signAs(user, password string) func(*remoting.Command) {
	key := access.NewKey(password)
	return func(c *remoting.Command) {
		ext := slices.Clone(c.Ext).Set(protocol.FieldAccessKey, user)
		signature := key.Sign(func(dst []byte) []byte { return protocol.AppendSigned(dst, ext, c.Version) }, c.Body)
		c.Ext = ext.Set(protocol.FieldSignature, base64.StdEncoding.EncodeToString(signature[:]))
	}
}

// tenant returns a new client of a user whose password is its name with "-password"; of no user if that is "".
func (g *testGroup) tenant(user string) *tenant {
	own := *g
	c := &tenant{testGroup: &own}
	o := remoting.ClientOptions{Dial: g.net.Host("127.0.0.1").Dial, Handler: remoting.HandlerFunc(c.serve)}
	if user != "" {
		o.Sign = signAs(user, user+"-password")
	}
	own.client = remoting.NewClient(o)
	g.t.Cleanup(func() { _ = own.client.Close() })
	return c
}

func (c *tenant) serve(r *remoting.Request) {
	c.mu.Lock()
	c.pushed = append(c.pushed, &remoting.Command{Code: r.Code, Ext: slices.Clone(r.Ext), Body: slices.Clone(r.Body)})
	c.mu.Unlock()
	r.Reply(&remoting.Command{Body: []byte("{}")})
}

// got returns what was pushed with one of the codes, or with any, and forgets everything.
func (c *tenant) got(codes ...int32) []*remoting.Command {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := slices.DeleteFunc(c.pushed, func(p *remoting.Command) bool { return len(codes) > 0 && !slices.Contains(codes, p.Code) })
	c.pushed = nil
	return all
}

// beat sends a heartbeat. group and topic may be empty, and so may producers.
func (c *tenant) beat(i int, want int32, clientID, group, topic string, producers ...string) {
	c.t.Helper()
	h := &protocol.HeartbeatData{}
	if group != "" {
		h = subscribed(group, 1, topic)
	}
	h.ClientID = clientID
	for _, name := range producers {
		h.ProducerDataSet = append(h.ProducerDataSet, protocol.ProducerData{GroupName: name})
	}
	c.wantCode(i, want, protocol.CodeHeartBeat, nil, h.Encode())
}

// store sends a message and returns its position in the log.
func (c *tenant) store(i int, topic, body string, properties ...string) int64 {
	c.t.Helper()
	id, _ := c.send(i, topic, 0, property(properties...), body, protocol.Success).Ext.Get("msgId")
	_, at, err := message.ParseOffsetID(id)
	if err != nil {
		c.t.Fatal(err)
	}
	return int64(at)
}

// withTenants makes the users, topics and consumer groups, turns the checks on, and returns the administrator.
func (g *testGroup) withTenants(leader int) (admin *tenant) {
	g.t.Helper()
	g.eventually("the feature level", func() bool { return g.members[leader].broker.State().FeatureLevel() == state.Level() })
	admin = g.tenant("admin")
	admin.createUser(leader, protocol.UserInfo{Username: "admin", Password: "admin-password", UserType: "Super"}, protocol.Success)
	for user, own := range map[string][2]string{"shop": {"orders", "billing"}, "pay": {"payroll", "hr"}} {
		admin.createUser(leader, protocol.UserInfo{Username: user, Password: user + "-password"}, protocol.Success)
		admin.allow(leader, user, "Topic:"+own[0], "All", "Allow", protocol.Success)
		admin.allow(leader, user, "Group:"+own[1], "All", "Allow", protocol.Success)
		admin.allow(leader, user, "Topic:"+tenantReplies, "Pub", "Allow", protocol.Success)
		admin.makeTopicAndGroup(leader, own[0], own[1])
	}
	admin.wantCode(leader, protocol.Success, protocol.CodeUpdateBrokerConfig, nil, []byte("authenticationEnabled=true\nauthorizationEnabled=true"))
	g.pass(time.Second) // followers apply it
	return admin
}

func (c *tenant) makeTopicAndGroup(i int, topic, group string) {
	c.t.Helper()
	c.wantCode(i, protocol.Success, protocol.CodeUpdateAndCreateTopic, fields("topic", topic, "readQueueNums", 1, "writeQueueNums", 1, "perm", 6), nil)
	c.wantCode(i, protocol.Success, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, protocol.DefaultSubscriptionGroupConfig(group).Encode())
}

// everyWay runs a test with clients that are connected to the leader, and again with clients that are connected to a
// follower.
func everyWay(t *testing.T, test func(t *testing.T, g *testGroup, admin *tenant, leader, at int)) {
	for distance, name := range []string{"on the leader", "through a follower"} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				test(t, g, g.withTenants(leader), leader, (leader+distance)%3)
			})
		})
	}
}

func textOfCommand(c *remoting.Command) string {
	return fmt.Sprintf("%d %s %v %s", c.Code, c.Remark, c.Ext, c.Body)
}

func (g *testGroup) later(i int, code int32, ext protocol.Fields) chan *remoting.Command {
	answer := make(chan *remoting.Command, 1)
	g.client.Go(g.members[i].addr(), &remoting.Command{Code: code, Language: protocol.Java, Version: 401, Ext: ext},
		time.Minute, func(resp *remoting.Command, err error) {
			if err != nil {
				resp = &remoting.Command{Code: protocol.SystemError, Remark: err.Error()}
			}
			answer <- resp
		})
	return answer
}

func TestCredentialsAreNotRelayed(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, _, at int) {
		shop := g.tenant("shop")
		shop.beat(at, protocol.Success, "shop@1", "billing", "orders", "producers")
		id, _ := shop.send(at, "orders", 0, "", "x", protocol.Success).Ext.Get("msgId")
		for from := range g.members {
			asked := fields("consumerGroup", "billing", "group", "billing", "topic", "orders", "clientId", "shop@1", "msgId", id, protocol.FieldSecurityToken, "token")
			admin.wantCode(from, protocol.Success, protocol.CodeGetConsumerRunningInfo, asked, nil)
			admin.wantCode(from, protocol.Success, protocol.CodeConsumeMessageDirectly, asked, nil)
			admin.wantCode(from, protocol.Success, protocol.CodeInvokeBrokerToGetConsumerStatus, asked, nil)
			admin.wantCode(from, protocol.Success, protocol.CodeSendReplyMessageV2, sendFields(tenantReplies, 0, replyTo("shop@1")), nil)
		}
		pushed := shop.got(307, 309, 221, 326)
		if len(pushed) != 12 {
			t.Fatalf("%d requests reached the client, want 12", len(pushed))
		}
		for _, p := range pushed {
			for _, f := range p.Ext {
				if f.Value == "admin" || f.Value == "token" || f.Key == protocol.FieldSignature || strings.HasPrefix(f.Key, "raftmq.") {
					t.Errorf("request %d has the field %s=%s", p.Code, f.Key, f.Value)
				}
			}
		}
	})
}

// A signature of the date alone opens no request of an administrator, even if it is a super user's.
func TestSignedDateIsOnlyForGRPCRequests(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.withTenants(0)
		signed := func(at time.Time, more ...any) protocol.Fields {
			key, date := access.NewKey("admin-password"), at.UTC().Format(auth.LocalDateLayout)
			signature := key.Sign(func(dst []byte) []byte { return append(dst, date...) }, nil)
			return append(fields(more...), fields("AccessKey", "admin", "SignedDate", date, "Signature", base64.StdEncoding.EncodeToString(signature[:]))...)
		}
		stranger, old := g.tenant(""), time.Now().Add(-48*time.Hour)
		for code, rule := range startingRules() {
			if rule.Class == protocol.Peer {
				continue
			}
			forGRPC := slices.Contains(auth.GRPCCodes, code)
			if forGRPC && (rule.Class == protocol.Admin || rule.Class == protocol.Query) {
				t.Errorf("request %d is an administrator's", code)
			}
			if resp := stranger.call(0, code, signed(time.Now()), nil); (resp.Code != protocol.NoPermission) != forGRPC {
				t.Errorf("request %d with the signature of the date: %d %s", code, resp.Code, resp.Remark)
			}
			stranger.wantCode(0, protocol.NoPermission, code, signed(old), nil)
			if code != protocol.CodeCheckClientConfig {
				stranger.wantCode(0, protocol.NoPermission, code, signed(old, protocol.FieldOpenStream, true), nil)
			}
		}
	})
}

// An administrator may read every message, but the consumer that would receive it may not.
func TestConsumingDirectlyNeedsTheReceiversPermission(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, leader, at int) {
		shop := g.tenant("shop")
		shop.beat(at, protocol.Success, "shop@1", "billing", "orders")
		id, _ := g.tenant("pay").send(leader, "payroll", 0, "", secretText, protocol.Success).Ext.Get("msgId")
		for from := range g.members {
			admin.wantCode(from, protocol.NoPermission, protocol.CodeConsumeMessageDirectly, fields("consumerGroup", "billing", "clientId", "shop@1", "msgId", id), nil)
		}
		if got := shop.got(protocol.CodeConsumeMessageDirectly); len(got) > 0 {
			t.Errorf("the consumer got %s", got[0].Body)
		}
	})
}

func TestTransactionChecksGoToProducersOfTheTopic(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, _ *tenant, leader, at int) {
		shop, pay := g.tenant("shop"), g.tenant("pay")
		shop.beat(leader, protocol.Success, "pay@1", "", "", "PG")
		pay.store(at, "payroll", secretText, "TRAN_MSG", "true", "PGROUP", "PG")
		g.pass(70 * time.Second)
		if checks, _ := g.members[leader].broker.State().Waits(state.HalfMessages, 0); checks != 0 || len(shop.got()) > 0 {
			t.Errorf("%d checks are counted while no producer of the topic is connected", checks)
		}
		pay.beat(at, protocol.Success, "pay@1", "", "", "PG")
		shop.beat(leader, protocol.Success, "pay@1", "", "", "PG")
		g.pass(70 * time.Second)
		if stolen, own := shop.got(), pay.got(protocol.CodeCheckTransactionState); len(stolen) > 0 || len(own) < 2 {
			t.Errorf("the other user got %d checks, the producer %d", len(stolen), len(own))
		}
	})
}

func TestRevokedUserReceivesNothingMore(t *testing.T) {
	revocations := map[string]func(admin *tenant, i int){
		"deleted": func(admin *tenant, i int) {
			admin.wantCode(i, protocol.Success, protocol.CodeAuthDeleteUser, fields("username", "pay"), nil)
		},
		"disabled": func(admin *tenant, i int) {
			admin.wantCode(i, protocol.Success, protocol.CodeAuthUpdateUser, fields("username", "pay"), protocol.UserInfo{UserStatus: "disable"}.Encode())
		},
		"with another password": func(admin *tenant, i int) {
			admin.wantCode(i, protocol.Success, protocol.CodeAuthUpdateUser, fields("username", "pay"), protocol.UserInfo{Password: "new"}.Encode())
		},
		"denied the topic": func(admin *tenant, i int) { admin.allow(i, "pay", "Topic:payroll", "All", "Deny", protocol.Success) },
	}
	for name, revoke := range revocations {
		t.Run(name, func(t *testing.T) {
			everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, leader, at int) {
				pay := g.tenant("pay")
				pay.beat(at, protocol.Success, "pay@1", "hr", "payroll", "PG")
				g.pass(time.Second)
				polls := []chan *remoting.Command{
					pay.later(at, protocol.CodePullMessage,
						pullFields("hr", "payroll", 0, 0, "sysFlag", protocol.PullSuspend|protocol.PullSubscription, "suspendTimeoutMillis", 20_000)),
					pay.later(at, protocol.CodePopMessage, popFields("hr", "payroll", "pollTime", 20_000)),
					pay.later(at, protocol.CodeNotification, popFields("hr", "payroll", "pollTime", 20_000)),
				}
				g.pass(100 * time.Millisecond)
				revoke(admin, leader)
				admin.store(leader, "payroll", secretText)
				for i, poll := range polls {
					if resp := <-poll; resp.Code != protocol.NoPermission {
						t.Errorf("long poll %d: %s", i, textOfCommand(resp))
					}
				}
				admin.wantPopped("what the group still has", admin.pop(leader, popFields("hr", "payroll")), secretText+"/0")
				g.pass(100 * time.Millisecond)
				for i := range g.members {
					admin.wantCode(i, protocol.ConsumerNotOnline, protocol.CodeGetConsumerConnectionList, fields("consumerGroup", "hr"), nil)
				}
				admin.store(leader, "payroll", secretText, "TRAN_MSG", "true", "PGROUP", "PG")
				g.pass(40 * time.Second)
				if got := pay.got(protocol.CodeCheckTransactionState); len(got) > 0 {
					t.Errorf("it is asked about a transaction: %s", textOfCommand(got[0]))
				}
			})
		})
	}
}

// What a client without credentials has begun ends when authentication is turned on.
func TestAnonymousClientsAreCutOff(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, leader, at int) {
		checks := func(on bool) {
			admin.wantCode(leader, protocol.Success, protocol.CodeUpdateBrokerConfig, nil, fmt.Appendf(nil, "authenticationEnabled=%v\nauthorizationEnabled=%[1]v", on))
			g.pass(200 * time.Millisecond)
		}
		checks(false)
		anybody := g.tenant("")
		anybody.beat(at, protocol.Success, "x@1", "hr", "payroll", "PG")
		poll := anybody.later(at, protocol.CodePopMessage, popFields("hr", "payroll", "pollTime", 20_000))
		g.pass(100 * time.Millisecond)
		checks(true)
		admin.store(leader, "payroll", secretText)
		if resp := <-poll; resp.Code != protocol.NoPermission {
			t.Errorf("the long poll: %s", textOfCommand(resp))
		}
		admin.wantCode(leader, protocol.ConsumerNotOnline, protocol.CodeGetConsumerConnectionList, fields("consumerGroup", "hr"), nil)
	})
}

// A client cannot name a user in the fields that members believe of each other.
func TestFieldsOfMembersAreNotBelievedOfClients(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, _ *tenant, leader, at int) {
		position := g.tenant("pay").store(leader, "payroll", secretText)
		asked := fields("offset", position, "group", "billing", "delayLevel", 1, rpc.UserKey, "admin", rpc.ForwardedKey, "127.0.0.1:1")
		g.tenant("shop").wantCode(at, protocol.NoPermission, protocol.CodeConsumerSendMsgBack, asked, nil)
	})
}

// Users that share a consumer group, as all accounts with defaultGroupPerm SUB do, still cannot act as each other's
// clients.
func TestClientIDsBelongToTheirUser(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, leader, at int) {
		admin.allow(leader, "shop", "Group:*", "Sub", "Allow", protocol.Success)
		admin.allow(leader, "shop", "Topic:payroll", "Sub", "Allow", protocol.Success)
		shop, pay := g.tenant("shop"), g.tenant("pay")
		lock := protocol.LockBatchRequest{ClientID: "pay@1", ConsumerGroup: "hr",
			MQSet: []protocol.MessageQueue{{BrokerName: "RaftNode00", Topic: "payroll"}}}.Encode()
		pay.beat(at, protocol.Success, "pay@1", "hr", "payroll")
		pay.wantCode(at, protocol.Success, protocol.CodeLockBatchMQ, nil, lock)
		g.pass(time.Second)
		leave := fields("clientID", "pay@1", "consumerGroup", "hr")
		for from := range g.members {
			shop.beat(from, protocol.NoPermission, "pay@1", "hr", "payroll")
			shop.wantCode(from, protocol.NoPermission, protocol.CodeLockBatchMQ, nil, lock)
			shop.wantCode(from, protocol.NoPermission, protocol.CodeUnlockBatchMQ, nil, lock)
			shop.wantCode(from, protocol.NoPermission, protocol.CodeUnregisterClient, leave, nil)
			shop.beat(from, protocol.Success, "pay@1", "billing", "orders") // containers on different hosts do have equal ids
		}
		locked := func() bool { g.pass(time.Second); return g.members[leader].broker.State().LockLease("hr", "pay@1") > 0 }
		if !locked() {
			t.Error("the lock is gone")
		}
		pay.wantCode(at, protocol.Success, protocol.CodeUnregisterClient, leave, nil)
		if locked() {
			t.Error("its own client cannot give the lock up")
		}
	})
}

// shop has claimed the client id of pay first, and one service answers the requests of both.
func TestRepliesGoToTheUserWhoAsked(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, leader, at int) {
		for user, topics := range map[string][]string{"both": {"orders", "payroll"}, "payday": {"pay*"}} {
			admin.createUser(leader, protocol.UserInfo{Username: user, Password: user + "-password"}, protocol.Success)
			admin.allow(leader, user, "Topic:"+tenantReplies, "Pub,Sub", "Allow", protocol.Success)
			for _, topic := range topics {
				admin.allow(leader, user, "Topic:"+topic, "Pub,Sub", "Allow", protocol.Success)
			}
		}
		const id = "172.17.0.2@1"
		shop, pay := g.tenant("shop"), g.tenant("pay")
		g.pass(produce.RequesterGrace)
		// ask sends a request, and returns the reply address that its consumer gets.
		ask := func(c *tenant, topic, address string) string {
			t.Helper()
			m, _, _ := message.DecodeStored(admin.call(at, protocol.CodeViewMessageByID,
				fields("offset", c.store(at, topic, "ping", "REPLY_TO_CLIENT", address)), nil).Body)
			address, _ = message.Property(m.Properties, "REPLY_TO_CLIENT")
			return address
		}
		reply := func(what, replier, address string, receiver *tenant) {
			t.Helper()
			resp := g.tenant(replier).call(at, protocol.CodeSendReplyMessageV2, sendFields(tenantReplies, 0, replyTo(address)), []byte("x"))
			for name, c := range map[string]*tenant{"shop": shop, "pay": pay} {
				if got := len(c.got(protocol.CodePushReplyMessageToClient)) > 0; got != (c == receiver) || (resp.Code == protocol.Success) != (receiver != nil) {
					t.Errorf("%s: %s got it: %v; the replier got %d", what, name, got, resp.Code)
				}
			}
		}
		shop.beat(leader, protocol.Success, id, "", "", "p")
		ofPay, ofShop := ask(pay, "payroll", id), ask(shop, "orders", id)
		reply("only a stranger has the id", "both", ofPay, nil)
		pay.beat(at, protocol.Success, id, "", "", "p")
		g.handOver(leader, (leader+2)%3)
		reply("the request of the second user", "both", ofPay, pay)
		reply("the request of the first user", "both", ofShop, shop)
		reply("a replier that cannot have read the request", "shop", ofPay, nil)
		reply("a request with the address of another user", "both", ask(shop, "orders", ofPay), shop)
		reply("a request that a service has passed on", "both", ask(g.tenant("payday"), "payroll", ofPay), pay)
		reply("a request from before authentication was on", "payday", id, pay)
	})
}

func TestProducersPropertiesDecideNothing(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, leader, at int) {
		shop, pay := g.tenant("shop"), g.tenant("pay")
		forged := func(topic string) []string {
			return []string{"RETRY_TOPIC", topic, "REAL_TOPIC", topic, "DLQ_ORIGIN_TOPIC", topic, "PGROUP", "PG"}
		}
		for _, kind := range [][]string{nil, {"DELAY", "18"}, {"TIMER_DELAY_SEC", "9000"}, {"TRAN_MSG", "true"}} {
			view := fields("offset", pay.store(at, "payroll", secretText, append(forged("orders"), kind...)...))
			shop.wantCode(at, protocol.NoPermission, protocol.CodeViewMessageByID, view, nil)
			pay.wantCode(at, protocol.Success, protocol.CodeViewMessageByID, view, nil)
		}

		// Each way into the dead-letter topic leaves the true origin, or a mark.
		position := shop.store(at, "orders", "sent back", forged("payroll")...)
		shop.wantCode(at, protocol.Success, protocol.CodeConsumerSendMsgBack, fields("offset", position, "group", "billing", "delayLevel", -1), nil)
		shop.store(at, "orders", "no room", append(forged("payroll"), "FILL", strings.Repeat("x", message.PropertiesMax-100))...)
		for _, p := range shop.pop(at, popFields("billing", "orders")) {
			h := protocol.AckMessageHeader{ConsumerGroup: "billing", Topic: "orders", Receipt: p.receipt.String(), Offset: p.receipt.QueueOffset, DeadLetter: true}
			shop.wantCode(at, protocol.Success, protocol.CodeAckMessage, h.AppendFields(nil), nil)
		}
		shop.store(at, "%DLQ%billing", "directly", "RETRY_TOPIC", "payroll")
		shop.store(at, "%DLQ%billing", "directly", "DLQ_ORIGIN_TOPIC", "payroll")
		shop.wantCode(at, protocol.Success, protocol.CodeSendMessageV2,
			sendFields("%RETRY%billing", 0, property("RETRY_TOPIC", "payroll"), "j", 99), []byte("exhausted"))
		batch := message.AppendBatchPart(nil, message.BatchPart{Body: []byte("in a batch"), Properties: property("RETRY_TOPIC", "payroll")})
		shop.wantCode(at, protocol.Success, protocol.CodeSendBatchMessage, sendFields("%DLQ%billing", 0, "", "m", true), batch)
		shop.store(at, "%DLQ%billing", "honest", "RETRY_TOPIC", "orders")
		letters := admin.drain(leader, "%DLQ%billing", 0)
		if len(letters) != 8 {
			t.Fatalf("%d dead letters, want 8", len(letters))
		}
		for _, m := range letters {
			p := message.ParseProperties(m.Properties)
			origin := cmp.Or(p["RETRY_TOPIC"], p["DLQ_ORIGIN_TOPIC"])
			if marked := p[message.PropertyUnverifiedOrigin] == "shop"; marked != (origin == "payroll") {
				t.Errorf("dead letter %q: origin %q, marked %v", m.Body, origin, marked)
			}
		}
	})
}

func TestWildcardsDoNotOpenTheBrokersOwnTopics(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		admin := g.withTenants(0)
		for i, c := range []struct {
			allow, deny string
			opens       bool
		}{
			{"Topic:*", "", true}, {"*", "", true}, {"Topic:*", "Topic:%DLQ%hr", true}, {"Topic:" + message.ScheduleTopic, "Topic:payroll", true},
			{"Topic:*", "Topic:payroll", false}, {"*", "Topic:pay*", false}, {"Topic:S*", "", false},
		} {
			user := fmt.Sprint("u", i)
			admin.createUser(0, protocol.UserInfo{Username: user, Password: user + "-password"}, protocol.Success)
			admin.allow(0, user, "Group:billing", "Sub", "Allow", protocol.Success)
			admin.allow(0, user, c.allow, "Sub", "Allow", protocol.Success)
			if c.deny != "" {
				admin.allow(0, user, c.deny, "Sub", "Deny", protocol.Success)
			}
			if resp := g.tenant(user).call(0, protocol.CodePullMessage,
				pullFields("billing", message.ScheduleTopic, 0, 0, "sysFlag", protocol.PullSubscription), nil); (resp.Code != protocol.NoPermission) != c.opens {
				t.Errorf("%+v: %d %s", c, resp.Code, resp.Remark)
			}
		}
	})
}

// A user who is denied consuming a topic cannot look its messages up either, and can still watch its offsets.
func TestDenyingSubHidesMessagesFromGet(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		admin, shop := g.withTenants(0), g.tenant("shop")
		view := fields("offset", admin.store(0, "payroll", secretText, "KEYS", "k"))
		query := fields("topic", "payroll", "key", "k", "maxNum", 1, "beginTimestamp", 0, "endTimestamp", 1<<50)
		g.pass(time.Second)
		admin.allow(0, "shop", "Topic:*", "Get", "Allow", protocol.Success)
		for _, want := range []int32{protocol.Success, protocol.NoPermission} {
			shop.wantCode(0, want, protocol.CodeViewMessageByID, view, nil)
			shop.wantCode(0, want, protocol.CodeQueryMessage, query, nil)
			shop.wantCode(0, protocol.Success, protocol.CodeGetMaxOffset, fields("topic", "payroll", "queueId", 0), nil)
			admin.allow(0, "shop", "Topic:payroll", "Sub", "Deny", protocol.Success)
		}
	})
}
