package broker

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A link that was cut for a while delivers what was sent before. The clients have given that up, and sent it again elsewhere: such a send may be stored already,
// and its answer finds nobody who waits.

const (
	// overdueAfter is how much longer than others of its connection a send is on its way until it counts as overdue: about as long as its client waits.
	overdueAfter = clientTimeout - tailPause
	// journeysBack is how much earlier than the send before it one may be by the same clock: threads overtake each other.
	journeysBack = time.Second
	// journeysFor is how long the shortest way counts at least, at most twice as long: clocks drift.
	journeysFor = 10 * time.Second
)

// delayKey is the extField in which a member that forwards an overdue send says for how long it was on its way (ms).
const delayKey = "raftmq.delay"

// journeys knows how long the sends of a connection are on their way at least. What a client's clock says when it sends, and this one's when that comes, differ by the
// way and by something that stays. Where the client's times go back, another clock begins: a proxy sends for many clients over one connection.
type journeys struct {
	begun  time.Time
	born   atomic.Int64    // ms, by the client's clock: the newest send
	turned atomic.Int64    // ms since begun
	least  [2]atomic.Int64 // ms; since then, and of the time before
}

// delay is how much longer than the others a send was on its way that a client sent at born (ms) by its own clock.
func (c *connection) delay(born int64, received time.Time) time.Duration {
	if c == nil || born <= 0 {
		return 0
	}
	j := c.journeys.Load()
	if j == nil {
		j = &journeys{begun: received}
		j.least[0].Store(-born)
		j.least[1].Store(-born)
		j.born.Store(born)
		c.journeys.CompareAndSwap(nil, j)
		return 0
	}
	now := received.Sub(j.begun).Milliseconds()
	took, least := now-born, j.least[0].Load()
	switch {
	case j.born.Swap(born)-born > journeysBack.Milliseconds(): // another clock
		j.least[0].Store(took)
		j.least[1].Store(took)
		return 0
	case now-j.turned.Load() > journeysFor.Milliseconds():
		j.turned.Store(now)
		j.least[1].Store(least)
		j.least[0].Store(took)
	case took < least:
		j.least[0].Store(took)
	}
	return max(0, time.Duration(took-min(least, j.least[1].Load()))*time.Millisecond)
}

// overdue is for how long r, which its client sent at born (ms), was on its way; 0 if that is not long.
func (r *request) overdue(born int64) time.Duration {
	if r.forwarded {
		text, _ := r.Ext.Get(delayKey)
		ms, _ := strconv.ParseUint(text, 10, 31) // no number: it is not overdue
		return time.Duration(ms) * time.Millisecond
	}
	if d := connectionOf(r.Conn).delay(born, r.Received); d > overdueAfter {
		return d
	}
	return 0
}

// bornOf is when the client sent a request that is forwarded (ms), 0 if it does not say.
func bornOf(r *remoting.Request) int64 {
	name := "g"
	if r.Code == protocol.CodeSendMessage {
		name = "bornTimestamp"
	}
	text, _ := r.Ext.Get(name)
	born, _ := strconv.ParseInt(text, 10, 64)
	return born
}
