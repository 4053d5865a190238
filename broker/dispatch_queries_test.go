package broker

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Without access control, a client on another machine is refused every admin request and nothing else.
func TestQueriesNeedNoAdminAddress(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for code, rule := range startingRules() {
			for _, at := range []int{leader, (leader + 1) % 3} {
				if rule.Class != protocol.Admin && rule.Class != protocol.Query {
					continue
				}
				resp := g.call(at, code, fields("topic", "T", "group", "G", "consumerGroup", "G"), nil)
				if refused := resp.Code == protocol.NoPermission; refused != (rule.Class == protocol.Admin) {
					t.Errorf("request %d of class %s is answered %d %q", code, rule.Class, resp.Code, resp.Remark)
				}
			}
		}
	})
	rules := startingRules()
	for _, code := range []int32{protocol.CodeGetBrokerConfig, protocol.CodeAuthListUser, protocol.CodeAuthListACL, protocol.CodeGetBrokerClusterACLConfig,
		protocol.CodeGetConsumerRunningInfo, admin.CodeListQuotas, admin.CodeCatalogInventory,
		protocol.CodeGetProducerConnectionList, protocol.CodeGetAllProducerInfo} {
		if class := rules[code].Class; class != protocol.Admin {
			t.Errorf("request %d shows settings, users or producers, and has the class %s", code, class)
		}
	}
}

func TestQueriesChangeNothing(t *testing.T) {
	for code, rule := range startingRules() {
		if rule.Class != protocol.Query {
			continue
		}
		changes := rule.ChangesCatalog || rule.MayPropose || rule.StoresMessage
		rule.Needs(&rpc.Request{Request: &remoting.Request{}}, func(_ access.Resource, actions access.Action) {
			changes = changes || actions&(access.Create|access.Update|access.Delete) != 0
		})
		if changes {
			t.Errorf("request %d is a query, and has the rule of a change", code)
		}
	}
}

// The users shop and pay share the consumer group hr, in which each reads its own topic.
func TestConsumersSeeTheirOwnProgress(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
		shop := g.tenant("shop")
		allow := func(resource, actions string) {
			root.allow(leader, "shop", resource, actions, "Allow", protocol.Success)
			g.pass(time.Second)
		}
		allow("Topic:orders", "Sub")
		allow("Group:billing", "Pub")
		allow("Group:hr", "Sub")
		for _, topic := range []string{"orders", "payroll"} {
			root.store(leader, topic, "x")
			root.wantCode(leader, protocol.Success, protocol.CodeUpdateConsumerOffset,
				fields("consumerGroup", "hr", "topic", topic, "queueId", 0, "commitOffset", 1), nil)
		}
		g.pass(2 * time.Second)
		about := func(group, topic string) protocol.Fields {
			return fields("consumerGroup", group, "group", group, "topic", topic)
		}
		for _, code := range []int32{protocol.CodeGetTopicStatsInfo, protocol.CodeGetConsumeStats, protocol.CodeQueryConsumeTimeSpan} {
			shop.wantCode(at, protocol.Success, code, about("hr", "orders"), nil)
			if resp := shop.call(at, code, about("hr", "payroll"), nil); !strings.HasSuffix(resp.Remark, "raftmq acl allow shop get Topic:payroll") {
				t.Errorf("request %d about another user's topic is answered %d %q", code, resp.Code, resp.Remark)
			}
		}
		wantTopics := func(seesPayroll bool) {
			t.Helper()
			for _, code := range []int32{protocol.CodeGetConsumeStats, protocol.CodeQueryTopicsByConsumer, admin.CodeSubscriptions} {
				shop.wantCode(at, protocol.NoPermission, code, about("billing", ""), nil)
				resp := shop.call(at, code, about("hr", ""), nil)
				if body := string(resp.Body); !strings.Contains(body, "orders") || strings.Contains(body, "payroll") != seesPayroll {
					t.Errorf("request %d is answered %s; want orders, and payroll: %v", code, textOfCommand(resp), seesPayroll)
				}
			}
		}
		wantTopics(false)
		allow("Group:hr", "Get")
		wantTopics(true)
	})
}
