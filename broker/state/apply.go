package state

import (
	"fmt"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// changes collects what one call of Apply changed, for the hooks. It is reused, and must be reset before every call, including the first.
type changes struct {
	applyCall  uint64 // incremented by each reset, which invalidates all advanceRefs
	advances   []Advance
	light      []light.Change
	topics     []string
	groups     []string
	outdated   []uint32 // see Options.OnOffsetsOutdated
	settings   bool     // some changed
	access     bool     // users or rules changed
	subscribed bool     // a consumer group may have subscribed to a topic
	starts     []leaderStart
	boundary   bool         // the entry applied last holds a boundary
	retainFrom offset.Index // retention may remove the log before this index; 0 if unchanged
}

type leaderStart struct {
	member string
	term   offset.Term
}

func (c *changes) reset() {
	c.applyCall++
	c.light, c.outdated = c.light[:0], c.outdated[:0]
	c.settings, c.access, c.subscribed = false, false, false
	c.advances, c.topics, c.groups, c.starts = c.advances[:0], c.topics[:0], c.groups[:0], c.starts[:0]
}

// entry is the entry that is being applied.
type entry struct {
	*raftlog.Committed
	wallTime int64
	out      *changes
}

func (e *entry) end() offset.Physical { return e.Position + offset.Physical(len(e.Data)) }

// apply applies one entry beyond the applied ones (design D16). A batch that does not decode or an unknown kind panics: this member must not
// go on with a state that others do not have. An error means that the queues cannot be written.
func (m *machine) apply(c *raftlog.Committed, out *changes) ([]raftlog.Result, error) {
	batch, err := commitlog.DecodeBatch(c.Data)
	if err != nil {
		panic(fmt.Sprintf("BUG: entry %d of term %d: %v", c.Index, c.Term, err))
	}
	e := entry{c, batch.WallTime, out}
	m.mu.Lock()
	m.meta.groupTime = max(m.meta.groupTime, batch.GroupTime)
	m.meta.wallTime = max(m.meta.wallTime, batch.WallTime)
	m.mu.Unlock()
	out.boundary = false
	results := make([]raftlog.Result, batch.Count) // in place: a copy for each message would show
	cancelled := 0                                 // so many of the next sub-records have no effect
	for n := 0; ; n++ {
		sub, at, ok, err := batch.Next()
		if err != nil {
			panic(fmt.Sprintf("BUG: entry %d of term %d: %v", c.Index, c.Term, err))
		}
		if !ok {
			break
		}
		r := &results[n]
		r.Position = c.Position + offset.Physical(at)
		if cancelled > 0 {
			r.Code = SpanCancelled
			cancelled = max(cancelled-1, int(sub.Span))
			continue
		}
		if err := m.applySub(&e, &sub, r); err != nil {
			return nil, err
		}
		if r.Code != OK {
			cancelled = int(sub.Span)
		}
	}
	if out.boundary { // after the whole entry, whose messages are all removed with the snapshot point
		survivorsOf(m).Mark(e.end(), m.queues.Next)
	}
	m.mu.Lock()
	m.meta.applied, m.meta.end = c.Index, e.end()
	m.mu.Unlock()
	m.publish()
	return results, nil
}

// applySub applies one sub-record and completes r, whose Position is set.
func (m *machine) applySub(e *entry, sub *commitlog.SubRecord, r *raftlog.Result) error {
	if sub.Version != kindVersion {
		panic(fmt.Sprintf("FATAL entry %d of term %d: version %d of kind %d (%v) is not known to this release", e.Index, e.Term, sub.Version, sub.Kind, Kind(sub.Kind)))
	}
	if Kind(sub.Kind) == KindMessage {
		return m.applyMessage(e, sub, r)
	}
	known := commandSpecs[sub.Kind]
	if known == nil {
		panic(fmt.Sprintf("FATAL entry %d of term %d: kind %d is not known to this release", e.Index, e.Term, sub.Kind))
	}
	known.apply(m, *e, sub.Payload, r)
	return nil
}
