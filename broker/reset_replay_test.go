package broker

import (
	"sync/atomic"
	"testing"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A lite pull consumer has followed a reset to offset 3, has pulled all messages up to 10, and commits 10.
func TestALitePullConsumerConfirmsItsFirstCommitAfterAReset(t *testing.T) {
	caches := func(queue, count int32) *remoting.Command {
		return &remoting.Command{Body: protocol.ConsumerRunningInfo{MQTable: map[protocol.MessageQueue]protocol.ProcessQueueInfo{
			{Topic: "T", BrokerName: "RaftNode00", QueueID: queue}: {CachedMsgCount: count, CachedMsgMinOffset: int64(10 - count)},
		}}.Encode()}
	}
	failure := &remoting.Command{Code: protocol.SystemError}
	for name, statuses := range map[string][]*remoting.Command{ // only the commit with the last status is stored
		"it has processed all":          {caches(0, 0)},
		"it is busy":                    {caches(0, 7), caches(0, 7), caches(0, 7), caches(0, 1), caches(0, 0)},
		"it has lost the queue":         {caches(1, 0), caches(0, 0)},
		"it lists no queues":            {{Body: protocol.ConsumerRunningInfo{}.Encode()}},
		"it does not know the question": {{Code: protocol.RequestCodeNotSupported}},
		"it keeps failing to answer":    {failure, failure, failure, failure},
	} {
		t.Run(name, func(t *testing.T) {
			resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
				var status atomic.Pointer[remoting.Command]
				a := &attached{g: g, id: "lite"}
				a.conn = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("lite").Dial, Handler: remoting.HandlerFunc(func(r *remoting.Request) {
					if r.Code == protocol.CodeGetConsumerRunningInfo {
						r.Reply(&remoting.Command{Code: status.Load().Code, Body: status.Load().Body})
					}
				})})
				defer a.conn.Close()
				a.declare("CLUSTERING", "*", 1, leader)
				g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
				a.ask(leader, protocol.CodeLitePullMessage, pullFields("g", "T", 0, 3), nil)
				for _, s := range statuses {
					g.wantOffset(leader, 3)
					status.Store(s)
					a.commitOneway(leader, 10)
				}
				g.wantOffset(leader, 10)
			})
		})
	}
}

func TestTheLastCommitOfALitePullConsumerMayArriveAfterItHasUnregistered(t *testing.T) {
	resetGroup(t, func(_ *testing.T, g *testGroup, leader int) {
		a := &attached{g: g, id: "lite", conn: remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("lite").Dial})}
		defer a.conn.Close()
		a.declare("CLUSTERING", "*", 1, leader)
		g.reset(leader, "map[{RaftNode00 0 T}:3]", "queueId", 0, "offset", 3)
		a.ask(leader, protocol.CodeLitePullMessage, pullFields("g", "T", 0, 3), nil)
		a.ask(leader, protocol.CodeUnregisterClient, fields("clientID", a.id, "consumerGroup", "g"), nil)
		a.commitOneway(leader, 10)
		g.wantOffset(leader, 3)
	})
}
