package lease

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/retention"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// A popped message stays in its queue until it is acknowledged or becomes a dead letter, so retention must not remove it:
//
//  1. The log is held from the oldest leased message on (Manager.Oldest).
//  2. The hold ends when it has delayed retention for retention.LeaseHoldMax, or when the disk is short of space. The
//     leased messages in the oldest interval then become dead letters, and the interval is removed only after that.
//     Otherwise a consumer that has disappeared, or that always works on the oldest messages, would disable retention.
//  3. No message is popped from a topic between the last check and its removal (Scanner.Exclude). One that is first
//     popped from a light queue in that time is removed, and reported, like the unread message that it was.
//
// With an archive, none of this is needed: messages stay readable after they have left the log.

// holdTimer measures how long leased messages have delayed retention. A new leader starts from zero.
type holdTimer struct {
	mu           sync.Mutex  // guards term and overdueSince
	term         offset.Term // the term in which overdueSince was set
	overdueSince time.Time   // zero if they do not delay it
	ended        atomic.Bool
}

// Oldest returns the physical offset of the oldest leased message, or 0 if there is none or the hold has ended.
func (m *Manager) Oldest() (offset.Physical, error) {
	if m.hold.ended.Load() || m.State.Archive() != nil {
		return 0, nil
	}
	return m.oldestLeased(m.Backlog.RecentLightLeased())
}

// PermitRemoval implements retention.Evicter. It permits a removal that is due once no message in the oldest interval is
// reserved or leased.
func (m *Manager) PermitRemoval(ctx context.Context, limits retention.Limits, v retention.LogView, due bool) bool {
	end, _ := v.OldestInterval()
	hasArchive := m.State.Archive() != nil
	if !hasArchive {
		m.updateHold(limits, v, end.End)
	}
	if hasArchive || !due {
		m.Scanner.Exclude(0)
		return due
	}
	if !m.Scanner.Exclude(end.End) {
		return false
	}
	if m.hold.ended.Load() {
		m.evict(ctx, m.State.NonBlocking(), "retention removes their part of the log", func(k consumequeue.Key, at offset.Queue) bool {
			position, err := PositionOf(m.State, k, at)
			return err == nil && position < end.End
		})
	}
	if m.hasLeaseBefore(end.End, m.Backlog.FirstLightLeased()) {
		m.Scanner.Exclude(0) // consumers can still pop and acknowledge the messages that were not moved
		return false
	}
	return true
}

// updateHold decides whether the hold has ended. end is the end of the oldest interval.
func (m *Manager) updateHold(limits retention.Limits, v retention.LogView, end offset.Physical) {
	h, inLight := &m.hold, m.Backlog.RecentLightLeased()
	h.mu.Lock()
	defer h.mu.Unlock()
	if term := m.Self.LeaderTerm(); h.term != term {
		h.term, h.overdueSince = term, time.Time{}
	}
	due, diskShort := limits.IgnoringHolds(v)
	switch counting := !h.overdueSince.IsZero(); {
	case !counting && due && m.hasLeaseBefore(end, inLight):
		h.overdueSince = time.Now()
	case counting && !due && !m.hasLeaseBefore(end, inLight): // both: with removal at set times of day, nothing stays due for more than an hour
		h.overdueSince = time.Time{}
	}
	h.ended.Store(diskShort || m.Self.DiskFull() || !h.overdueSince.IsZero() && time.Since(h.overdueSince) >= retention.LeaseHoldMax)
}

// ShortenHold lets a test pretend that popped messages have held up retention for so long that only left remains.
func (m *Manager) ShortenHold(left time.Duration) {
	m.hold.mu.Lock()
	defer m.hold.mu.Unlock()
	m.hold.overdueSince = m.hold.overdueSince.Add(left - retention.LeaseHoldMax)
}

// hasLeaseBefore reports whether a message before end has a lease. It also reports true if that cannot be determined.
func (m *Manager) hasLeaseBefore(end offset.Physical, inLight map[consumequeue.Key]offset.Queue) bool {
	first, err := m.oldestLeased(inLight)
	return err != nil || first > 0 && first < end
}

