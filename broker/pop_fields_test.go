package broker

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker/internal/pull"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestUnsupportedPopInstructionsAreRefused: none of them acknowledges or changes the message of the topic that has the
// same offset.
func TestUnsupportedPopInstructionsAreRefused(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "m", protocol.Success)
		got := g.pop(0, popFields("g", "T"))[0]
		held := func() protocol.Fields {
			return popFields("g", "T", "queueId", 0, "offset", 0, "extraInfo", got.receipt.String())
		}
		batch := protocol.BatchAckRequest{Acks: []protocol.BatchAck{{ConsumerGroup: "g", Topic: "T", Mark: "3", PopTime: got.receipt.PopTime, Bits: []byte{1}}}}
		for _, c := range []struct {
			code int32
			ext  protocol.Fields
			body []byte
			says string
		}{
			{protocol.CodeAckMessage, held().Set("liteTopic", "l"), nil, "lite topics"},
			{protocol.CodeChangeMessageInvisibleTime, held().Set("liteTopic", "l"), nil, "lite topics"},
			{protocol.CodeNotification, held().Set("isLiteConsumer", "true").Set("clientId", "c"), nil, "lite topics"},
			{protocol.CodeBatchAckMessage, nil, batch.Encode(), "retry is"},
		} {
			if resp := g.call(0, c.code, c.ext, c.body); resp.Code != protocol.InvalidParameter || !strings.Contains(resp.Remark, c.says) {
				t.Errorf("code %d: %d %q", c.code, resp.Code, resp.Remark)
			}
		}
		g.invisible(0, "g", "T", &got, 0) // its receipt still counts
	})
}

// TestANotificationHonoursItsFilter: and leaves the messages that it refuses to the receives.
func TestANotificationHonoursItsFilter(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		want := func(when, exp, hasMessage string) {
			t.Helper()
			if has, _ := g.call(0, protocol.CodeNotification, popFields("g", "T", "exp", exp), nil).Ext.Get("hasMsg"); has != hasMessage {
				t.Errorf("%s: hasMsg is %q for tag %s", when, has, exp)
			}
		}
		g.send(0, "T", 0, inGroup("a", "other"), "other", protocol.Success)
		want("one other message", "wanted", "false")
		g.send(0, "T", 0, inGroup("a", "wanted"), "wanted", protocol.Success)
		want("a match behind it", "wanted", "true")
		g.wantPopped("without a filter", g.pop(0, popFields("g", "T")), "other/0 wanted/0")
		for range pull.UnitsPerRead + 1 {
			want("few other messages", "wanted", "false")
			g.send(0, "T", 0, inGroup("a", "other"), "other", protocol.Success)
		}
		want("more than it looks at", "wanted", "true")
	})
}
