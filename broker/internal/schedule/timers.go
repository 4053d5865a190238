package schedule

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// Scheduled messages: TIMER_DELIVER_MS, TIMER_DELAY_MS, TIMER_DELAY_SEC, __STARTDELIVERTIME.
// 370 RECALL_MESSAGE cancels one (handle_recall.go).
//
// Source: TimerMessageStore, whose timer wheel has a log of its own. Here a scheduled message is pending in the timer
// topic, with its delivery time as its tags code. The leader keeps the times of all pending messages in memory, and
// loads them from the consume queue at the start of its term.

// Timers delivers scheduled messages while this member leads. The goroutine that runs Lead owns its heaps.
type Timers struct {
	ingest.Pending
	host      func() netip.AddrPort
	wall      func() time.Time
	groupTime func() int64 // group time, ms
	timeline  *clock.Timeline
	isAlone   func() bool
	wake      wait.Bell // messages were added to the timer topic
	// copying keeps Lead and Move from copying the same message. The second copy would have no effect, but would take the
	// disk space that was set aside for the next messages.
	copying wait.Lock

	byWall      timerHeap
	byTimeline  timerHeap    // messages whose wall-clock time is wrong, by the time of timeline
	pruneAt     [2]int       // the lengths of byWall and byTimeline above which they are pruned
	skewChecked offset.Queue // correctSkew has examined all messages before this offset
	loaded      offset.Queue // load has read all messages before this offset, or left them to archived

	prefetcher *prefetcher
	archived   *archivedTimers // nil until this leader has seen an archive
}

// NewTimers returns the leader task that releases scheduled messages.
func NewTimers(d *Deps) *Timers {
	return &Timers{
		Pending:   d.Scheduled,
		host:      d.Host,
		wall:      d.Now,
		groupTime: d.GroupClock.Now,
		timeline:  d.Timeline,
		isAlone:   d.Self.IsAlone,
		wake:      wait.NewBell(),
		copying:   wait.NewLock(),
	}
}

// One batch is read and proposed at once, in several entries, because many messages may be due together and each entry
// waits for the disks of a majority. The earliest messages go first, and a batch has at least one. The rest stay in the
// heap, and the next batch follows without a pause.
//
// The heaps have no bound of their own. They hold 16 bytes for each pending message, and ended messages are pruned
// whenever a heap has doubled.
const (
	batchMessagesMax = 8192
	// BatchBytesMax is the size at which a batch of due messages is closed.
	BatchBytesMax = 4 * ingest.ReleaseBytesMax
)

// timer is the delivery time (ms) and the queue offset of a pending message.
type timer struct {
	due int64
	at  offset.Queue
}

// timerHeap is a min-heap by delivery time, then by queue offset.
type timerHeap []timer

func (h timerHeap) Len() int { return len(h) }

func (h timerHeap) Less(i, j int) bool {
	return h[i].due < h[j].due || (h[i].due == h[j].due && h[i].at < h[j].at)
}

func (h timerHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

func (h *timerHeap) Push(x any) { *h = append(*h, x.(timer)) }

func (h *timerHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// popDue moves the timers that are due at now to all, until all has batchMessagesMax. It also returns the time until
// the next timer is due, but at most a minute, because the clock may be set forward.
func (h *timerHeap) popDue(all []timer, now int64) (_ []timer, next time.Duration) {
	for len(*h) > 0 && (*h)[0].due <= now && len(all) < batchMessagesMax {
		all = append(all, heap.Pop(h).(timer))
	}
	if len(*h) == 0 {
		return all, time.Minute
	}
	return all, min(time.Duration((*h)[0].due-now)*time.Millisecond, time.Minute)
}

// prune removes the timers of messages that are no longer pending, because they were recalled or delivered from the
// other heap. Of several timers for one message it keeps the earliest.
func (h *timerHeap) prune(open func(at offset.Queue) bool) {
	all := slices.DeleteFunc(*h, func(e timer) bool { return !open(e.at) })
	slices.SortFunc(all, func(a, b timer) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.due, b.due)) })
	*h = slices.Clone(slices.CompactFunc(all, func(a, b timer) bool { return a.at == b.at }))
	heap.Init(h)
}

// Lead delivers due messages until ctx ends. It runs while this member is the leader.
func (t *Timers) Lead(ctx context.Context) {
	t.byWall, t.loaded = nil, 0
	t.byTimeline, t.skewChecked = nil, 0
	t.pruneAt = [2]int{batchMessagesMax, batchMessagesMax}
	t.prefetcher = &prefetcher{state: t.State}
	defer t.prefetcher.running.Wait()
	t.timeline.MarkNow()
	wait.Repeat(ctx, t.wake, func(ctx context.Context) time.Duration {
		pause, err := t.deliver(ctx)
		if err == nil {
			return pause
		}
		if !rpc.IsTransient(err) {
			t.Logger.Error("scheduled messages not delivered", "error", err)
		}
		return releasePause
	})
	if t.archived != nil {
		t.archived.running.Wait()
		t.archived = nil
		t.DueTimes.Reset()
	}
}

