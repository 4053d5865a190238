package state

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/consumequeue/keyindex"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// Queries read the log first, and the archive only for what the log no longer has. An interval is archived before it
// leaves the log, and a query looks at the archive after its local read has failed. So a message that retention removes
// during a query is found in the archive.
//
// A query for an archived message may fail with a miss, an outage or damage (tier.IsReadFailure). Those errors wrap
// neither consumequeue.ErrOutOfRange nor commitlog.ErrNotFound, which always mean that the message is gone.

// MessageReader has the queries of State that read messages. One from [State.Blocking] waits for the object store where
// State's own return a miss.
type MessageReader struct {
	state *State
	ctx   context.Context // nil if it does not wait
}

// NonBlocking returns the reader behind the methods of State.
func (s *State) NonBlocking() MessageReader { return MessageReader{state: s} }

// Blocking returns a reader that waits for the object store until ctx ends. After that it still reads the log and the
// cache.
func (s *State) Blocking(ctx context.Context) MessageReader { return MessageReader{s, ctx} }

// Await calls try until it returns no miss, and fetches what is missing in between; see tier.Reader.Await.
func (s *State) Await(ctx context.Context, try func() error) error {
	return s.opts.ArchiveReader.Await(ctx, try)
}

// GivenUpError reports messages inside a queue's range that an operator has given up, because their object is damaged
// or missing. It also reports a hole of a compacted queue. Consumers pass over both. It wraps
// consumequeue.ErrOutOfRange and commitlog.ErrNotFound.
type GivenUpError struct {
	Next      offset.Queue // where reading goes on
	Compacted bool         // later messages with the same keys have replaced them, or their transactions have ended, so nothing is lost
}

func (e *GivenUpError) Error() string {
	if e.Compacted {
		return fmt.Sprintf("compaction has removed the messages before queue offset %d", e.Next)
	}
	return fmt.Sprintf("the archived messages before queue offset %d were given up", e.Next)
}

func (e *GivenUpError) Unwrap() []error {
	return []error{consumequeue.ErrOutOfRange, commitlog.ErrNotFound}
}

// NextReadable returns where reading goes on in queue k after err has said that the message at from is gone. It is from
// if that is not in the queue's past.
func (s *State) NextReadable(k consumequeue.Key, from offset.Queue, err error) offset.Queue {
	if givenUp, ok := errors.AsType[*GivenUpError](err); ok {
		from = max(from, givenUp.Next)
	}
	return max(from, s.Range(k).Min)
}

// ErrSearchLimit means that a search by key has not covered the oldest part of its time range.
var ErrSearchLimit = errors.New("the search by key has reached its limit in the archive")

// errArchiveBehind is possible on a member that has installed a snapshot: the interval that ends with a snapshot is
// archived by a later entry.
var errArchiveBehind = fmt.Errorf("%w: this member is catching up, and does not know the newest archived messages yet", tier.ErrUnavailable)

// coldArchive is the part of the archive that the log no longer has.
type coldArchive struct {
	archive *Archive
	end     offset.Physical // where the log begins
	count   int             // the number of the archive's intervals that begin before end
}

// Len implements tier.Intervals.
func (c *coldArchive) Len() int { return c.count }

// At implements tier.Intervals.
func (c *coldArchive) At(i int) *tier.Interval { return &c.archive.Intervals[i].Interval }

// cold returns nil if there is no archive.
func (s *State) cold() *coldArchive {
	m := s.live.Load()
	if m.archive() == nil || !s.ready.Load() {
		return nil
	}
	first := s.host.Log().FirstPosition()
	m.mu.RLock()
	c := &coldArchive{end: max(m.meta.retainedEnd, first), archive: m.archive()}
	m.mu.RUnlock()
	if c.archive == nil {
		return nil
	}
	c.count = sort.Search(len(c.archive.Intervals), func(i int) bool { return c.At(i).Start >= c.end })
	return c
}

func (c *coldArchive) isBehind() bool { return c.archive.End < c.end }

