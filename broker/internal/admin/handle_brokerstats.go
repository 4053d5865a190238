package admin

import (
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/registrar"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The progress of all consumer groups: 317 GET_BROKER_CONSUME_STATS. The age of a consumer group's backlog: 303
// QUERY_CONSUME_TIME_SPAN.
//
// Source: AdminBrokerProcessor. As with 208, the leader serves them, so that the broker offset and the consumer offset
// come from the same member.

// brokerStats serves 317 and 303. It uses consumerStats for the progress of each consumer group.
type brokerStats struct {
	*consumerStats
	address string
	workers *rpc.Workers
	gate    *rpc.Gate
	fanOuts *registrar.FanOuts // tools merge the responses of all broker names in a route, so only one may list the queues
}

func newBrokerStats(d *Deps) *brokerStats {
	return &brokerStats{
		consumerStats: newConsumerStats(d),
		address:       d.Config.Advertise,
		workers:       d.Workers,
		gate:          d.Gate,
		fanOuts:       d.FanOuts,
	}
}

func (a *brokerStats) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeGetBrokerConsumeStats, Class: protocol.Query, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, ReadsDisk: true, Handle: a.allProgress},
		{Code: protocol.CodeQueryConsumeTimeSpan, Class: protocol.Query, Needs: rpc.OnTopicAndGroup(users.ViewProgress),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, ReadsDisk: true, Handle: a.timeSpan},
	}
}

// allProgress responds with the progress of every consumer group in each of its topics.
func (a *brokerStats) allProgress(r *rpc.Request) error {
	var h protocol.BrokerConsumeStatsHeader
	if err := h.Decode(r.Ext); err != nil {
		return err
	}

	times := newStoreTimes(r, a.state)
	defer times.cancel()
	body := protocol.BrokerConsumeStats{BrokerAddr: a.address}
	groups, _ := a.state.Groups()
	for _, g := range groups {
		var all []protocol.ConsumeStats
		for _, topic := range a.backlog.Topics(g.Name) {
			t := a.state.Topic(topic)
			isFilteredOut := t == nil || (h.Order && !t.Order)
			if isFilteredOut || a.backlog.HasLeft(g.Name, topic) {
				continue
			}
			stats := a.topicProgress(times, g.Name, t)
			for _, at := range stats.OffsetTable {
				body.TotalDiff += at.BrokerOffset - at.ConsumerOffset - at.AckedCount - at.ExcludedCount
				body.TotalInflightDiff += at.PullOffset - at.ConsumerOffset
			}
			all = append(all, stats)
		}
		body.ConsumeStatsList = append(body.ConsumeStatsList, map[string][]protocol.ConsumeStats{g.Name: all})
	}

	if times.miss != nil {
		return times.miss
	}
	return r.SucceedWith(body)
}

// timeSpan responds with the store times, for each queue, of the first message, the last message, and the last one that
// the consumer group has consumed.
func (a *brokerStats) timeSpan(r *rpc.Request) error {
	var h protocol.GroupTopicHeader
	if err := h.Decode(r.Ext); err != nil {
		return err
	}
	t := a.state.Topic(h.Topic)
	if t == nil {
		return rpc.Refuse(rpc.ErrNoTopic, "topic[%s] not exist", h.Topic)
	}
	serve := func() error {
		times := newStoreTimes(r, a.state)
		defer times.cancel()
		var body protocol.ConsumeTimeSpan
		for queue := range t.ReadQueues {
			body.ConsumeTimeSpanSet = append(body.ConsumeTimeSpanSet, a.spanOf(times, h.Group, t, queue))
		}
		if times.miss != nil {
			return times.miss
		}
		return r.SucceedWith(body)
	}
	a.fanOuts.ServeOnce(r, h, func() { a.workers.Serve(a.state, a.gate, r, serve) }, func() { r.Succeed(nil, protocol.ConsumeTimeSpan{}.Encode()) })
	return nil
}

func (a *brokerStats) spanOf(times *storeTimes, group string, t *state.Topic, queue int32) protocol.QueueTimeSpan {
	k := consumequeue.Key{Topic: t.ID, Queue: queue}
	bounds := a.state.Range(k)
	span := protocol.QueueTimeSpan{
		MessageQueue:     protocol.MessageQueue{Topic: t.Name, BrokerName: a.brokerName, QueueID: queue},
		MinTimeStamp:     -1,
		MaxTimeStamp:     -1,
		ConsumeTimeStamp: -1,
	}
	if bounds.Max == bounds.Min {
		return span
	}
	span.MinTimeStamp, span.MaxTimeStamp = times.at(k, bounds.Min), times.at(k, bounds.Max-1)
	span.ConsumeTimeStamp = span.MinTimeStamp
	next, _, _ := a.state.ConsumerOffset(group, t.Name, queue)
	if next > bounds.Min {
		span.ConsumeTimeStamp = times.at(k, min(next, bounds.Max)-1)
	}
	if next < bounds.Max {
		if stored := times.at(k, max(next, bounds.Min)); stored > 0 {
			span.DelayTime = max(0, time.Now().UnixMilli()-stored)
		}
	}
	return span
}
