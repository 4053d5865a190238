package offsets

import (
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// withOldestReady fills in lag.ReadyStored.
func (m *LagMonitor) withOldestReady(r stats.GroupTopic, lag stats.Lag) stats.Lag {
	t := m.state.TopicByID(r.Topic)
	lag.ReadyStored = lag.OldestStored
	if lag.InFlight == 0 || t == nil {
		return lag
	}
	lag.ReadyStored = 0
	for queue := range t.ReadQueues {
		l, k := m.backlog.QueueLag(r.Group, t, queue), consumequeue.Key{Topic: t.ID, Queue: queue}
		if at := m.state.SkipHole(k, l.Next+offset.Queue(l.InFlight+l.Acked)); at < l.End && l.Messages > l.InFlight {
			_, stored, _ := m.state.NonBlocking().UnitAndTime(k, at) // 0 if it cannot be read now
			lag = lag.Plus(stats.Lag{ReadyStored: stored})
		}
	}
	return lag
}
