package stats

import (
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Rates and sums of the last minute, hour and day: 315 VIEW_BROKER_STATS_DATA.
//
// Source: AdminBrokerProcessor#ViewBrokerStatsData, BrokerStatsManager. Each member reports only what it stored and
// delivered itself, because tools add up the responses of all broker names in a route.

// handler serves requests for the traffic of topics and consumer groups.
type handler struct {
	state   *state.State
	metrics *Metrics
	cluster string
}

func newHandler(d *Deps) *handler {
	return &handler{state: d.State, metrics: d.Metrics, cluster: d.Config.Cluster}
}

func (h *handler) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeViewBrokerStatsData, Class: protocol.Query, Needs: rpc.OnCluster(access.Get), Follower: rpc.FollowerServes, Handle: h.view,
			Note: "Supports TOPIC_PUT_NUMS, TOPIC_PUT_SIZE, GROUP_GET_NUMS, GROUP_GET_SIZE, GROUP_GET_LATENCY, SNDBCK_PUT_NUMS, BROKER_PUT_NUMS and BROKER_GET_NUMS"},
	}
}

func (h *handler) view(r *rpc.Request) error {
	var header protocol.BrokerStatsHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	found := h.find(header.StatsName, header.StatsKey)
	if found == nil {
		return rpc.Refuse(rpc.ErrSystem, "%s", protocol.RemarkNoStats(header.StatsName, header.StatsKey))
	}
	now, amount := time.Now(), func(c count) int64 { return c.messages }
	switch {
	case strings.HasSuffix(header.StatsName, "_SIZE"):
		amount = func(c count) int64 { return c.bytes }
	case strings.HasSuffix(header.StatsName, "_LATENCY"):
		amount = func(c count) int64 { return c.messages / 1000 } // the counter holds microseconds; tools expect milliseconds
	}
	return r.SucceedWith(protocol.BrokerStats{
		Minute: found.item(lastMinute, now, amount),
		Hour:   found.item(lastHour, now, amount),
		Day:    found.item(lastDay, now, amount),
	})
}

// statistic is the current value of a counter with its history.
type statistic struct {
	history *history
	current count
}

// find returns the statistic for one of RocketMQ's statistics names and a key, or nil if there is none.
func (h *handler) find(name, key string) *statistic {
	m := h.metrics
	switch name {
	case "BROKER_PUT_NUMS":
		return h.ofBroker(key, statistic{&m.putHistory, m.putCount()})
	case "BROKER_GET_NUMS":
		return h.ofBroker(key, statistic{&m.getHistory, m.getCount()})
	case "TOPIC_PUT_NUMS", "TOPIC_PUT_SIZE":
		if t := h.state.Topic(key); t != nil {
			return ofCounter(m.Traffic.In.Get(t.ID))
		}
	case "GROUP_GET_NUMS", "GROUP_GET_SIZE":
		return h.ofGroupTopic(key, &m.Traffic.Out)
	case "GROUP_GET_LATENCY":
		return h.ofQueue(key)
	case "SNDBCK_PUT_NUMS":
		return h.ofGroupTopic(key, &m.Traffic.SentBack)
	}
	return nil
}

func (h *handler) ofBroker(cluster string, found statistic) *statistic {
	if cluster != h.cluster {
		return nil
	}
	return &found
}

// ofGroupTopic looks up a key of the form TOPIC@GROUP.
func (h *handler) ofGroupTopic(key string, in *Counters[GroupTopic]) *statistic {
	topic, group, _ := strings.Cut(key, "@")
	if t := h.state.Topic(topic); t != nil {
		return ofCounter(in.Get(GroupTopic{group, t.ID}))
	}
	return nil
}

// ofQueue looks up a key of the form QUEUE@TOPIC@GROUP.
func (h *handler) ofQueue(key string) *statistic {
	id, of, _ := strings.Cut(key, "@")
	topic, group, _ := strings.Cut(of, "@")
	queue, err := strconv.ParseInt(id, 10, 32)
	if t := h.state.Topic(topic); t != nil && err == nil {
		return ofCounter(h.metrics.Traffic.reads.Get(groupQueue{GroupTopic{group, t.ID}, int32(queue)}))
	}
	return nil
}

func ofCounter(c *Counter) *statistic {
	if c == nil {
		return nil
	}
	return &statistic{&c.history, c.count()}
}

// item returns the sum, rate and average per request of s within a window. amount selects the quantity, such as
// messages or bytes.
func (s *statistic) item(over window, now time.Time, amount func(count) int64) protocol.BrokerStatsItem {
	by, seconds := s.history.delta(over, now, s.current)
	sum := amount(by)
	item := protocol.BrokerStatsItem{Sum: sum, TPS: float64(sum) / seconds}
	if by.requests > 0 {
		item.AvgPT = float64(sum) / float64(by.requests)
	}
	return item
}
