package offsets

import (
	"context"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

// offsetKey names one consumer offset.
type offsetKey struct {
	group, topic string
	queue        int32
}

const (
	// gatheredMax bounds the gathered offsets; beyond it they are flushed at once.
	gatheredMax = 4096
	// commitsPerRecord bounds one sub-record.
	commitsPerRecord = 512
	// clockInterval is the longest time without a log entry while consumers repeat their offsets; see keepClockLocked.
	clockInterval = 10 * time.Second
)

// Committer proposes every offset commit. One-way commits are buffered for up to broker.Options.OffsetInterval and proposed together (design D20); the last to
// arrive wins.
//
// A commit that may be older than the consumer's latest one is called late, and can only raise an offset. A commit is late if it was forwarded by another
// member on a different route than the previous commit, or was buffered here in an earlier term. Commits that are buffered when leadership is lost are kept
// until they can be sent to the next leader. Those lost in a crash are repeated by the clients within 5 s.
//
// A commit that repeats the stored offset is not proposed (see isStoredLocked), so idle consumers add next to nothing to the log.
//
// A one-way commit for a queue that the consumer group pops is treated as late, too (see isPopped). A Committer is safe for concurrent use.
type Committer struct {
	// Both must be set before the first commit.
	Guard         *ResetGuard
	ConfirmLeader func(done func(leads bool)) // see raftlog.Node.ConfirmLeader

	state      *state.State
	log        rpc.Replicated
	interval   time.Duration
	leaderTerm func() offset.Term // the term in which this member leads; 0 if it does not
	// relay sends commits to the leader, which treats them as late. It returns false if that is not possible now.
	relay  func(commits []state.OffsetCommit) bool
	askers askers // see NotePull

	mu       sync.Mutex // held while proposing, so that commits reach the log in order of arrival
	pending  map[offsetKey]pendingCommit
	proposed map[offsetKey]proposedCommit // per key, the last one-way commit that was flushed and has no outcome yet
	awaited  map[offsetKey]proposedCommit // per key, the last two-way commit that has no outcome yet
	routes   map[offsetKey]commitRoute    // per key, the route of the last commit, if it was forwarded
	deleting map[string]int               // per consumer group, the deletions that have no outcome yet
	furthest map[offsetKey]highWater      // per key, the highest offset that a user with a quota has committed here
	sequence uint64                       // counts the proposals
	ticked   int64                        // the group time at which keepClockLocked last proposed
	deferred int                          // how many commits the last flush left in pending because of quotas
	added    wait.Bell                    // rung when a commit is added to pending
	full     wait.Bell                    // rung when pending reaches gatheredMax, or must not wait

	held map[boundInstance]map[offsetKey]pendingCommit // one-way commits that await the status of their sender
}

// pendingCommit is a buffered one-way commit with the leader term in which it arrived. Term 0 marks a commit that is late in any term.
type pendingCommit struct {
	state.OffsetCommit
	term offset.Term
	bill *bill // nil if there is nothing to pay
}

// proposedCommit is a commit with the Committer's sequence number of its proposal.
type proposedCommit struct {
	state.OffsetCommit
	sequence uint64
}

// commitRoute is the path on which another member forwarded a one-way commit. Commits on the same route arrive in order.
type commitRoute struct {
	stream uint64         // the id of the connection from that member
	client netip.AddrPort // not valid if that member relayed the commit from its own buffer
	term   offset.Term
}

// NewCommitter returns a Committer whose Run flushes one-way commits after at most interval. leaderTerm returns the term in which this member leads, or 0.
// relay sends buffered commits to the leader when this member no longer leads, and returns false if it cannot do so now.
func NewCommitter(log rpc.Replicated, interval time.Duration, leaderTerm func() offset.Term, relay func([]state.OffsetCommit) bool) *Committer {
	return &Committer{state: log.State, log: log, interval: interval, leaderTerm: leaderTerm, relay: relay, pending: map[offsetKey]pendingCommit{},
		furthest: map[offsetKey]highWater{}, held: map[boundInstance]map[offsetKey]pendingCommit{},
		proposed: map[offsetKey]proposedCommit{}, awaited: map[offsetKey]proposedCommit{}, deleting: map[string]int{}, routes: map[offsetKey]commitRoute{}, added: wait.NewBell(), full: wait.NewBell()}
}

func keyOf(c state.OffsetCommit) offsetKey { return offsetKey{c.Group, c.Topic, c.Queue} }

// prepareLocked fills in the generation of c and reports whether c may take effect. It may not while the consumer group has yet to learn of a reset, or is
// being deleted. It also translates an offset from before a restore or a recovery, since buffered commits are compared with current offsets and returned to
// clients.
func (cm *Committer) prepareLocked(c *state.OffsetCommit) bool {
	if t := cm.state.Topic(c.Topic); t != nil {
		c.Offset = cm.state.Translate(consumequeue.Key{Topic: t.ID, Queue: c.Queue}, c.Offset)
	}
	_, c.Generation, _ = cm.state.ConsumerOffset(c.Group, c.Topic, c.Queue)
	return !state.ResetUntold(c.Generation) && cm.deleting[c.Group] == 0
}

// lowersLocked reports whether c is below the stored offset, or below a commit that is buffered or proposed.
func (cm *Committer) lowersLocked(c state.OffsetCommit) bool {
	k := keyOf(c)
	stored, _, _ := cm.state.ConsumerOffset(c.Group, c.Topic, c.Queue)
	return c.Offset < max(stored, cm.pending[k].Offset, cm.proposed[k].Offset, cm.awaited[k].Offset)
}

// isStoredLocked reports whether c repeats the stored offset, and no earlier commit is on its way that c would have to
// replace. Applying c now would change nothing, so it counts as applied.
func (cm *Committer) isStoredLocked(c state.OffsetCommit) bool {
	_, proposed := cm.proposed[keyOf(c)]
	_, awaited := cm.awaited[keyOf(c)]
	stored, generation, ok := cm.state.ConsumerOffset(c.Group, c.Topic, c.Queue)
	return ok && stored == c.Offset && generation == c.Generation && !proposed && !awaited
}

// lowers reports whether c would take effect and lower the offset.
func (cm *Committer) lowers(c state.OffsetCommit) bool {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	return cm.prepareLocked(&c) && cm.lowersLocked(c)
}

// isPopped reports whether the consumer group consumes c's queue by pop. A client that still pulls commits its position every 5 s. If that could lower the
// offset, pop consumers would receive messages again that they have acknowledged.
func (cm *Committer) isPopped(c state.OffsetCommit) bool {
	return cm.state.TakesOneByOne(state.GroupQueue{Group: c.Group, Topic: c.Topic, Queue: c.Queue})
}

// Add buffers a one-way commit that arrived with r, unless the commit is void, or is late and would lower the offset. It does not wait for the log.
func (cm *Committer) Add(c state.OffsetCommit, r *rpc.Request) {
	cm.mu.Lock()
	k, term := keyOf(c), cm.leaderTerm()
	route := commitRoute{r.Conn.ID(), r.Client, term}
	late := r.Forwarded && (!r.Client.IsValid() || cm.routes[k] != route) || cm.isPopped(c)
	valid := cm.prepareLocked(&c)
	sender := boundInstance{c.Group, cm.Guard.unconfirmedSender(c, clients.OriginOf(r))}
	switch {
	case cm.Guard.predatesReset(c, r, false), !valid, late && cm.lowersLocked(c):
	case sender.clientID != "":
		if cm.holdLocked(sender, pendingCommit{c, term, cm.billOf(c, r)}) {
			defer cm.askStatus(sender) // without the lock
		}
	default:
		if term != 0 && cm.isStoredLocked(c) { // the usual case: consumers repeat the commits of idle queues
			delete(cm.pending, k)
			cm.keepClockLocked()
		} else {
			cm.pending[k] = pendingCommit{c, term, cm.billOf(c, r)}
			cm.added.Ring()
		}
		cm.Guard.noteBuffered(c)
		if r.Forwarded {
			cm.routes[k] = route
		} else {
			delete(cm.routes, k)
		}
	}
	full := len(cm.pending) >= cm.deferred+gatheredMax
	cm.mu.Unlock()
	if full {
		cm.full.Ring()
	}
}

// propose proposes a two-way commit at once. A commit that may not take effect (see prepareLocked) succeeds without one, since RocketMQ also ignores it
// silently.
func (cm *Committer) propose(payer rpc.Payer, c state.OffsetCommit, done raftlog.Completion) error {
	cm.mu.Lock()
	if !cm.prepareLocked(&c) {
		cm.mu.Unlock()
		done.Done(raftlog.Outcome{})
		return nil
	}
	if term := cm.leaderTerm(); term != 0 && cm.isStoredLocked(c) {
		cm.supersedeLocked(keyOf(c))
		cm.keepClockLocked()
		cm.mu.Unlock()
		cm.confirm(term, done)
		return nil
	}
	defer cm.mu.Unlock()
	cm.sequence++
	proposed := proposedCommit{c, cm.sequence}
	err := cm.payLocked(payer, c, func(payer rpc.Payer) error {
		return payer.ProposeReserved(state.AppendCommitOffsets(nil, []state.OffsetCommit{c}), 1, &awaitedCommit{cm, proposed, done})
	})
	if err != nil {
		return err
	}
	cm.supersedeLocked(keyOf(c))
	cm.awaited[keyOf(c)] = proposed
	return nil
}

// supersedeLocked forgets the buffered one-way commit that a two-way commit replaces.
func (cm *Committer) supersedeLocked(k offsetKey) {
	delete(cm.pending, k)
	delete(cm.routes, k)
}

// confirm completes a two-way commit that was found stored in term. A quorum must confirm that term, because a newer
// leader may have stored another offset.
func (cm *Committer) confirm(term offset.Term, done raftlog.Completion) {
	cm.ConfirmLeader(func(leads bool) {
		if leads && cm.leaderTerm() == term {
			done.Done(raftlog.Outcome{})
		} else {
			done.Done(raftlog.Outcome{Err: raftlog.ErrNotLeader})
		}
	})
}

// awaitedCommit is the completion of a two-way commit.
type awaitedCommit struct {
	committer *Committer
	commit    proposedCommit
	done      raftlog.Completion
}

func (a *awaitedCommit) Done(o raftlog.Outcome) {
	a.committer.mu.Lock()
	removeIfCurrent(a.committer.awaited, a.commit)
	a.committer.mu.Unlock()
	a.done.Done(o)
}

// removeIfCurrent removes a commit whose outcome is known, unless a later one has replaced it.
func removeIfCurrent(from map[offsetKey]proposedCommit, c proposedCommit) {
	if k := keyOf(c.OffsetCommit); from[k] == c {
		delete(from, k)
	}
}

// DeleteGroup proposes subs, one sub-record that deletes a consumer group with its offsets, and calls done with the outcome. Earlier commits of that group
// precede it in the log or are dropped, and later ones are ignored until the outcome is known. If it returns an error, done is not called.
func (cm *Committer) DeleteGroup(group string, subs []byte, done raftlog.Completion) error {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	if err := cm.log.Proposer.ProposeReserved(subs, 1, &groupDeleted{cm, group, done}); err != nil {
		return err
	}
	cm.deleting[group]++
	maps.DeleteFunc(cm.pending, func(k offsetKey, _ pendingCommit) bool { return k.group == group })
	maps.DeleteFunc(cm.furthest, func(k offsetKey, _ highWater) bool { return k.group == group })
	maps.DeleteFunc(cm.routes, func(k offsetKey, _ commitRoute) bool { return k.group == group })
	return nil
}

// groupDeleted is the completion of DeleteGroup.
type groupDeleted struct {
	committer *Committer
	group     string
	done      raftlog.Completion
}

func (d *groupDeleted) Done(o raftlog.Outcome) {
	d.committer.mu.Lock()
	if d.committer.deleting[d.group]--; d.committer.deleting[d.group] == 0 {
		delete(d.committer.deleting, d.group)
	}
	d.committer.mu.Unlock()
	d.done.Done(o)
}

// gathered returns the last one-way commit for k of the current term, if it has not been applied yet.
func (cm *Committer) gathered(k offsetKey) (state.OffsetCommit, bool) {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	if c, ok := cm.pending[k]; ok && c.term == cm.leaderTerm() && (c.bill == nil || !cm.isMootLocked(c)) {
		return c.OffsetCommit, true
	}
	c, ok := cm.proposed[k]
	return c.OffsetCommit, ok
}

// Run flushes buffered commits one interval after the first of them arrives, or earlier if the buffer is full. When ctx ends, it flushes once more and returns.
func (cm *Committer) Run(ctx context.Context) {
	defer cm.Flush()
	timer := time.NewTimer(cm.interval)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-cm.added:
		}
		timer.Reset(cm.interval)
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-cm.full:
		}
		cm.flush(true)
	}
}

