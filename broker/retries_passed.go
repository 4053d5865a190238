package broker

import (
	"sync/atomic"
	"time"
)

// A member that dies may leave sends on their way to the leader. Their clients see it die, and may be faster through another member. So the leader keeps a send
// waiting that was overtaken, until it would have seen the end of its stream.

const (
	// birthsMax is how many of the newest messages are known, about. It is a power of two.
	birthsMax = 1 << 15
	// overtakenFor is how long a send waits that was overtaken.
	overtakenFor = 5 * gateRetry
)

// births say when clients sent the newest messages: each has the hash of an id and, below, the low bits of a client's time (ms) and bornAgain. Any goroutine may use them.
type births [birthsMax]atomic.Uint64

// bornAgain is set if two messages with this id were stored that a client sent one soon after the other. Then the application means each: the retry of a stored
// message is not stored.
const bornAgain = 1

func (b *births) note(id uint32, born int64) {
	low := uint32(born) << 1
	if after, each, known := b.newest(id, born); known && after.Abs() < clientTimeout && (each || after != 0) {
		low |= bornAgain
	}
	b[id%birthsMax].Store(uint64(id)<<32 | uint64(low))
}

// newest is how long after born a client sent the newest message with this id, and whether the application means each.
func (b *births) newest(id uint32, born int64) (after time.Duration, each, known bool) {
	newest := b[id%birthsMax].Load()
	low := uint32(newest)
	return time.Duration(int32(low&^bornAgain-uint32(born)<<1)/2) * time.Millisecond, low&bornAgain != 0, id != 0 && uint32(newest>>32) == id
}

// later reports whether a client sent this message again after born, as far as its id tells.
func (b *births) later(id uint32, born int64) bool {
	after, each, known := b.newest(id, born)
	return known && !each && after > 0
}

// overtaken reports whether d has to wait: its client has sent it again since, and that is stored.
func (s *sender) overtaken(d *draft) bool {
	r := d.r
	return r.forwarded && !r.once && r.retryOf == 0 && time.Since(r.Received) < overtakenFor && s.messages.births.later(d.id(), d.header.BornTimestamp)
}