func (rd MessageReader) view(c *coldArchive) tier.View {
	view := rd.state.opts.ArchiveReader.View(c.archive.Name, c)
	if rd.ctx != nil {
		return view.Waiting(rd.ctx)
	}
	return view
}

// firstReadable returns the first ordinal of queue k, given the ordinals that the log has.
func (s *State) firstReadable(k consumequeue.Key, local offset.Range) offset.Queue {
	return max(min(hiddenOf(s.live.Load()).get(k), local.Max), s.firstKept(k, local))
}

// firstKept is firstReadable with the hidden messages.
func (s *State) firstKept(k consumequeue.Key, local offset.Range) offset.Queue {
	first := local.Min
	if s.Archive() != nil {
		first = min(first, s.FirstArchived(k))
	}
	return min(max(first, s.FirstOrdinal(k)), local.Max)
}

// LocalRange returns the part of [State.Range] that is in this member's log, without the survivors of a compacted
// queue.
func (s *State) LocalRange(k consumequeue.Key) offset.Range {
	if !s.ready.Load() {
		return offset.Range{}
	}
	local, shift := s.store.Range(k), s.Origin(k)
	first := s.firstReadable(k, local)
	if first < local.Min && s.carriesWithHoles(k) { // archived messages lie between the copies and the originals
		return local
	}
	return offset.Range{Min: s.withCarried(k, max(local.Min, first)) + shift, Max: local.Max + shift}
}

// LocalPosition returns where the part of this member's log begins that queue k needs from a queue offset on. A message
// that was carried forward needs only its copy. ok is false if the log has no such message.
func (s *State) LocalPosition(k consumequeue.Key, from offset.Queue) (at offset.Physical, ok bool, err error) {
	local := s.LocalRange(k)
	if from = max(from, local.Min); from >= local.Max {
		return 0, false, nil
	}
	ordinal := from - s.Origin(k)
	at, horizon, isCarried := s.Carried().OldestFrom(k, ordinal)
	if isCarried {
		ordinal = min(horizon, s.store.Range(k).Max)
	}
	units, err := s.store.Read(nil, k, ordinal, 1)
	if len(units) == 0 {
		return at, isCarried && err == nil, s.markDamage(err)
	}
	if !isCarried || units[0].Position < at {
		at = units[0].Position
	}
	return at, true, nil
}

// IsOnlyArchived reports whether the message at a queue offset is before the start of the log in a broker group that
// has an archive. The survivors of a compacted queue are in the log.
func (s *State) IsOnlyArchived(k consumequeue.Key, at offset.Queue) bool {
	if s.Archive() == nil || !s.ready.Load() {
		return false
	}
	ordinal, sparse := at-s.Origin(k), s.sparse(k)
	return ordinal < s.store.Range(k).Min && (ordinal < sparse.Min || ordinal >= sparse.Max)
}

// ReadAhead starts to fetch the archived messages of queue k from a queue offset on whose tags code wanted accepts. It
// never waits.
func (s *State) ReadAhead(k consumequeue.Key, from offset.Queue, wanted func(tagsCode int64) bool) {
	if !s.IsOnlyArchived(k, from) {
		return
	}
	if c := s.cold(); c != nil {
		s.NonBlocking().view(c).ReadAhead(k, from-s.Origin(k), wanted)
	}
}

// readArchived calls visit with those of count messages from an ordinal on that are only in the archive. ok is false if
// the first is not such a message.
func (rd MessageReader) readArchived(k consumequeue.Key, from offset.Queue, count int, withBytes bool, visit func(tier.Message) bool) (ok bool, err error) {
	s := rd.state
	if s.Archive() == nil || !s.ready.Load() {
		return false, nil
	}
	local := s.store.Range(k) // before cold, which then reaches at least as far
	c := s.cold()
	if c == nil || from >= local.Min || from < s.firstReadable(k, local) {
		return false, nil
	}
	count = int(min(offset.Queue(count), local.Min-from))
	if withBytes {
		err = rd.view(c).Messages(k, from, count, visit)
	} else {
		err = rd.view(c).Units(k, from, count, visit)
	}
	gap, isGap := errors.AsType[*tier.GapError](err)
	switch {
	case isGap && c.isBehind():
		return true, errArchiveBehind
	case isGap:
		return true, &GivenUpError{Next: min(gap.Next, local.Min) + s.Origin(k)}
	}
	return true, err
}