// heldQueues returns the queues of topics whose leases hold the log. Those of compacted topics do not: a leased message
// either survives or has been superseded.
func (m *Manager) heldQueues() []Queue {
	return slices.DeleteFunc(topicQueues(m.State, math.MaxInt64), func(q Queue) bool {
		_, _, isCompacted := m.State.Survivors().Bounds(q.key())
		return isCompacted
	})
}

// oldestLeased returns the physical offset of the oldest leased message in the log, or 0 if there is none. inLight has
// the first messages that are leased through light queues.
func (m *Manager) oldestLeased(inLight map[consumequeue.Key]offset.Queue) (first offset.Physical, err error) {
	consider := func(k consumequeue.Key, at offset.Queue) {
		position, failure := PositionOf(m.State, k, at)
		err = cmp.Or(err, failure)
		if position > 0 && (first == 0 || position < first) {
			first = position
		}
	}
	for k, at := range inLight {
		consider(k, at)
	}
	for _, q := range m.heldQueues() {
		if at, ok := m.State.FirstTaken(q.GroupQueue, m.State.Range(q.key()).Min); ok {
			consider(q.key(), at)
		}
	}
	return first, err
}

// PositionOf returns the physical offset of a message, or 0 if the queue does not contain it. In a queue with messages
// that were carried forward, it is the lowest position whose removal would take the message along.
func PositionOf(s *state.State, key consumequeue.Key, at offset.Queue) (offset.Physical, error) {
	if _, _, isCarried := s.Carried().OldestFrom(key, at-s.Origin(key)); isCarried && at >= s.LocalRange(key).Min {
		position, _, err := s.LocalPosition(key, at)
		return position, err
	}
	units, err := s.Units(nil, key, at, 1)
	switch {
	case errors.Is(err, consumequeue.ErrOutOfRange):
		return 0, nil
	case err != nil || len(units) == 0:
		return 0, err
	}
	return units[0].Position, nil
}

// EvictLeases implements retention.LeaseEvicter, for messages that are long past the retention of their topic.
func (m *Manager) EvictLeases(ctx context.Context, below map[consumequeue.Key]offset.Queue) {
	reading, cancel := context.WithTimeout(ctx, archiveWaitMax)
	defer cancel()
	m.evict(ctx, m.State.Blocking(reading), "the retention of their topic has passed", func(k consumequeue.Key, at offset.Queue) bool { return at < below[k] })
}

// evict moves the leased messages that are old to the dead-letter queues, whether or not their leases have expired.
func (m *Manager) evict(ctx context.Context, messages state.MessageReader, reason string, isOld func(consumequeue.Key, offset.Queue) bool) {
	var old []Popped
	for _, q := range m.heldQueues() {
		leases := m.State.EndedLeases(nil, q.GroupQueue, math.MaxInt64, math.MaxInt, nil)
		old = append(old, q.allPopped(leases[:sort.Search(len(leases), func(i int) bool { return !isOld(q.key(), leases[i].Message) })])...)
	}
	for p, leased := range m.Backlog.LightLeases {
		if isOld(leased.Key, leased.Offset) {
			old = append(old, InLightQueue(p.Queue, p.Consumer.Group).Popped(*leased.Lease))
		}
	}
	moved, lost := map[stats.GroupTopic]int64{}, map[stats.GroupTopic]int64{}
	for _, p := range m.moveAll(ctx, messages, old, rpc.Payer.Unavoidable) {
		if key := (stats.GroupTopic{Group: p.queue.ConsumerGroup(), Topic: p.queue.topicID}); m.State.Group(key.Group) != nil {
			moved[key]++
		} else {
			lost[key]++
		}
	}
	retention.RecordLoss(m.State, m.Events, lost)
	for key, count := range moved {
		if t := m.State.TopicByID(key.Topic); t != nil {
			m.Logger.Warn("unacknowledged messages moved to the dead-letter queue because "+reason, "group", key.Group, "topic", t.Name, "messages", count)
		}
	}
}
