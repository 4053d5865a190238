package schedule

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// A release that reaches one of its bounds moves the cursor past the messages that it took, and the next release follows at once. The
// levels take turns, one entry each.
const (
	releaseMessages = 256 // at most in one entry
	// ReleaseInterval is the longest time between two passes over the delay levels.
	ReleaseInterval = time.Second
	releasePause    = 100 * time.Millisecond // before a failed proposal is repeated
	releaseSlack    = 100 * time.Millisecond // the tolerated difference between wall clock and group time: a message is stamped before its entry
)

// Delays releases due messages of the delay levels while this member leads. One entry moves the cursor of a level and appends the
// released messages; its precondition is where the cursor stands, so a release that is proposed twice, by this leader or by two,
// happens once (design D15). The levels are the queues of the schedule topic: those that the configuration no longer has may still hold messages.
type Delays struct {
	state     *state.State
	messages  state.MessageReader
	writer    *ingest.Writer
	wall      func() time.Time
	groupTime func() int64 // group time, ms
	termStart func() int64 // the group time at which this member became leader
	timeline  *clock.Timeline
	isAlone   func() bool
	delays    message.DelayLevels
	releaser  releaser
	wake      wait.Bell // messages were added to the schedule topic
	logger    hclog.Logger
	released  *stats.Meter
	traffic   *stats.Traffic

	// overdueAt is, for each level, the group time before which countOverdue need not read the log. It only saves reads, and expires by itself.
	overdueAt map[int32]int64
	// archiveTasks has, for each level that a goroutine releases from the archive, a channel that is closed when that goroutine has ended.
	archiveTasks map[int32]chan struct{}
}

// NewDelays returns the leader task that releases messages with a delay level.
func NewDelays(d *Deps) *Delays {
	return &Delays{
		state: d.State, writer: d.Writer, wall: d.Now, groupTime: d.GroupClock.Now, termStart: d.GroupClock.TermStart, timeline: d.Timeline, isAlone: d.Self.IsAlone,
		delays: d.Router.Delays, overdueAt: map[int32]int64{}, wake: wait.NewBell(), messages: d.State.NonBlocking(), archiveTasks: map[int32]chan struct{}{},
		releaser: releaser{state: d.State, host: d.Host, create: d.Topics.Create, logger: d.Logger}, logger: d.Logger, released: &d.Metrics.Released, traffic: &d.Metrics.Traffic,
	}
}

// Lead releases due messages until ctx ends. It runs while this member is the leader.
func (d *Delays) Lead(ctx context.Context) {
	wait.Repeat(ctx, d.wake, d.releaseDue)
	for _, ended := range d.archiveTasks {
		<-ended
	}
}

// releaseDue releases what is due on every level and returns how long until more is.
func (d *Delays) releaseDue(ctx context.Context) time.Duration {
	pause := wait.UntilTick(time.Now(), ReleaseInterval)
	topic := d.state.Topic(message.ScheduleTopic)
	if topic == nil {
		return pause
	}
	for level := int32(1); level <= topic.Queues() && ctx.Err() == nil; level++ {
		k := consumequeue.Key{Topic: topic.ID, Queue: level - 1}
		if d.leaveToArchiveTask(ctx, level, k) {
			continue
		}
		wait, err := d.releaseLevel(ctx, level, k)
		if err != nil {
			if !rpc.IsTransient(err) {
				d.logger.Error("delayed messages not released", "level", level, "error", err)
			}
			wait = releasePause
		}
		pause = min(pause, wait)
	}
	return pause
}

