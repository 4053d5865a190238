package retention

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/undo"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/offset"
)

// A shortened retention can be undone for store.retention_undo (design D46). Until then messages expire, and log is
// removed, by the former retention. The new one only hides messages.

// countTimeout bounds the wait for the object store when the effect of a shortened retention is counted for the log.
const countTimeout = 3 * time.Second

// shortageTime is for how long a disk must be short of space, with no log removed, before that overrides the undo
// period. A disk that is too small for the retention is short before every removal, which needs no help from the new
// retention.
const shortageTime = 10 * time.Second

// withUndo returns c, the class of t by its present retention, as it is while a change can be undone.
func (e *expirer) withUndo(c class, t *state.Topic) class {
	u := e.settings.Undo(e.groupTime())
	present := e.settings.TopicRetention(t)
	if u.Period == 0 || present == 0 || backlog.HoldsPending(t) {
		return c
	}
	// Compaction and the sweep of light queues take a message that they cannot read for gone.
	canHide := !t.Compacted() && e.state.Light().Count(t.ID) == 0
	needsSpace := e.needsSpace.Load() && e.state.Archive() == nil
	switch former := u.Topic(t); {
	case former > present && canHide:
		return class{retention: former, own: c.own, undoable: true, hideAfter: present, showUnread: !needsSpace}
	case former > present && !needsSpace:
		return class{retention: former, own: c.own, undoable: true}
	case canHide && present < u.Period && u.IsNew(t):
		return class{retention: u.Period, own: c.own, undoable: true, hideAfter: present}
	}
	return c
}

// noteRetention replicates the retention of the broker group, which may come from this member's file, if it has
// changed.
func (e *expirer) noteRetention(ctx context.Context) error {
	configured, _ := e.settings.RetentionTime()
	present, period := cmp.Or(configured, undo.Unlimited), e.settings.Undo(e.groupTime()).Period
	noted := e.state.RetentionHistory(undo.BrokerGroup)
	isUnchanged := noted.Present == present && noted.Period == period
	isUnused := noted.Present == 0 && period == 0
	if isUnchanged || isUnused {
		return nil
	}
	if _, err := rpc.ProposeAndWait(ctx, e.proposer.ProposeReserved, state.AppendNoteRetention(nil, present, period), 1); err != nil {
		return err
	}
	if present < noted.Present && period > 0 {
		ctx, cancel := context.WithTimeout(ctx, countTimeout)
		defer cancel()
		report, err := e.backlog.Check(ctx, e.state.Blocking(ctx), loss.Query{Scope: loss.Age, Retention: present})
		expires := report.Summary()
		if err != nil {
			expires = "unknown: " + err.Error()
		}
		e.logger.Warn("retention of the broker group shortened; raise it again to undo that", "retention", present, "expires", expires, "undoWithin", period)
	}
	return nil
}

// hide hides exactly the messages of a class that are older than c.hideAfter. Unless mayHideMore, it only reveals.
// If the archive cannot tell the age of a queue's messages, they are visible, just as they would not have expired.
func (e *expirer) hide(ctx context.Context, c class, topics []*state.Topic, now int64, mayHideMore bool) error {
	queues := e.queuesOf(topics)
	old, findErr := backlog.FindOld(ctx, e.state, e.state.Blocking(ctx), queues, now-c.hideAfter.Milliseconds())
	if ctx.Err() != nil {
		return ctx.Err()
	}
	wanted := map[consumequeue.Key]offset.Queue{}
	for _, one := range old {
		wanted[one.Queue] = one.First
	}
	var unread map[consumequeue.Key]offset.Queue
	if c.showUnread && len(old) > 0 {
		unread = e.backlog.FirstUnconsumed(topics)
	}
	var changes []state.Expiry
	for _, k := range queues {
		first := wanted[k]
		if at, ok := unread[k]; ok {
			first = min(first, at-e.state.Origin(k))
		}
		first, present := max(first, e.state.FirstOrdinal(k)), e.state.FirstVisible(k)
		if (first > present && mayHideMore) || first < present {
			changes = append(changes, state.Expiry{Queue: k, First: first})
		}
	}
	_, err := e.propose(ctx, state.AppendHideQueues, c, changes)
	return errors.Join(findErr, err)
}

// settleHidden ends the hiding in the topics whose change was undone or has become final. Their hidden messages expire
// if they are known to be beyond the retention, and return otherwise.
func (e *expirer) settleHidden(ctx context.Context) (err error) {
	type batch struct {
		class
		kept time.Duration
	}
	batches, now := map[batch][]consumequeue.Key{}, e.groupTime()
	for _, k := range e.state.HiddenQueues() {
		if t := e.state.TopicByID(k.Topic); t != nil {
			if b := (batch{e.classOf(t, e.defaultRetention()), e.settings.Undo(now).Topic(t)}); b.hideAfter == 0 {
				batches[b] = append(batches[b], k)
			}
		}
	}
	for b, queues := range batches {
		err = errors.Join(err, e.settle(ctx, b.class, queues, now-b.kept.Milliseconds()))
	}
	return err
}

func (e *expirer) settle(ctx context.Context, c class, queues []consumequeue.Key, cutoff int64) error {
	old, findErr := backlog.FindOld(ctx, e.state, e.state.Blocking(ctx), queues, cutoff)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for i := range old {
		old[i].First = min(old[i].First, e.state.FirstVisible(old[i].Queue))
	}
	if _, err := e.propose(ctx, state.AppendExpireQueues, c, old); err != nil {
		return err
	}
	var revealed []state.Expiry
	for _, k := range queues {
		if e.state.FirstVisible(k) > e.state.FirstOrdinal(k) {
			revealed = append(revealed, state.Expiry{Queue: k})
		}
	}
	_, err := e.propose(ctx, state.AppendHideQueues, c, revealed)
	return errors.Join(findErr, err)
}

// watchSpace sets e.needsSpace.
func (e *expirer) watchSpace(l Limits, v *LogView) {
	short := false
	if len(v.disks) > 0 {
		d := v.disks[0]
		short = d.free-v.headroomBytes < max(l.freeMin(d, int64(v.next-v.first)), 2*d.reserve)
	}
	if !short || v.first != e.logStart {
		e.shortSince, e.logStart = time.Time{}, v.first
	}
	if short && e.shortSince.IsZero() {
		e.shortSince = time.Now()
	}
	e.needsSpace.Store(short && time.Since(e.shortSince) >= shortageTime)
}

// keptAge returns the age at which log may be removed: l.age, or a former retention that can still be restored. Once
// the disk stays short of space, l.age applies until it changes, so that all of the old log goes. Only the Cleaner's
// goroutine may call it.
func (e *expirer) keptAge(l Limits, v *LogView) time.Duration {
	e.watchSpace(l, v)
	if e.needsSpace.Load() {
		e.finalAge = l.age
	}
	if l.age == e.finalAge || l.age <= 0 || v.archive != nil { // log that is removed stays in the archive
		return l.age
	}
	e.finalAge = 0
	u := e.settings.Undo(e.groupTime())
	age := max(l.age, u.BrokerGroup)
	if e.settings.Config().HasTier && v.oldest > age { // the log stands in for the tier
		all, _ := e.state.Topics()
		for _, t := range all {
			age = max(age, u.Topic(t))
		}
	}
	return age
}
