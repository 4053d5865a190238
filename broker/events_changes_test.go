package broker

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// changes are the changes that a member knows, as short texts.
func (g *testGroup) changes(i int) (all []string) {
	for _, e := range History(g.members[i].broker.State().Events(0)) {
		if e.Kind == EventChange {
			f := e.Fields
			all = append(all, strings.Join([]string{f["by"], f["from"], f["request"], f["on"], f["with"]}, "|"))
		}
	}
	return all
}

// TestChangesAreKept says who changed what, whichever member was asked: once for a change that a tool repeats, never
// for a question or a refusal, and without secrets.
func TestChangesAreKept(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		local := g.local(nil)
		g.eventually("the group has users", func() bool { return g.members[leader].broker.State().FeatureLevel() >= 6 })
		topic := func(name string) protocol.Fields {
			return fields("topic", name, "readQueueNums", 4, "writeQueueNums", 4, "perm", 6, "topicFilterType", "SINGLE_TAG")
		}
		for range 2 {
			local.wantCode((leader+1)%3, protocol.Success, protocol.CodeUpdateAndCreateTopic, topic("orders"), nil)
		}
		local.wantCode(leader, protocol.Success, protocol.CodeUpdateAndCreateTopic, topic("bills").Set(FieldFor, "10.0.0.5"), nil)
		local.wantCode(leader, protocol.Success, protocol.CodeGetTopicStatsInfo, fields("topic", "orders"), nil)
		local.createUser(leader, protocol.UserInfo{Username: "root", Password: "hunter2", UserType: "Super"}, protocol.Success)
		local.allow(leader, "root", "Nonsense", "Pub", "Allow", protocol.InvalidParameter)
		root := g.as("root", "hunter2")
		root.allow(leader, "root", "Topic:a\nb", "Pub", "Deny", protocol.InvalidParameter)
		root.allow(leader, "root", "Topic:%LMQ%a b", "Pub", "Allow", protocol.Success)
		root.wantCode(leader, protocol.Success, protocol.CodeUpdateAndCreateACLConfig,
			fields("accessKey", "shop", "secretKey", "swordfish", "defaultTopicPerm", "DENY"), nil)
		root.wantCode(leader, protocol.Success, protocol.CodeDeleteTopicInBroker, fields("topic", "bills"), nil)
		want := []string{
			"|127.0.0.1|UPDATE_AND_CREATE_TOPIC|Topic:orders|perm=6 readQueueNums=4 writeQueueNums=4",
			"|10.0.0.5 through 127.0.0.1|UPDATE_AND_CREATE_TOPIC|Topic:bills|perm=6 readQueueNums=4 writeQueueNums=4",
			"|127.0.0.1|AUTH_CREATE_USER||username=root",
			"root|127.0.0.1|AUTH_CREATE_ACL||subject=User:root allow Pub Topic:%LMQ%a b",
			"root|127.0.0.1|UPDATE_AND_CREATE_ACL_CONFIG||accessKey=shop",
			"root|127.0.0.1|DELETE_TOPIC_IN_BROKER|Topic:bills|",
		}
		for i := range g.members {
			g.eventually("all know the changes", func() bool { return len(g.changes(i)) >= len(want) })
			if got := g.changes(i); !slices.Equal(got, want) {
				t.Errorf("member %d knows\n%s\nwant\n%s", i, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
		for _, e := range g.members[leader].broker.State().Events(0) {
			for _, value := range e.Fields {
				if strings.Contains(value, "hunter2") || strings.Contains(value, "swordfish") {
					t.Errorf("a secret is kept: %v", e.Fields)
				}
			}
		}
	})
}

// TestEveryChangeIsAwaited: each request by which an administrator changes something is noted, or says why not.
func TestEveryChangeIsAwaited(t *testing.T) {
	for code, r := range startingRules() {
		info, _ := protocol.Lookup(code)
		changing := slices.ContainsFunc([]string{"UPDATE", "DELETE", "CREATE", "RESET", "SET_", "ELECT", "CLONE", "RESUME"},
			func(s string) bool { return strings.Contains(info.Name, s) })
		if !changing || r.Class != protocol.Admin || r.NoEffect || r.AuditsItself {
			continue
		}
		body := []byte(`{"groupName":"g","groupConfigList":[{"groupName":"g"}],"topicConfigList":[{"topicName":"t"}],"topic":"t","consumerGroup":"g",` +
			`"topicList":["t"],"groupNameList":["g"]}`)
		req := &rpc.Request{Request: &remoting.Request{Command: remoting.Command{Code: code, Body: body}}, Rule: r}
		(&events.Recorder{}).Audit(req)
		if req.OnEffect == nil {
			t.Errorf("%s is not noted", info.Name)
		}
	}
}