// archivedAt returns the message at a position that the log no longer has. It returns notLocal, the error of the local
// read, if the archive has none either.
func (rd MessageReader) archivedAt(p offset.Physical, withBytes bool, notLocal error) (m tier.Message, err error) {
	s := rd.state
	c := s.cold()
	switch {
	case c == nil || p >= c.end || !isGone(notLocal):
		return m, notLocal
	case p >= c.archive.End:
		return m, errArchiveBehind
	case withBytes:
		m, err = rd.view(c).MessageAt(p)
	default:
		m, err = rd.view(c).UnitAt(p)
	}
	isHidden := err == nil && (s.TopicByID(m.Queue.Topic) == nil || m.Ordinal < s.FirstVisible(m.Queue))
	if errors.Is(err, tier.ErrNotArchived) || isHidden {
		return tier.Message{}, fmt.Errorf("message at %d: %w", p, commitlog.ErrNotFound)
	}
	return m, err
}

func isGone(err error) bool {
	return errors.Is(err, commitlog.ErrNotFound) || errors.Is(err, consumequeue.ErrOutOfRange)
}

// archivedByTime returns the ordinal of the first message of queue k that was stored at or after a time (ms), or
// localFirst if no earlier one was.
func (rd MessageReader) archivedByTime(k consumequeue.Key, timestamp int64, localFirst offset.Queue) (offset.Queue, error) {
	c := rd.state.cold()
	if c == nil {
		return localFirst, nil
	}
	at, ok, err := rd.view(c).OrdinalByTime(k, timestamp)
	switch {
	case ok || err != nil:
		return min(at, localFirst), err
	case c.isBehind():
		return 0, errArchiveBehind
	}
	return localFirst, nil
}

// ArchivedSpan is what is known of the messages that are only in the archive without asking the object store.
type ArchivedSpan struct {
	Start, End                    offset.Physical // they lie in [Start, End)
	FirstStoreTime, LastStoreTime int64           // ms
}

// OnlyArchived returns the span of the messages that the log no longer has. ok is false if there are none, or if this
// member is catching up.
func (s *State) OnlyArchived() (span ArchivedSpan, ok bool) {
	c := s.cold()
	if c == nil || c.count == 0 || c.isBehind() {
		return span, false
	}
	first, last := c.At(0), c.At(c.count-1)
	return ArchivedSpan{first.Start, last.End, first.FirstStoreTime, last.LastStoreTime}, true
}

const (
	// keySearchIntervalsMax bounds the archived intervals that one search by key reads, each with about three requests to
	// the object store.
	keySearchIntervalsMax = 512
	// keySearchBatch is how many of them are read at the same time.
	keySearchBatch = 16
	// keySearchHashes is how many hashes are looked up together in one interval.
	keySearchHashes = 8
)

