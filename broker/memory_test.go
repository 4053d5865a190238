package broker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/memory"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// While the budget for replies is in use, pulls, peeks and pops of a large message are refused without leasing it, and
// those of small ones are served. One that waits gets the message when there is room.
func TestLargeMessagesAreReadOnlyWithinTheBudget(t *testing.T) {
	const size = 1 << 20
	replies := memory.NewBudget(2*size, nil)
	one(t, func(o *Options) { o.Memory.Replies = replies }, func(t *testing.T, g *testGroup) {
		g.send(0, "large", 0, "", strings.Repeat("x", size), protocol.Success)
		g.send(0, "small", 0, "", "x", protocol.Success)
		g.pulled(0, pullFields("peeking", "small", 0, 0)) // creates the consumer group
		for code, fieldsOf := range map[int32]func(topic string) protocol.Fields{
			protocol.CodePullMessage: func(topic string) protocol.Fields { return pullFields("pulling", topic, 0, 0) },
			protocol.CodePeekMessage: func(topic string) protocol.Fields { return popFields("peeking", topic) },
			protocol.CodePopMessage:  func(topic string) protocol.Fields { return popFields("popping", topic, "invisibleTime", 3_600_000) },
		} {
			replies.TryReserve(size)
			if resp := g.call(0, code, fieldsOf("large"), nil); resp.Code != protocol.SystemBusy {
				t.Errorf("request %d without memory: %d %s", code, resp.Code, resp.Remark)
			}
			if resp := g.call(0, code, fieldsOf("small"), nil); resp.Code != protocol.Success {
				t.Errorf("request %d for a small message: %d %s", code, resp.Code, resp.Remark)
			}
			time.AfterFunc(500*time.Millisecond, func() { replies.Unreserve(size) })
			if resp := g.call(0, code, fieldsOf("large"), nil); resp.Code != protocol.Success || len(resp.Body) < size {
				t.Errorf("request %d that waits: %d %s, %d bytes", code, resp.Code, resp.Remark, len(resp.Body))
			}
			g.pass(time.Second)
			if replies.Used() != 0 {
				t.Errorf("request %d has left %d bytes", code, replies.Used())
			}
		}
	})
}

// A read that has waited for memory may be over quota by then. It must not keep the memory while it waits again.
func TestAReadThatWaitsForItsQuotaHoldsNoMemory(t *testing.T) {
	const size = 1 << 20
	for code, fieldsOf := range map[int32]func(group, topic string) protocol.Fields{
		protocol.CodePullMessage: func(group, topic string) protocol.Fields {
			return pullFields(group, topic, 0, 0, "sysFlag", protocol.PullSubscription|protocol.PullSuspend)
		},
		protocol.CodePopMessage: func(group, topic string) protocol.Fields { return popFields(group, topic, "pollTime", 15_000) },
	} {
		t.Run(fmt.Sprint("request ", code), func(t *testing.T) {
			replies := memory.NewBudget(2*size, nil)
			one(t, func(o *Options) { o.Memory.Replies = replies }, func(t *testing.T, g *testGroup) {
				root, shop, pay := g.withTenants(0), g.tenant("shop"), g.tenant("pay")
				for _, topic := range []string{"orders", "orders", "payroll"} {
					root.fill(0, topic, 1, size)
				}
				root.setQuota(0, "User:shop", "consumeBytes", 1000)
				replies.TryReserve(size)
				for range 2 {
					shop.later(0, code, fieldsOf("billing", "orders"))
					g.pass(100 * time.Millisecond)
				}
				replies.Unreserve(size)
				g.pass(100 * time.Millisecond)
				if replies.Used() != 0 {
					t.Errorf("%d bytes are held", replies.Used())
				}
				if resp := pay.call(0, code, fieldsOf("hr", "payroll"), nil); resp.Code != protocol.Success {
					t.Errorf("another tenant got %d %s", resp.Code, resp.Remark)
				}
			})
		})
	}
}

// A user who is deleted while a read waits for memory gets no message.
func TestAReadThatWaitedForMemoryIsAuthorizedAgain(t *testing.T) {
	const size = 1 << 20
	for code, request := range map[int32]protocol.Fields{
		protocol.CodePullMessage: pullFields("billing", "orders", 0, 0),
		protocol.CodePopMessage:  popFields("billing", "orders"),
		protocol.CodePeekMessage: popFields("billing", "orders"),
	} {
		t.Run(fmt.Sprint("request ", code), func(t *testing.T) {
			replies := memory.NewBudget(2*size, nil)
			one(t, func(o *Options) { o.Memory.Replies = replies }, func(t *testing.T, g *testGroup) {
				root, shop := g.withTenants(0), g.tenant("shop")
				root.fill(0, "orders", 1, size)
				replies.TryReserve(size)
				answer := shop.later(0, code, request)
				g.pass(100 * time.Millisecond)
				root.wantCode(0, protocol.Success, protocol.CodeAuthDeleteUser, fields("username", "shop"), nil)
				replies.Unreserve(size)
				if resp := <-answer; resp.Code != protocol.NoPermission || len(resp.Body) > 0 {
					t.Errorf("got %d %s with %d bytes, want a refusal", resp.Code, resp.Remark, len(resp.Body))
				}
			})
		})
	}
}