// releaseLevel releases one entry's worth of what is due on a level and returns how long until it should be called again.
func (d *Delays) releaseLevel(ctx context.Context, level int32, k consumequeue.Key) (time.Duration, error) {
	cursor, held := d.state.DelayCursor(level), d.state.Range(k)
	if cursor < held.Min { // retention removed what nobody was awake to release
		return 0, d.advance(ctx, level, cursor, held.Min, nil)
	}
	if cursor >= held.Max {
		return ReleaseInterval, nil
	}
	units, err := d.messages.Units(nil, k, cursor, releaseMessages)
	if givenUp, ok := errors.AsType[*state.GivenUpError](err); ok && len(units) == 0 {
		d.logger.Error("delayed messages lost: their archived object was given up", "level", level, "from", uint64(cursor), "to", uint64(givenUp.Next))
		return 0, d.advance(ctx, level, cursor, givenUp.Next, nil)
	}
	if len(units) == 0 && err != nil {
		return 0, err
	}
	now := d.wall().UnixMilli()
	due := 0
	for due < len(units) && units[due].TagsCode <= now {
		due++
	}
	wait := units[0].TagsCode - now
	if due == 0 {
		due = d.countOverdue(level, units)
	} else {
		due, wait = d.countElapsed(level, units[:due])
	}
	if due == 0 {
		return time.Duration(wait) * time.Millisecond, nil
	}
	newest := make([]offset.Physical, due) // the highest position up to each message: carried ones are out of order
	for i := range newest {
		newest[i] = max(newest[max(i-1, 0)], d.state.PendingPosition(k, cursor+offset.Queue(i), units[i].Position))
	}
	for due > 1 && !d.writer.Headroom.Allows(newest[due-1], ingest.ReleaseBytesMax+int(units[due-1].Size)) {
		due /= 2 // on a low disk there may still be room for the first messages, which are in the front of the log
	}
	stored, n, _, err := d.messages.AppendWanted(nil, k, cursor, units[:due], ingest.ReleaseBytesMax, nil)
	if n == 0 && errors.Is(err, commitlog.ErrCorrupt) && d.isAlone() {
		d.logger.Error("delayed message lost: it cannot be read, and no other member has a copy", "level", level, "queueOffset", uint64(cursor), "error", err)
		return 0, d.advance(ctx, level, cursor, cursor+1, nil)
	}
	if n == 0 && err != nil {
		return 0, err
	}
	messages, err := msginfo.DecodeAll(stored, n)
	if err != nil {
		return 0, fmt.Errorf("level %d at %d: %w", level, cursor, err)
	}
	for i := range messages {
		messages[i].PhysicalOffset = newest[i] // for ingest.Headroom
	}
	if err := d.advance(ctx, level, cursor, cursor+offset.Queue(n), messages); err != nil {
		return 0, err
	}
	d.released.Add(int64(n))
	return 0, nil
}

// countOverdue returns how many of units, none of which is due by the wall clock, have nevertheless waited for the delay of their level. Such messages were
// stored while a clock was ahead or the level's delay was longer, and would block all messages behind them. It goes by group time, which never runs faster than
// real time. While there are none, it reads the log at most once in ReleaseInterval.
func (d *Delays) countOverdue(level int32, units []consumequeue.Unit) int {
	now := d.groupTime()
	if int(level) > len(d.delays) || now < d.overdueAt[level] {
		return 0
	}
	due := func(i int) int64 {
		storedAt, err := d.messages.PendingGroupTime(units[i].Position)
		if err != nil {
			return now + 1 // a read error is reported when the message is due
		}
		return storedAt + d.delays.Delay(level) + 1 // both times are truncated to whole ms
	}
	if first := due(0); first > now {
		d.overdueAt[level] = max(first, now+ReleaseInterval.Milliseconds())
		return 0
	}
	return 1 + sort.Search(len(units)-1, func(i int) bool { return due(i+1) > now })
}

