package state

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"sort"

	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// Compacted topics. Package broker/state/compacted has the terms and the table. A queue has two parts:
//
//	Range.Min                    DenseFrom          horizon              Range.Max
//	| survivors, and holes       | every message, as in any other queue  |
//
// Apply lets neither retain nor expireQueues move DenseFrom past the horizon, and no retain remove the copy of a
// survivor. Survivors at or above DenseFrom are not read while their originals can be.

const (
	kindCopySurvivor Kind = 51
	kindDropMessages Kind = 52

	tableSurvivors uint8 = 30
)

func init() {
	registerCommands(
		commandSpec{
			kind:      kindCopySurvivor,
			name:      "copySurvivor",
			level:     LevelTopicKinds,
			apply:     (*machine).applyCopySurvivor,
			priority:  diskspace.Essential,
			payload:   "i64 ordinal, i64 horizon or -1, i64 ordinal of the survivor that it replaces or -1, i64 group time since which a tombstone ages or 0, u32 hash of the key, message",
			onlyIf:    "the horizon is the present one, and the ordinal is between it and the queue's end; or, with -1, the ordinal is that of a survivor",
			otherwise: "3",
		},
		commandSpec{
			kind:      kindDropMessages,
			name:      "dropMessages",
			level:     LevelTopicKinds,
			apply:     (*machine).applyDropMessages,
			priority:  diskspace.Essential,
			payload:   "u32 topic id, i32 queue id, i64 first ordinal, i64 next ordinal",
			onlyIf:    "the ordinals begin at the horizon and are in the queue, or are that of one survivor",
			otherwise: "3",
		},
	)
}

type survivorTable struct {
	compacted.Table
	table uint8
}

var survivorsOf = registerTable(
	tableSpec{
		table: tableSurvivors,
		name:  "survivors",
		key:   "u32 topic id, i32 queue id; for a page also i64 ordinal at which it begins",
		value: "i64 first ordinal, i64 horizon, for each mark i64 position and i64 next ordinal; page of survivors",
	},
	func() *survivorTable { return &survivorTable{table: tableSurvivors} })

func (t *survivorTable) restore(k, v reader) bool                   { return t.Restore(k.src, v.src) }
func (t *survivorTable) records(add func(key string, value []byte)) { t.Records(add) }

func (t *survivorTable) gather(m *machine) {
	t.Gather(func(key string, value []byte) {
		if value == nil {
			m.removeRecord(t.table, key)
		} else {
			m.putRecord(t.table, key, value)
		}
	})
}

// Compacted reports whether the last message of each key outlives retention. It is valid only for a topic that the
// State has returned.
func (t *Topic) Compacted() bool { return t.Kind().Is(topicattr.Compacted) }

// Survivors returns the table of compacted queues, which the caller must not change. A snapshot that is installed
// replaces it.
func (s *State) Survivors() *compacted.Table { return &survivorsOf(s.live.Load()).Table }

// beginCompaction adds the queues of a compacted topic to the table. Only the Apply goroutine may call it.
func (m *machine) beginCompaction(t *Topic) {
	if !t.Compacted() || m.meta.featureLevel < LevelTopicKinds {
		return
	}
	for queue := range t.Queues() {
		k := consumequeue.Key{Topic: t.ID, Queue: queue}
		next := m.queues.Next(k)
		survivorsOf(m).AddQueue(k, offset.Range{Min: min(floorsOf(m)[t.Name].next, next), Max: next}, m.meta.retainedEnd)
	}
}

// SurvivorCopy is a message of a compacted queue that is written to the log again.
type SurvivorCopy struct {
	Queue   consumequeue.Key
	Ordinal offset.Queue
	// Horizon is the queue's horizon, which the copy raises to just behind Ordinal, or -1 if the message is a survivor
	// already and only moves.
	Horizon  offset.Queue
	Replaces offset.Queue // the ordinal of the survivor with the same key, or -1
	// AgesSince is the group time (ms) at which compaction first found a tombstone to be past retention, or 0.
	AgesSince int64
	KeyHash   uint32          // see compacted.Hash
	Original  offset.Physical // only of a message that is carried forward

	TagsCode    int64
	StoreTime   int64
	IndexHashes []uint32 // for the key index
	Stored      []byte
}

