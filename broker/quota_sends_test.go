package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// The first attempt is proposed but not yet stored when its retry arrives. A refusal would tell the producer that the message is not stored.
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
