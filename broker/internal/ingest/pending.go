package ingest

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// Pending gives access to the pending messages of one kind: half messages or scheduled messages. A message is pending,
// or open, from when it is stored in its staging topic until it is ended (state.Waiting). One log entry both ends a
// message and stores its replacement, so this happens exactly once, whichever member leads and however often it is
// proposed (design D15).
//
// A Pending has no mutable state but DueTimes, which its copies share. It may be copied and used concurrently.
type Pending struct {
	rpc.Replicated
	Writer    *Writer
	Metrics   *stats.Metrics
	Kind      state.Waiting
	topic     string
	FindByKey keySearch
	Messages  state.MessageReader // does not wait for the object store, except in the result of Blocking
	DueTimes  *DueTimes           // the due times of scheduled messages
	Logger    hclog.Logger
}

// keySearch is state.State.FindFrom.
type keySearch func(hash uint32, from offset.Physical, max int) (found []offset.Physical, whole bool, err error)

// NewPending returns the pending messages of one kind, which are stored in queue 0 of topic.
func NewPending(replicated rpc.Replicated, writer *Writer, metrics *stats.Metrics, logger hclog.Logger, kind state.Waiting, topic string) Pending {
	return Pending{
		Replicated: replicated,
		Writer:     writer,
		Metrics:    metrics,
		Kind:       kind,
		topic:      topic,
		FindByKey:  replicated.State.FindFrom,
		Messages:   replicated.State.NonBlocking(),
		DueTimes:   &DueTimes{},
		Logger:     logger,
	}
}

// Replacement names a pending message to end, and the message to store in its place.
type Replacement struct {
	Offset offset.Queue // the offset of the pending message, in its staging topic
	Record              // if Topic is nil, nothing is stored
}

// Queue returns the queue of the staging topic. ok is false until a leader has created that topic.
func (p *Pending) Queue() (k consumequeue.Key, ok bool) {
	topic := p.State.Topic(p.topic)
	if topic == nil {
		return k, false
	}
	return consumequeue.Key{Topic: topic.ID}, true
}

// Read returns the message at a queue offset of k, whether it is still pending or not. For a damaged message the error
// wraps commitlog.ErrCorrupt.
func (p *Pending) Read(k consumequeue.Key, at offset.Queue) (m message.Message, err error) {
	units, err := p.Messages.Units(nil, k, at, 1)
	if err != nil {
		return m, err
	}
	if len(units) == 0 {
		return m, rpc.Refuse(rpc.ErrSystem, "the message at offset %d was removed with the old log", at)
	}
	stored, _, _, err := p.Messages.AppendWanted(nil, k, at, units, 0, nil)
	if err != nil {
		return m, err
	}
	if m, _, err = message.DecodeStored(stored); err != nil {
		err = fmt.Errorf("message at offset %d: %w: %w", at, commitlog.ErrCorrupt, err)
	}
	return m, err
}

// keyMatchesMax bounds how many messages with the same key hash are read for one request. A request that needs more is
// refused with errTooManyKeyMatches. The messages themselves stay pending until their delivery time or their checks.
const keyMatchesMax = 4096

var errTooManyKeyMatches = rpc.Refuse(rpc.ErrIllegal,
	"more than %d stored messages have this message id or key, give each message an id of its own", keyMatchesMax)

// ErrKeyIndexIncomplete refuses a search by message id while the key index is being rebuilt.
var ErrKeyIndexIncomplete = rpc.Refuse(rpc.ErrUnavailable, "the keys of older messages are being indexed again, try again later")

// FindByID calls matches for the messages of the staging topic in the log that have the given unique key, newest first,
// until it returns true. These include ended messages, and every copy of a message that was moved.
//
// If none matches and the search was incomplete, because the key index is being rebuilt or too many messages have the
// key, it returns an error for the client.
func (p *Pending) FindByID(unique string, matches func(m *message.Message) bool) (found bool, err error) {
	return p.findByIDFrom(unique, 0, matches)
}