// AppendCopySurvivor appends the command that stores c. Its span is 1, so a failure cancels the command after it. It
// needs LevelTopicKinds.
func AppendCopySurvivor(dst []byte, c *SurvivorCopy) []byte {
	return appendCopy(dst, kindCopySurvivor, c)
}

// isCopy reports whether commands of this kind hold a SurvivorCopy.
func (k Kind) isCopy() bool { return k == kindCopySurvivor || k == kindCarryMessage }

func appendCopy(dst []byte, kind Kind, c *SurvivorCopy) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(kind), kindVersion, 1)
	dst = binary.BigEndian.AppendUint32(appendInt64s(dst, int64(c.Ordinal), int64(c.Horizon), int64(c.Replaces), c.AgesSince), c.KeyHash)
	dst = appendInt64s(append(dst, queueKey(c.Queue)...), c.TagsCode, c.StoreTime)
	dst = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, uint16(len(c.IndexHashes))), 0)
	for _, h := range c.IndexHashes {
		dst = binary.BigEndian.AppendUint32(dst, h)
	}
	dst = append(dst, c.Stored...)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// decodeCopySurvivor leaves IndexHashes empty. Stored aliases the payload.
func decodeCopySurvivor(b []byte) (c SurvivorCopy, p messagePayload, ok bool) {
	r := reader{src: b}
	c = SurvivorCopy{
		Ordinal:   offset.Queue(r.int64()),
		Horizon:   offset.Queue(r.int64()),
		Replaces:  offset.Queue(r.int64()),
		AgesSince: r.int64(),
		KeyHash:   r.uint32(),
	}
	p, ok = decodeMessage(r.src)
	c.Queue = p.key
	c.TagsCode = p.tagsCode
	c.StoreTime = p.storeTime
	c.Stored = p.stored
	p.copyHeader = b[:len(b)-len(r.src)]
	return c, p, ok && !r.bad
}

// survivor returns the table's entry for c, whose command has the given position and payload.
func (c *SurvivorCopy) survivor(at offset.Physical, payload []byte) compacted.Survivor {
	return compacted.Survivor{
		Ordinal:  c.Ordinal,
		Position: at,
		TagsCode: c.TagsCode,
		Size:     uint32(commitlog.SubRecordHeaderSize + len(payload)),
		KeyHash:  c.KeyHash,
	}
}

func (m *machine) applyCopySurvivor(_ entry, payload []byte, r *raftlog.Result) {
	c, _, ok := decodeCopySurvivor(payload)
	s := c.survivor(r.Position, payload)
	if c.Horizon < 0 {
		r.Code = resultOf(ok, ok && survivorsOf(m).Move(c.Queue, s))
	} else {
		r.Code = resultOf(ok, ok && c.Ordinal < m.queues.Next(c.Queue) && survivorsOf(m).Keep(c.Queue, c.Horizon, s, c.Replaces))
	}
}

// AppendDropMessages appends the command that gives up messages of a compacted queue: those from its horizon on, or one
// survivor. Its span is 1. It needs LevelTopicKinds.
func AppendDropMessages(dst []byte, k consumequeue.Key, ordinals offset.Range) []byte {
	return commitlog.AppendSubRecord(dst, uint8(kindDropMessages), kindVersion, 1, appendInt64s([]byte(queueKey(k)), int64(ordinals.Min), int64(ordinals.Max)))
}

func (m *machine) applyDropMessages(_ entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	k, ordinals := consumequeue.Key{Topic: p.uint32(), Queue: p.int32()}, offset.Range{
		Min: offset.Queue(p.int64()),
		Max: offset.Queue(p.int64()),
	}
	r.Code = resultOf(p.ok(), p.ok() && ordinals.Max <= m.queues.Next(k) && survivorsOf(m).Drop(k, ordinals))
}

