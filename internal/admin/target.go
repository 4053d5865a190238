package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/when"
)

// Target is the destination of an offset reset: a queue offset, or the first message stored at or after a time. The
// zero value is the end of each queue.
type Target struct {
	Skipped  bool // the first message that an instance has skipped; only for PlanReplay and ApplyReset
	ByOffset bool
	Offset   offset.Queue // if ByOffset
	Time     time.Time    // unless ByOffset; the zero time is the end of the queue
}

// epoch is earlier than every message.
var epoch = time.UnixMilli(0)

// A number in [millisMin, millisEnd) is most likely a timestamp in milliseconds, given by mistake. Larger numbers are
// offsets again: a restore or a recovery renumbers the queues, starting from the wall clock in microseconds.
const (
	millisMin = 1e11
	millisEnd = 1e14
)

// ErrFuture is a target time that has not come yet.
var ErrFuture = errors.New("in the future; use last for the end of the queue")

// ParseTarget parses "first" or "earliest", "last" or "latest", an offset, or a time in any form that [when.Parse]
// accepts. A time without a zone is in the zone of now.
func ParseTarget(text string, now time.Time) (Target, error) {
	switch text {
	case "first", "earliest":
		return Target{Time: epoch}, nil
	case "last", "latest":
		return Target{}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		if millisMin <= n && n < millisEnd {
			return Target{}, fmt.Errorf("%s is not an offset; if it is a time in milliseconds, write %q", text, when.Zoned(time.UnixMilli(n).In(now.Location())))
		}
		return Target{ByOffset: true, Offset: offset.Queue(n)}, nil
	}
	t, err := when.Parse(text, now)
	if err != nil {
		return Target{}, fmt.Errorf("%w, or first, last or an offset", err)
	}
	if t.After(now) {
		return Target{}, fmt.Errorf("%s is %w", when.Zoned(t), ErrFuture)
	}
	return Target{Time: t}, nil
}

// ParseRemoteTarget is ParseTarget for a user whose time zone is unknown. It refuses a time whose meaning depends on
// the zone.
func ParseRemoteTarget(text string, now time.Time) (Target, error) {
	if _, err := when.ParseRemote(text, now); errors.Is(err, when.ErrNoZone) {
		return Target{}, err
	}
	return ParseTarget(text, now.UTC())
}

// IsFirst reports whether the target is the oldest message of each queue.
func (t Target) IsFirst() bool { return !t.ByOffset && t.Time.Equal(epoch) }

// Nearest returns the offset of the target in one queue. For an offset outside the queue, it returns the nearest end.
func (t Target) Nearest(ctx context.Context, index QueueIndex, q client.Queue) (offset.Queue, error) {
	if t.IsFirst() {
		return index.MinOffset(ctx, q)
	}
	at, inside, err := resolve(ctx, index, q, t)
	if err != nil || inside {
		return at, err
	}
	first, err := index.MinOffset(ctx, q)
	if err != nil || at < first {
		return first, err
	}
	end, err := index.MaxOffset(ctx, q)
	return min(at, end), err
}

func (t Target) String() string {
	if t.Skipped {
		return "the first skipped message"
	}
	switch {
	case t.ByOffset:
		return fmt.Sprintf("offset %d", t.Offset)
	case t.Time.IsZero():
		return "the end"
	case t.IsFirst():
		return "the first message"
	}
	return "the first message since " + when.Zoned(t.Time)
}

// ParseQueue restricts a scope to a queue in the form that other commands print: N or BROKER/N. "" selects all queues.
func (s *Scope) ParseQueue(text string) error {
	s.QueueID = AllQueues
	if text == "" {
		return nil
	}
	broker, number, named := strings.Cut(text, "/")
	if !named {
		broker, number = "", text
	}
	n, err := strconv.ParseUint(number, 10, 31)
	if err != nil || (named && broker == "") {
		return fmt.Errorf("%q is not a queue; use its number, or BROKER/NUMBER", text)
	}
	s.Broker, s.QueueID = broker, int32(n)
	return nil
}
