package console

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/health"
)

// checkUnread returns the findings about a broker group's unread messages that are hidden, or were recently given up.
// hidden counts them by topic.
func checkUnread(group string, hidden map[string]int64, events []*state.Event, now time.Time) (found []health.Finding) {
	for _, topic := range slices.Sorted(maps.Keys(hidden)) {
		found = append(found, health.UnreadHidden.Find("group", group, "topic", topic, "count", strconv.FormatInt(hidden[topic], 10)))
	}

	isRecentLoss := func(e *state.Event) bool {
		isLoss := e.Kind == broker.EventUnread || e.Kind == broker.EventUnreadDeleted
		return isLoss && now.Sub(time.UnixMilli(e.Time)) < health.LossWindow
	}
	if slices.ContainsFunc(events, isRecentLoss) {
		found = append(found, health.UnreadGivenUp.Find("group", group))
	}
	return found
}
