package instances

import (
	"encoding/binary"

	"github.com/raftmq/raftmq/internal/offset"
)

// codec writes or reads the fields that a visit method lists. A number is a signed varint. A text or a list is its
// length as a number, followed by its elements.
type codec struct {
	buf        []byte
	reads, bad bool
}

func number[N ~int | ~int32 | ~uint32 | ~int64](c *codec, n *N) {
	if !c.reads {
		c.buf = binary.AppendVarint(c.buf, int64(*n))
		return
	}
	v, size := binary.Varint(c.buf)
	if c.bad = c.bad || size <= 0 || int64(N(v)) != v; !c.bad {
		*n, c.buf = N(v), c.buf[size:]
	}
}

// length writes n, or reads a length that the remaining bytes can hold.
func (c *codec) length(n int) int {
	number(c, &n)
	if c.reads && (c.bad || n < 0 || n > len(c.buf)) {
		c.bad = true
		return 0
	}
	return n
}

func text(c *codec, s *string) {
	if n := c.length(len(*s)); c.reads {
		*s, c.buf = string(c.buf[:n]), c.buf[n:]
	} else {
		c.buf = append(c.buf, *s...)
	}
}

func list[T any](c *codec, all *[]T, visit func(*codec, *T)) {
	if n := c.length(len(*all)); c.reads && n > 0 {
		*all = make([]T, n)
	}
	for i := range *all {
		visit(c, &(*all)[i])
	}
}

func encode(dst []byte, visit func(*codec)) []byte {
	c := codec{buf: dst}
	visit(&c)
	return c.buf
}

func decode(b []byte, visit func(*codec)) bool {
	c := codec{buf: b, reads: true}
	visit(&c)
	return !c.bad && len(c.buf) == 0
}

func (r *Row) visit(c *codec) {
	number(c, &r.Reset.ID)
	number(c, &r.Reset.To)
	list(c, &r.Reset.Awaited, text)
	list(c, &r.Reset.Followed, text)
	number(c, &r.Reset.GuardedUntil)
	r.Reset.Source.visit(c)
	number(c, &r.Reset.Began)
	number(c, &r.Skips.Count)
	number(c, &r.Skips.First)
	number(c, &r.Skips.Last)
	number(c, &r.Skips.Noted)
	list(c, &r.Skips.By, text)
	list(c, &r.Skips.For, text)
	list(c, &r.Filters, func(c *codec, f *Filter) { f.visit(c) })
	if len(r.Bindings) > 0 || r.Place.Joined != 0 || (c.reads && len(c.buf) > 0) { // without them, the row is that of feature level 13
		list(c, &r.Bindings, visitBinding)
	}
	if r.Place.Joined != 0 || (c.reads && len(c.buf) > 0) {
		r.Place.visit(c)
	}
}

func (p *Place) visit(c *codec) {
	number(c, &p.Joined)
	number(c, &p.Left)
	list(c, &p.Offsets, number[offset.Queue])
}

func visitBinding(c *codec, b *Binding) {
	text(c, &b.ClientID)
	text(c, &b.Host)
	number(c, &b.Since)
}

func (b *Bind) visit(c *codec) { list(c, &b.Instances, visitBinding) }

func (d *Release) visit(c *codec) { list(c, &d.ClientIDs, text) }

func (f *Filter) visit(c *codec) {
	text(c, &f.Type)
	text(c, &f.Expression)
}

func (b *BeginReset) visit(c *codec) {
	number(c, &b.ID)
	number(c, &b.To)
	number(c, &b.Retained)
	list(c, &b.Awaited, text)
	b.Source.visit(c)
}

func (s *Source) visit(c *codec) {
	number(c, &s.End)
	number(c, &s.Request)
	number(c, &s.Term)
}

func (f *ForgetSkips) visit(c *codec) { number(c, &f.Count) }

func (f *FollowReset) visit(c *codec) {
	number(c, &f.ID)
	text(c, &f.Instance)
}

func (s *CountSkips) visit(c *codec) {
	number(c, &s.Generation)
	number(c, &s.Retained)
	list(c, &s.Offsets, number[offset.Queue])
	list(c, &s.By, text)
	list(c, &s.For, text)
}

func (*BeginReset) operation() uint8           { return 1 }
func (*FollowReset) operation() uint8          { return 2 }
func (*FollowBroadcastReset) operation() uint8 { return 3 }
func (*CountSkips) operation() uint8           { return 4 }
func (*AddFilter) operation() uint8            { return 5 }
func (*RemoveFilter) operation() uint8         { return 6 }
func (*ForgetSkips) operation() uint8          { return 7 }
func (*Bind) operation() uint8                 { return 8 }
func (*Release) operation() uint8              { return 9 }
func (*SetPlace) operation() uint8             { return 10 }

// AppendChange encodes a change.
func AppendChange(dst []byte, c Change) []byte { return encode(append(dst, c.operation()), c.visit) }

// DecodeChange decodes what AppendChange wrote.
func DecodeChange(b []byte) (Change, bool) {
	for _, c := range []Change{
		&BeginReset{}, &FollowReset{}, &FollowBroadcastReset{}, &CountSkips{}, &AddFilter{}, &RemoveFilter{}, &ForgetSkips{}, &Bind{}, &Release{},
		&SetPlace{},
	} {
		if len(b) > 0 && b[0] == c.operation() {
			return c, decode(b[1:], c.visit)
		}
	}
	return nil, false
}

// Encode returns the row as the value of a record.
func (r *Row) Encode() []byte { return encode(nil, r.visit) }

// Decode reads what Encode wrote into an empty row.
func (r *Row) Decode(b []byte) bool { return decode(b, r.visit) }
