package retention

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	// ExpiryCheckInterval is how often the leader checks whether a round of expiry is due.
	ExpiryCheckInterval = 5 * time.Second
	// LeaseHoldMax is how long leased messages may delay retention before they become dead letters. It exceeds the longest
	// default retry delay, two hours.
	LeaseHoldMax = 3 * time.Hour

	// Topics get roundsPerRetention rounds within their retention, and at least one in roundIntervalMax. A message expires
	// at most one round late.
	roundsPerRetention = 8
	roundIntervalMax   = time.Hour
	// failurePause is the time from a failed round to the next attempt, unless the next round is due earlier.
	failurePause = time.Minute
	// queuesPerCommand keeps a command below 256 KiB.
	queuesPerCommand = 16_000
)

// expirer raises the first ordinals of queues whose messages are older than the retention of their topic. It keeps
// nothing that a new leader needs.
type expirer struct {
	state     *state.State
	settings  *settings.Settings
	proposer  rpc.Proposer
	groupTime func() int64 // ms
	wall      func() time.Time
	holds     holds
	compactor Compactor
	backlog   *backlog.View
	logger    hclog.Logger

	roundsDone wait.Bell
	expired    atomic.Bool // messages have expired since the Cleaner last looked for losses
	needsSpace atomic.Bool // the disk has been short of space for shortageTime

	// Owned by the Cleaner's goroutine.
	shortSince time.Time // since when the disk is short of space with the log beginning at logStart; zero if it is not
	logStart   offset.Physical
	finalAge   time.Duration // the age limit of the log while needsSpace was set; see keptAge
}

// class is the topics that have the same retention. They expire in the same round.
type class struct {
	retention time.Duration
	own       bool // the topics have their own retention, and not that of the broker group

	undoable   bool          // retention is not the present one, because that can still be undone
	hideAfter  time.Duration // the present retention, if it hides messages meanwhile
	showUnread bool          // it hides nothing that a consumer group has yet to read, which the group would skip for good
}

// classPlan lists the topics of each class. It is built again when its basis changes.
type classPlan struct {
	basis     planBasis
	topics    map[class][]*state.Topic
	temporary bool // it has an undoable class, and so changes with time
}

type planBasis struct {
	topics     state.DataVersion
	byDefault  time.Duration // see expirer.defaultRetention
	ofGroup    time.Duration
	undoPeriod time.Duration
}

// run ends with ctx.
func (e *expirer) run(ctx context.Context) {
	tick := wait.NewTicker(ExpiryCheckInterval)
	defer tick.Stop()
	var plan classPlan
	nextRound := map[class]int64{} // group time
	var nextSettle int64

	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if e.state.FeatureLevel() < state.LevelExpire {
			continue
		}

		if now := e.groupTime(); now >= nextSettle {
			if err := errors.Join(e.noteRetention(ctx), e.settleHidden(ctx)); err != nil && !rpc.IsTransient(err) {
				e.logger.Warn("change of retention not completed; retrying", "error", err)
				nextSettle = now + failurePause.Milliseconds()
			}
		}

		before := plan.basis
		e.refresh(&plan)
		for c := range nextRound {
			if plan.topics[c] == nil || (c.hideAfter > 0 && plan.basis != before) { // messages return without delay
				delete(nextRound, c)
			}
		}

		for c, topics := range plan.topics {
			now, open := e.groupTime(), c.own || limitsOf(e.settings).open(e.wall())
			if now >= nextRound[c] && (open || c.hideAfter > 0) {
				nextRound[c] = now + e.serve(ctx, c, topics, now, open).Milliseconds()
			}
		}
		e.roundsDone.Ring()
	}
}

// serve expires and hides the old messages of a class, and returns the pause before its next round. open says whether
// store.delete_at lets messages go now.
func (e *expirer) serve(ctx context.Context, c class, topics []*state.Topic, now int64, open bool) (pause time.Duration) {
	var err error
	if open {
		err = e.round(ctx, c, topics, now-c.retention.Milliseconds())
	}
	if c.hideAfter > 0 {
		err = errors.Join(err, e.hide(ctx, c, topics, now, open))
	}
	pause = min(cmp.Or(c.hideAfter, c.retention)/roundsPerRetention, roundIntervalMax-ExpiryCheckInterval)
	if err == nil {
		return pause
	}
	if !rpc.IsTransient(err) {
		e.logger.Warn("old messages not expired; retrying", "retention", c.retention, "error", err)
	}
	return min(pause, failurePause)
}

// defaultRetention returns the retention that the expirer applies to topics without their own, or 0 if it applies none.
// Without an archive, their messages end with the log.
func (e *expirer) defaultRetention() time.Duration {
	if e.state.Archive() == nil {
		return 0
	}
	age, _ := e.settings.RetentionTime()
	return age
}

func (e *expirer) classOf(t *state.Topic, byDefault time.Duration) class {
	own := topicattr.RetentionOf(t.Attributes)
	return e.withUndo(class{retention: cmp.Or(own, byDefault), own: own > 0}, t)
}