// ByKeys yields the results of [State.FindByKeys] one by one, so that a caller who has found its message saves the rest
// of the search. An error ends the sequence.
func (rd MessageReader) ByKeys(hashes []uint32, begin, end int64, limit int) iter.Seq2[offset.Physical, error] {
	return func(yield func(offset.Physical, error) bool) {
		left := limit
		yieldAll := func(found []offset.Physical, err error) (more bool) {
			for _, p := range found[:min(len(found), left)] {
				left--
				if !yield(p, nil) {
					return false
				}
			}
			if err != nil && left > 0 {
				yield(0, err)
			}
			return err == nil && left > 0
		}

		found, _, err := rd.state.findKeys(keyindex.Query{Hashes: hashes, Begin: begin, End: end, Max: limit})
		c := rd.state.cold()
		if c != nil { // the key index is trimmed later than the log
			found = slices.DeleteFunc(found, func(p offset.Physical) bool { return p < c.end })
		} else if rd.state.Carried().InUse() { // the copy of a carried message is in the index too
			first := rd.state.retainedEnd()
			found = slices.DeleteFunc(found, func(p offset.Physical) bool { return p < first })
		}
		if !yieldAll(found, err) || c == nil {
			return
		}

		if c.isBehind() {
			yield(0, errArchiveBehind)
			return
		}
		low := sort.Search(c.count, func(i int) bool { return c.At(i).LastStoreTime >= begin })
		high := sort.Search(c.count, func(i int) bool { return c.At(i).FirstStoreTime > end })
		oldest := max(low, high-keySearchIntervalsMax)
		for ; high > oldest; high -= keySearchBatch {
			if !yieldAll(rd.searchIntervals(c, max(oldest, high-keySearchBatch), high, hashes, begin, end, left)) {
				return
			}
		}
		if oldest > low {
			since := time.UnixMilli(c.At(oldest).FirstStoreTime).UTC().Format(time.RFC3339)
			yield(0, fmt.Errorf("%w: messages from before %s were not searched, give an earlier end time", ErrSearchLimit, since))
		}
	}
}

// searchIntervals searches the intervals [low, high). With a miss or an outage it returns only what is newer than the
// failed interval, because older messages could fill the limit and pass for the newest. With damage it returns what the
// other intervals have.
func (rd MessageReader) searchIntervals(c *coldArchive, low, high int, hashes []uint32, begin, end int64, limit int) ([]offset.Physical, error) {
	view := rd.state.NonBlocking().view(c)
	found, failures := make([][]offset.Physical, high-low), make([]error, high-low)
	search := func(i int) {
		for some := range slices.Chunk(hashes, keySearchHashes) {
			var positions []offset.Physical
			try := func() (err error) {
				positions, err = view.FindByKeys(c.At(low+i), some, begin, end, limit)
				return err
			}
			if rd.ctx == nil {
				failures[i] = try()
			} else {
				failures[i] = rd.state.Await(rd.ctx, try) // fetches the tables of all classes at the same time
			}
			found[i] = append(found[i], positions...)
			if failures[i] != nil {
				return
			}
		}
	}

	var searches sync.WaitGroup
	for i := range found {
		if rd.ctx == nil {
			search(i)
		} else {
			searches.Go(func() { search(i) })
		}
	}
	searches.Wait()

	all := slices.Concat(found...)
	slices.SortFunc(all, func(a, b offset.Physical) int { return cmp.Compare(b, a) })
	for i, failure := range slices.Backward(failures) {
		if failure == nil {
			continue
		}
		if tier.IsDamage(failure) {
			return all, failure
		}
		if tier.IsMiss(failure) {
			failure = errors.Join(failures...) // all misses are fetched together
		}
		newer := sort.Search(len(all), func(n int) bool { return all[n] < c.At(low+i).End })
		return all[:newer], failure
	}
	return all, nil
}

// FindByKeys is [State.FindByKeys].
func (rd MessageReader) FindByKeys(hashes []uint32, begin, end int64, limit int) (found []offset.Physical, err error) {
	for p, err := range rd.ByKeys(hashes, begin, end, limit) {
		if err != nil {
			return found, err
		}
		found = append(found, p)
	}
	return found, nil
}

// What the leader reads in order to archive its log. These queries use ordinals, and never look into the archive.

// Queues returns the queues that have ever had a message or a first ordinal, in no order.
func (s *State) Queues() []consumequeue.Key {
	if !s.ready.Load() {
		return nil
	}
	return s.store.Keys()
}

// OriginalCount returns the number of messages in the log, without copies.
func (s *State) OriginalCount() (n int64) {
	for _, k := range s.Queues() {
		r := s.store.Range(k)
		n += int64(r.Max - r.Min)
	}
	return n
}

