package broker

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// A follower waits for a list that takes longer than the wait budget, but not for a leader that is gone.
func TestAFollowerWaitsForALongList(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		var list protocol.TopicList
		for i := range 60 {
			list.TopicList = append(list.TopicList, fmt.Sprint("t", i))
			g.send(leader, list.TopicList[i], 0, "", "m", protocol.Success)
		}
		g.net.SetLatency(g.members[leader].name, g.members[follower].name, 10*time.Millisecond)
		g.net.SetLatency(g.members[leader].name, g.members[(leader+2)%3].name, 10*time.Millisecond)
		begin := time.Now()
		resp := g.administer(follower, protocol.CodeDeleteTopicInBrokerList, nil, list.Encode()...)
		if took := time.Since(begin); resp.Code != protocol.Success || took < 2*time.Second {
			t.Fatalf("got %d %q after %v, want success after more than the wait budget", resp.Code, resp.Remark, took)
		}

		g.isolate(leader)
		begin = time.Now()
		resp = g.administer(follower, protocol.CodeDeleteTopicInBrokerList, nil, list.Encode()...)
		if took := time.Since(begin); took > 15*time.Second {
			t.Errorf("with the leader cut off: got %d %q after %v, want an answer soon after the election", resp.Code, resp.Remark, took)
		}
	})
}