// findByIDFrom is [Pending.FindByID] for the log from a position on.
func (p *Pending) findByIDFrom(unique string, from offset.Physical, matches func(m *message.Message) bool) (found bool, err error) {
	positions, complete, err := p.FindByKey(msginfo.KeyHash(p.topic, unique), from, keyMatchesMax+1)
	if err != nil {
		return false, err
	}
	if found, err = p.matchAt(positions, unique, matches); found || err != nil {
		return found, err
	}
	switch {
	case !complete:
		return false, ErrKeyIndexIncomplete
	case len(positions) > keyMatchesMax:
		return false, errTooManyKeyMatches
	}
	return false, nil
}

// FindByIDSince is [Pending.FindByID] that also searches the archive, back to a store time (ms). It does not wait for
// the object store.
func (p *Pending) FindByIDSince(unique string, since int64, matches func(m *message.Message) bool) (found bool, err error) {
	if found, err = p.FindByID(unique, matches); found || err != nil || p.State.Archive() == nil {
		return found, err
	}
	positions, searchErr := p.State.FindByKey(msginfo.KeyHash(p.topic, unique), since, math.MaxInt64, keyMatchesMax+1)
	if found, err = p.matchAt(positions, unique, matches); found || err != nil {
		return found, err
	}
	if len(positions) > keyMatchesMax {
		return false, errTooManyKeyMatches
	}
	return false, searchErr
}

// matchAt calls matches for the messages at positions that are in the staging topic and have the given unique key,
// until it returns true.
func (p *Pending) matchAt(positions []offset.Physical, unique string, matches func(m *message.Message) bool) (found bool, err error) {
	for i, position := range positions {
		if i > 0 && position == positions[i-1] { // the index lists a message once for each of its keys with this hash
			continue
		}
		m, err := msginfo.Read(p.Messages, position)
		if errors.Is(err, commitlog.ErrNotFound) {
			continue
		}
		if err != nil {
			return false, err
		}
		if id, _ := message.Property(m.Properties, message.PropertyUniqueKey); m.Topic == p.topic && id == unique && matches(&m) {
			return true, nil
		}
	}
	return false, nil
}

// UnitsPerRead is how many consume queue units are read with one call. It only bounds memory: readers continue until
// they are done.
const UnitsPerRead = 4096

// ForEach calls visit for each pending message in the range [from, end) of k, in order, until visit returns false. next
// is the offset from which to resume: that of the message for which visit returned false or reading failed, or end.
func (p *Pending) ForEach(k consumequeue.Key, from, end offset.Queue, visit func(at offset.Queue, u consumequeue.Unit) bool) (next offset.Queue, err error) {
	var open []offset.Queue
	var units []consumequeue.Unit
	for from < end {
		if open = p.State.OpenWaits(open[:0], p.Kind, from, end, UnitsPerRead); len(open) == 0 {
			return end, nil
		}
		for i := 0; i < len(open); {
			run := 1 // the number of consecutive offsets, which are read with one call
			for i+run < len(open) && open[i+run] == open[i]+offset.Queue(run) {
				run++
			}
			units, err = p.Messages.Units(units[:0], k, open[i], run)
			for j, u := range units {
				if !visit(open[i+j], u) {
					return open[i+j], nil
				}
			}
			if err != nil {
				return open[i] + offset.Queue(len(units)), err
			}
			i += run
		}
		from = open[len(open)-1] + 1
	}
	return end, nil
}

// End proposes one entry that ends the given messages and stores their replacements. For each, done gets the result of
// ending it, followed by the result of its replacement if it has one. state.Stale means that the message had already
// ended. If End returns an error, done is not called.
func (p *Pending) End(all []Replacement, done raftlog.Completion) error {
	records := make([]Record, len(all))
	k, _ := p.Queue()
	for i := range all {
		s := &all[i]
		var target consumequeue.Key
		if s.Topic != nil {
			target = consumequeue.Key{Topic: s.Topic.ID, Queue: s.Msg.QueueID}
		}
		records[i] = s.Record
		if s.Msg.PhysicalOffset > 0 {
			records[i].Msg.PhysicalOffset = p.State.PendingPosition(k, s.Offset, s.Msg.PhysicalOffset)
		}
		records[i].Command = state.AppendEndWaits(nil, p.Kind, s.Offset, s.Offset+1, target)
	}
	return p.Writer.PutCopies(records, done)
}