func (e *expirer) refresh(plan *classPlan) {
	ofGroup, _ := e.settings.RetentionTime()
	basis := planBasis{e.state.TopicsVersion(), e.defaultRetention(), ofGroup, e.settings.Config().RetentionUndo}
	if basis == plan.basis && !plan.temporary {
		return
	}
	*plan = classPlan{basis: basis, topics: map[class][]*state.Topic{}}
	all, _ := e.state.Topics()
	for _, t := range all {
		if c := e.classOf(t, basis.byDefault); c.retention > 0 {
			plan.topics[c], plan.temporary = append(plan.topics[c], t), plan.temporary || c.undoable
		}
	}
}

// round expires the messages of a class that were appended at the group time cutoff or before. A queue that fails does
// not hold up the others.
func (e *expirer) round(ctx context.Context, c class, topics []*state.Topic, cutoff int64) error {
	if cutoff < 0 {
		return nil
	}
	due, findErr := backlog.FindOld(ctx, e.state, e.state.Blocking(ctx), e.queuesOf(topics), cutoff)
	findErr = errors.Join(findErr, e.compactExpiring(ctx, due)) // after a failure, Apply stops those queues at their horizons
	stopped := e.stopAtLightLeases(due)
	proposed, err := e.propose(ctx, state.AppendExpireQueues, c, due)
	if err != nil {
		return err
	}
	var held []consumequeue.Key
	for _, one := range proposed {
		if stopped[one.Queue] || e.state.FirstOrdinal(one.Queue) < one.First {
			held = append(held, one.Queue)
		}
	}
	overdue, err := backlog.FindOld(ctx, e.state, e.state.Blocking(ctx), held, cutoff-LeaseHoldMax.Milliseconds())
	if len(overdue) > 0 { // they expire in the next round
		below := map[consumequeue.Key]offset.Queue{}
		for _, one := range overdue {
			below[one.Queue] = one.First + e.state.Origin(one.Queue)
		}
		e.holds.evictLeases(ctx, below)
	}
	return errors.Join(findErr, err)
}

// stopAtLightLeases keeps the messages that are leased through light queues out of due, as Apply does for other leases.
// It returns the queues that have one.
func (e *expirer) stopAtLightLeases(due []state.Expiry) map[consumequeue.Key]bool {
	if !slices.ContainsFunc(due, func(one state.Expiry) bool { return e.state.Light().Count(one.Queue.Topic) > 0 }) {
		return nil
	}
	leased, stopped := e.backlog.FirstLightLeased(), map[consumequeue.Key]bool{}
	for i, one := range due {
		if at, ok := leased[one.Queue]; ok && at-e.state.Origin(one.Queue) < one.First {
			due[i].First, stopped[one.Queue] = at-e.state.Origin(one.Queue), true
		}
	}
	return stopped
}

// queuesOf returns the queues of the topics that have messages, hidden or not.
func (e *expirer) queuesOf(topics []*state.Topic) []consumequeue.Key {
	inClass := make(map[uint32]bool, len(topics))
	for _, t := range topics {
		inClass[t.ID] = true
	}
	var queues []consumequeue.Key
	for _, k := range e.state.Queues() { // with those beyond a queue count that was lowered, which would otherwise keep their objects for ever
		if !inClass[k.Topic] {
			continue
		}
		if r := e.state.Range(k); r.Min < r.Max || e.state.KeptFrom(k) < r.Max {
			queues = append(queues, k)
		}
	}
	return queues
}

// encoder is state.AppendExpireQueues or state.AppendHideQueues.
type encoder func(dst []byte, decidedAt state.DataVersion, all []state.Expiry) []byte

// propose changes those of the queues whose topics are still in class c, and returns them.
func (e *expirer) propose(ctx context.Context, encode encoder, c class, due []state.Expiry) (proposed []state.Expiry, err error) {
	for chunk := range slices.Chunk(due, queuesPerCommand) {
		if chunk, err = e.proposeChunk(ctx, encode, c, chunk); err != nil {
			return nil, err
		}
		proposed = append(proposed, chunk...)
	}
	return proposed, nil
}

// proposeChunk tries again while topics change faster than it proposes.
func (e *expirer) proposeChunk(ctx context.Context, encode encoder, c class, due []state.Expiry) ([]state.Expiry, error) {
	for {
		version, byDefault := e.state.TopicsVersion(), e.defaultRetention()
		due = slices.DeleteFunc(due, func(one state.Expiry) bool {
			t := e.state.TopicByID(one.Queue.Topic)
			return t == nil || e.classOf(t, byDefault) != c
		})
		if len(due) == 0 {
			return nil, nil
		}
		results, err := rpc.ProposeAndWait(ctx, e.proposer.ProposeReserved, encode(nil, version, due), 1)
		if err != nil {
			return nil, err
		}
		if results[0].Code != state.Stale {
			e.expired.Store(true)
			return due, rpc.ResultError(results[0])
		}
	}
}