// ReadSurvivor reads and verifies the copy of a survivor of queue k. Stored must not be changed.
func (s *State) ReadSurvivor(k consumequeue.Key, survivor compacted.Survivor) (SurvivorCopy, error) {
	sub, err := s.host.Log().ReadSubRecord(survivor.Position, survivor.Size)
	if err != nil {
		return SurvivorCopy{}, fmt.Errorf("survivor at %d: %w", survivor.Position, err)
	}
	c, p, ok := decodeCopySurvivor(sub.Payload)
	if !ok || !Kind(sub.Kind).isCopy() || c.Queue != k || c.Ordinal != survivor.Ordinal {
		return SurvivorCopy{}, fmt.Errorf("the command at %d is not a copy of message %d of queue %s: %w",
			survivor.Position, survivor.Ordinal, keyName(k), commitlog.ErrCorrupt)
	}
	if Kind(sub.Kind) == kindCarryMessage {
		c.Original = offset.Physical(c.Replaces)
	}
	for b := p.keyHashes; len(b) > 0; b = b[4:] {
		c.IndexHashes = append(c.IndexHashes, binary.BigEndian.Uint32(b))
	}
	return c, nil
}

// errCompactionBehind is possible on a member that has installed a snapshot: the survivors of the log before a snapshot
// point are copied by later entries.
var errCompactionBehind = fmt.Errorf("%w: this member is catching up, and does not have the oldest messages of the topic yet", tier.ErrUnavailable)

// DenseFrom returns the queue offset from which queue k has every original. It is the start of [State.Range], unless
// the queue is compacted or has messages that were carried forward.
func (s *State) DenseFrom(k consumequeue.Key) offset.Queue {
	if !s.ready.Load() {
		return 0
	}
	return s.firstReadable(k, s.store.Range(k)) + s.Origin(k)
}

// copiesOf returns the table that has the copies of the messages of queue k, if there are any.
func (s *State) copiesOf(k consumequeue.Key) (table *compacted.Table, isCompacted bool) {
	if _, _, ok := s.Survivors().Bounds(k); ok {
		return s.Survivors(), true
	}
	return s.Carried(), false
}

// sparse returns the ordinals of queue k among which only copies are left: survivors, or messages that were carried
// forward.
func (s *State) sparse(k consumequeue.Key) offset.Range {
	table, isCompacted := s.copiesOf(k)
	first, _, ok := table.Bounds(k)
	if !ok {
		return offset.Range{}
	}
	dense := s.DenseFrom(k) - s.Origin(k)
	if !isCompacted {
		first = s.withCarried(k, dense)
	}
	return offset.Range{Min: first, Max: max(first, dense)}
}

// nextSurvivor returns the first survivor of queue k in the ordinals [from, end). If there is none, the result has the
// ordinal end and nothing else.
func (s *State) nextSurvivor(k consumequeue.Key, from, end offset.Queue) (compacted.Survivor, error) {
	table, _ := s.copiesOf(k)
	_, horizon, _ := table.Bounds(k) // first: once it has passed end, no survivor is added below end
	if horizon < end {
		return compacted.Survivor{}, errCompactionBehind
	}
	if survivor, ok := table.Next(k, from); ok && survivor.Ordinal < end {
		return survivor, nil
	}
	return compacted.Survivor{Ordinal: end}, nil
}

// SkipHole returns from, or the end of the hole if compaction has removed the message at that queue offset.
func (s *State) SkipHole(k consumequeue.Key, from offset.Queue) offset.Queue {
	sparse := s.sparse(k)
	if sparse.Min == sparse.Max {
		return from
	}
	if shift := s.Origin(k); from-shift >= sparse.Min && from-shift < sparse.Max {
		if next, err := s.nextSurvivor(k, from-shift, sparse.Max); err == nil {
			return next.Ordinal + shift
		}
	}
	return from
}

// HolesFrom returns how many queue offsets of queue k, from the given one on, belong to messages that compaction has
// removed, or to ended transactions that were not carried forward.
func (s *State) HolesFrom(k consumequeue.Key, from offset.Queue) int64 {
	table, isCompacted := s.copiesOf(k)
	if !isCompacted && !s.carriesWithHoles(k) {
		return 0
	}
	sparse := s.sparse(k)
	sparse.Min = min(max(sparse.Min, from-s.Origin(k)), sparse.Max)
	return int64(sparse.Max-sparse.Min) - table.Count(k, sparse)
}

