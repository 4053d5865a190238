package state

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// LogEnd is the position behind the newest record of this member's log.
func (s *State) LogEnd() offset.Physical { return s.host.Log().NextPosition() }

// LogEntry returns an entry of the log without its data, and the position behind its header.
func (s *State) LogEntry(index offset.Index) (e commitlog.Entry, at offset.Physical, err error) {
	if !s.ready.Load() {
		return e, 0, commitlog.ErrNotFound
	}
	if e, err = s.host.Log().Header(index); err == nil {
		at, err = s.host.Log().DataPosition(index)
	}
	return e, at, err
}

// AppendMessages appends the stored bytes of units, which lie at consecutive queue offsets from first, to dst, with queue and physical
// offset stamped in. It stops before the message that would make dst longer than bytesMax, unless dst is empty. n is how many it read.
// A damaged record is an error that wraps commitlog.ErrCorrupt; its bytes are never returned, the messages before it are.
// A message that retention removed meanwhile is commitlog.ErrNotFound, unless the archive has it (query_archive.go).
func (s *State) AppendMessages(dst []byte, k consumequeue.Key, first offset.Queue, units []consumequeue.Unit, bytesMax int) (out []byte, n int, err error) {
	out, n, _, err = s.AppendWanted(dst, k, first, units, bytesMax, nil)
	return out, n, err
}

// AppendWanted is AppendMessages with a filter: it reads messages and appends to dst those for whose stored bytes wants returns true. A nil
// wants accepts all. n is the number of messages examined, and taken the number appended.
func (s *State) AppendWanted(dst []byte, k consumequeue.Key, first offset.Queue, units []consumequeue.Unit, bytesMax int, wants func(stored []byte) bool) (out []byte, n, taken int, err error) {
	return s.NonBlocking().AppendWanted(dst, k, first, units, bytesMax, wants)
}

// AppendWanted is [State.AppendWanted].
func (rd MessageReader) AppendWanted(dst []byte, k consumequeue.Key, first offset.Queue, units []consumequeue.Unit, bytesMax int, wants func(stored []byte) bool) (out []byte, n, taken int, err error) {
	for {
		var examined, appended int
		dst, examined, appended, err = rd.appendRetained(dst, k, first+offset.Queue(n), units[n:], bytesMax, wants)
		if n, taken = n+examined, taken+appended; err == nil || n == len(units) || !errors.Is(err, commitlog.ErrNotFound) {
			return dst, n, taken, err
		}
		// Callers pass over a message that is not found, so a survivor that has moved since they read its unit must be looked up again.
		moved, err := rd.state.relocated(k, first+offset.Queue(n), units[n], err)
		if err != nil {
			return dst, n, taken, err
		}
		units = slices.Concat(units[:n], []consumequeue.Unit{moved}, units[n+1:])
	}
}

// appendRetained is AppendWanted for messages that are where their units say, in the log or in the archive.
func (rd MessageReader) appendRetained(dst []byte, k consumequeue.Key, first offset.Queue, units []consumequeue.Unit, bytesMax int, wants func(stored []byte) bool) (out []byte, n, taken int, err error) {
	for {
		var examined, appended int
		dst, examined, appended, err = rd.state.appendLocal(dst, k, first+offset.Queue(n), units[n:], bytesMax, wants)
		if n, taken = n+examined, taken+appended; n == len(units) || !errors.Is(err, commitlog.ErrNotFound) {
			return dst, n, taken, err
		}
		var stopped bool
		var misplaced error
		ok, failure := rd.readArchived(k, first+offset.Queue(n)-rd.state.Origin(k), len(units)-n, true, func(m tier.Message) bool {
			switch {
			case m.Unit.Position != units[n].Position:
				misplaced = fmt.Errorf("message %d of queue %d/%d is archived at position %d, not at %d", m.Ordinal, k.Topic, k.Queue, m.Unit.Position, units[n].Position)
				stopped = true
			case wants != nil && !wants(m.Stored):
				n++
			case len(dst) > 0 && len(dst)+len(m.Stored) > bytesMax:
				stopped = true
			default:
				dst = appendStamped(dst, m.Stored, first+offset.Queue(n), m.Unit.Position)
				n, taken = n+1, taken+1
			}
			return !stopped
		})
		if !ok {
			return dst, n, taken, err
		}
		if stopped || failure != nil || n == len(units) {
			return dst, n, taken, cmp.Or(misplaced, failure)
		}
	}
}

