package subscription

import (
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
)

// Status says whether a subscription is in use.
type Status uint8

const (
	Idle      Status = iota // no consumer with this subscription is connected
	Active                  // one is
	Abandoned               // the consumer group has gone on without the topic
	Deleted                 // with its topic. A consumer that returns still reads a new topic of that name in full
)

func (s Status) String() string { return [...]string{"idle", "active", "abandoned", "deleted"}[s] }

// Filter is a filter expression with its type, TAG or SQL92.
type Filter struct{ Type, Expression string }

// Unknown replaces filters that are too long or too many to record. It may match any message.
var Unknown = Filter{}

// These limits are part of the format.
const (
	FiltersMax         = 32
	ExpressionBytesMax = 16 << 10
	usePrecision       = 5000 // ms by which LastUsed may lag behind a commit
)

// Use is a filter, and the part of the topic to which it was applied.
type Use struct {
	Filter
	Ended int64 // when its last consumer left; 0 until other filters have replaced it
	// From and To are the consumer offsets, by queue id, when it began and ended. Missing ones are 0.
	From, To []offset.Queue
}

// Record is the subscription of a consumer group to a topic. Times are Unix milliseconds, and 0 if unknown.
type Record struct {
	Group, Topic string
	Status       Status
	Broadcast    bool   // all its consumers keep their own offsets
	Polls        bool   // the application asks for messages itself, as pull and simple consumers do
	Start        string // where it began: a topicattr.Start
	Since        int64  // when it began
	LastUsed     int64  // while it is Active, when it last changed
	Filters      []Use  // the current ones, then the former ones, latest first
}

// Obsolete reports whether no consumer is expected to continue from the subscription's offsets.
func (r Record) Obsolete() bool { return r.Broadcast || r.Status == Abandoned || r.Status == Deleted }

// Current returns the filters of the connected consumers, or of the last that were connected.
func (r Record) Current() []Filter {
	return r.filters(func(u Use) bool { return u.Ended == 0 })
}

// AppliedTo returns the filters with which the consumer group may have passed a message, as far as they are known.
func (r Record) AppliedTo(queue int32, o offset.Queue) []Filter {
	return r.filters(func(u Use) bool { return at(u.From, queue) <= o && (u.Ended == 0 || o < at(u.To, queue)) })
}

func (r Record) filters(wanted func(Use) bool) (all []Filter) {
	for _, u := range r.Filters {
		if wanted(u) && !slices.Contains(all, u.Filter) {
			all = append(all, u.Filter)
		}
	}
	return all
}

func at(offsets []offset.Queue, queue int32) offset.Queue {
	if int(queue) < len(offsets) {
		return offsets[queue]
	}
	return 0
}

// Has reports whether f is a current filter.
func (r Record) Has(f Filter) bool {
	return slices.ContainsFunc(r.Filters, func(u Use) bool { return u.Ended == 0 && u.Filter == f })
}

// Noted returns r after a leader's note, which describes the connected consumers. A note that is not Active changes
// only the status. A note is void unless its LastUsed is still that of r, except for an active one that has none.
// offsets are the present consumer offsets.
func (r Record) Noted(note Record, now int64, offsets []offset.Queue) Record {
	if (note.Status != Active || note.LastUsed != 0) && (note.LastUsed != r.LastUsed || r.Status == Deleted) {
		return r
	}

	if r.Status == Active {
		r.LastUsed = now
	}
	if r.Start == "" {
		r.Start, r.Since = note.Start, note.Since
	}
	if r.Status = note.Status; r.Status != Active {
		return r
	}

	var current, former []Use
	for _, u := range r.Filters {
		if u.Ended == 0 && note.Has(u.Filter) {
			current = append(current, u)
			continue
		}
		if u.Ended == 0 {
			u.Ended, u.To = max(r.LastUsed, 1), offsets
		}
		former = append(former, u)
	}
	for _, f := range note.Current() {
		if !r.Has(f) {
			current = append(current, Use{Filter: f, From: offsets})
		}
	}

	r.Filters = append(current, former[:min(len(former), FiltersMax)]...)
	r.Broadcast = note.Broadcast
	r.Polls = note.Polls
	r.LastUsed = now
	return r
}

// Moved returns r after its consumer offset in a queue was set to o, and whether that changes r. Such a subscription is
// in use even if its consumers send no heartbeats. After a rewind, the current filters apply to earlier messages too.
func (r Record) Moved(queue int32, o offset.Queue, now int64) (_ Record, changed bool) {
	if r.Status != Active && (r.Obsolete() || now-r.LastUsed >= usePrecision) {
		r.Status = Idle
		r.Broadcast = false
		r.LastUsed = now
		changed = true
	}
	for i, u := range r.Filters {
		if u.Ended == 0 && o < at(u.From, queue) {
			r.Filters = slices.Clone(r.Filters)
			u.From = slices.Clone(u.From)
			changed = true
			u.From[queue] = o
			r.Filters[i] = u
		}
	}
	return r, changed
}
