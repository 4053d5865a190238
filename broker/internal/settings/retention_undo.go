package settings

import (
	"cmp"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/undo"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// Undo says, at one moment, by which retentions messages must be kept so that recent changes can be undone (design
// D46). It has undo.Unlimited where Settings has the retention 0.
type Undo struct {
	Period      time.Duration // for how long a change can be undone; 0 if it cannot
	BrokerGroup time.Duration // the longest retention that the broker group had within Period

	settings *Settings
	now      int64
}

// Undo returns what can be undone at a group time (ms).
func (s *Settings) Undo(now int64) Undo {
	present, _ := s.RetentionTime()
	u := Undo{BrokerGroup: cmp.Or(present, undo.Unlimited), settings: s, now: now}
	if period := s.Config().RetentionUndo; period > 0 && s.state.FeatureLevel() >= state.LevelSafeguards {
		u.Period, u.BrokerGroup = period, max(u.BrokerGroup, s.state.RetentionHistory(undo.BrokerGroup).Longest(now, period))
	}
	return u
}

// Topic returns the longest retention that t had within Period.
func (u Undo) Topic(t *state.Topic) time.Duration {
	longest := cmp.Or(topicattr.RetentionOf(t.Attributes), u.BrokerGroup)
	if u.Period > 0 {
		longest = max(longest, u.settings.state.RetentionHistory(t.ID).Longest(u.now, u.Period))
	}
	if u.settings.exceedsLog(longest) {
		return min(longest, u.BrokerGroup)
	}
	return longest
}

// IsNew reports whether t was created with a retention of its own within Period.
func (u Undo) IsNew(t *state.Topic) bool {
	created := u.settings.state.RetentionHistory(t.ID).Created
	return u.Period > 0 && created > 0 && u.now-created < u.Period.Milliseconds()
}
