package state

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// fetchUnitsMax is how many units before and after a missing message the log is told of.
const fetchUnitsMax = 32

// subRecord reads the message of units[n], and on to near. If that has to come from the disk, the log learns which
// messages of queue k the caller reads, so that it can ask for them together.
func (s *State) subRecord(r *commitlog.Reader, k consumequeue.Key, units []consumequeue.Unit, n int, near offset.Physical) (commitlog.SubRecord, error) {
	u := &units[n]
	sub, err := r.CachedSubRecord(u.Position, u.Size, near)
	if err != commitlog.ErrNotCached {
		return sub, err
	}
	first, end := max(n-fetchUnitsMax, 0), min(n+fetchUnitsMax, len(units))
	s.host.Log().Fetch(uint64(k.Topic)<<32|uint64(k.Queue), extentsOf(units[first:end]), n-first)
	return r.SubRecord(u.Position, u.Size, near)
}

func extentsOf(units []consumequeue.Unit) []commitlog.Extent {
	all := make([]commitlog.Extent, len(units))
	for i, u := range units {
		all[i] = commitlog.Extent{Position: u.Position, Size: int64(u.Size)}
	}
	return all
}

// Prefetch brings the messages of queue k at the given queue offsets into the page cache, in the order of the log and
// with several requests at a time. It returns when they are there. It leaves out those that are only in the archive,
// and leaves errors to the reads that follow.
func (s *State) Prefetch(k consumequeue.Key, offsets []offset.Queue) {
	offsets = slices.Sorted(slices.Values(offsets))
	var wanted, read []consumequeue.Unit
	var first offset.Queue // of read
	for _, at := range offsets {
		if s.IsOnlyArchived(k, at) {
			continue
		}
		if at >= first+offset.Queue(len(read)) {
			first = at
			read, _ = s.Units(read[:0], k, at, fetchUnitsMax)
		}
		if len(read) > 0 {
			wanted = append(wanted, read[at-first])
		}
	}
	if len(wanted) > 0 {
		slices.SortFunc(wanted, func(a, b consumequeue.Unit) int { return cmp.Compare(a.Position, b.Position) })
		s.host.Log().Prefetch(extentsOf(wanted))
	}
}

// IsCold reports whether the message of queue k at a queue offset is likely to come from the disk: it lies more than
// hotBytes before the end of the log, or the page cache has just lacked a newer one.
func (s *State) IsCold(k consumequeue.Key, at offset.Queue, hotBytes int64) bool {
	buffer := unitBuffers.Get().(*[1]consumequeue.Unit)
	defer unitBuffers.Put(buffer)
	units, err := s.Units(buffer[:0], k, at, 1)
	if err != nil || len(units) == 0 {
		return false
	}
	return int64(s.LogEnd()-units[0].Position) > hotBytes || s.host.Log().IsCold(units[0].Position)
}

// IsLightCold is IsCold for the first message of a light queue at or after an offset.
func (s *State) IsLightCold(name string, from offset.Queue, hotBytes int64) bool {
	var buffer [1]light.Reference
	references, q := s.Light().References(buffer[:0], name, from, 1)
	if len(references) == 0 {
		return false
	}
	k := consumequeue.Key{Topic: q.Parent, Queue: references[0].Queue}
	return s.IsCold(k, references[0].Ordinal+s.Origin(k), hotBytes)
}

var unitBuffers = sync.Pool{New: func() any { return new([1]consumequeue.Unit) }}

// ReadsDisk reports whether the page cache has lately lacked a message.
func (s *State) ReadsDisk() bool { return s.ready.Load() && s.host.Log().IsCold(0) }

// BacklogDelay returns how long a reader of old messages should wait before it reads on, so that commits come first.
func (s *State) BacklogDelay() time.Duration {
	if !s.ready.Load() {
		return 0
	}
	return s.host.Log().BacklogDelay()
}
