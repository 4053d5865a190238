package state

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// Releases at feature level 8 guessed which sends were retries, and kept their guesses in the log. Those entries still
// apply. Nothing proposes or reads them any more.

const KindNoteSends Kind = 26

// LevelSends is the feature level from which on a group knows which sends may have no answer.
const LevelSends = 8

func init() {
	registerCommands(
		commandSpec{
			kind:     KindNoteSends,
			name:     "noteSends",
			level:    LevelSends,
			apply:    (*machine).applyNoteSends,
			priority: diskspace.Consuming,
			payload:  "sends",
			onlyIf:   "always",
		},
	)
}

const tableSends uint8 = 15

// Bounds on the notes that a group keeps. They are part of the format.
const (
	// SendsMax bounds the sends of one note.
	SendsMax  = 4096
	notedMax  = 1 << 17 // sends of all notes
	notesLife = 20 * time.Second
)

// NotedSend is a send whose answer may not have arrived.
type NotedSend struct {
	ID    uint32 // the hash of its unique id
	Since int64  // ms; its message has this store time or a later one
}

// SendsNote lists sends whose answers may not have arrived. Only releases at feature level 8 proposed it.
type SendsNote struct {
	Number   uint64 // in the order of the log; given by Apply
	Time     int64  // group time, ms; given by Apply
	Answered bool   // they came again, and are being answered: what older notes say of them is over
	Sends    []NotedSend
}

func appendSends(dst []byte, n *SendsNote) []byte {
	answered := byte(0)
	if n.Answered {
		answered = 1
	}
	dst = binary.BigEndian.AppendUint32(append(dst, answered), uint32(len(n.Sends)))
	for _, s := range n.Sends {
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(dst, s.ID), uint64(s.Since))
	}
	return dst
}

func decodeSends(r reader) (n *SendsNote, ok bool) {
	n = &SendsNote{Answered: r.bool()}
	count := r.uint32()
	if count == 0 || count > SendsMax || len(r.src) != int(count)*12 {
		return nil, false
	}
	n.Sends = make([]NotedSend, count)
	for i := range n.Sends {
		n.Sends[i] = NotedSend{r.uint32(), r.int64()}
	}
	return n, r.ok()
}

// AppendNoteSends notes up to SendsMax sends. From feature level 8.
func AppendNoteSends(dst []byte, answered bool, sends ...NotedSend) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindNoteSends), kindVersion, 0)
	dst = appendSends(dst, &SendsNote{Answered: answered, Sends: sends})
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// sendTable has the notes that are kept, the oldest first.
type sendTable struct {
	notes []*SendsNote
	last  uint64 // the number of the newest
	noted int    // sends of all notes
}

var sendsOf = registerTable(
	tableSpec{table: tableSends, name: "sends", key: "u64 number", value: "i64 group time, sends"},
	func() *sendTable { return &sendTable{} })

func (t *sendTable) restore(k, v reader) bool {
	number, at := k.uint64(), v.int64()
	n, ok := decodeSends(v)
	if !k.ok() || !ok || number <= t.last {
		return false
	}
	n.Number, n.Time = number, at
	t.add(n)
	return true
}

func (t *sendTable) records(add func(key string, value []byte)) {
	for _, n := range t.notes {
		add(numberKey(n.Number), n.value())
	}
}

func (n *SendsNote) value() []byte {
	return appendSends(binary.BigEndian.AppendUint64(nil, uint64(n.Time)), n)
}

func (t *sendTable) add(n *SendsNote) {
	t.notes, t.last = append(t.notes, n), n.Number
	t.noted += len(n.Sends)
}

func (m *machine) applyNoteSends(_ entry, payload []byte, r *raftlog.Result) {
	n, ok := decodeSends(reader{src: payload})
	if !ok {
		r.Code = Invalid
		return
	}
	r.Code = OK
	t := sendsOf(m)
	n.Number, n.Time = t.last+1, m.meta.groupTime
	m.putRecord(tableSends, numberKey(n.Number), n.value())
	m.mu.Lock()
	defer m.mu.Unlock()
	t.add(n)
	m.removeOldSendsLocked()
}

// removeOldSendsLocked forgets what clients do not send again any more. The newest note stays: the next number follows
// from it. It needs m.mu.
func (m *machine) removeOldSendsLocked() {
	t, old := sendsOf(m), 0
	for ; old < len(t.notes)-1; old++ {
		n := t.notes[old]
		if t.noted <= notedMax && n.Time+notesLife.Milliseconds() >= m.meta.groupTime {
			break
		}
		t.noted -= len(n.Sends)
		m.removeRecord(tableSends, numberKey(n.Number))
	}
	clear(t.notes[:old])
	t.notes = t.notes[old:]
}

// Sends returns what leaders have noted of sends lately, the oldest first. It is not to be changed.
func (s *State) Sends() []*SendsNote {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Clone(sendsOf(m).notes)
}

// LastSendsNote is the number of the newest note, 0 if there was none.
func (s *State) LastSendsNote() uint64 {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	return sendsOf(m).last
}
