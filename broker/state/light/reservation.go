package light

// reservation keeps a queue for the delayed, scheduled and half messages that will be listed in it (invariant 7). It
// ends with the last release. A message that is recalled or rolled back is never released, so it has a deadline too.
type reservation struct {
	messages int64
	until    int64 // group time, ms
}

func decodeReservation(b []byte) (v reservation, ok bool) {
	r := reader{src: b}
	v = reservation{r.number(), r.number()}
	return v, r.done()
}

func isReservation(key, value []byte) bool {
	_, ok := decodeReservation(value)
	return ok && len(key) == idBytes
}

// reservation returns the zero value unless the queue is reserved at a group time.
func (t *Table) reservation(id uint32, groupTime int64) reservation {
	var key [idBytes]byte
	value, _ := t.reservations.get(idKey(key[:0], id))
	if v, _ := decodeReservation(value); v.until > groupTime {
		return v
	}
	return reservation{}
}

// reserve adds to the reservation of a queue. A negative number of messages takes from it.
func (t *Table) reserve(e Entry, id uint32, more reservation) {
	v := t.reservation(id, e.GroupTime)
	if v.messages += more.messages; v.messages > 0 {
		t.reservations.set(idKey(nil, id), appendNumber(appendNumber(nil, v.messages), max(v.until, more.until)))
	} else {
		t.reservations.removeRange(idKey(nil, id), idKey(nil, id+1))
	}
}

// removeUnlessReserved removes a queue, and puts an empty one in its place if it is reserved.
func (t *Table) removeUnlessReserved(e Entry, name string, id uint32, h *header) {
	v := t.reservation(id, e.GroupTime)
	t.remove(e, id, h)
	if v.messages > 0 && !t.isOrphan(h) {
		id, _ = t.ensure(e, target{name: []byte(name)}, h.parent)
		t.reserve(e, id, v)
	}
}
