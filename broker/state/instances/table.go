package instances

import (
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

// These values are part of the format.
const (
	// GuardTime is how long the leader checks every offset of the instances that a reset binds, once the first consumer
	// has followed it.
	GuardTime = time.Minute
	// FiltersMax is how many filters may be in force for one consumer group and topic.
	FiltersMax = 32
	// NamesMax is how many instances Skips names on each side.
	NamesMax = 8
)

// Key names a queue as a consumer group reads it. Filters and bindings are kept under queue -1.
type Key struct {
	Group, Topic string
	Queue        int32
}

// Row is what the table has for one Key.
type Row struct {
	Reset    Reset
	Skips    Skips
	Filters  []Filter
	Bindings []Binding // sorted by client id
	Place    Place
}

// Table has the rows by consumer group.
type Table map[string]map[Key]Row

// Put stores a row, or removes it and reports false if it is empty.
func (t Table) Put(k Key, r Row) (stored bool) {
	if r.Reset.ID == 0 && r.Skips.Count == 0 && len(r.Filters) == 0 && len(r.Bindings) == 0 && r.Place.Joined == 0 {
		delete(t[k.Group], k)
		if len(t[k.Group]) == 0 {
			delete(t, k.Group)
		}
		return false
	}
	if t[k.Group] == nil {
		t[k.Group] = map[Key]Row{}
	}
	t[k.Group][k] = r
	return true
}

// Reset is the latest offset reset of a queue.
type Reset struct {
	ID           int64 // equal in all copies of one request; 0 if there was no reset
	To           offset.Queue
	Awaited      []string // the broadcasting instances that have yet to follow it
	Followed     []string // the other instances that have followed it; "" stands for all that send no heartbeats
	GuardedUntil int64    // group time in ms; 0 until the first of those has followed it
	Began        int64    // Unix ms
	Source
}

// Source is what the leader knew when it proposed a reset.
type Source struct {
	End     offset.Queue // the end of the queue; no offset from before the reset is higher
	Request int64        // a hash that is equal in the copies of a request without an id, or else 0
	Term    int64
}

// Skips counts the messages of a queue that one instance passed although another subscribed to them.
type Skips struct {
	Count       int64
	First, Last offset.Queue
	Noted       int64    // when Last was counted, in Unix ms
	By, For     []string // the instances that passed them, and those that subscribed to them
}

// EndsIn reports whether the last skipped message is among those that a queue holds.
func (s Skips) EndsIn(held offset.Range) bool { return held.Min <= s.Last && s.Last < held.Max }

// Filter is a subscription expression.
type Filter struct{ Type, Expression string }

// Env is what a change needs from the rest of the state.
type Env struct {
	WallTime, GroupTime int64                           // ms
	Generation          uint32                          // the generation of the consumer offset
	Translate           func(offset.Queue) offset.Queue // renumbers an offset from before a restore
}

// Change is a change of one row.
type Change interface {
	// Apply changes r. If it reports false, the change has no effect and r must be discarded.
	Apply(r *Row, env Env) bool
	visit(c *codec)
	operation() uint8
}

// BeginReset records a reset, unless it repeats the latest one. Skips that it replays are no longer counted.
type BeginReset struct {
	ID       int64
	To       offset.Queue
	Retained offset.Queue // the first offset of the queue
	Awaited  []string
	Source
}

// Apply implements Change.
func (b *BeginReset) Apply(r *Row, env Env) bool {
	if b.ID == r.Reset.ID {
		return false
	}
	r.Reset = Reset{ID: b.ID, To: b.To, Awaited: b.Awaited, Began: env.WallTime, Source: b.Source}
	if b.To <= max(b.Retained, env.Translate(r.Skips.First)) {
		r.Skips = Skips{}
	}
	return true
}

// FollowReset records that an instance has followed the reset with an ID.
type FollowReset struct {
	ID       int64
	Instance string
}

// Apply implements Change.
func (f *FollowReset) Apply(r *Row, env Env) bool {
	if f.ID != r.Reset.ID {
		return false
	}
	if !slices.Contains(r.Reset.Followed, f.Instance) {
		r.Reset.Followed = append(slices.Clip(r.Reset.Followed), f.Instance)
	}
	if r.Reset.GuardedUntil == 0 {
		r.Reset.GuardedUntil = env.GroupTime + GuardTime.Milliseconds()
	}
	return true
}

// FollowBroadcastReset is FollowReset for a broadcasting instance.
type FollowBroadcastReset struct{ FollowReset }

// Apply implements Change.
func (f *FollowBroadcastReset) Apply(r *Row, _ Env) bool {
	r.Reset.Awaited = slices.DeleteFunc(slices.Clone(r.Reset.Awaited), func(name string) bool { return name == f.Instance })
	return f.ID == r.Reset.ID
}

// CountSkips counts skipped messages, except those between the first and the last that are counted already.
type CountSkips struct {
	Generation uint32         // the generation of the consumer offset when the messages were read
	Retained   offset.Queue   // the first offset of the queue; a count that ends below it starts over
	Offsets    []offset.Queue // ascending
	By, For    []string
}

// Apply implements Change.
func (c *CountSkips) Apply(r *Row, env Env) bool {
	if c.Generation != env.Generation || len(c.Offsets) == 0 {
		return false
	}
	s := &r.Skips
	if s.First, s.Last = env.Translate(s.First), env.Translate(s.Last); s.Last < c.Retained {
		*s = Skips{}
	}
	before := *s
	for _, at := range c.Offsets {
		if before.Count == 0 || at < before.First || at > before.Last {
			s.Count++
			s.Last = max(s.Last, at)
			s.Noted = env.WallTime
		}
	}
	if before.Count == 0 || c.Offsets[0] < s.First {
		s.First = c.Offsets[0]
	}
	s.By, s.For = JoinNames(s.By, c.By), JoinNames(s.For, c.For)
	return true
}

// ForgetSkips ends the count of a light queue, unless it has changed.
type ForgetSkips struct{ Count int64 }

// Apply implements Change.
func (f *ForgetSkips) Apply(r *Row, _ Env) bool {
	if r.Skips.Count == f.Count {
		r.Skips = Skips{}
	}
	return true
}

// ConcernsLightQueue reports whether a change needs no topic. The row of a light queue has only skips.
func ConcernsLightQueue(k Key, c Change) bool {
	switch c.(type) {
	case *CountSkips, *ForgetSkips:
		return strings.HasPrefix(k.Topic, "%LMQ%")
	}
	return false
}

// JoinNames returns the first NamesMax names of the sorted union of a and b.
func JoinNames(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), NamesMax)]
}

// AddFilter puts a filter in force, unless there are FiltersMax others.
type AddFilter struct{ Filter }

// Apply implements Change.
func (a *AddFilter) Apply(r *Row, _ Env) bool {
	if !slices.Contains(r.Filters, a.Filter) {
		r.Filters = append(slices.Clip(r.Filters), a.Filter)
	}
	return len(r.Filters) <= FiltersMax
}

// RemoveFilter ends a filter.
type RemoveFilter struct{ Filter }

// Apply implements Change.
func (d *RemoveFilter) Apply(r *Row, _ Env) bool {
	r.Filters = slices.DeleteFunc(slices.Clone(r.Filters), func(f Filter) bool { return f == d.Filter })
	return true
}
