package state

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
	"github.com/raftmq/raftmq/remoting/message"
)

// Light queues. Package light has their data, commands and queries. This file registers them, and reads the messages
// that they refer to.

const tableLight uint8 = 23

func init() {
	command := func(kind uint8, name, payload, onlyIf, otherwise string) commandSpec {
		return commandSpec{
			kind:      Kind(kind),
			name:      name,
			level:     LevelTopicKinds,
			payload:   payload,
			onlyIf:    onlyIf,
			otherwise: otherwise,
			priority:  diskspace.Consuming,
			serves:    func(payload []byte, h logHolder) bool { return h.group != "" && light.HasGroup(kind, payload, h.group) },
			apply: func(m *machine, e entry, payload []byte, r *raftlog.Result) {
				r.Code, r.Detail = lightOf(m).Apply(m.lightEntry(&e), kind, payload)
			},
		}
	}

	const deliveries = "for each message varint offset, varint fence"
	registerCommands(
		command(light.KindCommit, "commitLight", "for each offset text queue, text group, varint mode, varint offset, varint parent topic id",
			"each: the consumer exists, or there is room for it and its queue", "20, 22 or 1, that offset skipped"),
		command(light.KindTake, "takeLight", "text queue, text group, varints ordered, attempt, fence, lease in ms, first new message, count of new messages; offsets to lease; offsets to drop",
			"the new messages begin at the consumer's next one; the others have a lease with a lower fence that is over or of this attempt; if ordered, all leases are such, and none is passed", "3; 22 or 23"),
		command(light.KindSettle, "settleLight", "text queue, text group; "+deliveries, "each: the message is leased with this fence",
			"3 if one is not, the others are done"),
		command(light.KindRenew, "renewLight", "text queue, text group, varints new fence or 0, lease in ms, suspend; "+deliveries,
			"each: the message is leased with this fence, which is below the new one", "3 if one is not, the others change"),
		command(light.KindRemove, "removeLight", "for each queue text name, varints mode, offset, time of the last use",
			"each: the condition of its mode", "0, that queue skipped"),
	)
}

type lightTable struct{ *light.Table }

var lightOf = registerTable(
	tableSpec{
		table: tableLight,
		name:  "light",
		key:   "u8 part, and the key within it",
		value: "see [light queues](#light-queues)",
	},
	func() *lightTable { return &lightTable{} }) // newMachine completes it

func (t *lightTable) restore(k, v reader) bool                   { return t.Restore(k.src, v.src) }
func (t *lightTable) records(add func(key string, value []byte)) { t.Records(add) }

func (t *lightTable) gather(m *machine) {
	t.Flush(func(key string, value []byte) {
		if value == nil {
			m.removeRecord(tableLight, key)
		} else {
			m.putRecord(tableLight, key, value)
		}
	})
}

func (s *State) unsavedLightBytes() int64 {
	s.apply.Lock()
	defer s.apply.Unlock()
	return lightOf(s.live.Load()).UnsavedBytes()
}

func (m *machine) lightEntry(e *entry) light.Entry {
	return light.Entry{GroupTime: m.meta.groupTime, Changes: &e.out.light}
}

// admitLight completes r and returns false if the light queues of a message refuse it.
func (m *machine) admitLight(p *messagePayload, r *raftlog.Result) bool {
	code, skipped := lightOf(m).Admit(p.key.Topic, p.dispatch)
	r.Code = code
	if skipped != nil {
		r.Detail = skipped
	}
	return code == OK
}

// Light returns the queries of light queues.
func (s *State) Light() light.View { return lightOf(s.live.Load()).View() }

// LightRange returns the offsets of a light queue from its first message that retention has not removed, or from an
// earlier one; see [light.View.Range]. Any name has a range.
func (s *State) LightRange(name string) offset.Range {
	known := parentFirsts{}
	return s.Light().Range(name, func(topic uint32, queue int32) offset.Queue { return known.get(s, topic, queue) })
}

// SweepLight examines the next light queues and returns the command that removes their obsolete parts, or nil. more is
// false after the last step of a pass. Only a leader that has applied its LeaderStart may propose the command.
func (s *State) SweepLight(sweep *light.Sweep) (command []byte, more bool) {
	known := parentFirsts{}
	return sweep.Step(s.Light(), func(topic uint32, queue int32) offset.Queue { return known.get(s, topic, queue) })
}

// parentFirsts caches the first readable ordinals of parent queues for one query.
type parentFirsts map[consumequeue.Key]offset.Queue

func (known parentFirsts) get(s *State, topic uint32, queue int32) offset.Queue {
	k := consumequeue.Key{Topic: topic, Queue: queue}
	first, ok := known[k]
	if !ok {
		first = s.Range(k).Min - s.Origin(k)
		known[k] = first
	}
	return first
}

