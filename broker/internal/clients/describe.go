package clients

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// recentSkipTime is how long after its latest skip a consumer group raises an alert.
const recentSkipTime = time.Hour

// Describe joins the replicated rows of a consumer group with its live instances. broker names this broker group.
func (c Consumers) Describe(s *state.State, broker, group string) (all protocol.GroupInstances) {
	rows := s.InstanceRows(group)
	byQueue := func(a, b instances.Key) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Queue, b.Queue))
	}
	for _, k := range slices.SortedFunc(maps.Keys(rows), byQueue) {
		one := protocol.GroupInstances{AwaitReset: rows[k].Reset.Awaited, Skips: retainedSkips(s, broker, k, rows[k].Skips)}
		for _, f := range rows[k].Filters {
			inForce := protocol.FilterInForce{Topic: k.Topic, Filter: f.Expression}
			for _, v := range c.Variants(group, k.Topic) {
				if v.Canonical == f {
					inForce.Clients = v.Clients
				}
			}
			one.Filters = append(one.Filters, inForce)
		}
		all.Add(one)
	}
	for _, in := range c.Instances(group) {
		if in.Name != in.ClientID {
			all.SharedIDs = append(all.SharedIDs, in.Name)
		}
	}
	return all
}

// RecentSkips returns the skips of a consumer group in the topics in which it has skipped a message in the last hour.
func RecentSkips(s *state.State, group string, now time.Time) []protocol.Skips {
	var all protocol.GroupInstances
	for k, row := range s.InstanceRows(group) {
		all.Add(protocol.GroupInstances{Skips: retainedSkips(s, "", k, row.Skips)})
	}
	return slices.DeleteFunc(all.Skips, func(skips protocol.Skips) bool { return now.Sub(skips.Last) > recentSkipTime })
}

// retainedSkips returns the skips of one queue, or nothing if none of those messages is stored any more.
func retainedSkips(s *state.State, broker string, k instances.Key, skips instances.Skips) []protocol.Skips {
	t := s.Topic(k.Topic)
	if skips.Count == 0 || (t != nil && k.Queue >= t.ReadQueues) {
		return nil
	}
	var held offset.Range
	if t == nil {
		held = s.LightRange(k.Topic)
	} else {
		queue := consumequeue.Key{Topic: t.ID, Queue: k.Queue}
		held = s.Range(queue)
		skips.First = s.Translate(queue, skips.First)
		skips.Last = s.Translate(queue, skips.Last)
	}
	if skips.Last < held.Min {
		return nil
	}
	first := protocol.FirstSkip{Broker: broker, Queue: k.Queue, Offset: int64(max(held.Min, skips.First))}
	return []protocol.Skips{{
		Topic: k.Topic, Count: skips.Count, Last: time.UnixMilli(skips.Noted).UTC(), By: skips.By, For: skips.For, Queues: []protocol.FirstSkip{first},
		Light: t == nil,
	}}
}