// survivorUnits appends the units of up to count consecutive survivors from an ordinal on, where the log and the
// archive have failed with gone. If it meets a hole, it returns a GivenUpError.
func (s *State) survivorUnits(dst []consumequeue.Unit, k consumequeue.Key, from offset.Queue, count int, gone error) ([]consumequeue.Unit, error) {
	_, isCompacted := s.copiesOf(k)
	sparse, shift := s.sparse(k), s.Origin(k)
	if from < sparse.Min {
		return dst, gone
	}
	end := sparse.Max
	if givenUp, ok := errors.AsType[*GivenUpError](gone); ok && isCompacted { // the archive has lost the originals, but their survivors are in the log
		end = max(end, givenUp.Next-shift)
	}
	if from >= end {
		return dst, gone
	}
	for last := from + offset.Queue(count); from < min(last, end); from++ {
		survivor, err := s.nextSurvivor(k, from, end)
		if err != nil {
			return dst, err
		}
		if survivor.Ordinal > from {
			return dst, &GivenUpError{Next: survivor.Ordinal + shift, Compacted: isCompacted || s.carriesWithHoles(k)}
		}
		dst = append(dst, survivor.Unit())
	}
	return dst, nil
}

// relocated returns the present unit of the message at a queue offset whose unit stale could not be read, because
// retention has removed that part of the log. It returns gone, the error of that read, unless the message has survived.
func (s *State) relocated(k consumequeue.Key, at offset.Queue, stale consumequeue.Unit, gone error) (consumequeue.Unit, error) {
	table, isCompacted := s.copiesOf(k)
	ordinal := at - s.Origin(k)
	_, horizon, ok := table.Bounds(k)
	if !ok {
		return stale, gone
	}
	switch survivor, found := table.Next(k, ordinal); {
	case isCompacted && ordinal >= horizon:
		return stale, errCompactionBehind
	case !found || survivor.Ordinal != ordinal:
		return stale, gone
	case survivor.Position == stale.Position:
		return stale, errCompactionBehind
	default:
		return survivor.Unit(), nil
	}
}

// survivorAt is localMessageAt for the copy m at position p. A copy is found only while it is the one that readers of
// its queue get.
func (s *State) survivorAt(p offset.Physical, m *messagePayload) ([]byte, error) {
	ordinal := offset.Queue(binary.BigEndian.Uint64(m.copyHeader))
	table, _ := s.copiesOf(m.key)
	sparse := s.sparse(m.key)
	if survivor, ok := table.Next(m.key, ordinal); !ok || survivor.Position != p || ordinal < sparse.Min || ordinal >= sparse.Max {
		return nil, fmt.Errorf("message at %d is a copy that is not in use: %w", p, commitlog.ErrNotFound)
	}
	return appendStamped(make([]byte, 0, len(m.stored)), m.stored, ordinal+s.Origin(m.key), cmp.Or(m.original, p)), nil
}

// survivorSince returns the queue offset of the first survivor in the sparse part of queue k that was stored at or
// after a time (ms), or the end of that part.
func (s *State) survivorSince(k consumequeue.Key, timestamp int64) (offset.Queue, error) {
	var failed error
	sparse, shift := s.sparse(k), s.Origin(k)
	n := sort.Search(int(sparse.Max-sparse.Min), func(i int) bool {
		survivor, err := s.nextSurvivor(k, sparse.Min+offset.Queue(i), sparse.Max)
		if err != nil || survivor.Ordinal == sparse.Max {
			failed = errors.Join(failed, err)
			return true
		}
		m, err := s.message(survivor.Position, survivor.Size)
		if errors.Is(err, commitlog.ErrNotFound) { // it has moved just now, or this member has yet to get it
			err = errCompactionBehind
		}
		failed = errors.Join(failed, err)
		return err != nil || m.storeTime >= timestamp
	})
	return s.SkipHole(k, sparse.Min+offset.Queue(n)+shift), failed
}

// lastBefore returns the queue offset of the last message of queue k below the offset end. If there is none, the result
// is below the queue's range.
func (s *State) lastBefore(k consumequeue.Key, end offset.Queue) offset.Queue {
	sparse, shift := s.sparse(k), s.Origin(k)
	if sparse.Min == sparse.Max || end-shift > sparse.Max {
		return end - 1
	}
	table, _ := s.copiesOf(k)
	if survivor, ok := table.Previous(k, end-shift); ok {
		return survivor.Ordinal + shift
	}
	return -1
}