// LightRead asks for messages of a light queue.
type LightRead struct {
	Queue    string
	Count    int                       // the number of messages to return at most
	BytesMax int                       // the limit of their stored bytes, except that the first message is returned whatever its size
	WantsTag func(tagsCode int64) bool // nil accepts all
	Wants    func(stored []byte) bool  // nil accepts all
	// Reserve is asked for memory before a message is read that would be the first. The read ends if it reports false.
	// It may be nil.
	Reserve func(size int) bool
}

// LightMessage is a message as the readers of a light queue get it. Stored has the parent's topic, queue id and queue
// offset. Its properties INNER_MULTI_DISPATCH and INNER_MULTI_QUEUE_OFFSET have the queue that was read and Offset, and
// -1 for each other queue that the sender named. A send must leave room for them: see [LightStampSize].
type LightMessage struct {
	Offset offset.Queue
	Stored []byte
}

// LightStampSize is the most bytes by which reading from the named light queue lengthens the properties of a message,
// besides three for each other queue that they name.
func LightStampSize(name string) int {
	return 1 + len(message.PropertyMultiDispatch) + 2 + len(name) + len(PropertyLightOffset) + 2 + len("9223372036854775807")
}

// PropertyLightOffset has the offsets of a message in the light queues of INNER_MULTI_DISPATCH.
const PropertyLightOffset = "INNER_MULTI_QUEUE_OFFSET"

// LightBatch is the result of a read.
type LightBatch struct {
	Queue    light.Queue // as it was when the read began
	Messages []LightMessage
	Next     offset.Queue // where reading goes on. The messages before it that are missing were filtered out or are gone
	Awaited  int          // the size for which LightRead.Reserve has reported false, or 0
	bytes    int
}

// lightExaminedMax bounds the references that one read examines, unless it asks for more messages.
const lightExaminedMax = 1024

// ReadLight reads a light queue from an offset on, or from its first message if that is later. It may return no message
// although Next is not the end of the queue. With an error, which is one of [State.AppendWanted], the batch has what
// was read before it.
func (rd MessageReader) ReadLight(read LightRead, from offset.Queue) (b LightBatch, err error) {
	err = rd.readLight(&b, &read, from, max(read.Count, lightExaminedMax))
	return b, err
}

// readLight examines up to count references from an offset on, adds their messages to b and sets b.Next.
func (rd MessageReader) readLight(b *LightBatch, read *LightRead, from offset.Queue, count int) error {
	var buffer [32]light.Reference
	for b.Next = from; ; {
		references, q := rd.state.Light().References(buffer[:0], read.Queue, b.Next, min(count, len(buffer)))
		if b.Queue.Name == "" {
			b.Queue = q
		}
		if q.Parent != b.Queue.Parent { // the name has passed to another topic, which the caller may not be allowed to read
			return nil
		}

		b.Next = max(b.Next, q.First)
		for _, ref := range references {
			if len(b.Messages) >= read.Count {
				return nil
			}
			stored, err := rd.referenced(b, ref, read)
			isFull := len(b.Messages) > 0 && stored != nil && b.bytes+len(stored) > read.BytesMax
			if err != nil || isFull || b.Awaited > 0 {
				return err
			}
			if stored != nil {
				stored = stampLight(stored, read.Queue, b.Next)
				b.Messages, b.bytes = append(b.Messages, LightMessage{b.Next, stored}), b.bytes+len(stored)
			}
			b.Next++
		}
		if count -= len(references); count == 0 || b.Next >= q.Next || len(b.Messages) >= read.Count {
			return nil
		}
	}
}

// referenced returns a copy of the next message for b. It returns nil if the message is gone or not wanted, and also
// after setting b.Awaited.
func (rd MessageReader) referenced(b *LightBatch, ref light.Reference, read *LightRead) (stored []byte, err error) {
	k := consumequeue.Key{Topic: b.Queue.Parent, Queue: ref.Queue}
	at := ref.Ordinal + rd.state.Origin(k)
	var one [1]consumequeue.Unit
	units, err := rd.Units(one[:0], k, at, 1)
	switch {
	case len(units) == 0:
		err = cmp.Or(err, consumequeue.ErrOutOfRange)
	case read.WantsTag == nil || read.WantsTag(units[0].TagsCode):
		size := int(units[0].Size) + LightStampSize(read.Queue)
		if len(b.Messages) == 0 && read.Reserve != nil && !read.Reserve(size) {
			b.Awaited = size
			return nil, nil
		}
		if stored, _, _, err = rd.AppendWanted(make([]byte, 0, size), k, at, units, 0, read.Wants); len(stored) > 0 {
			return stored, nil
		}
	}
	if rd.state.isReferenceGone(k, at, err) {
		return nil, nil
	}
	return nil, err
}

// isReferenceGone tells a message that retention has removed from one that this member cannot read now, for example
// because it is stopping.
func (s *State) isReferenceGone(k consumequeue.Key, at offset.Queue, err error) bool {
	return isGone(err) && (s.TopicByID(k.Topic) == nil || at < s.NextReadable(k, at, err))
}