// countElapsed returns how many of units, all of which are due by the wall clock, have really waited for the delay of their level. If none has, remaining is
// the time in ms that the first still has to wait. A message is due too early if the clock was set forward after it was stored, or was behind at that time.
//
// Group time is exact for messages stored in this leader's term. It does not count time without a leader, so older messages go by the timeline.
func (d *Delays) countElapsed(level int32, units []consumequeue.Unit) (n int, remaining int64) {
	if int(level) > len(d.delays) {
		return len(units), 0
	}
	now, termStart := d.groupTime(), d.termStart()
	remainingAt := func(i int) int64 {
		storedAt, err := d.messages.PendingGroupTime(units[i].Position)
		if err == nil && storedAt <= termStart {
			var stamp int64
			if stamp, err = d.messages.StoreTime(units[i]); err == nil {
				return d.timeline.Remaining(stamp, units[i].TagsCode)
			}
		}
		if tier.IsReadFailure(err) && !tier.IsDamage(err) {
			return tier.RetryPause.Milliseconds() // the store may answer the next read, which must not release the message early
		}
		if errors.Is(err, commitlog.ErrNotFound) && d.state.Carried().InUse() {
			return 2 * releaseSlack.Milliseconds() // it was carried forward since its unit was read
		}
		if err != nil {
			return 0 // a read error is reported when the message is released
		}
		return d.delays.Delay(level) - (now - storedAt)
	}
	last := len(units) - 1
	if remainingAt(last) <= releaseSlack.Milliseconds() {
		return len(units), 0
	}
	if n = sort.Search(last, func(i int) bool { return remainingAt(i) > 0 }); n == 0 {
		remaining = remainingAt(0)
	}
	return n, remaining
}

// advance proposes that the cursor of level moves and messages are released, and waits for it.
func (d *Delays) advance(ctx context.Context, level int32, from, to offset.Queue, messages []message.Message) error {
	if err := d.releaser.prepare(ctx, messages); err != nil {
		return err
	}
	all := make([]ingest.Record, 1, 1+len(messages)) // the cursor's command, then the messages
	all = d.releaser.releases(all, messages)
	all[0].Command = state.AppendAdvanceDelay(nil, level, from, to, uint16(len(all)-1))
	done := make(rpc.OutcomeChan, 1)
	if err := d.writer.PutCopies(all, done); err != nil {
		return err
	}
	select {
	case o := <-done:
		if o.Err != nil || o.Results[0].Code == state.Stale {
			return o.Err
		}
		if code := o.Results[0].Code; code != state.OK {
			return fmt.Errorf("advance of level %d from %d to %d: result %d", level, from, to, code)
		}
		return d.redirect(ctx, level, to, d.refusedOf(all[1:], o.Results[1:]))
	case <-ctx.Done():
		return ctx.Err()
	}
}

// refusedOf returns the messages that were not stored because an administrator removed their queue during the release. It counts the others as traffic.
func (d *Delays) refusedOf(releases []ingest.Record, results []raftlog.Result) (refused []message.Message) {
	for i := range releases {
		if results[i].Code != state.OK {
			refused = append(refused, releases[i].Msg)
			continue
		}
		d.traffic.In.For(releases[i].Topic.ID).Add(1, len(releases[i].Msg.Body))
	}
	return refused
}

// redirect releases refused messages once more, to queues that are there now. The cursor is behind them already, so nobody else will.
func (d *Delays) redirect(ctx context.Context, level int32, cursor offset.Queue, refused []message.Message) (err error) {
	for i := range refused {
		refused[i].PhysicalOffset = 0 // skips ingest.Headroom: the first attempt was granted the room, and all levels wait for this one
	}
	for len(refused) > 0 {
		if err = d.advance(ctx, level, cursor, cursor, refused); err == nil {
			return nil
		}
		if ctx.Err() != nil || !errors.Is(err, raftlog.ErrNotAppended) {
			d.logger.Error("delayed messages lost with their queue and the leadership", "level", level, "count", len(refused), "error", err)
			return err
		}
		select {
		case <-time.After(releasePause):
		case <-ctx.Done():
		}
	}
	return nil
}

// Appended wakes Lead if the schedule topic grew. It is called on the Apply goroutine.
func (d *Delays) Appended(advances []state.Advance) {
	ringIfGrown(d.wake, d.state.Topic(message.ScheduleTopic), advances)
}

// ringIfGrown rings the bell if a queue of topic, which may be nil, is among the advances. It is called for every applied batch, and allocates nothing.
func ringIfGrown(bell wait.Bell, topic *state.Topic, advances []state.Advance) {
	if topic == nil {
		return
	}
	for i := range advances {
		if advances[i].Queue.Topic == topic.ID {
			bell.Ring()
			return
		}
	}
}
