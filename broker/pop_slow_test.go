package broker

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestASlowDiskHoldsUpNoAcknowledgement: the leader looks for message groups on a disk that takes a second for each
// read, while another consumer is done with what it has.
func TestASlowDiskHoldsUpNoAcknowledgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, func(o *Options) { o.Raft.TailCacheBytes = 32 << 10 })
		leader := g.leader()
		for i := range 40 {
			g.send(leader, "T", 0, fmt.Sprintf("__SHARDINGKEY\x01%d\x02", i%2), fmt.Sprint("m", i), protocol.Success)
		}
		ordered := func(most int) protocol.Fields {
			return popFields("g", "T", "order", true, "maxMsgNums", most, "invisibleTime", 60_000)
		}
		first := g.pop(leader, ordered(1))
		g.wantPopped("the first", first, "m0/0")
		for i := range 200 { // the leader has not looked at them, and only the last ones are in memory
			g.send(leader, "T", 0, fmt.Sprintf("__SHARDINGKEY\x01new%d\x02", i), strings.Repeat("n", 1024), protocol.Success)
		}
		fast := readHook(g.members[leader].fs, func() { time.Sleep(time.Second) })
		var waiting []chan []popped
		for range 2 {
			waiting = append(waiting, g.popLater(leader, ordered(32)))
		}
		began := time.Now()
		g.ack(leader, "g", "T", first[0], protocol.Success)
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("an acknowledgement took %v", took)
		}
		got := map[int64]bool{}
		for _, w := range waiting {
			for _, one := range <-w {
				if got[int64(one.QueueOffset)] {
					t.Errorf("two have %s", one)
				}
				got[int64(one.QueueOffset)] = true
			}
		}
		if len(got) == 0 {
			t.Error("nobody got anything")
		}
		fast()
		g.pass(5 * time.Second) // what reads still ends
	})
}