// stampLight rewrites the properties, which end a stored message, and the two lengths that count them.
func stampLight(stored []byte, name string, at offset.Queue) []byte {
	old := message.StoredProperties(stored)
	list, _ := message.Property(old, message.PropertyMultiDispatch) // kept, because rocketmq-mqtt takes the MQTT topic for a wildcard queue from it
	names := strings.Split(list, ",")
	place := slices.Index(names, name)
	if place < 0 {
		list = name
		names = names[:1]
		place = 0
	}
	offsets := strings.Repeat("-1,", place) + strconv.FormatInt(int64(at), 10) + strings.Repeat(",-1", len(names)-place-1)
	properties := message.SetProperties(old, message.KeyValue{Name: message.PropertyMultiDispatch, Value: list},
		message.KeyValue{Name: PropertyLightOffset, Value: offsets})
	stored = append(binary.BigEndian.AppendUint16(stored[:len(stored)-len(old)-2], uint16(len(properties))), properties...)
	binary.BigEndian.PutUint32(stored, uint32(len(stored)))
	return stored
}

// LightPop asks what a pop of a consumer group would get from a light queue.
type LightPop struct {
	LightRead
	Group     string
	Ordered   bool
	Attempt   uint64 // see light.Take
	GroupTime int64  // the present one, ms
}

// PlanLightPop reads the messages for a pop: those whose lease has expired, then new ones. Unless take is empty, the
// caller sets take.Lease, raises take.Fence to its pop time, proposes it, and delivers b.Messages if the result is OK.
// After Stale it plans again. A take may hold no message, and only pass over some. With an error, take and b cover what
// was read before it.
func (rd MessageReader) PlanLightPop(pop LightPop) (take light.Take, b LightBatch, err error) {
	q, c, _ := rd.state.Light().Consumer(pop.Queue, pop.Group)
	again, room := c.Deliverable(pop.GroupTime, pop.Ordered, pop.Attempt)
	take = light.Take{
		Queue:   pop.Queue,
		Group:   pop.Group,
		Ordered: pop.Ordered,
		Attempt: pop.Attempt,
		Fence:   1,
		From:    c.Next,
		To:      c.Next,
	}
	b.Queue = q

	for _, l := range again {
		before := len(b.Messages)
		if err = rd.readLight(&b, &pop.LightRead, l.Offset, 1); err != nil || b.Next == l.Offset {
			return take, b, err
		}
		if len(b.Messages) > before && b.Messages[before].Offset == l.Offset {
			take.Messages, take.Fence = append(take.Messages, l.Offset), max(take.Fence, l.Fence+1)
		} else {
			take.Dropped, b.Messages = append(take.Dropped, l.Offset), b.Messages[:before]
		}
	}

	if room > 0 && c.Next < q.Next {
		pop.Count = min(pop.Count, len(b.Messages)+room)
		err = rd.readLight(&b, &pop.LightRead, c.Next, max(pop.Count, lightExaminedMax))
		for _, m := range b.Messages[len(take.Messages):] {
			take.Messages = append(take.Messages, m.Offset)
		}
		take.To = b.Next
	}
	return take, b, err
}

// LightStoreTime returns the store timestamp (ms) of a message of a light queue. The error wraps commitlog.ErrNotFound
// if there is no such message any more.
func (rd MessageReader) LightStoreTime(name string, at offset.Queue) (int64, error) {
	storeTime, gone, err := rd.lightStoreTime(name, at)
	if gone {
		return 0, fmt.Errorf("offset %d of light queue %s: %w", at, name, commitlog.ErrNotFound)
	}
	return storeTime, err
}

func (rd MessageReader) lightStoreTime(name string, at offset.Queue) (storeTime int64, gone bool, err error) {
	references, q := rd.state.Light().References(nil, name, at, 1)
	if at < q.First || len(references) == 0 {
		return 0, true, nil
	}
	k := consumequeue.Key{Topic: q.Parent, Queue: references[0].Queue}
	at = references[0].Ordinal + rd.state.Origin(k)
	if _, storeTime, err = rd.UnitAndTime(k, at); rd.state.isReferenceGone(k, at, err) {
		return 0, true, nil
	}
	return storeTime, false, err
}

// LightOffsetByTime returns an offset of a light queue before which all messages were stored before a time (ms): that
// of the first message stored at or after it, or the end of the queue. It is lower if messages in the middle of the
// queue are gone.
func (rd MessageReader) LightOffsetByTime(name string, timestamp int64) (offset.Queue, error) {
	r := rd.state.LightRange(name)
	for r.Min < r.Max {
		middle := r.Min + (r.Max-r.Min)/2
		storeTime, gone, err := rd.lightStoreTime(name, middle)
		switch {
		case err != nil:
			return 0, err
		case gone || storeTime >= timestamp:
			r.Max = middle
		default:
			r.Min = middle + 1
		}
	}
	return r.Min, nil
}
