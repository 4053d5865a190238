package broker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// smallMessages is a batch of n messages as stock clients send them; properties are those besides the unique key.
func smallMessages(n int, properties func(i int) string) []byte {
	var body []byte
	for i := range n {
		p := message.EncodeProperties(message.KeyValue{Name: "UNIQ_KEY", Value: fmt.Sprintf("%032X", i)}, message.KeyValue{Name: "WAIT", Value: "true"})
		body = message.AppendBatchPart(body, message.BatchPart{Properties: p + properties(i), Body: fmt.Append(nil, "Hello world ", i)})
	}
	return body
}

// TestABatchIsLimitedByItsBytes: RocketMQ's example SplitBatchProducer sends 12,466 messages at a time, and its broker
// takes as many as fit into 4 MiB when they are stored: of the smallest ones of a stock client 28,000.
func TestABatchIsLimitedByItsBytes(t *testing.T) {
	race.SkipLong(t)
	example := func(i int) string { return fmt.Sprintf("KEYS\x01OrderID%d\x02TAGS\x01Tag\x02", i) }
	none := func(int) string { return "" }
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		want := int64(1)
		for _, i := range []int{leader, (leader + 1) % 3} {
			for n, properties := range map[int]func(int) string{12_466: example, 28_000: none} {
				resp := g.call(i, protocol.CodeSendBatchMessage, sendFields("T", 0, "", "m", true), smallMessages(n, properties))
				if resp.Code != protocol.Success || number(t, resp, "queueOffset") != want {
					t.Fatalf("%d messages by member %d (%d leads): %d %q", n, i, leader, resp.Code, resp.Remark)
				}
				if ids, _ := resp.Ext.Get("msgId"); strings.Count(ids, ",") != n-1 {
					t.Errorf("%d ids of %d messages", strings.Count(ids, ",")+1, n)
				}
				want += int64(n)
			}
			for what, body := range map[string][]byte{"more than the ids of fit an answer": smallMessages(31_000, none),
				"more than 4 MiB": smallMessages(50_000, example)} {
				if resp := g.call(i, protocol.CodeSendBatchMessage, sendFields("T", 0, "", "m", true), body); resp.Code != protocol.MessageIllegal {
					t.Errorf("%s: %d %q", what, resp.Code, resp.Remark)
				}
			}
		}
		if end := number(t, g.call(leader, protocol.CodeGetMaxOffset, fields("topic", "T", "queueId", 0), nil), "offset"); end != want {
			t.Errorf("%d messages are stored, want %d", end, want)
		}
	})
}

// TestAllPropertiesThatFitAMessage: as many as a stored message can have are taken and given back; what the broker adds
// gives way. A consumer that sends such a message back is told that a retry finds no room, and keeps it.
func TestAllPropertiesThatFitAMessage(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for i, n := range []int{32_000, 32_148, 32_700, message.PropertiesMax - 1, message.PropertiesMax} {
			p := "k\x01" + strings.Repeat("v", n-3) + "\x02"
			g.send(0, "T", 0, p, "x", protocol.Success)
			if resp := g.call(0, protocol.CodeSendBatchMessage, sendFields("T", 1, "", "m", true),
				message.AppendBatchPart(nil, message.BatchPart{Properties: p, Body: []byte("x")})); resp.Code != protocol.Success {
				t.Errorf("a batch with %d bytes of properties: %d %q", n, resp.Code, resp.Remark)
			}
			for queue := range 2 {
				_, all := g.pulled(0, pullFields("g", "T", queue, int64(i)))
				if len(all) != 1 || !strings.HasPrefix(all[0].Properties, p) {
					t.Fatalf("%d bytes of properties did not come back", n)
				}
				back := &remoting.Command{Ext: fields("offset", int64(all[0].PhysicalOffset), "group", "g", "delayLevel", 0, "originTopic", "T", "maxReconsumeTimes", 16)}
				if resp := g.call(0, protocol.CodeConsumerSendMsgBack, back.Ext, nil); resp.Code == protocol.Success != (n < 32_400) {
					t.Errorf("%d bytes of properties sent back: %d %q", n, resp.Code, resp.Remark)
				}
			}
		}
	})
}
