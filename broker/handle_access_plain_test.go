package broker

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// An account that mqadmin's updateAclConfig creates has the rights that it has in RocketMQ 4, and getAclConfig shows it
// as it was written.
func TestUpdateACLConfigGrantsWhatRocketMQ4Does(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		admin, _, _ := g.checked(0)
		put := func(kv ...any) {
			admin.wantCode(0, protocol.Success, protocol.CodeUpdateAndCreateACLConfig, fields(append(kv, "accessKey", "old")...), nil)
		}
		old := g.as("old", "secret")
		mayPull := func(want map[string]bool) {
			t.Helper()
			for topic, allowed := range want {
				if resp := old.call(0, protocol.CodePullMessage, pullFields("g", topic, 0, 0), nil); (resp.Code != protocol.NoPermission) != allowed {
					t.Errorf("pull from %s: %d %s, want allowed %v", topic, resp.Code, resp.Remark, allowed)
				}
			}
		}

		put("secretKey", "secret", "topicPerms", "A=PUB,%DLQ%h=SUB,%RETRY%g=SUB")
		mayPull(map[string]bool{"A": false, "B": false, "%RETRY%g": true, "%DLQ%g": false, "%DLQ%h": true})
		old.send(0, message.TraceTopic, 0, "", "trace", protocol.Success)

		put("defaultTopicPerm", "SUB")
		mayPull(map[string]bool{"A": false, "B": true, "%DLQ%g": true})
		old.send(0, "A", 0, "", "body", protocol.Success)
		old.send(0, "%DLQ%g", 0, "", "body", protocol.NoPermission)

		want := `{"accessKey":"old","admin":false,"defaultGroupPerm":"DENY","defaultTopicPerm":"SUB","groupPerms":["g=SUB"],"topicPerms":["A=PUB","%DLQ%h=SUB"]}`
		if resp := admin.wantCode(0, protocol.Success, protocol.CodeGetBrokerClusterACLConfig, nil, nil); !strings.Contains(string(resp.Body), want) {
			t.Errorf("accounts %s, want %s", resp.Body, want)
		}
	})
}
