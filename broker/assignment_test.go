package broker

import (
	"slices"
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestRequestModes(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "m", protocol.Success)
		g.call(leader, 34, nil, consumerHeartbeat("c1", "g", "T"))
		ask := func(i int, client string) []protocol.QueueAssignment {
			t.Helper()
			q := protocol.QueryAssignmentRequest{ClientID: client, ConsumerGroup: "g", Topic: "T", MessageModel: "CLUSTERING", StrategyName: "AVG"}
			resp := g.call(i, protocol.CodeQueryAssignment, nil, q.Encode())
			var got protocol.QueryAssignmentResponse
			if err := got.Decode(resp.Body); err != nil || resp.Code != protocol.Success {
				t.Fatalf("%d %q, %v", resp.Code, resp.Remark, err)
			}
			return got.Assignments
		}
		if got := ask(leader, "c1"); len(got) != 4 || got[0].Mode != protocol.ModePull {
			t.Errorf("c1 pulls %v", got)
		}
		if got := ask(leader, "c9"); got != nil {
			t.Errorf("a client that no broker knows gets %v", got)
		}
		mode := protocol.RequestMode{ConsumerGroup: "g", Topic: "T", Mode: protocol.ModePop}
		if resp := g.administer((leader+1)%3, protocol.CodeSetMessageRequestMode, nil, mode.Encode()...); resp.Code != protocol.Success {
			t.Fatalf("%d %q", resp.Code, resp.Remark)
		}
		g.kill(leader)
		next := g.leader(leader)
		g.call(next, 34, nil, consumerHeartbeat("c1", "g", "T"))
		want := protocol.QueueAssignment{MessageQueue: protocol.MessageQueue{BrokerName: "broker-a", Topic: "T", QueueID: protocol.AnyQueue}, Mode: protocol.ModePop}
		if got := ask(next, "c1"); !slices.Equal(got, []protocol.QueueAssignment{want}) {
			t.Errorf("c1 pops %v", got)
		}
		var all protocol.RequestModes
		if err := all.Decode(g.administer(next, protocol.CodeGetAllMessageRequestMode, nil).Body); err != nil || all.Modes["T"]["g"] != mode {
			t.Errorf("%+v, %v", all, err)
		}
		for what, tt := range map[string]struct {
			change func(m *protocol.RequestMode)
			code   int32
		}{
			"a retry topic":    {func(m *protocol.RequestMode) { m.Topic = "%RETRY%g" }, protocol.NoPermission},
			"an unknown topic": {func(m *protocol.RequestMode) { m.Topic = "nowhere" }, protocol.TopicNotExist},
			"an invalid group": {func(m *protocol.RequestMode) { m.ConsumerGroup = "no.body" }, protocol.InvalidParameter},
			"an unknown mode":  {func(m *protocol.RequestMode) { m.Mode = "PUSH" }, protocol.InvalidParameter},
		} {
			bad := mode
			tt.change(&bad)
			if resp := g.administer(next, protocol.CodeSetMessageRequestMode, nil, bad.Encode()...); resp.Code != tt.code {
				t.Errorf("%s: %d %q", what, resp.Code, resp.Remark)
			}
		}
	})
}
