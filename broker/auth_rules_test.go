package broker

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"net/netip"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// local returns the group as it is seen from its machine; sign, if not nil, is called with all that it calls.
func (g *testGroup) local(sign func(*remoting.Command)) *testGroup {
	local := *g
	local.client = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("127.0.0.1").Dial, Sign: sign})
	g.t.Cleanup(func() { _ = local.client.Close() })
	return &local
}

// as is local for a user.
func (g *testGroup) as(user, password string) *testGroup {
	return g.local(func(c *remoting.Command) {
		fields := append(protocol.Fields{}, c.Ext...).Set(protocol.FieldAccessKey, user)
		h := hmac.New(sha1.New, []byte(password))
		h.Write(protocol.AppendSigned(nil, fields, c.Version))
		h.Write(c.Body)
		c.Ext = fields.Set(protocol.FieldSignature, base64.StdEncoding.EncodeToString(h.Sum(nil)))
	})
}

func (g *testGroup) wantCode(i int, want, code int32, ext protocol.Fields, body []byte) *remoting.Command {
	g.t.Helper()
	resp := g.call(i, code, ext, body)
	if resp.Code != want {
		g.t.Fatalf("code %d %v: answered %d %s, want %d", code, ext, resp.Code, resp.Remark, want)
	}
	return resp
}

func (g *testGroup) createUser(i int, u protocol.UserInfo, want int32) {
	g.t.Helper()
	g.wantCode(i, want, protocol.CodeAuthCreateUser, fields("username", u.Username), u.Encode())
}

func (g *testGroup) allow(i int, user, resource, actions, decision string, want int32) {
	g.t.Helper()
	info := protocol.ACLInfo{Policies: []protocol.PolicyInfo{
		{Entries: []protocol.PolicyEntryInfo{{Resource: resource, Actions: strings.Split(actions, ","), Decision: decision}}}}}
	g.wantCode(i, want, protocol.CodeAuthCreateACL, fields("subject", "User:"+user), info.Encode())
}

// administered waits until the group has users, and is seen from its machine.
func (g *testGroup) administered(i int) *testGroup {
	g.eventually("the feature level", func() bool { return g.members[i].broker.State().FeatureLevel() >= 5 })
	return g.local(nil)
}

// checked makes a super user, one that may send to A and one that may consume it as g, and has requests checked from
// then on.
func (g *testGroup) checked(i int) (admin, producer, consumer *testGroup) {
	g = g.administered(i)
	g.send(i, "A", 0, "", "first", protocol.Success)
	g.send(i, "B", 0, "", "first", protocol.Success)
	g.createUser(i, protocol.UserInfo{Username: "admin", Password: "root", UserType: "super"}, protocol.Success)
	g.createUser(i, protocol.UserInfo{Username: "p", Password: "pp"}, protocol.Success)
	g.createUser(i, protocol.UserInfo{Username: "c", Password: "cc"}, protocol.Success)
	g.allow(i, "p", "Topic:A", "Pub", "Allow", protocol.Success)
	g.allow(i, "c", "topic:A", "SUB", "allow", protocol.Success)
	g.allow(i, "c", "Group:g", "Sub", "Allow", protocol.Success)
	admin = g.as("admin", "root")
	on := []byte("authenticationEnabled=true\nauthorizationEnabled=true")
	for _, cannotTakeItBack := range []*testGroup{g, g.as("admin", "guessed"), g.as("p", "pp")} {
		cannotTakeItBack.wantCode(i, protocol.IllegalOperation, protocol.CodeUpdateBrokerConfig, nil, on)
	}
	admin.wantCode(i, protocol.Success, protocol.CodeUpdateBrokerConfig, nil, on)
	return admin, g.as("p", "pp"), g.as("c", "cc")
}

func TestWhoMayDoWhat(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		admin, producer, consumer := g.checked(leader)
		wrong := g.as("p", "guessed")
		stranger := g.as("stranger", "x")
		for i := range g.members {
			g.eventually("the settings", func() bool { return g.members[i].broker.member.Load().auth.AuthorizationEnabled() })
			for _, c := range []struct {
				who     *testGroup
				topic   string
				allowed bool
			}{{producer, "A", true}, {producer, "B", false}, {consumer, "A", false}, {g, "A", false}, {wrong, "A", false}, {stranger, "A", false}, {admin, "B", true}} {
				want := protocol.NoPermission
				if c.allowed {
					want = protocol.Success
				}
				c.who.send(i, c.topic, 0, "", "body", want)
			}
			pull := func(who *testGroup, group, topic string, allowed bool) {
				t.Helper()
				resp := who.call(i, protocol.CodePullMessage, pullFields(group, topic, 0, 0), nil)
				if got := resp.Code != protocol.NoPermission; got != allowed {
					t.Errorf("%s pulls %s: %d %s, want allowed %v", group, topic, resp.Code, resp.Remark, allowed)
				}
			}
			pull(consumer, "g", "A", true)
			pull(consumer, "g", "B", false)
			pull(consumer, "h", "A", false)
			pull(producer, "g", "A", false)
			producer.wantCode(i, protocol.NoPermission, protocol.CodeAuthListUser, nil, nil)
			admin.wantCode(i, protocol.Success, protocol.CodeAuthListUser, nil, nil)
		}
		g.kill(leader)
		leader = g.leader(leader)
		producer.send(leader, "A", 0, "", "after the fail-over", protocol.Success)
		producer.send(leader, "B", 0, "", "after the fail-over", protocol.NoPermission)
		admin.allow(leader, "p", "Topic:A", "Pub", "Deny", protocol.Success)
		producer.send(leader, "A", 0, "", "denied from now on", protocol.NoPermission)
	})
}

