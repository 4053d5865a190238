package broker

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestABatchInheritsTheUserPropertiesOfItsHeader(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.withWindow(0, "1m")
		body := message.AppendBatchPart(nil, part("A", "x"))
		body = message.AppendBatchPart(body, message.BatchPart{Properties: unique("B", "tenant", "own"), Body: []byte("y")})
		send := func(trace string, body []byte, want int32) {
			header := unique("H", "traceparent", trace, "tenant", "acme", "TAGS", "header")
			if resp := g.call(0, protocol.CodeSendBatchMessage, sendFields("T", 0, header, "m", true), body); resp.Code != want {
				t.Fatalf("got %d %q, want %d", resp.Code, resp.Remark, want)
			}
		}
		send("first", body, protocol.Success)
		send("retry", body, protocol.Success)
		send(strings.Repeat("x", 30_000), bytes.Repeat(body, 100), protocol.MessageIllegal)
		var got []string
		for _, m := range g.drain(0, "T", 0) {
			p := message.ParseProperties(m.Properties)
			got = append(got, p["UNIQ_KEY"]+" "+p["traceparent"]+" "+p["tenant"]+p["TAGS"])
		}
		if want := []string{"A first acme", "B first own"}; !slices.Equal(got, want) {
			t.Errorf("stored %q, want %q", got, want)
		}
	})
}
