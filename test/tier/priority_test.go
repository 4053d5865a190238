package tier

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Lower priorities are delivered while urgent messages cannot be fetched, and yield as soon as those have arrived.
func TestArchivedUrgentMessagesOvertakeALocalBacklog(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		low, urgent := queue("jobs", 0), queue("jobs", 1)
		g.putTopic(low.Topic, 2, "+message.type=PRIORITY")
		m := g.newMessage(urgent, 100)
		m.Properties = map[string]string{message.PropertyPriority: "1"}
		g.must(g.trySend(urgent, m))
		g.evictAll()
		g.emptyCaches()
		g.send(low, 20, 100)
		nextQueue := func() int32 {
			h := protocol.PopMessageHeader{ConsumerGroup: "poppers", Topic: low.Topic, QueueID: protocol.AnyQueue, MaxMsgNums: 1, InvisibleTime: 3600_000}
			popped := g.decodeAll(g.leader().ask(protocol.CodePopMessage, &h).Body)
			if len(popped) != 1 {
				t.Fatalf("popped %+v", popped)
			}
			return popped[0].QueueID
		}

		g.failReads(outages["errors"])
		if nextQueue() != low.ID {
			t.Fatal("the archived message was delivered during the outage")
		}
		g.store.SetFaults(nil)
		for nextQueue() != urgent.ID { // it fails when the backlog has run out
			g.run(500 * time.Millisecond)
		}
		if rest := nextQueue(); rest != low.ID {
			t.Fatalf("then a message of queue %d", rest)
		}
	})
}
