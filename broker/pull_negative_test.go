package broker

import (
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// A Java 4.x client whose query for its offset has failed pulls from -1 until it is told where to continue.
func TestAPullFromANegativeOffsetIsToldWhereToContinue(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		const light = "%LMQ%device"
		for range 5 {
			g.send(leader, "T", 0, "INNER_MULTI_DISPATCH\x01"+light+"\x02", "m", protocol.Success)
		}
		wantNext := func(what, topic string, want int64) {
			t.Helper()
			for member := range 3 {
				for _, from := range []int64{-1, -2} {
					resp := g.call(member, protocol.CodePullMessage, pullFields("g", topic, 0, from), nil)
					if next := number(t, resp, "nextBeginOffset"); resp.Code != protocol.PullOffsetMoved || next != want {
						t.Errorf("%s of %s, from %d at member %d: %d %q with %d, want %d", what, topic, from, member, resp.Code, resp.Remark, next, want)
					}
				}
			}
		}
		commit := func(topic string, at int) {
			t.Helper()
			resp := g.call(leader, protocol.CodeUpdateConsumerOffset, fields("consumerGroup", "g", "topic", topic, "queueId", 0, "commitOffset", at), nil)
			if resp.Code != protocol.Success {
				t.Fatalf("commit: %d %q", resp.Code, resp.Remark)
			}
		}

		for _, topic := range []string{"T", light} {
			wantNext("no offset", topic, 0)
			commit(topic, 3)
			wantNext("the offset", topic, 3)
		}
		commit("T", 99)
		wantNext("an offset beyond the end", "T", 5)
	})
}