// EndAndWait is [Pending.End] for background tasks: it blocks until the outcome is known. It splits all into entries of
// about ReleaseBytesMax and proposes them without waiting in between.
//
// It returns the replacements that could not be stored because their topic or queue was removed meanwhile. Their
// originals stay pending. After an error, any of the replacements may or may not have been stored.
func (p *Pending) EndAndWait(ctx context.Context, all []Replacement) (notStored []Replacement, err error) {
	type entry struct {
		all  []Replacement
		done rpc.OutcomeChan
	}
	var inFlight []entry
	for rest := all; len(rest) > 0 && err == nil; {
		n, size := 0, 0
		for ; n < len(rest) && size < ReleaseBytesMax; n++ {
			size += rest[n].Size()
		}
		e := entry{rest[:n], make(rpc.OutcomeChan, 1)}
		if err = p.End(e.all, e.done); err == nil {
			inFlight, rest = append(inFlight, e), rest[n:]
		}
	}

	for _, e := range inFlight {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case o := <-e.done:
			if o.Err != nil {
				err = o.Err
				continue
			}
			notStored = p.collectResults(notStored, e.all, o.Results)
		}
	}
	if err != nil {
		return all, err
	}
	return notStored, nil
}

// collectResults counts the stored replacements as traffic, and appends those that were refused to notStored.
func (p *Pending) collectResults(notStored, all []Replacement, results []raftlog.Result) []Replacement {
	for i := range all {
		s := &all[i]
		switch results[0].Code {
		case state.OK:
			if s.Topic != nil {
				p.Metrics.Traffic.In.For(s.Topic.ID).Add(1, len(s.Msg.Body))
				if p.Kind == state.TimedMessages && s.Topic.Name != p.topic {
					p.Metrics.RocketMQ.Released(s.Topic).Observe(1, 0)
				}
			}
		case state.Stale:
		default:
			notStored = append(notStored, *s)
		}
		results = results[1:]
		if s.Topic != nil {
			results = results[1:]
		}
	}
	return notStored
}

// EndRemoved ends the pending messages below the queue offset first, which retention has removed because the disk was
// full, or which were discarded with the archive. It blocks until none is left.
func (p *Pending) EndRemoved(ctx context.Context, first offset.Queue) error {
	return p.endLost(ctx, 0, first, "pending messages lost: retention removed their part of the log")
}

// endLost ends the pending messages in [from, end), and logs why. One command ends at most state.WaitsEndedMax
// messages, so it may propose several.
func (p *Pending) endLost(ctx context.Context, from, end offset.Queue, why string) error {
	for {
		lost := p.State.OpenWaits(nil, p.Kind, from, end, 1)
		if len(lost) == 0 {
			return nil
		}
		to := min(end, lost[0]+state.WaitsEndedMax)
		p.Logger.Error(why, "topic", p.topic, "from", uint64(lost[0]), "to", uint64(to))
		if _, err := rpc.ProposeAndWait(ctx, p.Proposer.ProposeReserved, state.AppendEndWaits(nil, p.Kind, lost[0], to, consumequeue.Key{}), 1); err != nil {
			return err
		}
	}
}

// ReleaseBytesMax is the size at which an entry of released messages is closed. An entry always takes at least one
// message, whatever its size.
const ReleaseBytesMax = 512 << 10

// EndResponder is the completion of [Pending.End] that answers a request to end a transaction. Ending a transaction
// that has already ended succeeds too, because stock clients repeat the outcome when they get a check.
type EndResponder struct {
	Request *rpc.Request
	Gate    *rpc.Gate
}

// Done answers the request. If the proposal failed, the gate retries or fails the request.
func (e *EndResponder) Done(o raftlog.Outcome) {
	defer e.Request.Recover()
	if o.Err != nil {
		e.Gate.RetryOrFail(e.Request, o.Err)
		return
	}
	if first := o.Results[0]; first.Code != state.Stale {
		if err := rpc.ResultError(first); err != nil {
			e.Request.Fail(err)
			return
		}
	}
	e.Request.Succeed(nil, nil)
}

// ClockWasAhead reports whether the log has store timestamps that are still in the future at now (wall clock, ms), by
// more than clock.TimelineSlack.
func (p *Pending) ClockWasAhead(now int64) bool {
	return p.State.WallTime() > now+clock.TimelineSlack.Milliseconds()
}
