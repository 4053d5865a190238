package broker

import (
	"encoding/json"
	"testing"

	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestLossReportNamesOnlyTheUsersConsumerGroups(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, leader, at int) {
		admin.allow(leader, "shop", "Topic:orders", "All", "Allow", protocol.Success)
		admin.store(leader, "orders", "x")
		for _, group := range []string{"billing", "hr"} {
			commit := fields("consumerGroup", group, "topic", "orders", "queueId", 0, "commitOffset", 0)
			admin.wantCode(leader, protocol.Success, protocol.CodeUpdateConsumerOffset, commit, nil)
		}
		for user, want := range map[*tenant]string{admin: "hr", g.tenant("shop"): loss.OtherGroup} {
			var report loss.Report
			resp := user.call(at, loss.CodeOfTopic, fields("topic", "orders"), []byte(`{"scope":"all"}`))
			err := json.Unmarshal(resp.Body, &report)
			if items := report.Items; err != nil || len(items) != 2 || items[0].Group != "billing" || items[1].Group != want {
				t.Errorf("%s; want billing and %s", textOfCommand(resp), want)
			}
		}
	})
}
