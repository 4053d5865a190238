package ingest

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// ScheduledCopy is one stored copy of a scheduled message. A message id can have several: an application may use it for
// several delivery times, a producer's retry stores a second message with the same id, and retention moves messages.
type ScheduledCopy struct {
	Offset   offset.Queue
	Position offset.Physical
	Due      int64 // TIMER_OUT_MS, which stays the same when the message is moved
	Sender   netip.Addr
}

// endedCopiesBytes is how much log before the oldest pending message ScheduledCopiesWithEnded searches.
const endedCopiesBytes = 32 << 20

// ScheduledCopies returns the scheduled messages for topic that have the given message id, newest first: all in the
// log from the oldest pending message on, and of those that are only in the archive the pending ones
// that are due at about the given time (ms). Messages for other topics are never included: permission to send to one
// topic must not cancel messages of another.
//
// With an error, it also returns the copies found until then. With a miss (tier.IsMiss) it returns none, because the
// next attempt may find more.
func (p *Pending) ScheduledCopies(topic, unique string, due int64) (all []ScheduledCopy, err error) {
	return p.scheduledCopiesFrom(p.pendingFrom(), topic, unique, due)
}

// ScheduledCopiesWithEnded is [Pending.ScheduledCopies] that also finds the ended copies shortly before the oldest
// pending message.
func (p *Pending) ScheduledCopiesWithEnded(topic, unique string, due int64) (all []ScheduledCopy, err error) {
	return p.scheduledCopiesFrom(max(0, p.pendingFrom()-endedCopiesBytes), topic, unique, due)
}

func (p *Pending) scheduledCopiesFrom(from offset.Physical, topic, unique string, due int64) (all []ScheduledCopy, err error) {
	collect := func(m *message.Message) bool {
		if msginfo.OwningTopic(m) == topic {
			text, _ := message.Property(m.Properties, message.PropertyTimerOutMillis)
			due, _ := strconv.ParseInt(text, 10, 64) // the broker wrote it
			all = append(all, ScheduledCopy{m.QueueOffset, m.PhysicalOffset, due, m.BornHost.Addr().Unmap()})
		}
		return false
	}
	_, err = p.findByIDFrom(unique, from, collect)
	archived, searchErr := p.findArchivedDue(msginfo.KeyHash(p.topic, unique), due)
	_, readErr := p.matchAt(archived, unique, collect)
	if misses := errors.Join(err, searchErr, readErr); tier.IsMiss(misses) {
		return nil, misses
	}
	slices.SortFunc(all, func(a, b ScheduledCopy) int { return cmp.Compare(b.Offset, a.Offset) })
	return slices.Compact(all), cmp.Or(err, readErr, searchErr)
}

// pendingFrom returns a position before which the log has no pending message.
func (p *Pending) pendingFrom() offset.Physical {
	k, ok := p.Queue()
	if !ok {
		return 0
	}
	end := p.State.LogEnd() // first, because a message may be stored meanwhile
	bounds := p.State.LocalRange(k)
	oldest := p.State.OpenWaits(nil, p.Kind, bounds.Min, bounds.Max, 1)
	if len(oldest) == 0 {
		return end
	}
	if units, _ := p.State.Units(nil, k, oldest[0], 1); len(units) == 1 { // else all of the log is searched
		return units[0].Position
	}
	return 0
}

// Cancellations selects the copies that are pending and satisfy matches. It returns the arguments for [Pending.End]
// that cancel them, and the last of them in all, which is the oldest.
func (p *Pending) Cancellations(all []ScheduledCopy, matches func(ScheduledCopy) bool) (ends []Replacement, first ScheduledCopy) {
	for _, c := range all {
		if _, open := p.State.Waits(p.Kind, c.Offset); open && matches(c) {
			ends, first = append(ends, Replacement{Offset: c.Offset}), c
		}
	}
	return ends, first
}

// CancelResponder is the completion of [Pending.End] for cancelled scheduled messages. It calls Succeed if all were
// cancelled. If one was moved or delivered meanwhile, the request is served again.
type CancelResponder struct {
	EndResponder
	Succeed func()
}

// Done calls Succeed, or hands the request back to the gate.
func (c *CancelResponder) Done(o raftlog.Outcome) {
	defer c.Request.Recover()
	if o.Err != nil {
		c.Gate.RetryOrFail(c.Request, o.Err)
		return
	}
	for _, result := range o.Results {
		if result.Code == state.Stale {
			c.Gate.Retry(c.Request)
			return
		}
	}
	c.Succeed()
}

// RecallHandle returns the handle with which a producer can recall a scheduled message. due is its TIMER_OUT_MS and
// unique its message id.
func RecallHandle(topic, broker, due, unique string) string {
	return base64.URLEncoding.EncodeToString(fmt.Appendf(nil, "v1 %s %s %s %s", topic, broker, due, unique))
}
