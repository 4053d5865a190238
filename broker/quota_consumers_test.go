package broker

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func billingCommit(at int) protocol.Fields {
	return fields("consumerGroup", "billing", "topic", "orders", "queueId", 0, "commitOffset", at)
}

func (g *testGroup) billingOffset(i int) int {
	at, _, _ := g.members[i].broker.State().ConsumerOffset("billing", "orders", 0)
	return int(at)
}

// stateDebt is how long the debt of overspend lasts.
const stateDebt = 10 * time.Second

// overspend puts the state budget of shop into debt with one large admin change.
func overspend(root, shop *tenant, leader int) {
	root.setQuota(leader, "User:shop", "sendBytes", 1)
	padding := strings.Repeat(" ", quota.StateBurstMin+int(stateDebt.Seconds())*quota.StateRateMin)
	config := append(protocol.DefaultSubscriptionGroupConfig("billing").Encode(), padding...)
	shop.wantCode(leader, protocol.Success, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, config)
}

// A Go consumer gives up all its queues when one renewal fails.
func TestLocksAreRenewedWhileOtherChangesAreOverQuota(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		root, shop := g.withTenants(0), g.tenant("shop")
		overspend(root, shop, 0)
		shop.wantCode(0, protocol.Success, protocol.CodeLockBatchMQ, nil, lockOfSize(1))
		shop.wantCode(0, protocol.Success, protocol.CodeUnlockBatchMQ, nil, lockOfSize(1))
	})
}

// A consumer that stops or gives up a queue does not repeat its last commit.
func TestAOnewayCommitOverQuotaIsStoredLater(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(root *tenant, at int)
		want      int
	}{
		"nothing else happens": {func(*tenant, int) {}, 3},
		"a later commit": {func(root *tenant, at int) {
			root.wantCode(at, protocol.Success, protocol.CodeUpdateConsumerOffset, billingCommit(1), nil)
		}, 1},
		"the topic is created again": {func(root *tenant, at int) {
			root.wantCode(at, protocol.Success, protocol.CodeDeleteTopicInBroker, fields("topic", "orders"), nil)
			root.makeTopicAndGroup(at, "orders", "billing")
			root.fill(at, "orders", 5, 1)
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && tt.want != 3 {
				t.Skip("slow")
			}
			aloneAndThroughAFollower(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
				shop := g.tenant("shop")
				root.fill(at, "orders", 5, 1)
				overspend(root, shop, leader)
				shop.oneway(at, protocol.CodeUpdateConsumerOffset, billingCommit(3), nil)
				g.pass(time.Second)
				told, _ := shop.call(at, protocol.CodeQueryConsumerOffset, billingCommit(0), nil).Ext.Get("offset")
				if stored := g.billingOffset(leader); told != "3" || stored == 3 {
					t.Errorf("in debt, the next consumer starts at %q, and %d is stored", told, stored)
				}
				tt.meanwhile(root, at)
				g.pass(stateDebt)
				if stored := max(g.billingOffset(leader), 0); stored != tt.want {
					t.Errorf("offset %d, want %d", stored, tt.want)
				}
			})
		})
	}
}

// Reading the same messages again is free, so its credit must not pay for requests that can be repeated too.
func TestCreditPaysOnlyForTheProgressOfConsumers(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		root, shop := g.withTenants(0), g.tenant("shop")
		root.fill(0, "orders", 32, 1)
		popped := shop.pop(0, popFields("billing", "orders", "maxMsgNums", 1, "invisibleTime", 3_600_000))[0]
		overspend(root, shop, 0)
		request := func(what string, want, code int32, ext protocol.Fields, body []byte) {
			if resp := shop.call(0, code, ext, body); resp.Code != want {
				t.Errorf("%s: %d %q, want %d", what, resp.Code, resp.Remark, want)
			}
		}
		ack := protocol.AckMessageHeader{ConsumerGroup: "billing", Topic: "orders", Receipt: popped.receipt.String()}
		request("pull", protocol.Success, protocol.CodePullMessage, pullFields("billing", "orders", 0, 0), nil)
		request("acknowledgement without a pop", protocol.FlowControl, protocol.CodeAckMessage, ack.AppendFields(nil), nil)
		shop.ack(0, "billing", "orders", shop.pop(0, popFields("billing", "orders"))[0], protocol.Success)
		request("admin change", protocol.FlowControl, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, protocol.DefaultSubscriptionGroupConfig("billing").Encode())

		commit := func(what string, at int, want int32) {
			request(what, want, protocol.CodeUpdateConsumerOffset, billingCommit(at), nil)
		}
		commit("new offset", 10, protocol.Success)
		logBytes := g.logBytes(0)
		commit("same offset", 10, protocol.Success)
		if g.logBytes(0) != logBytes {
			t.Error("the same offset is free, but was written to the log")
		}
		root.wantCode(0, protocol.Success, protocol.CodeUpdateConsumerOffset, billingCommit(0), nil)
		commit("replay", 5, protocol.FlowControl)
		commit("end of the queue", 32, protocol.Success)
		commit("beyond the end", 33, protocol.FlowControl)
	})
}

// The stock Go client takes any response within 3 s for a success, so each of them must stand for a stored copy.
func TestConcurrentSendBacksAndDeferredCommitsOutliveTheLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	everyWay(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
		shop := g.tenant("shop")
		position := shop.store(at, "orders", "x")
		back := func() protocol.Fields { return fields("offset", position, "group", "billing", "delayLevel", -1) }
		shop.wantCode(at, protocol.Success, protocol.CodeConsumerSendMsgBack, back(), nil)
		overspend(root, shop, leader)
		root.setQuota(leader, "User:shop", "sendBytes", 5000)
		shop.oneway(at, protocol.CodeUpdateConsumerOffset, billingCommit(1), nil)

		const count = 200
		var calls sync.WaitGroup
		var believed atomic.Int64
		addr := g.members[at].addr()
		for n := range count {
			calls.Add(1)
			time.AfterFunc(time.Duration(n)*3*time.Millisecond, func() {
				req := &remoting.Command{Code: protocol.CodeConsumerSendMsgBack, Language: protocol.Go, Version: 317, Ext: back()}
				shop.client.Go(addr, req, 3*time.Second, func(resp *remoting.Command, err error) {
					defer calls.Done()
					if err == nil {
						believed.Add(1)
					}
					if err == nil && resp.Code != protocol.Success {
						t.Errorf("in time: %d %q", resp.Code, resp.Remark)
					}
				})
			})
		}
		g.pass(300 * time.Millisecond)
		g.stop(leader)
		calls.Wait()
		g.pass(2 * time.Second)
		survivor := (leader + 1) % 3
		if stored, n := len(root.drain(survivor, "%DLQ%billing", 0))-1, int(believed.Load()); n == 0 || stored < n || stored == count {
			t.Errorf("%d of %d send-backs were answered in time, and %d are stored", n, count, stored)
		}
		if stored := g.billingOffset(survivor); stored != 1 {
			t.Errorf("offset %d", stored)
		}
	})
}