// A place in the log leads to any message, so what is there decides.
func TestPlacesOfMessagesOpenNothing(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		resp := g.send(0, "B", 0, "", "secret", protocol.Success)
		id, _ := resp.Ext.Get("msgId")
		admin, _, consumer := g.checked(0)
		_, at, err := message.ParseOffsetID(id)
		if err != nil {
			t.Fatal(err)
		}
		admin.wantCode(0, protocol.Success, protocol.CodeViewMessageByID, fields("offset", int64(at)), nil)
		consumer.wantCode(0, protocol.NoPermission, protocol.CodeViewMessageByID, fields("offset", int64(at)), nil)
		consumer.wantCode(0, protocol.NoPermission, protocol.CodeConsumerSendMsgBack, fields("offset", int64(at), "group", "g", "delayLevel", 1), nil)
	})
}

func TestUsersAndRulesAreAdministered(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g = g.administered(0)
		g.configure(0, "authenticationEnabled=true", protocol.IllegalOperation) // nobody could change anything any more
		g.createUser(0, protocol.UserInfo{Username: "bob", Password: "secret"}, protocol.Success)
		g.createUser(0, protocol.UserInfo{Username: "bob", Password: "other"}, protocol.IllegalOperation)
		g.createUser(0, protocol.UserInfo{Username: "", Password: "x"}, protocol.InvalidParameter)
		g.createUser(0, protocol.UserInfo{Username: "eve"}, protocol.InvalidParameter)
		g.createUser(0, protocol.UserInfo{Username: "a*", Password: "x"}, protocol.InvalidParameter)
		g.createUser(0, protocol.UserInfo{Username: "eve", Password: "x", UserType: "Root"}, protocol.InvalidParameter)
		g.allow(0, "eve", "Topic:A", "Pub", "Allow", protocol.IllegalOperation)
		g.allow(0, "bob", "Topics:A", "Pub", "Allow", protocol.InvalidParameter)
		g.allow(0, "bob", "Topic:A", "Publish", "Allow", protocol.InvalidParameter)
		g.allow(0, "bob", "Topic:A", "Pub", "Maybe", protocol.InvalidParameter)
		g.allow(0, "bob", "Topic:A", "Pub,Sub", "Allow", protocol.Success)
		g.allow(0, "bob", "Topic:A", "Pub", "Deny", protocol.Success) // takes the place of the one before
		g.allow(0, "bob", "Group:*", "All", "Allow", protocol.Success)
		resp := g.wantCode(0, protocol.Success, protocol.CodeAuthGetACL, fields("subject", "User:bob"), nil)
		want := `{"policies":[{"entries":[{"actions":["Pub"],"decision":"Deny","resource":"Topic:A","sourceIps":[]},{"actions":["All"],"decision":"Allow","resource":"Group:*","sourceIps":[]}],"policyType":"Custom"}],"subject":"User:bob"}`
		if string(resp.Body) != want {
			t.Errorf("rules %s, want %s", resp.Body, want)
		}
		g.wantCode(0, protocol.Success, protocol.CodeAuthDeleteACL, fields("subject", "User:bob", "resource", "Topic:A"), nil)
		g.wantCode(0, protocol.Success, protocol.CodeAuthUpdateUser, fields("username", "bob"), protocol.UserInfo{UserStatus: "disable"}.Encode())
		resp = g.wantCode(0, protocol.Success, protocol.CodeAuthListUser, nil, nil)
		if want := `[{"userStatus":"disable","userType":"Normal","username":"bob"}]`; string(resp.Body) != want {
			t.Errorf("users %s, want %s", resp.Body, want)
		}
		g.wantCode(0, protocol.Success, protocol.CodeAuthDeleteUser, fields("username", "bob"), nil)
		if texts := g.members[0].broker.State().Access().Texts; len(texts) != 0 {
			t.Errorf("left is %v", texts)
		}
		admin, _, _ := g.checked(0)
		admin.wantCode(0, protocol.IllegalOperation, protocol.CodeAuthDeleteUser, fields("username", "admin"), nil)
		admin.wantCode(0, protocol.IllegalOperation, protocol.CodeAuthUpdateUser, fields("username", "admin"), protocol.UserInfo{UserType: "Normal"}.Encode())
	})
}