// FlushAll calls Flush and reports whether the buffer is empty afterwards. A stopping member repeats it until it is.
func (cm *Committer) FlushAll() bool {
	cm.Flush()
	cm.mu.Lock()
	defer cm.mu.Unlock()
	return len(cm.pending) == 0
}

// Flush proposes the buffered commits, or sends them to the leader if this member no longer leads. It does not wait for the outcome. Commits that cannot be
// proposed or sent stay in the buffer.
func (cm *Committer) Flush() { cm.flush(false) }

// flush is Flush. With mayDefer, the commits of users who are over quota stay in the buffer too.
func (cm *Committer) flush(mayDefer bool) {
	cm.mu.Lock()
	cm.deferred = 0
	pending, term := cm.pending, cm.leaderTerm()
	if len(pending) == 0 {
		cm.mu.Unlock()
		return
	}
	cm.pending = make(map[offsetKey]pendingCommit, len(pending))
	commits := make([]state.OffsetCommit, 0, len(pending))
	deferredOf := map[string]int{}
	for k, c := range pending {
		late := c.term != term || cm.isPopped(c.OffsetCommit)
		switch {
		case cm.isStoredLocked(c.OffsetCommit):
		case late && cm.outdatedLocked(c.OffsetCommit), c.bill != nil && cm.isMootLocked(c):
		case c.bill == nil || cm.chargeLocked(c, mayDefer && term != 0):
			commits = append(commits, c.OffsetCommit)
		case deferredOf[c.bill.user] < deferredPerUserMax:
			deferredOf[c.bill.user]++
			cm.pending[k] = c
			cm.deferred++
			cm.added.Ring()
		}
	}
	if term != 0 {
		if len(commits) == 0 {
			cm.keepClockLocked()
		}
		cm.flushLocked(commits)
		cm.mu.Unlock()
		return
	}
	cm.mu.Unlock()
	if len(commits) > 0 && !cm.relay(commits) {
		cm.requeue(commits)
	}
}

