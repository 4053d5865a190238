package light

import (
	"testing"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestRemovedMessagesAreNoLagInAnyReport(t *testing.T) {
	simulateLite(t, 1, nil, func(c *cluster) {
		for range 3 {
			_, err := c.at().sendTo(liteParent, 0, "text", message.PropertyLiteTopic, "a")
			c.Must(err)
		}
		for removed := range offset.Queue(4) {
			_, err := admin.TrimTopic(c.Ctx, c.at().firstLeader(), liteParent, []offset.Queue{removed, 0})
			c.Must(err)
			var one protocol.LiteGroupInfo
			c.at().liteInfo(protocol.CodeGetLiteGroupInfo, &protocol.LiteGroupHeader{Group: liteGroup, LiteTopic: "a"}, &one)
			described, err := lightadmin.Describe(c.Ctx, c.at().firstLeader(), lightadmin.Request{Topic: topicattr.LiteQueue(liteParent, "a")})
			c.Must(err)
			for report, lag := range map[string]int64{"consumer group": c.liteLag(), "lite topic": one.Lag, "description": described.Consumers[0].Lag} {
				if want := 3 - int64(removed); lag != want {
					c.T.Errorf("with %d of 3 messages removed, the %s has a lag of %d", removed, report, lag)
				}
			}
		}
	})
}
