package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// finishedGroup marks an old cluster whose migration was finished. The progress is gone then, so another run would copy
// messages that the moved consumers have read long ago.
const finishedGroup = progressPrefix + "_finished"

// ErrFinished is the answer to any work on a migration after Finish.
var ErrFinished = errors.New("the migration was finished; to copy the old cluster anew, delete its consumer group " + finishedGroup)

// Finish checks that the old cluster is no longer needed, and deletes the consumer groups that hold the progress. A
// mirror that is still running ends at its next look. Finish can be repeated.
func (m *Mirror) Finish(ctx context.Context) (*Report, error) {
	c, err := m.CheckOld(ctx)
	if errors.Is(err, ErrFinished) {
		return m.removeProgress(ctx)
	} else if err != nil {
		return nil, err
	}
	if slices.Contains(c.Unseen, unseenProducers) {
		m.warn(errNoProducerList.Error() + ", so an idle one goes unnoticed")
	}
	if err := c.outcome(); err != nil {
		return nil, err
	}

	m.opts.Once = true // the consumers may have read on since a mirror last copied their offsets
	r, err := m.Run(ctx)
	if err != nil || r.Finished {
		return r, err
	}
	if !r.complete || r.Left+r.Delayed > 0 {
		return nil, command.Unhealthyf("the old cluster is still needed: %s", r.line())
	}
	if err := m.from.Admin().CreateGroup(ctx, "", protocol.DefaultSubscriptionGroupConfig(finishedGroup)); err != nil {
		return nil, fmt.Errorf("the old cluster: %w", err)
	}
	return m.removeProgress(ctx)
}

// removeProgress deletes the mirror's consumer groups, and returns the report of a finished migration.
func (m *Mirror) removeProgress(ctx context.Context) (*Report, error) {
	old, err := read(ctx, m.from, false)
	if err == nil {
		err = m.from.Admin().DeleteGroup(ctx, "", Group, true)
	}
	if err != nil {
		return nil, fmt.Errorf("the old cluster: %w", err)
	}
	new, err := read(ctx, m.to, true)
	if err != nil {
		return nil, fmt.Errorf("the new cluster: %w", err)
	}
	r := &Report{Topics: []TopicReport{}, Groups: []GroupReport{}, Finished: true}
	if topic := topicFromElsewhere(old, new); topic != "" {
		m.warn("the new cluster keeps the consumer groups " + Group + "*, because they also hold the progress of topic " + topic + " from another cluster")
		return r, nil
	}
	for _, group := range names(new, func(b *broker) map[string]bool { return b.progressGroups }) {
		if err := m.to.Admin().DeleteGroup(ctx, "", group, true); err != nil {
			return nil, fmt.Errorf("the new cluster: %w", err)
		}
	}
	return r, nil
}

// topicFromElsewhere returns a topic that a mirror has copied but that the old cluster does not have, or "".
func topicFromElsewhere(old, new []broker) string {
	known := names(old, func(b *broker) map[string]protocol.TopicConfig { return b.topics })
	for _, b := range new {
		for s := range b.offsets {
			if _, found := slices.BinarySearch(known, s.topic); s.group == Group && !found {
				return s.topic
			}
		}
	}
	return ""
}
