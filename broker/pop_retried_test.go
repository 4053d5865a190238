package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Topics Aa and BB have the same hash. Each gets its own retried messages only, at the first delivery and at later
// ones, even behind more of the other's than fit into one answer.
func TestRetriesOfTopicsWithEqualHashesAreToldApart(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for _, topic := range []string{"Aa", "Aa", "Aa", "BB"} {
			id, _ := g.send(0, topic, 0, "", topic, protocol.Success).Ext.Get("msgId")
			_, at, err := message.ParseOffsetID(id)
			if err != nil {
				t.Fatal(err)
			}
			g.ack(0, "g", topic, g.pop(0, popFields("g", topic))[0], protocol.Success)
			if resp := g.call(0, protocol.CodeConsumerSendMsgBack, fields("offset", uint64(at), "group", "g", "delayLevel", 1, "originTopic", topic),
				nil); resp.Code != protocol.Success {
				t.Fatalf("%d %q", resp.Code, resp.Remark)
			}
		}
		g.pass(3 * time.Second)
		for _, want := range [][2]string{{"BB/1", "Aa/1 Aa/1 Aa/1"}, {"BB/2", "Aa/2 Aa/2 Aa/2"}} {
			g.wantPopped("BB", g.pop(0, popFields("g", "BB", "maxMsgNums", 2)), want[0])
			g.wantPopped("BB again", g.pop(0, popFields("g", "BB")), "")
			g.wantPopped("Aa", g.pop(0, popFields("g", "Aa")), want[1])
			g.pass(11 * time.Second)
		}
	})
}
