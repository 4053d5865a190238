package light

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestLiteDeadLettersWaitForTheirUsersQuota(t *testing.T) {
	simulateLite(t, 1, nil, func(c *cluster) {
		c.Must(c.at().putGroup(liteGroup, func(g *protocol.SubscriptionGroupConfig) { g.RetryMaxTimes = 0 }))
		c.enableAuthorization()
		x, signed := c.liteClient("x"), c.newUser("owner", "Topic:"+liteParent, "Group:"+liteGroup)
		x.via = func() target { return c.at().as(signed) }
		c.Must(c.at().ask(admin.CodeSetQuota, fields{"subject", "User:owner", "sendMessages", 0.05}, nil))
		x.subscribe("a")
		c.say("a0 a1")
		held, began := x.gets("a0 a1"), time.Now()
		c.Must(x.tryAck(held[0], true))
		c.refused(x.tryAck(held[1], true), protocol.FlowControl, "copy budget")

		c.say("a2") // comes when the lease of a1 has expired and the leader has moved it
		c.wantBatch(x.tryPop(30*time.Second), "a2")
		if took := time.Since(began); took < 19*time.Second {
			t.Errorf("two dead letters at one in 20 s took %v of virtual time", took)
		}
	})
}
