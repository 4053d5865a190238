package broker

import (
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestOnlyBytesBoundAPullFromABatchQueue(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for _, queueType := range []string{"SimpleCQ", "BatchCQ"} {
			if resp := g.updateTopicAttributes(queueType, "+queue.type="+queueType); resp.Code != protocol.Success {
				t.Fatal(resp.Remark)
			}
			g.fill(0, queueType, 400, 1024)
		}

		for name, tt := range map[string]struct {
			pull            protocol.Fields
			messages, bytes int
		}{
			"an ordinary topic":     {pull: pullFields("g", "SimpleCQ", 0, 0), messages: 32},
			"one message":           {pull: pullFields("g", "BatchCQ", 0, 0, "maxMsgNums", 1), messages: 1},
			"less than one message": {pull: pullFields("g", "BatchCQ", 0, 0, "maxMsgBytes", 1), messages: 1},
			"the broker's limit":    {pull: pullFields("g", "BatchCQ", 0, 0), bytes: 256 << 10},
			"a higher limit":        {pull: pullFields("g", "BatchCQ", 0, 0, "maxMsgBytes", 1<<31-1), bytes: 256 << 10},
			"the client's limit":    {pull: pullFields("g", "BatchCQ", 0, 0, "maxMsgBytes", 64<<10), bytes: 64 << 10},
		} {
			resp, got := g.pulled(0, tt.pull)
			if len(got) == 0 {
				t.Fatalf("%s: %s", name, resp.Remark)
			}
			if want := max(tt.messages, tt.bytes/(len(resp.Body)/len(got))); len(got) != want {
				t.Errorf("%s: %d messages, want %d", name, len(got), want)
			}
		}
	})
}
