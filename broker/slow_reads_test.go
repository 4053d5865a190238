package broker

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestSlowReadsHoldUpNobody: one client asks for much that lies on a disk which turns, of the leader and through a
// follower. The requests of others that need no disk are answered as if it did not.
func TestSlowReadsHoldUpNobody(t *testing.T) {
	race.SkipLong(t)
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, func(o *Options) { o.Raft.TailCacheBytes = 1 })
		leader := g.leader()
		follower := (leader + 1) % 3
		const queues = 64
		if resp := g.administer(leader, protocol.CodeUpdateAndCreateTopic, topicFields("T", queues, queues, 6)); resp.Code != protocol.Success {
			t.Fatal(resp.Code, resp.Remark)
		}
		g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
		for q := range queues {
			g.send(leader, "T", q, "", "x", protocol.Success)
			g.oneway(leader, 15, fields("consumerGroup", "g", "topic", "T", "queueId", q, "commitOffset", 1), nil)
		}
		_, stored := g.pulled(leader, pullFields("g", "T", 0, 0))
		at := int64(stored[0].PhysicalOffset)
		g.alike()
		for _, m := range g.members {
			defer readHook(m.fs, func() { time.Sleep(8 * time.Millisecond) })()
		}
		client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("127.0.0.1").Dial})
		defer client.Close()
		for name, ask := range map[string]struct {
			code int32
			ext  protocol.Fields
		}{
			"a group's progress":       {208, fields("consumerGroup", "g", "topic", "T")},
			"a topic's statistics":     {202, fields("topic", "T")},
			"an offset by time":        {29, fields("topic", "T", "queueId", 0, "timestamp", time.Now().UnixMilli())},
			"the earliest store time":  {32, fields("topic", "T", "queueId", 0)},
			"a message":                {33, fields("offset", at)},
			"a message sent back":      {36, fields("offset", at, "group", "g", "delayLevel", 0, "originTopic", "T", "maxReconsumeTimes", 16)},
			"a reset by time":          {222, fields("topic", "T", "group", "other", "timestamp", time.Now().UnixMilli(), "isForce", true)},
			"a message for a consumer": {309, fields("consumerGroup", "g", "clientId", "nobody", "msgId", "0A000001000029FF0000000000000000")},
		} {
			for _, i := range []int{leader, follower} {
				var asked sync.WaitGroup
				for range 1000 {
					asked.Add(1)
					client.Go(g.members[i].addr(), &remoting.Command{Code: ask.code, Language: protocol.Java, Version: 401, Ext: ask.ext},
						time.Minute, func(*remoting.Command, error) { asked.Done() })
				}
				g.pass(10 * time.Millisecond)
				began := time.Now()
				g.send(i, "T", 0, "", "x", protocol.Success)
				g.call(i, 14, fields("consumerGroup", "g", "topic", "T", "queueId", 0), nil)
				if took := time.Since(began); took > 100*time.Millisecond {
					t.Errorf("%s, asked of member %d (%d leads): a send and an offset took others %v", name, i, leader, took)
				}
				asked.Wait()
			}
		}
	})
}
