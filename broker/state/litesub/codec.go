package litesub

import "encoding/binary"

// All numbers are big-endian. A string is a u16 length of at least 1 and its bytes. A list is a u32 count and that many
// strings in ascending order.
//
//	client   string group, string client id
//	change   client, u8 flags, u32 quota, list to add, list to remove
//	record   key: client; value: list of subscribed, list of evicted lite topics

const (
	flagRemoveAll = 1 << iota
	flagExclusive
	flagTakeOver
	flagsEnd
)

func appendString(dst []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(s))), s...)
}

func appendList(dst []byte, names []string) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(names)))
	for _, name := range names {
		dst = appendString(dst, name)
	}
	return dst
}

func appendClient(dst []byte, c Client) []byte { return appendString(appendString(dst, c.Group), c.ID) }

// AppendChange encodes c. Its strings must have 1 to 65,535 bytes.
func AppendChange(dst []byte, c *Change) []byte {
	var flags byte
	for i, set := range [...]bool{c.RemoveAll, c.Exclusive, c.TakeOver} {
		if set {
			flags |= 1 << i
		}
	}
	dst = binary.BigEndian.AppendUint32(append(appendClient(dst, c.Client), flags), uint32(c.Quota))
	return appendList(appendList(dst, c.Add), c.Remove)
}

// DecodeChange reports false for a payload that is malformed or breaks the rules of a [Change].
func DecodeChange(payload []byte) (c *Change, ok bool) {
	r := reader{src: payload}
	c = &Change{Client: Client{r.string(), r.string()}}
	flags := r.number(1)
	c.RemoveAll = flags&flagRemoveAll != 0
	c.Exclusive = flags&flagExclusive != 0
	c.TakeOver = flags&flagTakeOver != 0
	c.Quota = r.number(4)
	c.Add = r.list()
	c.Remove = r.list()
	hasNeedlessLists := c.RemoveAll && len(c.Add)+len(c.Remove) > 0
	return c, r.ok() && flags < flagsEnd && len(common(c.Add, c.Remove)) == 0 && !hasNeedlessLists
}

// record returns the record of c. The value is nil if the table does not have c.
func (t *Table) record(c Client) (key string, value []byte) {
	if cl := t.client(c); len(cl.subscribed)+len(cl.evicted) > 0 {
		value = appendList(appendList(nil, cl.subscribed), cl.evicted)
	}
	return string(appendClient(nil, c)), value
}

// Records calls add with every record, in no order.
func (t *Table) Records(add func(key string, value []byte)) {
	for _, c := range t.Clients() {
		add(t.record(c))
	}
}

// ChangedRecords calls put with each record that has changed since its last call. A nil value means that the record is
// gone.
func (t *Table) ChangedRecords(put func(key string, value []byte)) {
	for c := range t.changed {
		put(t.record(c))
	}
	clear(t.changed)
}

// Restore adds a record, and reports false if it is malformed.
func (t *Table) Restore(key, value []byte) bool {
	k, v := reader{src: key}, reader{src: value}
	c := Client{k.string(), k.string()}
	cl := &client{id: c.ID, subscribed: v.list(), evicted: v.list()}
	count := len(cl.subscribed) + len(cl.evicted)
	if !k.ok() || !v.ok() || count == 0 || len(common(cl.evicted, cl.subscribed)) > 0 {
		return false
	}
	g := t.ensure(c.Group, cl)
	for _, name := range cl.subscribed {
		g.link(name, cl)
	}
	t.count += count
	return true
}

// reader decodes. After the first failure every read returns zero, and bad stays set.
type reader struct {
	src []byte
	bad bool
}

func (r *reader) bytes(n int) (b []byte) {
	if r.bad = r.bad || n > len(r.src); !r.bad {
		b, r.src = r.src[:n], r.src[n:]
	}
	return b
}

func (r *reader) number(width int) (n int) {
	for _, b := range r.bytes(width) {
		n = n<<8 | int(b)
	}
	return n
}

func (r *reader) string() string {
	s := string(r.bytes(r.number(2)))
	r.bad = r.bad || s == ""
	return s
}

func (r *reader) list() []string {
	count := r.number(4)
	if r.bad = r.bad || count < 0 || count > len(r.src)/3; r.bad || count == 0 { // a string takes at least three bytes
		return nil
	}
	names := make([]string, count)
	for i := range names {
		names[i] = r.string()
		r.bad = r.bad || (i > 0 && names[i] <= names[i-1])
	}
	return names
}

func (r *reader) ok() bool { return !r.bad && len(r.src) == 0 }
