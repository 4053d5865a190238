package retention

import (
	"maps"
	"strconv"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
)

// lossReporter records an event when retention starts to remove messages that a consumer group has not consumed. The
// leader runs it after each removal.
type lossReporter struct {
	state    *state.State
	backlog  *backlog.View
	events   *events.Recorder
	reported map[stats.GroupTopic]int64 // not reported again until the consumer group has caught up
	awaited  offset.Index               // the index of the last removal, or 0 once a report has covered it
}

// report records one event for all consumer groups that have started to lose messages. Without a new removal, it
// only completes a report for which the light queues had not been scanned yet.
func (lr *lossReporter) report(removed bool) {
	if removed {
		lr.awaited = lr.state.Applied()
	}
	if lr.awaited == 0 {
		return
	}
	lost, asOf := lr.backlog.Lost()
	if asOf >= lr.awaited {
		lr.awaited = 0
	}
	started := maps.Clone(lost)
	maps.DeleteFunc(started, func(key stats.GroupTopic, _ int64) bool { return lr.reported[key] > 0 })
	lr.reported = lost
	RecordLoss(lr.state, lr.events, started)
}

// RecordLoss records one event for the messages that consumer groups have lost, if there are any. The event names the
// group that lost the most.
func RecordLoss(s *state.State, to *events.Recorder, lost map[stats.GroupTopic]int64) {
	var worst stats.GroupTopic
	var total int64
	for key, n := range lost {
		total += n
		if n > lost[worst] || (n == lost[worst] && key.Group < worst.Group) {
			worst = key
		}
	}
	if topic := s.TopicByID(worst.Topic); total > 0 && topic != nil {
		to.Record(events.Unread, "groups", strconv.Itoa(len(lost)), "messages", strconv.FormatInt(total, 10), "group", worst.Group, "topic", topic.Name)
	}
}
