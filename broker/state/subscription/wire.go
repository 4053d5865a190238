package subscription

import (
	"encoding/binary"

	"github.com/raftmq/raftmq/internal/offset"
)

const (
	flagBroadcast = 1 << iota
	flagPolls
	flagsEnd
)

// Append encodes r without its names, as docs/format/state.md specifies.
func Append(dst []byte, r Record) []byte {
	number := func(n int64) { dst = binary.AppendUvarint(dst, uint64(max(n, 0))) }
	text := func(s string) { dst = append(binary.AppendUvarint(dst, uint64(len(s))), s...) }
	var flags int64
	if r.Broadcast {
		flags |= flagBroadcast
	}
	if r.Polls {
		flags |= flagPolls
	}
	for _, n := range []int64{int64(r.Status), flags, r.Since, r.LastUsed} {
		number(n)
	}
	text(r.Start)
	for _, u := range r.Filters {
		text(u.Type)
		text(u.Expression)
		number(u.Ended)
		for _, offsets := range [][]offset.Queue{u.From, u.To} {
			number(int64(len(offsets)))
			for _, o := range offsets {
				number(int64(o))
			}
		}
	}
	return dst
}

// Decode is the inverse of Append. The result does not alias b.
func Decode(group, topic string, b []byte) (_ Record, ok bool) {
	d := decoder{src: b}
	status, flags := d.atMost(int(Deleted)), d.atMost(flagsEnd-1)
	r := Record{
		Group:     group,
		Topic:     topic,
		Status:    Status(status),
		Broadcast: flags&flagBroadcast != 0,
		Polls:     flags&flagPolls != 0,
		Since:     d.number(),
		LastUsed:  d.number(),
		Start:     d.text(),
	}
	for len(d.src) > 0 && len(r.Filters) < 2*FiltersMax {
		r.Filters = append(r.Filters, Use{
			Filter: Filter{Type: d.text(), Expression: d.text()},
			Ended:  d.number(),
			From:   d.offsets(),
			To:     d.offsets(),
		})
	}
	return r, !d.bad && len(d.src) == 0 && len(r.Current()) <= FiltersMax
}

// decoder returns zeros after its first failure.
type decoder struct {
	src []byte
	bad bool
}

func (d *decoder) number() int64 {
	n, size := binary.Uvarint(d.src)
	if size <= 0 || int64(n) < 0 {
		*d = decoder{bad: true}
		return 0
	}
	d.src = d.src[size:]
	return int64(n)
}

func (d *decoder) atMost(limit int) int {
	if n := d.number(); n <= int64(limit) {
		return int(n)
	}
	*d = decoder{bad: true}
	return 0
}

func (d *decoder) text() (s string) {
	if n := d.atMost(ExpressionBytesMax); n <= len(d.src) {
		s, d.src = string(d.src[:n]), d.src[n:]
	} else {
		*d = decoder{bad: true}
	}
	return s
}

func (d *decoder) offsets() (all []offset.Queue) {
	for range d.atMost(len(d.src)) {
		all = append(all, offset.Queue(d.number()))
	}
	return all
}
