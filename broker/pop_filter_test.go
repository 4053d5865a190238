package broker

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/pop"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// inGroup returns the properties of a message with a message group and a tag.
func inGroup(group, tag string) string {
	return "__SHARDINGKEY\x01" + group + "\x02TAGS\x01" + tag + "\x02"
}

// TestPopSkipsALongRunOfFilteredMessages: one receive finds the message behind the run, and needs few log entries for
// that.
func TestPopSkipsALongRunOfFilteredMessages(t *testing.T) {
	race.SkipSlow(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		const run = pop.OrderedScanMax + 100
		for i := range run {
			g.send(0, "T", 0, inGroup(fmt.Sprint(max(i, run-200)), "other"), "other", protocol.Success) // one long message group, then many short ones
		}
		g.send(0, "T", 0, inGroup(fmt.Sprint(run-200), "wanted"), "wanted", protocol.Success)
		for i, c := range [][]any{
			{"order", false},
			{"order", true},
			{"order", true, "maxMsgNums", 1},
			{"order", true, "onePerMessageGroup", true},
			{"order", true, "maxMsgNums", 1, "expType", "SQL92", "exp", "TAGS = 'wanted'"},
		} {
			group, began, index := fmt.Sprint("g", i), time.Now(), g.members[0].broker.Status().Raft.AppliedIndex
			wanted := popFields(group, "T", append([]any{"expType", "TAG", "exp", "wanted"}, c...)...)
			g.wantPopped(fmt.Sprint(c), g.pop(0, wanted), "wanted/0")
			g.wantPopped("the other message groups", g.pop(0, wanted), "")
			if entries := g.members[0].broker.Status().Raft.AppliedIndex - index; entries > 10 || time.Since(began) > time.Second {
				t.Errorf("%v: took %d log entries and %v", c, entries, time.Since(began))
			}
			if at, _, _ := g.members[0].broker.State().ConsumerOffset(group, "T", 0); at != run {
				t.Errorf("%v: the consumer offset is %d, want %d", c, at, run)
			}
		}
	})
}

// TestAFilterKeepsTheOrderOfAMessageGroup: a long poll gets the next matching message as soon as the previous one is
// acknowledged, and not before.
func TestAFilterKeepsTheOrderOfAMessageGroup(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for i := range 91 {
			tag := "other"
			if i%30 == 0 {
				tag = "wanted"
			}
			g.send(0, "T", 0, inGroup("a", tag), fmt.Sprint(i), protocol.Success)
		}
		wanted := func() protocol.Fields { return popFields("g", "T", "order", true, "maxMsgNums", 1, "exp", "wanted") }
		got := g.pop(0, wanted())
		for i := 30; i <= 90 && len(got) == 1; i += 30 {
			next := g.popLater(0, wanted())
			if len(next) > 0 {
				t.Fatalf("%v was delivered before %v was acknowledged", <-next, got)
			}
			began := time.Now()
			g.ack(0, "g", "T", got[0], protocol.Success)
			got = <-next
			g.wantPopped("the next match", got, fmt.Sprint(i, "/0"))
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Errorf("message %d came after %v", i, took)
			}
		}
	})
}
