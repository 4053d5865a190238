package admin

import (
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The tables that RocketMQ's slaves and migration tools copy: 43 GET_ALL_CONSUMER_OFFSET, 45 GET_ALL_DELAY_OFFSET, 61
// GET_TIMER_METRICS.
//
// Source: AdminBrokerProcessor. Only tools send them here, since a RocketMQ slave cannot follow this broker.

// scheduledScanMax is the maximum number of scheduled messages that are read to count them by topic.
const scheduledScanMax = 100_000

// tableExport serves 43, 45 and 61.
type tableExport struct {
	ingest.Pending
	now func() time.Time
}

func newTableExport(d *Deps) *tableExport {
	return &tableExport{d.Scheduled, d.Now}
}

func (h *tableExport) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeGetAllConsumerOffset, Class: protocol.Query, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, ReadsDisk: true, Handle: h.consumerOffsets},
		{Code: protocol.CodeGetAllDelayOffset, Class: protocol.Query, Needs: rpc.OnCluster(access.Get), Follower: rpc.FollowerForwards,
			ConfirmLeader: true, Handle: h.delayOffsets},
		{Code: protocol.CodeGetTimerMetrics, Class: protocol.Query, Needs: rpc.OnCluster(access.Get), Follower: rpc.FollowerForwards,
			ConfirmLeader: true, ReadsDisk: true, Handle: h.timerMetrics,
			Note: "Returns 1 if more than 100,000 scheduled messages are pending"},
	}
}

func (h *tableExport) consumerOffsets(r *rpc.Request) error {
	table := protocol.ConsumerOffsetTable{OffsetTable: map[string]map[int32]int64{}}
	for _, c := range h.State.ConsumerOffsets("") {
		key := c.Topic + "@" + c.Group
		if table.OffsetTable[key] == nil {
			table.OffsetTable[key] = map[int32]int64{}
		}
		table.OffsetTable[key][c.Queue] = int64(c.Offset)
	}
	return r.SucceedWith(table)
}

func (h *tableExport) delayOffsets(r *rpc.Request) error {
	table := protocol.DelayOffsetTable{OffsetTable: map[int32]int64{}}
	for level, cursor := range h.State.DelayCursors() {
		table.OffsetTable[level] = int64(cursor)
	}
	return r.SucceedWith(table)
}

// timerMetrics responds with the number of pending scheduled messages for each destination topic.
func (h *tableExport) timerMetrics(r *rpc.Request) error {
	body := protocol.TimerMetrics{TimingCount: map[string]protocol.TimerMetric{}}
	k, ok := h.Queue()
	if !ok {
		return r.SucceedWith(body)
	}

	bounds := h.State.Range(k)
	if n := h.State.WaitCount(h.Kind, bounds.Max); n > scheduledScanMax {
		return rpc.Refuse(rpc.ErrSystem, "%d scheduled messages wait, too many to count by topic", n)
	}

	var failed error
	_, err := h.ForEach(k, bounds.Min, bounds.Max, func(_ offset.Queue, u consumequeue.Unit) bool {
		var stored []byte
		if stored, failed = r.Messages(h.State).MessageAt(u.Position); failed != nil {
			return false
		}
		topic, _ := message.Property(message.StoredProperties(stored), message.PropertyRealTopic)
		metric := body.TimingCount[topic]
		metric.Count++
		metric.TimeStamp = h.now().UnixMilli()
		body.TimingCount[topic] = metric
		return true
	})
	if err == nil {
		err = failed
	}
	if err != nil {
		return err
	}
	return r.SucceedWith(body)
}