func (t *Timers) isOpen(at offset.Queue) bool {
	_, open := t.State.Waits(t.Kind, at)
	return open
}

// pushAll adds timers to a heap.
func (h *timerHeap) pushAll(all []timer) {
	for _, e := range all {
		heap.Push(h, e)
	}
}

// deliver delivers one batch of due messages and returns the time until it should be called again.
func (t *Timers) deliver(ctx context.Context) (pause time.Duration, err error) {
	k, ok := t.Queue()
	if !ok {
		return time.Minute, nil
	}
	if err := t.load(ctx, k); err != nil {
		return 0, err
	}
	if err := t.correctSkew(ctx, k); err != nil {
		return 0, err
	}

	for i, h := range []*timerHeap{&t.byWall, &t.byTimeline} {
		if len(*h) > t.pruneAt[i] {
			h.prune(t.isOpen)
			t.pruneAt[i] = 2*len(*h) + batchMessagesMax
		}
	}
	batch, next := t.byTimeline.popDue(nil, t.timeline.Now())
	for i := range batch {
		batch[i].due = 0 // it has waited long enough, whatever the wall clock says now
	}
	batch, nextByWall := t.byWall.popDue(batch, t.wall().UnixMilli())
	next = min(next, t.prefetcher.advance(ctx, k, t.byWall, t.wall().UnixMilli()))
	if len(batch) == 0 {
		if t.skewChecked < t.loaded && t.skewChecked > 0 {
			next = 0 // correctSkew has more to examine
		}
		return min(next, nextByWall), nil
	}

	t.copying.Lock()
	r, err := t.release(ctx, &t.Pending, k, batch)
	t.copying.Unlock()

	t.byWall.pushAll(batch[r.done:])
	t.byTimeline.pushAll(r.early)
	if late := append(r.unread, r.damaged...); len(late) > 0 {
		t.followArchive(ctx, k).addLate(late)
	}
	return 0, err
}

// followArchive returns the helpers for archived messages, and starts them at the first call of a term.
func (t *Timers) followArchive(ctx context.Context, k consumequeue.Key) *archivedTimers {
	if t.archived == nil {
		t.archived = startArchivedTimers(ctx, t, k)
		t.byWall, t.loaded = t.byWall[:0], 0 // DueTimes needs the earlier messages too
	}
	return t.archived
}

// load adds to the heaps the pending messages that were stored since its last call, and those that were read from the
// archive.
func (t *Timers) load(ctx context.Context, k consumequeue.Key) error {
	bounds := t.State.Range(k)
	if err := t.EndRemoved(ctx, bounds.Min); err != nil {
		return err
	}
	if t.archived != nil || t.State.Archive() != nil {
		found := t.followArchive(ctx, k).takeFound()
		t.byWall.pushAll(found.byWall)
		t.byTimeline.pushAll(found.byTimeline)
		if from := max(t.loaded, bounds.Min); t.State.IsOnlyArchived(k, from) {
			t.loaded = t.FirstInLog(k, bounds)
			t.archived.load(ctx, offset.Range{Min: from, Max: t.loaded})
		}
		defer func() { t.DueTimes.Cover(t.loaded, t.isOpen) }()
	}
	next, err := t.ForEach(k, max(t.loaded, bounds.Min), bounds.Max, func(at offset.Queue, u consumequeue.Unit) bool {
		heap.Push(&t.byWall, timer{u.TagsCode, at})
		if t.archived != nil {
			t.DueTimes.Add(at, u)
		}
		return true
	})
	t.loaded = max(t.loaded, next)
	return err
}

// released is the outcome of a release. It has dealt with the first done timers, and delivered or dropped those that
// are in none of its lists.
type released struct {
	done    int
	early   []timer // their delay has not really elapsed; by the time of the timeline
	unread  []timer // they are archived, and not in the cache or the store does not answer
	damaged []timer // their archived object is damaged or missing
}

// release delivers messages from the start of all, up to BatchBytesMax, reading them through p. It uses no mutable
// state of t.
func (t *Timers) release(ctx context.Context, p *ingest.Pending, k consumequeue.Key, all []timer) (r released, err error) {
	var replacements []ingest.Replacement
	for size := 0; r.done < len(all) && size < BatchBytesMax; r.done++ {
		if r.done%prefetchChunk == 1 && t.State.ReadsDisk() { // these may be overdue, or too many for the prefetcher
			t.State.Prefetch(k, offsetsOf(all[r.done:min(r.done+prefetchChunk, len(all))]))
		}
		e := all[r.done]
		if !t.isOpen(e.at) { // recalled, or moved
			continue
		}
		m, err := p.Read(k, e.at)
		_, givenUp := errors.AsType[*state.GivenUpError](err)
		switch {
		case errors.Is(err, commitlog.ErrCorrupt):
			replacements = append(replacements, t.replaceCorrupt(e.at, err)...)
		case givenUp:
			t.Logger.Error("scheduled message lost: its archived object was given up", "queueOffset", uint64(e.at))
			replacements = append(replacements, ingest.Replacement{Offset: e.at})
		case tier.IsDamage(err):
			r.damaged = append(r.damaged, e)
		case tier.IsReadFailure(err):
			r.unread = append(r.unread, e)
		case err != nil:
			return released{}, err
		default:
			if remaining := t.timeline.Remaining(m.StoreTimestamp, e.due); remaining > 0 {
				r.early = append(r.early, timer{t.timeline.Now() + remaining, e.at})
				continue
			}
			replacements = append(replacements, t.delivery(&m))
			size += replacements[len(replacements)-1].Size()
		}
	}

	for len(replacements) > 0 {
		if replacements, err = t.EndAndWait(ctx, replacements); err != nil {
			return released{}, err
		}
		for i := range replacements { // the topic changed meanwhile
			m, err := p.Read(k, replacements[i].Offset)
			if err != nil {
				return released{}, err
			}
			replacements[i] = t.delivery(&m)
		}
	}
	return r, nil
}

