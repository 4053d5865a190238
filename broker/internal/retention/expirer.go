package retention

import (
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
	"github.com/raftmq/raftmq/internal/topicretention"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	// ExpiryCheckInterval is how often the leader checks whether a round of expiry is due.
	ExpiryCheckInterval = 5 * time.Second
	// LeaseHoldMax is how long leased messages may delay retention before they become dead letters. It exceeds the longest default retry delay, two hours.
	LeaseHoldMax = 3 * time.Hour

	// Topics get roundsPerRetention rounds within their retention, and at least one in roundIntervalMax. A message expires at most one round late.
	roundsPerRetention = 8
	roundIntervalMax   = time.Hour
	// failurePause is the time from a failed round to the next attempt, unless the next round is due earlier.
	failurePause = time.Minute
	// queuesPerCommand keeps a command below 256 KiB.
	queuesPerCommand = 16_000
)

// expirer raises the first ordinals of queues whose messages are older than the retention of their topic. It keeps nothing that a new leader needs.
type expirer struct {
	state     *state.State
	settings  *settings.Settings
	proposer  rpc.Proposer
	groupTime func() int64 // ms
	wall      func() time.Time
	holds     holds
	compactor Compactor
	logger    hclog.Logger

	expired atomic.Bool // messages have expired since the Cleaner last looked for losses
}

// class is the topics that have the same retention. They expire in the same round.
type class struct {
	retention time.Duration
	own       bool // the topics have their own retention, and not that of the broker group
}

// classPlan lists the topics of each class. It is built again when its basis changes.
type classPlan struct {
	basis  planBasis
	topics map[class][]*state.Topic
}

type planBasis struct {
	topics    state.DataVersion
	byDefault time.Duration // see expirer.defaultRetention
}

// run ends with ctx.
func (e *expirer) run(ctx context.Context) {
	tick := wait.NewTicker(ExpiryCheckInterval)
	defer tick.Stop()
	var plan classPlan
	nextRound := map[class]int64{} // group time
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if e.state.FeatureLevel() < state.LevelExpire {
			continue
		}
		e.refresh(&plan)
		for c := range nextRound {
			if plan.topics[c] == nil {
				delete(nextRound, c)
			}
		}
		for c, topics := range plan.topics {
			now := e.groupTime()
			if now < nextRound[c] || !c.own && !limitsOf(e.settings).open(e.wall()) {
				continue
			}
			pause := min(c.retention/roundsPerRetention, roundIntervalMax-ExpiryCheckInterval)
			if err := e.round(ctx, c, topics, now-c.retention.Milliseconds()); err != nil {
				if !rpc.IsTransient(err) {
					e.logger.Warn("old messages not expired; retrying", "retention", c.retention, "error", err)
				}
				pause = min(pause, failurePause)
			}
			nextRound[c] = now + pause.Milliseconds()
		}
	}
}

// defaultRetention returns the retention that the expirer applies to topics without their own, or 0 if it applies none. Without an archive, their messages
// end with the log.
func (e *expirer) defaultRetention() time.Duration {
	if e.state.Archive() == nil {
		return 0
	}
	age, _ := e.settings.RetentionTime()
	return age
}

func (e *expirer) classOf(t *state.Topic, byDefault time.Duration) class {
	if own := topicretention.Of(t.Attributes); own > 0 {
		return class{retention: own, own: true}
	}
	return class{retention: byDefault}
}

func (e *expirer) refresh(plan *classPlan) {
	basis := planBasis{e.state.TopicsVersion(), e.defaultRetention()}
	if basis == plan.basis {
		return
	}
	*plan = classPlan{basis: basis, topics: map[class][]*state.Topic{}}
	all, _ := e.state.Topics()
	for _, t := range all {
		if c := e.classOf(t, basis.byDefault); c.retention > 0 {
			plan.topics[c] = append(plan.topics[c], t)
		}
	}
}

// round expires the messages of a class that were appended at the group time cutoff or before. A queue that fails does not hold up the others.
func (e *expirer) round(ctx context.Context, c class, topics []*state.Topic, cutoff int64) error {
	if cutoff < 0 {
		return nil
	}
	inClass := make(map[uint32]bool, len(topics))
	for _, t := range topics {
		inClass[t.ID] = true
	}
	var queues []consumequeue.Key
	for _, k := range e.state.Queues() { // with those beyond a queue count that was lowered, which would otherwise keep their objects for ever
		if !inClass[k.Topic] {
			continue
		}
		if r := e.state.Range(k); r.Min < r.Max {
			queues = append(queues, k)
		}
	}
	due, findErr := backlog.FindOld(ctx, e.state, e.state.Blocking(ctx), queues, cutoff)
	findErr = errors.Join(findErr, e.compactExpiring(ctx, due)) // after a failure, Apply stops those queues at their horizons
	var held []consumequeue.Key
	for chunk := range slices.Chunk(due, queuesPerCommand) {
		proposed, err := e.propose(ctx, c, chunk)
		if err != nil {
			return err
		}
		for _, one := range proposed {
			if e.state.FirstOrdinal(one.Queue) < one.First {
				held = append(held, one.Queue)
			}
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

// propose expires those of the queues whose topics are still in class c, and returns them. It tries again while topics change faster than it proposes.
func (e *expirer) propose(ctx context.Context, c class, due []state.Expiry) ([]state.Expiry, error) {
	for {
		version, byDefault := e.state.TopicsVersion(), e.defaultRetention()
		due = slices.DeleteFunc(due, func(one state.Expiry) bool {
			t := e.state.TopicByID(one.Queue.Topic)
			return t == nil || e.classOf(t, byDefault) != c
		})
		if len(due) == 0 {
			return nil, nil
		}
		results, err := rpc.ProposeAndWait(ctx, e.proposer.ProposeReserved, state.AppendExpireQueues(nil, version, due), 1)
		if err != nil {
			return nil, err
		}
		if results[0].Code != state.Stale {
			e.expired.Store(true)
			return due, rpc.ResultError(results[0])
		}
	}
}