// appendLocal is AppendWanted for the log alone.
func (s *State) appendLocal(dst []byte, k consumequeue.Key, first offset.Queue, units []consumequeue.Unit, bytesMax int, wants func(stored []byte) bool) (out []byte, n, taken int, err error) {
	if !s.ready.Load() {
		return dst, 0, 0, commitlog.ErrNotFound
	}
	r := s.host.Log().Reader(dense(units))
	defer r.Close()
	var near offset.Physical // up to where the messages from here on lie close together
	for n, u := range units {
		if u.Position >= near {
			near = nearEnd(units[n:])
		}
		p, err := messageOf(s.subRecord(&r, k, units, n, near))
		if err == nil && p.key != k {
			err = fmt.Errorf("message at %d is of queue %d/%d, its unit of %d/%d: %w", u.Position, p.key.Topic, p.key.Queue, k.Topic, k.Queue, commitlog.ErrCorrupt)
		}
		if err != nil {
			return dst, n, taken, err
		}
		if wants != nil && !wants(p.stored) {
			continue
		}
		if len(dst) > 0 && len(dst)+len(p.stored) > bytesMax {
			return dst, n, taken, nil
		}
		dst = appendStamped(dst, p.stored, first+offset.Queue(n), cmp.Or(p.original, u.Position))
		taken++
	}
	return dst, len(units), taken, nil
}

// aheadGap is the mean distance between messages of a queue up to which a disk is asked for all that lies between them, too: that costs no more than a
// request for each, and consumers of other queues want it.
const aheadGap = 64 << 10

// dense reports whether units lie near enough to each other for that.
func dense(units []consumequeue.Unit) bool {
	return len(units) > 1 && int64(units[len(units)-1].Position-units[0].Position) <= int64(len(units))*aheadGap
}

// readGap is how many bytes between two messages are rather read along than left out by a second read. Measured in 2026-11 on a virtual
// machine: a read of 1 KiB from the page cache takes 3.7 µs, of which 3.4 are the call; 12 KiB more take less. The messages of one of
// eight queues that are written alike lie nearer.
const readGap = 12 << 10

// nearEnd returns the end of the stretch of messages that begins with units[0], has no gap above readGap and fits into one read.
func nearEnd(units []consumequeue.Unit) offset.Physical {
	end := units[0].Position + offset.Physical(units[0].Size)
	for _, u := range units[1:] {
		next := u.Position + offset.Physical(u.Size)
		if u.Position < end || u.Position-end > readGap || next-units[0].Position > commitlog.ReadAhead {
			break
		}
		end = next
	}
	return end
}

// appendStamped copies stored bytes, which belong to the log's cache, and stamps the copy.
func appendStamped(dst, stored []byte, queue offset.Queue, physical offset.Physical) []byte {
	at := len(dst)
	dst = append(dst, stored...)
	message.StampOffsets(dst[at:], queue, physical)
	return dst
}

// message reads and verifies the message sub-record at p; size may be 0.
func (s *State) message(p offset.Physical, size uint32) (messagePayload, error) {
	if !s.ready.Load() {
		return messagePayload{}, commitlog.ErrNotFound
	}
	m, err := messageOf(s.host.Log().ReadSubRecord(p, size))
	if err != nil {
		return messagePayload{}, fmt.Errorf("message at %d: %w", p, err)
	}
	return m, nil
}

// messageOf decodes what was read as a message.
func messageOf(sub commitlog.SubRecord, err error) (messagePayload, error) {
	if err != nil {
		return messagePayload{}, err
	}
	var m messagePayload
	var ok bool
	switch Kind(sub.Kind) {
	case KindMessage:
		m, ok = decodeMessage(sub.Payload)
	case kindCopySurvivor:
		_, m, ok = decodeCopySurvivor(sub.Payload)
	case kindCarryMessage:
		var c SurvivorCopy
		c, m, ok = decodeCopySurvivor(sub.Payload)
		m.original = offset.Physical(c.Replaces)
	default:
		return messagePayload{}, fmt.Errorf("not a message but a %v: %w", Kind(sub.Kind), commitlog.ErrNotFound)
	}
	if !ok {
		return messagePayload{}, fmt.Errorf("it does not decode: %w", commitlog.ErrNotFound)
	}
	return m, nil
}

// MessageAt returns the stored bytes of the message at a physical offset, offsets stamped in. It wraps commitlog.ErrNotFound when no
// message starts there, or one that never had its effect or is not retained. The bytes are the caller's.
func (s *State) MessageAt(p offset.Physical) ([]byte, error) { return s.NonBlocking().MessageAt(p) }

// MessageAt is [State.MessageAt].
func (rd MessageReader) MessageAt(p offset.Physical) ([]byte, error) {
	stored, err := rd.state.localMessageAt(p)
	if err != nil {
		stored, err = rd.state.carriedFrom(p, err)
	}
	if err == nil {
		return stored, nil
	}
	m, err := rd.archivedAt(p, true, err)
	if err != nil {
		return nil, err
	}
	return appendStamped(make([]byte, 0, len(m.Stored)), m.Stored, m.Ordinal+rd.state.Origin(m.Queue), p), nil
}

