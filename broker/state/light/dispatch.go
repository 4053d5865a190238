package light

import (
	"bytes"
	"slices"
	"time"
)

// Dispatch names the light queues of a message. It is a part of the message's command (state.AppendLightSend), so the message is stored and listed in all of
// them, or is refused with TooManyQueues, OtherParent or Full and not stored at all.
type Dispatch struct {
	// Names has at most NamesMax names, in any order. A repeated name counts once.
	Names []string
	// Admitted marks a message that must not be refused any more: a delayed, scheduled or half message that is released, or a message of a batch after the
	// first. It may exceed the limits. It is not listed in a queue that holds messages of another topic; the Detail of its result is then the []string of those.
	Admitted bool
	// QueuesMax, unless 0, is a limit on the broker group's light queues below the constant of that name.
	QueuesMax uint32

	// The first message of a batch is admitted for the whole batch. BatchNames has the names of all its messages, and BatchRest is the number of messages
	// that follow, which are cancelled if the first is refused. Names may then be empty.
	BatchNames []string
	BatchRest  uint16

	// A delayed, scheduled or half message is not listed. With ReserveFor, the id of its real topic, it creates its
	// queues and reserves them for up to ReserveTime. Its release is Reserved, which implies Admitted and ends the
	// reservation. Both need state.LevelSafeguards.
	ReserveFor  uint32
	ReserveTime time.Duration
	Reserved    bool
}

// The first number of an encoded Dispatch.
const (
	modeList uint64 = iota
	modeAdmitted
	modeReserve
	modeRelease
)

// admission is the beginning of a decoded Dispatch.
type admission struct {
	mode        uint64
	parent      uint32 // with modeReserve
	reserveTime int64  // likewise; ms
}

// Size returns an upper bound on the bytes that d adds to a message's command.
func (d *Dispatch) Size() int {
	size := 4 + 1 + 5 + 5 + 5
	if d.ReserveFor != 0 {
		size += 5 + 10
	}
	for _, name := range d.Names {
		size += 3 + len(name)
	}
	for _, name := range d.BatchNames {
		size += 3 + len(name)
	}
	return size
}

// Append appends the encoding of d.
func (d *Dispatch) Append(dst []byte) []byte {
	names, others := d.Names, []string(nil)
	if len(names) > 1 {
		names = slices.Compact(slices.Sorted(slices.Values(names)))
	}
	if len(d.BatchNames) > 0 {
		others = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(d.BatchNames))), func(name string) bool {
			_, own := slices.BinarySearch(names, name)
			return own
		})
	}
	switch {
	case d.ReserveFor != 0:
		dst = appendNumber(appendNumber(appendNumber(dst, modeReserve), d.ReserveFor), d.ReserveTime.Milliseconds())
	case d.Reserved:
		dst = appendNumber(dst, modeRelease)
	case d.Admitted:
		dst = appendNumber(dst, modeAdmitted)
	default:
		dst = appendNumber(dst, modeList)
	}
	dst = appendNumber(dst, d.QueuesMax)
	for _, list := range [][]string{names, others} {
		dst = appendNumber(dst, len(list))
		for _, name := range list {
			dst = appendText(dst, name)
		}
	}
	return dst
}

// target is a queue in which an admitted message will be listed.
type target struct {
	name   []byte
	id     uint32
	exists bool // also as an orphan
}

// Admit decides whether a message of the topic parent may be stored with an encoded Dispatch, and returns the result code. It changes no state. If the code
// is 0, the caller stores the message and calls [Table.List] while dispatch is still valid. skipped has the names in which it will not be listed.
func (t *Table) Admit(parent uint32, dispatch []byte) (code int32, skipped []string) {
	r := reader{src: dispatch}
	a := &t.admission
	if a.mode = r.upTo(modeRelease); a.mode == modeReserve {
		a.parent, a.reserveTime = r.uint32(), r.number()
		parent = a.parent
	}
	admitted, queuesMax := a.mode == modeAdmitted || a.mode == modeRelease, t.limits.queues
	if most := r.uint32(); most > 0 && int64(most) < int64(queuesMax) {
		queuesMax = int(most)
	}
	t.admitted = t.admitted[:0]
	created := 0
	for _, own := range []bool{true, false} {
		count := r.count()
		r.require(!own || count <= NamesMax)
		var last []byte
		for ; count > 0 && !r.bad; count-- {
			to := target{name: r.name()}
			r.require(bytes.Compare(to.name, last) > 0)
			last = to.name
			if to.id, to.exists = t.names.find(to.name); !to.exists {
				created++
			} else if h, _ := t.header(to.id); h.parent != parent && h.parent != 0 && !t.isOrphan(&h) {
				skipped = append(skipped, string(to.name))
				continue
			}
			if own {
				t.admitted = append(t.admitted, to)
			}
		}
	}
	switch {
	case !r.done():
		return codeInvalid, nil
	case a.mode == modeReserve && !t.topicExists(parent):
		return codeNoSuchTopic, nil
	case admitted && t.names.count+created <= idsMax:
		return codeOK, skipped
	case len(skipped) > 0:
		return OtherParent, skipped
	case created > 0 && t.names.count+created > queuesMax:
		return TooManyQueues, nil
	case t.queueBytes() >= t.limits.queueBytes:
		return Full, nil
	}
	return codeOK, nil
}

// List appends a reference to the queues that the last [Table.Admit] accepted, or reserves them. It creates
// those that do not exist.
func (t *Table) List(e Entry, parent uint32, ref Reference) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.admission
	if a.mode == modeReserve {
		parent = a.parent
	}
	for _, to := range t.admitted {
		id, h := t.ensure(e, to, parent)
		if h.parent != parent {
			t.adopt(id, &h, parent)
		}
		switch a.mode {
		case modeReserve:
			t.reserve(e, id, reservation{messages: 1, until: e.GroupTime + a.reserveTime})
			t.putHeader(id, &h)
			continue
		case modeRelease:
			t.reserve(e, id, reservation{messages: -1})
		}
		var references [runLength]Reference
		var encoded [8 * runLength]byte
		run, _ := decodeRun(references[:0], h.tail)
		h.tail = appendRun(encoded[:0], append(run, ref))
		if h.next++; h.next%runLength == 0 {
			t.runs.set(runKey(id, h.next-1), h.tail)
			h.tail = nil
		}
		h.lastWrite, h.lastUse = e.GroupTime, e.GroupTime
		t.putHeader(id, &h)
		e.report(Change{Kind: Appended, Queue: string(to.name), Parent: parent})
	}
	clear(t.admitted) // the names would keep the entry's data alive
}