// QueueStarts returns where the queues begin in the log, unless [State.FirstArchived] says so already.
func (s *State) QueueStarts() (starts []QueueStart) {
	for _, k := range s.Queues() {
		if first := s.store.Range(k).Min; first != s.FirstArchived(k) {
			starts = append(starts, QueueStart{k, first})
		}
	}
	return starts
}

// OrdinalsIn returns the ordinals of the unexpired messages of queue k that lie in [start, end) of the log. Max is the
// ordinal of the first message after end.
func (s *State) OrdinalsIn(k consumequeue.Key, start, end offset.Physical) (r offset.Range, err error) {
	if r.Min, err = s.store.Search(k, func(u consumequeue.Unit) (bool, error) { return u.Position >= start, nil }); err == nil {
		r.Max, err = s.store.Search(k, func(u consumequeue.Unit) (bool, error) { return u.Position >= end, nil })
	}
	r.Min = min(max(r.Min, s.FirstOrdinal(k)), r.Max)
	return r, s.markDamage(err)
}

// exportUnits is how many units ExportMessages reads at once.
const exportUnits = 1000

// ExportMessages calls visit with the verified messages of queue k that have the given ordinals, until visit returns
// false. The slices in a message are valid during the call. GroupTime is set only on request, because it costs another
// read. Nothing is added to the caches that consumers share.
func (s *State) ExportMessages(k consumequeue.Key, ordinals offset.Range, withGroupTime bool, visit func(tier.Message) bool) error {
	r := s.host.Log().Reader(false)
	defer r.Close()

	m := tier.Message{Queue: k, Ordinal: ordinals.Min}
	var units []consumequeue.Unit
	var near, entryEnd offset.Physical
	for m.Ordinal < ordinals.Max {
		var err error
		if units, err = s.store.Read(units[:0], k, m.Ordinal, int(min(ordinals.Max-m.Ordinal, exportUnits))); err != nil {
			return s.markDamage(err)
		}
		if len(units) == 0 {
			return fmt.Errorf("queue %s ends at %d: %w", keyName(k), m.Ordinal, consumequeue.ErrOutOfRange)
		}

		for i, u := range units {
			if u.Position >= near {
				near = nearEnd(units[i:])
			}
			p, err := messageOf(s.subRecord(&r, k, units, i, near))
			if err == nil && p.key != k {
				err = fmt.Errorf("it is of queue %s, its unit of %s: %w", keyName(p.key), keyName(k), commitlog.ErrCorrupt)
			}
			if err == nil && withGroupTime && u.Position >= entryEnd {
				m.GroupTime, entryEnd, err = s.entryAround(u.Position)
			}
			if err != nil {
				return fmt.Errorf("message at %d: %w", u.Position, err)
			}

			m.Unit = u
			m.StoreTime = p.storeTime
			m.Stored = p.stored
			m.KeyHashes = m.KeyHashes[:0]
			for b := p.keyHashes; len(b) > 0; b = b[4:] {
				m.KeyHashes = append(m.KeyHashes, binary.BigEndian.Uint32(b))
			}
			if !visit(m) {
				return nil
			}
			m.Ordinal++
		}
	}
	return nil
}

// ExportUnit returns the unit of the message of queue k that has an ordinal. It does not read the log.
func (s *State) ExportUnit(k consumequeue.Key, ordinal offset.Queue) (consumequeue.Unit, error) {
	units, err := s.store.Read(nil, k, ordinal, 1)
	if len(units) == 0 {
		return consumequeue.Unit{}, cmp.Or(s.markDamage(err), consumequeue.ErrOutOfRange)
	}
	return units[0], nil
}

// entryAround returns the group time and the end of the entry that holds the byte at p.
func (s *State) entryAround(p offset.Physical) (groupTime int64, end offset.Physical, err error) {
	e, err := s.host.Log().EntryAt(p)
	if err != nil {
		return 0, 0, err
	}
	batch, err := commitlog.DecodeBatch(e.Data)
	if err != nil {
		return 0, 0, err
	}
	start, err := s.host.Log().DataPosition(e.Index)
	return batch.GroupTime, start + offset.Physical(len(e.Data)), err
}
