package histories

import (
	"strconv"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// runCanary splits a topic between two pop consumers by tag. While one is stopped, the topic expands to broker groups
// that have never seen it, and the fault strikes.
func (h *history) runCanary() {
	h.otherGroup()
	h.repair()
	name := h.newName("canary")
	s := &subscriber{history: h, group: name, stored: map[string]int{}, unread: map[string][]int{name: nil}, behind: map[string]int{}}
	stable, trial := tags[0], tags[1]
	h.must("topic create %s --queues 2 --groups %s", name, oneOf(h.Rand, h.groups))
	h.must("group create %s --route-by-filter --filter-grace 24h", name)
	s.popAll(trial, stable)
	s.send(name)
	s.popAll(trial, stable)
	h.Pass(10 * time.Second) // the filters reach the catalog

	h.complete("topic expand %s", name)
	h.repair()
	h.Client.ForgetRoute(name)
	for range 3 {
		s.send(name)
	}
	s.popAll(stable)
	s.popAll(trial)
	h.Pass(invisible) // the response with a repeated send's copy may have been lost
	s.popAll(trial, stable)
	h.awaitBacklog(name, offset.Backlog{})
	h.must("topic delete %s --yes", name)
}

// popAll pops the topic that is named like the consumer group with each tag, until it has all messages with that tag.
func (s *subscriber) popAll(filters ...string) {
	for _, tag := range filters {
		s.UntilEvery(time.Second, func() string {
			route, err := s.Client.RefreshRoute(s.Ctx, s.group)
			for i := 0; err == nil && i < len(route.Brokers); i++ {
				err = s.pop(route.Brokers[i].Name, route.Brokers[i].Addrs[0], tag)
			}
			for _, number := range s.unread[s.group] {
				if _, got := s.received.Load(number); err == nil && !got && tags[number%2] == tag {
					return "delivery: the instance for " + tag + " did not get message " + strconv.Itoa(number)
				}
			}
			return simcluster.Unless(err == nil, "%v", err)
		})
	}
}

func (s *subscriber) pop(broker, address, tag string) error {
	resp, err := s.Client.Invoke(s.Ctx, address, protocol.CodePopMessage, &protocol.PopMessageHeader{
		ConsumerGroup: s.group, Topic: s.group, QueueID: protocol.AnyQueue, MaxMsgNums: 32, InvisibleTime: invisible.Milliseconds(),
		InitMode: protocol.InitFromFirst, ExpressionType: "TAG", Expression: tag,
	}, nil, protocol.PollingTimeout)
	if err != nil || len(resp.Body) == 0 {
		return err
	}
	var header protocol.PopMessageResponseHeader
	s.Must(header.Decode(resp.Ext))
	for body := resp.Body; len(body) > 0 && err == nil; {
		m, size, undecodable := message.DecodeStored(body)
		s.Must(undecodable)
		number, at := numberOf(m.Body), int64(m.QueueOffset)
		s.received.Store(number, true)
		if tags[number%2] != tag {
			s.T.Errorf("delivery: the instance for %s got message %d", tag, number)
		}
		_, err = s.Client.Invoke(s.Ctx, address, protocol.CodeAckMessage, &protocol.AckMessageHeader{
			ConsumerGroup: s.group, Topic: s.group, QueueID: m.QueueID, Offset: at, Receipt: header.Receipt(broker, m.QueueID, at).String(),
		}, nil)
		body = body[size:]
	}
	return err
}
