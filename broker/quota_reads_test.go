package broker

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Each pop waits once for its turn. That must not advance the rotation, or a consumer would only ever start at every
// second queue.
func TestThrottledPopsReachEveryQueue(t *testing.T) {
	for _, queues := range []int{3, 4} { // an even number with the retry queue, and without it
		one(t, nil, func(t *testing.T, g *testGroup) {
			root := g.withTenants(0)
			root.wantCode(0, protocol.Success, protocol.CodeUpdateAndCreateTopic, topicFields("orders", queues, queues, 6), nil)
			for queue := range queues {
				root.wantCode(0, protocol.Success, protocol.CodeSendBatchMessage, sendFields("orders", queue, "", "m", true), batchBody(50, 1))
			}
			root.setQuota(0, "Group:billing", "consumeMessages", 4)
			ext := popFields("billing", "orders", "pollTime", 15_000, "invisibleTime", 600_000)
			root.pop(0, ext) // empties the bucket
			byQueue := map[int32]int{}
			for range 2 * queues {
				for _, m := range root.pop(0, ext) {
					byQueue[m.QueueID]++
				}
			}
			if len(byQueue) != queues {
				t.Errorf("popped messages by queue: %v, want %d queues", byQueue, queues)
			}
		})
	}
}

// Pulls whose turn comes at the same time must still wait until a slow link has taken the earlier responses.
func TestThrottledPullsRespectBackpressure(t *testing.T) {
	race.SkipLong(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		const queues, size = 16, 1 << 20
		g.eventually("the feature level", func() bool { return g.members[0].broker.State().FeatureLevel() >= state.LevelCatalog })
		local := g.administered(0)
		local.wantCode(0, protocol.Success, protocol.CodeUpdateAndCreateTopic, topicFields("T", queues, queues, 6), nil)
		for queue := range queues {
			g.send(0, "T", queue, "", strings.Repeat("x", size), protocol.Success)
		}
		local.setQuota(0, "Topic:T", "consumeBytes", 1000)
		c := newSlowConsumer(g, 400<<10)
		defer c.client.Close()
		time.AfterFunc(5*time.Second, func() { local.oneway(0, admin.CodeDeleteQuota, fields("subject", "Topic:T"), nil) })
		c.consume(queues, 0, size)
		if c.timeouts > 0 {
			t.Errorf("%d pulls timed out", c.timeouts)
		}
	})
}

// A follower that has lost its leader returns no messages, so it sends the client on without a wait for the quota.
func TestStaleFollowerRedirectsPullsOverQuota(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		root, follower := g.withTenants(leader), (leader+1)%3
		root.exhaust(leader, "orders")
		root.setQuota(leader, "Group:billing", "consumeBytes", 1000)
		g.alike()
		ext := pullFields("billing", "orders", 0, 0, "sysFlag", protocol.PullSuspend|protocol.PullSubscription)
		root.wantCode(follower, protocol.Success, protocol.CodePullMessage, ext, nil)
		for _, other := range []int{leader, (leader + 2) % 3} {
			g.net.Cut(g.members[follower].name, g.members[other].name)
		}
		g.pass(replica.LeaderContactMax + time.Second)
		if resp := root.wantCode(follower, protocol.PullRetryImmediately, protocol.CodePullMessage, ext, nil); strings.Contains(resp.Remark, "[QUOTA]") {
			t.Errorf("the pull waited for its quota: %s", textOfCommand(resp))
		}
		g.net.HealAll()
	})
}

func TestOneQuotaCannotTakeAllPlacesForWaitingReads(t *testing.T) {
	const places = 8
	one(t, func(o *Options) { o.PullsParkedMax = places }, func(t *testing.T, g *testGroup) {
		root, shop, pay := g.withTenants(0), g.tenant("shop"), g.tenant("pay")
		for user, topic := range map[string]string{"shop": "orders", "pay": "payroll"} {
			root.exhaust(0, topic)
			root.setQuota(0, "User:"+user, "consumeBytes", 1000)
		}
		for range 2 * places {
			shop.later(0, protocol.CodePullMessage, pullFields("billing", "orders", 0, 0, "sysFlag", protocol.PullSuspend|protocol.PullSubscription))
		}
		g.pass(time.Second)
		pay.wantCode(0, protocol.Success, protocol.CodePullMessage, pullFields("hr", "payroll", 0, 0), nil)
		pay.wantCode(0, protocol.PullRetryImmediately, protocol.CodePullMessage, pullFields("hr", "payroll", 0, 0), nil)
		shop.wantCode(0, protocol.FlowControl, protocol.CodePullMessage, pullFields("billing", "orders", 0, 0), nil)
	})
}
