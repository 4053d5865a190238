package state

import (
	"errors"
	"sort"

	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
	"github.com/raftmq/raftmq/remoting/message"
)

// Unread messages that are carried forward, so that their part of the log can be removed. They are copied and read as
// the survivors of a compacted queue are (compaction.go), and keep their queue offsets. Readers also see the physical
// offset of the original, with which consumers send a message back:
//
//	Range.Min            DenseFrom          horizon             Range.Max
//	| copies             | originals and copies | originals     |
//
// Such a queue has no holes. When a retain removes a message that has no later copy, the queue begins behind that
// message, whatever copies of earlier ones are left. So Apply refuses no retain for these copies: as with any unread
// message, the leader decides, by [State.LocalPosition].
//
// From LevelProgress on, delay-level and half messages are carried too. Only open transactions are, so the queue of
// half messages does have holes, and a retain takes only the copies from it that it removes.

const (
	kindCarryMessage Kind  = 95
	tableCarried     uint8 = 53
)

func init() {
	registerCommands(commandSpec{
		kind:      kindCarryMessage,
		name:      "carryMessage",
		level:     LevelHardening,
		apply:     (*machine).applyCarryMessage,
		priority:  diskspace.Essential,
		payload:   "as copySurvivor: i64 ordinal, i64 0 for a first copy or -1, i64 position and i64 group time of the original, u32 low bits of that position, message",
		onlyIf:    "the ordinal is below the queue's end; with -1, it has a copy",
		otherwise: "3",
	})
}

var carriedOf = registerTable(
	tableSpec{table: tableCarried, name: "carried", key: "as in survivors", value: "as in survivors, without marks"},
	func() *survivorTable { return &survivorTable{table: tableCarried} })

// Carried returns the table of the messages that were carried forward, which the caller must not change. A snapshot
// that is installed replaces it.
func (s *State) Carried() *compacted.Table { return &carriedOf(s.live.Load()).Table }

// AppendCarryMessage appends the command that stores c, whose AgesSince is the group time of the original. Its span is
// 1. It needs LevelHardening.
func AppendCarryMessage(dst []byte, c SurvivorCopy) []byte {
	c.Replaces, c.KeyHash = offset.Queue(c.Original), uint32(c.Original) // a carried message has no other use for these fields
	return appendCopy(dst, kindCarryMessage, &c)
}

// carriedFrom returns the stored bytes of the message whose original was at p. It returns gone, the error of the read
// there, unless that message was carried forward.
func (s *State) carriedFrom(p offset.Physical, gone error) ([]byte, error) {
	if !s.Carried().InUse() || !isGone(gone) || p >= s.retainedEnd() {
		return nil, gone
	}
	for _, one := range s.Carried().WithHash(uint32(p)) {
		m, err := s.message(one.Position, one.Size)
		if err != nil {
			return nil, err
		}
		if m.original == p {
			return s.survivorAt(one.Position, &m)
		}
	}
	return nil, gone
}

func (s *State) retainedEnd() offset.Physical {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.meta.retainedEnd
}

func (m *machine) applyCarryMessage(_ entry, payload []byte, r *raftlog.Result) {
	c, _, ok := decodeCopySurvivor(payload)
	if c.Horizon < 0 {
		r.Code = resultOf(ok, ok && carriedOf(m).Move(c.Queue, c.survivor(r.Position, payload)))
		return
	}
	exists := ok && m.ids.get(c.Queue.Topic) != nil && c.Ordinal >= 0 && c.Ordinal < m.queues.Next(c.Queue)
	switch r.Code = resultOf(ok, exists); {
	case r.Code != OK:
	case m.ids.get(c.Queue.Topic).Name == message.HalfTopic && m.meta.featureLevel >= LevelProgress:
		r.Code = resultOf(true, carriedOf(m).Add(c.Queue, c.survivor(r.Position, payload)))
	default:
		carriedOf(m).Extend(c.Queue, c.survivor(r.Position, payload))
	}
}

// withCarried returns the ordinal with which queue k begins, given the first one whose original can be read. The caller
// must have read that first, because copies are made before their originals go.
func (s *State) withCarried(k consumequeue.Key, dense offset.Queue) offset.Queue {
	if first, horizon, ok := s.Carried().Bounds(k); ok && horizon >= dense {
		return min(max(first, s.FirstVisible(k)), dense)
	}
	return dense
}

// carriesWithHoles reports whether queue k has copies of half messages.
func (s *State) carriesWithHoles(k consumequeue.Key) bool {
	_, horizon, _ := s.Carried().Bounds(k)
	return horizon == compacted.NoHorizon
}

// MayLackCarried reports whether this member's log begins later than its state says. It is then catching up, and has
// yet to get the copies of unread messages that were carried forward from the log before.
func (s *State) MayLackCarried() bool {
	return s.ready.Load() && s.FeatureLevel() >= LevelHardening && s.host.Log().FirstPosition() > s.retainedEnd()
}

// FirstYoungCarried is [State.FirstYoung] for the messages of queue k that were carried forward. Those of the group
// time cutoff or before are old.
func (s *State) FirstYoungCarried(k consumequeue.Key, cutoff int64) (first offset.Queue, found bool, err error) {
	table := s.Carried()
	first, _, ok := table.Bounds(k)
	last, _ := table.Previous(k, compacted.NoHorizon)
	if !ok {
		return 0, false, nil
	}
	first = max(first, s.FirstOrdinal(k))
	old := sort.Search(int(last.Ordinal+1-first), func(i int) bool {
		survivor, ok := table.Next(k, first+offset.Queue(i))
		if !ok || err != nil {
			return true
		}
		var c SurvivorCopy
		c, err = s.ReadSurvivor(k, survivor)
		return err != nil || c.AgesSince > cutoff
	})
	if errors.Is(err, commitlog.ErrNotFound) { // old log was removed meanwhile
		return 0, false, nil
	}
	return first + offset.Queue(old), old > 0 && err == nil, err
}