// Who may administrate users does not become one who may do everything: not by making such a user, changing or deleting
// one, nor by having nothing checked.
func TestOnlySuperUsersDecideWhoMayDoEverything(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		admin, p, _ := g.checked(0)
		admin.allow(0, "p", "Cluster:*", "Update", "Allow", protocol.Success)
		admin.createUser(0, protocol.UserInfo{Username: "root", Password: "r", UserType: "Super"}, protocol.Success)
		p.createUser(0, protocol.UserInfo{Username: "shop", Password: "s"}, protocol.Success)
		p.createUser(0, protocol.UserInfo{Username: "mine", Password: "s", UserType: "Super"}, protocol.NoPermission)
		for _, u := range []protocol.UserInfo{{UserType: "Normal", Password: "guessed"}, {Password: "guessed"}, {UserStatus: "disable"}} {
			p.wantCode(0, protocol.NoPermission, protocol.CodeAuthUpdateUser, fields("username", "root"), u.Encode())
		}
		p.wantCode(0, protocol.NoPermission, protocol.CodeUpdateAndCreateACLConfig, fields("accessKey", "root", "secretKey", "guessed"), nil)
		p.wantCode(0, protocol.NoPermission, protocol.CodeAuthDeleteUser, fields("username", "root"), nil)
		p.wantCode(0, protocol.NoPermission, protocol.CodeDeleteACLConfig, fields("accessKey", "root"), nil)
		p.wantCode(0, protocol.Success, protocol.CodeAuthDeleteUser, fields("username", "shop"), nil)
		for _, off := range []string{"authenticationEnabled=false", "authorizationEnabled=false", "fileReservedTime=48\nauthorizationEnabled="} {
			p.wantCode(0, protocol.NoPermission, protocol.CodeUpdateBrokerConfig, nil, []byte(off))
		}
		p.wantCode(0, protocol.Success, protocol.CodeUpdateBrokerConfig, nil, []byte("fileReservedTime=48"))
		admin.wantCode(0, protocol.Success, protocol.CodeAuthDeleteUser, fields("username", "root"), nil)
		admin.wantCode(0, protocol.Success, protocol.CodeUpdateBrokerConfig, nil, []byte("authenticationEnabled=false\nauthorizationEnabled=false"))
	})
}

// Accounts of RocketMQ 4 are the same users and rules.
func TestAccountsOfRocketMQ4(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g = g.administered(0)
		put := func(want int32, kv ...any) {
			g.wantCode(0, want, protocol.CodeUpdateAndCreateACLConfig, fields(kv...), nil)
		}
		put(protocol.InvalidParameter, "accessKey", "old")
		put(protocol.InvalidParameter, "accessKey", "old", "secretKey", "s", "topicPerms", "A")
		put(protocol.InvalidParameter, "accessKey", "old", "secretKey", "s", "topicPerms", "A=READ")
		put(protocol.InvalidParameter, "accessKey", "old", "secretKey", "s", "topicPerms", "A*=SUB")
		put(protocol.InvalidParameter, "accessKey", "old", "secretKey", "s", "whiteRemoteAddress", "10.0.0.*")
		put(protocol.Success, "accessKey", "old", "secretKey", "s", "defaultTopicPerm", "SUB", "topicPerms", "A=PUB|SUB, B=DENY", "groupPerms", "g=SUB")
		put(protocol.Success, "accessKey", "old", "groupPerms", "h=SUB") // the rest stays
		g.allow(0, "old", "Topic:C*", "Pub", "Allow", protocol.Success)  // which RocketMQ 4 cannot say
		resp := g.wantCode(0, protocol.Success, protocol.CodeGetBrokerClusterACLConfig, nil, nil)
		want := `{"globalWhiteAddrs":[],"plainAccessConfigs":[{"accessKey":"old","admin":false,"defaultGroupPerm":"DENY","defaultTopicPerm":"SUB","groupPerms":["h=SUB"],"topicPerms":["A=PUB|SUB","B=DENY"]}]}`
		if string(resp.Body) != want {
			t.Errorf("accounts %s, want %s", resp.Body, want)
		}
		resp = g.wantCode(0, protocol.Success, protocol.CodeGetBrokerClusterACLInfo, nil, nil)
		if version, _ := resp.Ext.Get("version"); !strings.Contains(version, `"counter":3`) {
			t.Errorf("version %s, want the third", version)
		}
		g.wantCode(0, protocol.InvalidParameter, protocol.CodeUpdateGlobalWhiteAddrsConfig, fields("globalWhiteAddrs", "10.0.0.*"), nil)
		u := g.members[0].broker.member.Load().auth.Accounts().Users["old"]
		for _, c := range []struct {
			on      access.Resource
			may     access.Action
			allowed bool
		}{
			{access.Resource{Kind: access.Topic, Name: "A"}, access.Pub, true}, {access.Resource{Kind: access.Topic, Name: "B"}, access.Sub, false},
			{access.Resource{Kind: access.Topic, Name: "X"}, access.Sub, true}, {access.Resource{Kind: access.Topic, Name: "X"}, access.Pub, false},
			{access.Resource{Kind: access.Group, Name: "h"}, access.Sub, true}, {access.Resource{Kind: access.Group, Name: "g"}, access.Sub, false},
		} {
			if got, _ := u.Rules.Decide(c.on, c.may, netip.MustParseAddr("10.0.0.1")); got != c.allowed {
				t.Errorf("%v of %v: %v, want %v", c.may, c.on, got, c.allowed)
			}
		}
		g.wantCode(0, protocol.Success, protocol.CodeDeleteACLConfig, fields("accessKey", "old"), nil)
		if texts := g.members[0].broker.State().Access().Texts; len(texts) != 0 {
			t.Errorf("left is %v", texts)
		}
	})
}

