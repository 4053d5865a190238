package light

import (
	"cmp"
	"math"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
)

// Consumer is the progress of one consumer group in one light queue. Every message below Next is leased or done.
type Consumer struct {
	Group  string
	Next   offset.Queue // the first message that was never delivered; within the queue's [First, Next]
	Leases []Lease      // by offset; expired ones stay until their message is acknowledged or leased again
}

// Lease is the last delivery of a message that is not acknowledged.
type Lease struct {
	Offset     offset.Queue
	Fence      int64  // identifies the delivery; see Take
	Attempt    uint64 // see Take
	Deliveries int32  // that count, including this one unless it is suspended
	Suspended  bool   // this delivery does not count
	End        int64  // group time (ms) from which the message may be delivered again
}

// Offset returns the committed offset: the first message that is not done.
func (c *Consumer) Offset() offset.Queue {
	if len(c.Leases) > 0 {
		return c.Leases[0].Offset
	}
	return c.Next
}

// Lag returns how many messages of q are not done, including leased ones.
func (c *Consumer) Lag(q Queue) int64 { return int64(q.Next-c.Next) + int64(len(c.Leases)) }

// Lease returns the lease of a message, or nil. A message below Next that has none is done.
func (c *Consumer) Lease(at offset.Queue) *Lease {
	if i, ok := slices.BinarySearchFunc(c.Leases, at, func(l Lease, at offset.Queue) int { return cmp.Compare(l.Offset, at) }); ok {
		return &c.Leases[i]
	}
	return nil
}

// isAvailable reports whether a pop with the given attempt may replace l.
func (l *Lease) isAvailable(groupTime int64, attempt uint64) bool {
	isSameAttempt := attempt != 0 && l.Attempt == attempt
	return l.End <= groupTime || (isSameAttempt && !l.Suspended)
}

// Deliverable returns what a pop may get at a group time: the leases whose messages it may get again, and after those
// up to room messages from Next on. If an ordered pop repeats an attempt that still has a lease, it gets only the
// messages of that attempt.
func (c *Consumer) Deliverable(groupTime int64, ordered bool, attempt uint64) (again []Lease, room int) {
	repeated := false
	for _, l := range c.Leases {
		switch {
		case l.isAvailable(groupTime, attempt):
			again, repeated = append(again, l), repeated || l.End > groupTime
		case ordered:
			return nil, 0
		}
	}
	if ordered && repeated {
		if other := slices.IndexFunc(again, func(l Lease) bool { return l.Attempt != attempt }); other >= 0 {
			again = again[:other]
		}
		return again, 0
	}
	return again, LeasesMax - len(c.Leases)
}

// ReadyAt returns the group time (ms) from which a new attempt gets a message of q: 0 if no lease stands in its way. ok
// is false if everything is done. The end of a lease is not an event of the log, so whoever waits for one sets a timer
// to this time.
func (c *Consumer) ReadyAt(q Queue, ordered bool) (groupTime int64, ok bool) {
	byEnd := func(a, b Lease) int { return cmp.Compare(a.End, b.End) }
	switch {
	case len(c.Leases) == 0:
		return 0, c.Next < q.Next
	case ordered:
		return slices.MaxFunc(c.Leases, byEnd).End, true
	case c.Next < q.Next && len(c.Leases) < LeasesMax:
		return 0, true
	}
	return slices.MinFunc(c.Leases, byEnd).End, true
}

// endLeases removes the leases that match.
func (c *Consumer) endLeases(match func(Lease) bool) { c.Leases = slices.DeleteFunc(c.Leases, match) }

func consumerKey(id uint32, group string) []byte {
	return append(idKey(make([]byte, 0, idBytes+len(group)), id), group...)
}

// append encodes c with numbers instead of offsets.
func (c *Consumer) append(dst []byte, origin offset.Queue) []byte {
	dst = appendNumber(dst, c.Next-origin)
	for _, l := range c.Leases {
		dst = appendNumber(appendNumber(dst, c.Next-l.Offset), l.Fence)
		dst = appendNumber(appendNumber(dst, l.Attempt), l.Deliveries)
		dst = appendNumber(appendFlag(dst, l.Suspended), l.End)
	}
	return dst
}

// decodeConsumer leaves out what lies below the queue's first message, so trimming a queue need not visit its
// consumers.
func decodeConsumer(group string, b []byte, h *header) (c Consumer, ok bool) {
	r := reader{src: b}
	next, last := r.offset(), offset.Queue(-1)
	for len(r.src) > 0 {
		number := next - r.offset()
		l := Lease{
			Offset:     h.origin + number,
			Fence:      r.number(),
			Attempt:    r.upTo(math.MaxUint64),
			Deliveries: int32(r.upTo(math.MaxInt32)),
		}
		l.Suspended, l.End = r.flag(), r.number()
		r.require(number > last && number < next)
		last = number
		if number >= h.first {
			c.Leases = append(c.Leases, l)
		}
	}
	c.Group, c.Next = group, h.origin+max(next, h.first)
	return c, r.done()
}

// hasLeases reports whether an encoded consumer has more than its next offset.
func hasLeases(b []byte) bool {
	r := reader{src: b}
	r.offset()
	return len(r.src) > 0
}

func isConsumer(key, value []byte) bool {
	_, ok := decodeConsumer("", value, &header{})
	return ok && len(key) > idBytes && len(key) <= idBytes+NameBytesMax
}
