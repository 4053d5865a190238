package archive

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

// indexesAtOnce is how many indexes BytesByTopic reads in parallel.
const indexesAtOnce = 8

// sizeTable sums the archived bytes by topic id. Any user may ask for them, so an index is read only when its interval
// is new or has lost a class.
type sizeTable struct {
	turn    turn // guards the rest
	archive tier.Archive
	counted map[offset.Index]countedInterval
	bytes   map[uint32]int64
}

// countedInterval is an interval whose Classes are in the sums, unless its index is damaged.
type countedInterval struct {
	*state.ArchivedInterval
	isDamaged bool
}

// recount is the change of one interval since it was counted. old or now is nil if the interval is new or gone.
type recount struct {
	old, now *state.ArchivedInterval
	delta    map[uint32]int64
	err      error
}

// BytesByTopic brings the sums up to date for one step, and returns them. complete is false if a further call has more
// to add.
func (a *Archiver) BytesByTopic(ctx context.Context) (bytes map[string]int64, complete bool, err error) {
	s := &a.sizes
	if err := s.turn.enter(ctx); err != nil {
		return nil, false, err
	}
	defer s.turn.leave()

	archive := a.State.Archive()
	if archive == nil || archive.Name != s.archive || s.hasReplaced(archive) {
		s.reset(archive)
	}
	complete = true
	if archive == nil {
		return nil, true, nil
	}

	if changes := s.changes(archive); len(changes) > 0 {
		if _, err := a.open(ctx); err != nil {
			return nil, false, err
		}
		if complete, err = s.count(ctx, a, archive, changes); err != nil {
			return nil, false, err
		}
	}

	bytes = map[string]int64{}
	for id, n := range s.bytes {
		if t := a.State.TopicByID(id); t != nil {
			bytes[t.Name] = n
		}
	}
	return bytes, complete, nil
}

func (s *sizeTable) reset(archive *state.Archive) {
	s.archive = ""
	s.counted = map[offset.Index]countedInterval{}
	s.bytes = map[uint32]int64{}
	if archive != nil {
		s.archive = archive.Name
	}
}

// hasReplaced reports whether a repair has replaced an interval that was counted.
func (s *sizeTable) hasReplaced(archive *state.Archive) bool {
	return slices.ContainsFunc(archive.Intervals, func(iv *state.ArchivedInterval) bool {
		old, ok := s.counted[iv.Upload.Boundary]
		return ok && old.Upload != iv.Upload
	})
}

// changes returns the intervals whose classes differ from those that were counted. An interval only ever loses classes.
func (s *sizeTable) changes(archive *state.Archive) (all []*recount) {
	for boundary, old := range s.counted {
		now := archive.Record(boundary)
		switch gone := now == nil || len(now.Classes) == 0; {
		case gone && old.isDamaged:
			delete(s.counted, boundary)
		case gone:
			all = append(all, &recount{old: old.ArchivedInterval})
		case !old.isDamaged && len(now.Classes) != len(old.Classes):
			all = append(all, &recount{old: old.ArchivedInterval, now: now})
		}
	}
	for _, iv := range archive.Intervals {
		if _, ok := s.counted[iv.Upload.Boundary]; !ok {
			all = append(all, &recount{now: iv})
		}
	}
	return all
}

// count applies changes for the duration of a step, and reports whether it has applied them all.
func (s *sizeTable) count(ctx context.Context, a *Archiver, archive *state.Archive, changes []*recount) (complete bool, err error) {
	reader := tier.NewReader(tier.ReaderOptions{
		Store:      a.Store,
		CacheBytes: indexCacheBytes,
		OnDamage:   func(e *tier.DamagedError) { a.NoteDamage(e.Object) },
	})
	defer reader.Close()
	view, began := reader.View(archive.Name, nil).Waiting(ctx), time.Now()

	for batch := range slices.Chunk(changes, indexesAtOnce) {
		if batch[0] != changes[0] && time.Since(began) >= stepDuration {
			return false, nil
		}
		var reading sync.WaitGroup
		for _, c := range batch {
			reading.Go(func() { c.read(view) })
		}
		reading.Wait()

		for _, c := range batch {
			switch {
			case c.err == nil:
				s.apply(c)
			case !tier.IsDamage(c.err):
				return false, c.err
			case c.old == nil:
				s.counted[c.now.Upload.Boundary] = countedInterval{c.now, true}
			default: // the index has been deleted since it was counted, so nobody knows what to subtract
				s.reset(archive)
				return false, nil
			}
		}
	}
	return true, nil
}

func (c *recount) read(view tier.View) {
	weight := func(iv *state.ArchivedInterval, id uint8) int64 {
		if iv != nil && slices.ContainsFunc(iv.Classes, func(class tier.Class) bool { return class.ID == id }) {
			return 1
		}
		return 0
	}
	c.delta = map[uint32]int64{}
	c.err = view.Queues(&c.interval().Interval, func(q tier.Queue) bool {
		c.delta[q.Key.Topic] += (weight(c.now, q.Class) - weight(c.old, q.Class)) * q.Bytes
		return true
	})
}

func (c *recount) interval() *state.ArchivedInterval {
	if c.old != nil {
		return c.old
	}
	return c.now
}

func (s *sizeTable) apply(c *recount) {
	for topic, n := range c.delta {
		if s.bytes[topic] += n; s.bytes[topic] == 0 {
			delete(s.bytes, topic)
		}
	}
	if boundary := c.interval().Upload.Boundary; c.now == nil {
		delete(s.counted, boundary)
	} else {
		s.counted[boundary] = countedInterval{ArchivedInterval: c.now}
	}
}