// keepClockLocked proposes an empty commit if the log has had no entry for clockInterval. A new leader continues the group
// time from the last entry, so after a long silence a fail-over would extend retention and leases by as much.
func (cm *Committer) keepClockLocked() {
	if now := cm.Guard.groupTime(); now-max(cm.state.GroupTime(), cm.ticked) >= clockInterval.Milliseconds() {
		cm.ticked = now
		// After a failure, the next interval tries again.
		_ = cm.log.Proposer.ProposeReserved(state.AppendCommitOffsets(nil, nil), 1, rpc.OutcomeFunc(func(raftlog.Outcome) {}))
	}
}

// outdatedLocked reports whether a late commit is void: the consumer has since committed a higher offset, an administrator has reset the offset, or the
// consumer group has been deleted.
func (cm *Committer) outdatedLocked(c state.OffsetCommit) bool {
	_, generation, _ := cm.state.ConsumerOffset(c.Group, c.Topic, c.Queue)
	return generation != c.Generation || cm.state.Group(c.Group) == nil || cm.lowersLocked(c)
}

func (cm *Committer) flushLocked(commits []state.OffsetCommit) {
	for len(commits) > 0 {
		n := min(len(commits), commitsPerRecord)
		cm.sequence++
		b := &offsetBatch{committer: cm, commits: commits[:n:n], sequence: cm.sequence}
		if err := cm.log.Proposer.ProposeReserved(state.AppendCommitOffsets(nil, b.commits), 1, b); err != nil {
			cm.requeueLocked(commits)
			return
		}
		for _, c := range b.commits {
			cm.proposed[keyOf(c)] = proposedCommit{c, b.sequence}
		}
		commits = commits[n:]
	}
}

// requeue buffers commits that may not have reached the log for the next flush, as late ones. It does not replace newer commits.
func (cm *Committer) requeue(commits []state.OffsetCommit) {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	cm.requeueLocked(commits)
}

func (cm *Committer) requeueLocked(commits []state.OffsetCommit) {
	for _, c := range commits {
		if _, newer := cm.pending[keyOf(c)]; !newer {
			cm.pending[keyOf(c)] = pendingCommit{OffsetCommit: c}
			cm.added.Ring()
		}
	}
}

// offsetBatch is the completion of a flush.
type offsetBatch struct {
	committer *Committer
	commits   []state.OffsetCommit
	sequence  uint64
}

func (b *offsetBatch) Done(o raftlog.Outcome) {
	b.committer.mu.Lock()
	defer b.committer.mu.Unlock()
	for _, c := range b.commits {
		removeIfCurrent(b.committer.proposed, proposedCommit{c, b.sequence})
	}
	if o.Err != nil {
		b.committer.requeueLocked(b.commits)
	}
}
