package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// renumber has leader i apply the commands with which a restored broker group continues.
func (g *testGroup) renumber(i int) {
	g.t.Helper()
	subs, count := state.AppendRecovery(nil, time.Now())
	if _, err := rpc.ProposeAndWait(g.t.Context(), g.members[i].broker.Node().Propose, subs, count); err != nil {
		g.t.Fatal(err)
	}
}

// The answer to a send-back must not confirm guesses about the topic or the id of a message that the client may not
// read.
func TestSendBackAfterARecoveryRevealsNothing(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.renumber(0)
		id, _ := g.send(0, "B", 0, unique("order-1017"), "secret", protocol.Success).Ext.Get("msgId")
		_, at, err := message.ParseOffsetID(id)
		if err != nil {
			t.Fatal(err)
		}
		_, _, consumer := g.checked(0)
		for _, guess := range [][2]string{{"originTopic", "B"}, {"originTopic", "C"}, {"originMsgId", "order-1017"}, {"originMsgId", "order-1018"}} {
			consumer.wantCode(0, protocol.NoPermission, protocol.CodeConsumerSendMsgBack,
				fields("offset", int64(at), "group", "g", "delayLevel", 1, guess[0], guess[1]), nil)
		}
	})
}

// gRPC producers hear the answer to a commit, and take a success for a delivery.
func TestTheCommitOfALostTransactionIsRefused(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.withWindow(0, "")
		g.renumber(0)
		ended := g.half(0, "T", "new")
		lost := ended
		lost.MsgID, lost.TransactionID = "lost", "lost"
		for range 2 {
			if resp := g.end(0, ended, message.FlagCommit); resp.Code != protocol.Success {
				t.Errorf("the commit of the new transaction is answered with %d %q", resp.Code, resp.Remark)
			}
		}
		if resp := g.end(0, lost, message.FlagCommit); resp.Code == protocol.Success {
			t.Error("the commit succeeds because another transaction at its offset has ended")
		}
	})
}