func (s *State) localMessageAt(p offset.Physical) ([]byte, error) {
	m, err := s.message(p, 0)
	if err != nil {
		return nil, err
	}
	if m.copyHeader != nil {
		return s.survivorAt(p, &m)
	}
	at, err := s.search(m.key, func(u consumequeue.Unit) (bool, error) { return u.Position >= p, nil })
	if err != nil {
		return nil, err
	}
	var one [1]consumequeue.Unit
	units, err := s.localUnits(one[:0], m.key, at-s.Origin(m.key), 1)
	if err != nil && !errors.Is(err, consumequeue.ErrOutOfRange) {
		return nil, err
	}
	if len(units) == 0 || units[0].Position != p {
		return nil, fmt.Errorf("message at %d is in no queue: %w", p, commitlog.ErrNotFound)
	}
	return appendStamped(make([]byte, 0, len(m.stored)), m.stored, at, p), nil
}

// StoreTime returns the store timestamp (ms) of the message of a unit.
func (s *State) StoreTime(u consumequeue.Unit) (int64, error) { return s.NonBlocking().StoreTime(u) }

// StoreTime is [State.StoreTime].
func (rd MessageReader) StoreTime(u consumequeue.Unit) (int64, error) {
	local, err := rd.state.message(u.Position, u.Size)
	if err == nil {
		return local.storeTime, nil
	}
	m, err := rd.archivedAt(u.Position, false, err)
	return m.StoreTime, err
}

// UnitAndTime returns the unit and the store timestamp (ms) of the message at a queue offset. For an archived message that takes fewer requests than Units
// and StoreTime. Outside the queue's messages it returns consumequeue.ErrOutOfRange. For a hole of a compacted queue it returns the next message.
func (rd MessageReader) UnitAndTime(k consumequeue.Key, at offset.Queue) (u consumequeue.Unit, storeTime int64, err error) {
	at = rd.state.SkipHole(k, at)
	archived, err := rd.readArchived(k, at-rd.state.Origin(k), 1, false, func(m tier.Message) bool {
		u, storeTime = m.Unit, m.StoreTime
		return false
	})
	if archived {
		return u, storeTime, err
	}
	units, err := rd.Units(nil, k, at, 1)
	if len(units) == 0 {
		return u, 0, cmp.Or(err, consumequeue.ErrOutOfRange)
	}
	storeTime, err = rd.StoreTime(units[0])
	return units[0], storeTime, err
}

// OffsetByTime returns the queue offset for a timestamp (ms) by the rules of ConsumeQueue#getOffsetInQueueByTime (RocketMQ 5.x), with first
// and last the store times of the oldest and newest message of the queue:
//
//	                         lower                  upper
//	no messages              Min                    Min
//	timestamp > last         Max                    Max - 1
//	timestamp < first        Min                    Min
//	some equal it            the first of them      the last of them
//	between two              the later one          the earlier one
func (s *State) OffsetByTime(k consumequeue.Key, timestamp int64, upper bool) (offset.Queue, error) {
	return s.NonBlocking().OffsetByTime(k, timestamp, upper)
}

// OffsetByTime is [State.OffsetByTime].
func (rd MessageReader) OffsetByTime(k consumequeue.Key, timestamp int64, upper bool) (offset.Queue, error) {
	r := rd.state.Range(k)
	if r.Min == r.Max {
		return r.Min, nil
	}
	if upper {
		timestamp = min(timestamp, math.MaxInt64-1) + 1
	}
	dense := rd.state.DenseFrom(k)
	at, err := rd.firstSince(k, timestamp, dense)
	if err == nil && at <= dense && rd.state.sparse(k).Max > 0 {
		at, err = rd.state.survivorSince(k, timestamp)
	}
	if err != nil {
		return 0, err
	}
	if upper {
		at = rd.state.lastBefore(k, at)
	}
	return min(max(at, r.Min), r.Max), nil
}

// firstSince returns the queue offset of the first message that was stored at or after a time (ms). The queue begins at first; the result may be below.
func (rd MessageReader) firstSince(k consumequeue.Key, timestamp int64, first offset.Queue) (offset.Queue, error) {
	s, shift := rd.state, rd.state.Origin(k)
	for {
		localFirst := s.store.Range(k).Min
		at, err := s.search(k, func(u consumequeue.Unit) (bool, error) {
			m, err := s.message(u.Position, u.Size)
			return m.storeTime >= timestamp, err
		})
		switch {
		case s.Archive() != nil && s.store.Range(k).Min != localFirst: // old log was removed during the search
			continue
		case err != nil || at > localFirst+shift || at <= first:
			return at, err
		}
		at, err = rd.archivedByTime(k, timestamp, localFirst)
		return at + shift, err
	}
}

func (s *State) search(k consumequeue.Key, after func(consumequeue.Unit) (bool, error)) (offset.Queue, error) {
	if !s.ready.Load() {
		return 0, nil
	}
	at, err := s.store.Search(k, after)
	return at + s.Origin(k), s.markDamage(err)
}