// replaceCorrupt decides what happens to a message that cannot be read. It stays pending for a leader that has an
// intact copy. If the broker group has no other member, the message is ended without a replacement, because it would
// otherwise hold the log forever.
func (t *Timers) replaceCorrupt(at offset.Queue, err error) []ingest.Replacement {
	if !t.isAlone() {
		t.Logger.Error("scheduled message skipped: it cannot be read, and stays pending for another leader", "error", err)
		return nil
	}
	t.Logger.Error("scheduled message lost: it cannot be read, and no other member has a copy", "queueOffset", uint64(at), "error", err)
	return []ingest.Replacement{{Offset: at}}
}

// delivery returns the replacement that puts a pending message into its real topic. If that topic was deleted, the
// message is dropped.
func (t *Timers) delivery(pending *message.Message) ingest.Replacement {
	name, _ := message.Property(pending.Properties, message.PropertyRealTopic)
	topic := t.State.Topic(name)
	if topic == nil || topic.Queues() == 0 {
		t.Logger.Warn("scheduled message dropped: its topic was deleted", "topic", rpc.Truncate(name))
		return ingest.Replacement{Offset: pending.QueueOffset}
	}
	m := *pending
	m.Topic = name
	m.QueueID = ingest.ReleaseQueue(pending.Properties, topic)
	m.StoreHost = t.host()
	return ingest.Replacement{Offset: pending.QueueOffset, Record: ingest.NewRelease(t.State, topic, m)}
}

// Move copies the pending messages before a position to the end of the log, so that retention can remove the originals.
// It delivers those that are due instead, because on a low disk Lead may be blocked by earlier messages that have no
// room yet (ingest.Headroom). It blocks until the entries are applied, and may run concurrently with Lead.
func (t *Timers) Move(ctx context.Context, before offset.Physical) error {
	k, ok := t.Queue()
	if !ok {
		return nil
	}
	bounds := t.State.Range(k)
	for from := bounds.Min; ; {
		var batch []timer
		size := 0
		next, err := t.ForEach(k, from, bounds.Max, func(at offset.Queue, u consumequeue.Unit) bool {
			if u.Position >= before || len(batch) == releaseMessages || size >= ingest.ReleaseBytesMax {
				return false
			}
			batch, size = append(batch, timer{u.TagsCode, at}), size+int(u.Size)
			return true
		})
		if err != nil || len(batch) == 0 {
			return err
		}
		if err := t.moveBatch(ctx, k, batch); err != nil {
			return err
		}
		from = next
	}
}

func (t *Timers) moveBatch(ctx context.Context, k consumequeue.Key, batch []timer) error {
	t.copying.Lock()
	defer t.copying.Unlock()
	t.State.Prefetch(k, offsetsOf(batch))
	var replacements []ingest.Replacement
	for _, s := range batch {
		if !t.isOpen(s.at) {
			continue
		}
		m, err := t.Read(k, s.at)
		if errors.Is(err, commitlog.ErrCorrupt) {
			replacements = append(replacements, t.replaceCorrupt(s.at, err)...)
			continue
		}
		if err != nil {
			return err
		}

		if s.due <= t.wall().UnixMilli() && t.timeline.Remaining(m.StoreTimestamp, s.due) <= 0 {
			replacements = append(replacements, t.delivery(&m))
			continue
		}
		next := ingest.NewRecord(t.State.TopicByID(k.Topic), m)
		next.TagsCode = s.due
		if remaining := t.timeline.Remaining(m.StoreTimestamp, s.due); remaining > s.due-t.wall().UnixMilli()+clock.TimelineSlack.Milliseconds() {
			next.Delay = remaining // the wall clock is ahead, so the copy's due time is computed again from it
		}
		replacements = append(replacements, ingest.Replacement{Offset: s.at, Record: next})
	}

	_, err := t.EndAndWait(ctx, replacements)
	return err
}

// Appended wakes Lead if the timer topic grew. It is called on the Apply goroutine.
func (t *Timers) Appended(advances []state.Advance) {
	ringIfGrown(t.wake, t.State.Topic(message.TimerTopic), advances)
}
