package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/pull"
	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Nothing looks at a parked pull periodically, so each of these events has to end it without a message arriving.
func TestEventsEndAParkedPull(t *testing.T) {
	type event func(admin *testGroup, leader, at int)
	request := func(code int32, ext protocol.Fields, body []byte) event {
		return func(admin *testGroup, leader, _ int) { admin.wantCode(leader, protocol.Success, code, ext, body) }
	}
	configure := func(text string) event { return request(protocol.CodeUpdateBrokerConfig, nil, []byte(text)) }
	deny := func(admin *testGroup, leader, _ int) {
		admin.allow(leader, "c", "Topic:A", "All", "Deny", protocol.Success)
	}
	const denied, again, moved = protocol.NoPermission, protocol.PullRetryImmediately, protocol.PullOffsetMoved
	user := fields("username", "c")
	for name, c := range map[string]struct {
		before []event
		event  event
		want   [2]int32 // on the leader and on a follower
		within time.Duration
	}{
		"user deleted":     {event: request(protocol.CodeAuthDeleteUser, user, nil), want: [2]int32{denied, denied}},
		"password changed": {event: request(protocol.CodeAuthUpdateUser, user, protocol.UserInfo{Password: "new"}.Encode()), want: [2]int32{denied, denied}},
		"topic denied":     {event: deny, want: [2]int32{denied, denied}},
		"authorization turned on": {
			before: []event{configure("authorizationEnabled=false"), deny}, event: configure("authorizationEnabled=true"), want: [2]int32{denied, denied},
		},
		"topic deleted": {event: request(protocol.CodeDeleteTopicInBroker, fields("topic", "A"), nil), want: [2]int32{protocol.TopicNotExist, again}},
		"offset reset": {
			event: request(protocol.CodeInvokeBrokerToResetOffset, fields("topic", "A", "group", "g", "timestamp", 0, "isForce", true), nil),
			want:  [2]int32{moved, moved},
		},
		"leader stopped": {event: func(admin *testGroup, leader, _ int) { admin.stop(leader) }, want: [2]int32{again, again}},
		"other members killed": {
			event: func(admin *testGroup, _, at int) {
				admin.kill((at + 1) % 3)
				admin.kill((at + 2) % 3)
			},
			want: [2]int32{again, again}, within: replica.LeaderContactMax + 2*pull.RecheckInterval,
		},
	} {
		for distance, place := range []string{"on the leader", "on a follower"} {
			t.Run(name+" "+place, func(t *testing.T) {
				threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
					at := (leader + distance) % 3
					admin, _, consumer := g.checked(leader)
					consumer.pulled(leader, pullFields("g", "A", 0, 0))
					request(protocol.CodeUpdateConsumerOffset, fields("consumerGroup", "g", "topic", "A", "queueId", 0, "commitOffset", 1), nil)(admin, leader, at)
					for _, step := range c.before {
						step(admin, leader, at)
					}
					g.alike()
					poll := consumer.later(at, protocol.CodePullMessage,
						pullFields("g", "A", 0, 1, "sysFlag", protocol.PullSuspend|protocol.PullSubscription, "suspendTimeoutMillis", 50_000))
					g.eventually("a parked pull", func() bool { return g.members[at].broker.Status().ParkedPulls == 1 })
					c.event(admin, leader, at)
					happened := time.Now()
					if resp := <-poll; resp.Code != c.want[distance] || time.Since(happened) > max(c.within, time.Second) {
						t.Errorf("after %v: %s, want code %d", time.Since(happened), textOfCommand(resp), c.want[distance])
					}
				})
			})
		}
	}
}