// Until requests are checked, what would be refused is noted and goes on.
func TestWhatWouldBeRefused(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g = g.administered(0)
		g.createUser(0, protocol.UserInfo{Username: "p", Password: "pp"}, protocol.Success)
		g.as("p", "pp").send(0, "A", 0, "", "body", protocol.Success)
		g.send(0, "A", 0, "", "body", protocol.Success)
		g.send(0, "A", 0, "", "body", protocol.Success)
		list, _ := g.members[0].broker.member.Load().auth.Refusals.List()
		noted := map[string]int64{}
		for _, r := range list {
			noted[r.User] += r.Count
		}
		if noted["p"] != 1 || noted[""] != 2 {
			t.Errorf("noted %+v", list)
		}
	})
}

// A flood of wrong passwords is counted by reason, and costs a line of the log every few seconds, which names user and
// address and no password.
func TestFloodOfWrongPasswords(t *testing.T) {
	race.SkipSlow(t)
	const flood = 10_000
	registry := prometheus.NewRegistry()
	keep, log := logOf(hclog.Warn)
	change := func(o *Options) {
		o.Metrics = registry
		keep(o)
	}
	one(t, change, func(t *testing.T, g *testGroup) {
		_, producer, _ := g.checked(0)
		g.as("stranger", "canary").send(0, "A", 0, "", "body", protocol.NoPermission)
		wrong := g.as("p", "canary")
		for range flood {
			wrong.send(0, "A", 0, "", "body", protocol.NoPermission)
		}
		g.pass(auth.LogInterval)
		producer.send(0, "B", 0, "", "body", protocol.NoPermission)
		checkValues(t, scrape(t, registry), map[string]float64{
			"raftmq_requests_denied_total reason=wrong_secret": flood, "raftmq_requests_denied_total reason=unknown_user": 1,
			"raftmq_requests_denied_total reason=no_rule": 1, "raftmq_requests_denied_total reason=no_user": 0,
		})
		if said := log(); strings.Contains(said, "canary") || strings.Count(said, "request refused") > 10 || !strings.Contains(said, "client=127.0.0.1") ||
			!strings.Contains(said, "User:stranger is not found") || !strings.Contains(said, "User:p has no permission to access Topic:B") {
			t.Errorf("logged:\n%s", said)
		}
	})
}

// Every request has a need: one without could be sent by anybody.
func TestEveryRequestNeedsSomething(t *testing.T) {
	for code, r := range startingRules() {
		if r.Needs == nil && r.Class != protocol.Peer {
			t.Errorf("the row of code %d says nothing of what its client must be allowed to do", code)
		}
	}
}

// A request that names a topic or a group under two names needs both: its handler reads one of them.
func TestRequestsWithTwoNames(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		_, producer, consumer := g.checked(0)
		for _, of := range [][2]string{{"A", "B"}, {"B", "A"}} {
			for _, code := range []int32{protocol.CodeSendMessage, protocol.CodeSendMessageV2} {
				producer.wantCode(0, protocol.NoPermission, code, append(sendFields(of[0], 0, ""), protocol.Field{Key: "topic", Value: of[1]}), []byte("x"))
			}
			consumer.wantCode(0, protocol.NoPermission, protocol.CodeConsumerSendMsgBack, fields("offset", 0, "group", "of "+of[0], "consumerGroup", "g"), nil)
		}
		producer.wantCode(0, protocol.Success, protocol.CodeSendMessageV2, sendFields("A", 0, ""), []byte("x"))
	})
}
