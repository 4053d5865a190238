package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// The first attempt is proposed but not yet stored when its retry arrives. A refusal would tell the producer that the
// message is not stored.
func TestRetryOfAProposedSendIsNotCharged(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		root, shop := g.withTenants(leader), g.tenant("shop")
		root.setQuota(leader, "User:shop", "sendBytes", 1000)
		g.net.SetDefaultLatency(10 * time.Millisecond)
		ext, codes := sendFields("orders", 0, property("UNIQ_KEY", "A"), protocol.FieldSendID, "1"), make(chan int32, 2)
		for range cap(codes) {
			shop.sendAsync(leader, protocol.CodeSendMessageV2, ext, make([]byte, 60_000), func(code int32) { codes <- code })
		}
		first, second := <-codes, <-codes
		if stored := len(root.drain(leader, "orders", 0)); first != protocol.Success || second != protocol.Success || stored != 1 {
			t.Errorf("codes %d and %d, %d messages are stored", first, second, stored)
		}
	})
}

// Nobody repeats a one-way send, so one that was admitted must reach the next leader.
func TestWaitingOnewaySendsOutliveTheLeader(t *testing.T) {
	for name, ends := range map[string]func(g *testGroup, leader int){
		"it hands over": func(g *testGroup, leader int) { g.handOver(leader, (leader+2)%3) },
		"it stops":      (*testGroup).stop,
	} {
		t.Run(name, func(t *testing.T) {
			everyWay(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
				const sends = 14 // ten empty the bucket, and four wait
				root.setQuota(leader, "User:shop", "sendMessages", 10)
				shop := g.tenant("shop")
				for range sends {
					shop.oneway(at, protocol.CodeSendMessageV2, sendFields("orders", 0, ""), []byte("x"))
				}
				g.pass(50 * time.Millisecond)
				ends(g, leader)
				g.pass(5 * time.Second)
				if stored := len(root.drain(g.leader(leader), "orders", 0)); stored != sends {
					t.Errorf("%d of %d messages are stored", stored, sends)
				}
			})
		})
	}
}

// A producer may name its own retry topic like any other.
func TestSendsToRetryTopicsAreChargedToTheUser(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		root, shop := g.withTenants(0), g.tenant("shop")
		root.setQuota(0, "User:shop", "sendBytes", 1000)
		shop.exhaust(0, "%RETRY%billing")
		shop.send(0, "%RETRY%billing", 0, "", "x", protocol.FlowControl)
		deadLetter := sendFields("%RETRY%billing", 0, "", "j", 100)
		shop.wantCode(0, protocol.FlowControl, protocol.CodeSendMessageV2, deadLetter, []byte("x"))
	})
}

// A reply is stored in whichever topic it names.
func TestRepliesAreCharged(t *testing.T) {
	aloneAndThroughAFollower(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
		root.setQuota(leader, "Topic:orders", "sendBytes", 10_000)
		shop := g.tenant("shop")
		shop.beat(leader, protocol.Success, "shop@1", "", "", "producers")
		for _, reply := range []struct {
			bytes int
			code  int32
		}{{12_000, protocol.Success}, {60_000, protocol.Success}, {1, protocol.FlowControl}} { // the second waits
			shop.wantCode(at, reply.code, protocol.CodeSendReplyMessageV2, sendFields("orders", 0, replyTo("shop@1")), make([]byte, reply.bytes))
		}
		if pushed, stored := len(shop.got(protocol.CodePushReplyMessageToClient)), len(root.drain(leader, "orders", 0)); pushed != 2 || stored != 2 {
			t.Errorf("%d replies are delivered and %d stored, want 2", pushed, stored)
		}
	})
}
