package state

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/raftmq/raftmq/internal/featurelevel"
	"github.com/raftmq/raftmq/internal/historylimit"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const KindNoteEvent Kind = 25

// LevelEvents is the feature level from which on a group keeps events.
const LevelEvents = featurelevel.Events

func init() {
	registerCommands(
		commandSpec{
			kind:      KindNoteEvent,
			name:      "noteEvent",
			level:     LevelEvents,
			apply:     (*machine).applyNoteEvent,
			priority:  diskspace.Consuming,
			payload:   "event",
			onlyIf:    "no event that is kept has its id",
			otherwise: "3",
		},
	)
}

const tableEvents uint8 = 14

// Bounds on the events that a group keeps. They are part of the format. Each kind has its own, so that what happens
// often displaces nothing else.
const (
	eventsOfKindMax = 1 << 10
	eventsBytesMax  = 2 << 20
	// EventBytesMax bounds one event, as it is encoded.
	EventBytesMax = 4 << 10
)

// Event is something that happened to a broker group. Package broker gives kinds and fields their meaning.
type Event struct {
	Number uint64 // in the order in which the group heard of them; given by Apply
	ID     string // whoever tells of it again uses the same
	Time   int64  // ms, by the clock of Node
	Node   string // that saw it
	Kind   string
	Fields map[string]string
}

func appendEvent(dst []byte, e *Event) []byte {
	dst = appendString(dst, e.ID)
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Time))
	dst = appendString(dst, e.Node)
	dst = appendString(dst, e.Kind)
	return appendStrings(dst, e.Fields)
}

func decodeEvent(b []byte) (e *Event, ok bool) {
	r := reader{src: b}
	e = &Event{ID: string(r.name()), Time: r.int64(), Node: string(r.name()), Kind: string(r.name()), Fields: r.strings()}
	return e, r.ok() && len(b) <= EventBytesMax
}

// AppendNoteEvent keeps an event. Stale if it is kept already. From feature level 6.
func AppendNoteEvent(dst []byte, e *Event) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindNoteEvent), kindVersion, 0)
	dst = appendEvent(dst, e)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// eventTable has the events that are kept, the oldest first.
type eventTable struct {
	all    []keptEvent
	ids    map[string]bool
	ofKind map[string]int
	bytes  int
}

type keptEvent struct {
	*Event
	size int
}

var eventsOf = registerTable(
	tableSpec{table: tableEvents, name: "events", key: "u64 number", value: "event"},
	func() *eventTable { return &eventTable{ids: map[string]bool{}, ofKind: map[string]int{}} })

func numberKey(number uint64) string { return string(binary.BigEndian.AppendUint64(nil, number)) }

func (t *eventTable) restore(k, v reader) bool {
	number, size := k.uint64(), len(v.src)
	e, ok := decodeEvent(v.src)
	e.Number = number
	isOutOfOrder := len(t.all) > 0 && number <= t.last()
	if !k.ok() || !ok || t.ids[e.ID] || isOutOfOrder {
		return false
	}
	t.add(e, size)
	return true
}

func (t *eventTable) records(add func(key string, value []byte)) {
	for _, e := range t.all {
		add(numberKey(e.Number), appendEvent(nil, e.Event))
	}
}

// last is the number of the newest event, 0 if there is none.
func (t *eventTable) last() uint64 {
	if len(t.all) == 0 {
		return 0
	}
	return t.all[len(t.all)-1].Number
}

func (t *eventTable) add(e *Event, size int) {
	t.all = append(t.all, keptEvent{e, size})
	t.ids[e.ID] = true
	t.ofKind[e.Kind]++
	t.bytes += size
}

// backupEvent is the kind whose newest event is never displaced from feature level 9 on: an alert depends on its age.
const backupEvent = "backup"

// surplus is the place of the event that goes first, -1 if there is room for all.
func (t *eventTable) surplus(level uint32) int {
	newest := t.all[len(t.all)-1].Kind
	switch {
	case t.ofKind[newest] > historylimit.Count(eventsOfKindMax):
		return slices.IndexFunc(t.all, func(e keptEvent) bool { return e.Kind == newest })
	case t.bytes > eventsBytesMax && level >= LevelRenumber && t.all[0].Kind == backupEvent && t.ofKind[backupEvent] == 1:
		return 1
	case t.bytes > eventsBytesMax:
		return 0
	}
	return -1
}

func (t *eventTable) remove(at int) (number uint64) {
	e := t.all[at]
	t.all = slices.Delete(t.all, at, at+1)
	delete(t.ids, e.ID)
	if t.ofKind[e.Kind]--; t.ofKind[e.Kind] == 0 {
		delete(t.ofKind, e.Kind)
	}
	t.bytes -= e.size
	return e.Number
}

func (m *machine) applyNoteEvent(_ entry, payload []byte, r *raftlog.Result) {
	e, ok := decodeEvent(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	t := eventsOf(m)
	if t.ids[e.ID] {
		r.Code = Stale
		return
	}
	r.Code = OK
	e.Number = t.last() + 1
	m.putRecord(tableEvents, numberKey(e.Number), slices.Clone(payload))
	m.mu.Lock()
	defer m.mu.Unlock()
	t.add(e, len(payload))
	for at := t.surplus(m.meta.featureLevel); at >= 0; at = t.surplus(m.meta.featureLevel) {
		m.removeRecord(tableEvents, numberKey(t.remove(at)))
	}
}

// Events returns the events with a higher number than after, the oldest first. They are not to be changed.
func (s *State) Events(after uint64) []*Event {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := eventsOf(m).all
	first, _ := slices.BinarySearchFunc(all, after+1, func(e keptEvent, number uint64) int { return cmp.Compare(e.Number, number) })
	events := make([]*Event, 0, len(all)-first)
	for _, e := range all[first:] {
		events = append(events, e.Event)
	}
	return events
}

// LastEvent returns the newest event of a kind, nil if none is kept. It is not to be changed.
func (s *State) LastEvent(kind string) *Event {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, e := range slices.Backward(eventsOf(m).all) {
		if e.Kind == kind {
			return e.Event
		}
	}
	return nil
}
