package catalog

import (
	"context"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// IsNew reports whether the broker group has yet to complete its first sync, as far as this member has applied.
func (c *Catalog) IsNew() bool {
	if !c.joined.Load() && c.deps.State.Topic(message.SelfTestTopic) != nil {
		c.joined.Store(true)
	}
	return !c.joined.Load()
}

// Recovered must be called when the member has opened its state, and before it serves. A member that is empty, or was
// stopped while it was being filled, has yet to replay the time before there were users.
func (c *Catalog) Recovered() {
	s := c.deps.Node.Status()
	isLearner := slices.ContainsFunc(s.Members, func(m raftlog.Member) bool { return m.ID == s.Self && !m.Voter })
	switches := c.deps.State.Settings()
	isOpen := switches[settings.KeyAuthentication] != "true" && switches[settings.KeyAuthorization] != "true"
	isUnlisted := len(s.Members) > 0 && !slices.ContainsFunc(s.Members, func(m raftlog.Member) bool { return m.ID == s.Self })
	c.catchingUp.Store(c.IsNew() || isOpen && (isLearner || isUnlisted || c.deps.Surroundings().AccessControl))
}

// Joining reports whether this member must neither register nor serve, because it may not know the users yet.
func (c *Catalog) Joining() bool {
	if c.catchingUp.Load() {
		s := c.deps.Node.Status()
		if s.Leader != s.Self && s.LeaderCommit > 0 {
			c.catchUpTo.CompareAndSwap(0, uint64(max(s.LeaderCommit, s.CommitIndex)))
		}
		if to := c.catchUpTo.Load(); to == 0 || uint64(s.AppliedIndex) < to {
			return true
		}
		c.catchingUp.Store(false)
	}
	return c.IsNew()
}

// levelWait is how long the first catalog group of a cluster waits to hear the feature levels of all its members.
const levelWait = 500 * time.Millisecond

// Join gives a new broker group the catalog. Its leader calls it before it serves. It returns when that is done or ctx
// has ended.
func (c *Catalog) Join(ctx context.Context) {
	s, end := c.newSession(ctx)
	defer end()
	s.awaitLevel()
	emptied, renumbered := c.origin() == identity.Emptied, false
	s.retry(func() error {
		resp, err := &catalogserver.Response{}, error(nil)
		if s.server == nil {
			resp, err = s.request(ctx, &catalogserver.Request{Op: catalogserver.OpJoin})
		}
		if err == nil && (emptied || resp.Emptied) && !renumbered {
			err = s.renumber()
			renumbered = err == nil
		}
		if err == nil && s.server == nil && resp.Epoch != c.position().Epoch {
			err = s.startCopy(resp.Epoch)
		}
		if err != nil || s.server != nil && !c.hasIdentity() {
			return err
		}
		return s.sync(ctx)
	})
}

// awaitLevel raises the feature level of a new broker group, and waits for the lowest with which it can join.
func (s *session) awaitLevel() {
	needed, release := uint32(state.LevelCatalog), "0.5"
	switch {
	case s.server != nil && s.deps.Surroundings().Cluster != "":
		needed, release = state.LevelSafeguards, "0.8"
	case s.server != nil && s.origin() == identity.Founded:
		needed = 0
	}
	defer s.failure.Store(nil)
	for began, pause := time.Now(), time.Millisecond; s.ctx.Err() == nil; pause = min(2*pause, 5*retryMin) {
		heard := s.deps.RaiseLevel(s.ctx) || time.Since(began) >= levelWait
		if heard && s.deps.State.FeatureLevel() >= needed {
			return
		}
		s.failure.Store(&failure{"waiting until all members of this broker group are running release " + release + " or later", began})
		s.pause(pause)
	}
}

// renumber moves all queue offsets above those that the broker group issued before it lost its data.
func (s *session) renumber() error { return s.propose(state.AppendRecovery(nil, s.deps.Now())) }

// outageSyncWait is how long a broker group that returns from an outage waits for the catalog.
const outageSyncWait = 2 * time.Second

// SyncAfterOutage syncs once, so that the first requests after an outage do not see users and topics that were deleted
// meanwhile. A leader calls it before it serves. It gives up if the catalog has not answered within outageSyncWait. A
// catalog group without a valid catalog also takes the time to collect copies.
func (c *Catalog) SyncAfterOutage(ctx context.Context) {
	s, end := c.newSession(ctx)
	defer end()
	limit := outageSyncWait
	if s.server != nil {
		if c.origin() != identity.Founded { // the backup may be from an earlier release
			c.deps.RaiseLevel(ctx)
		}
		limit += catalogserver.CollectTime
	}
	if s.server == nil && c.position().Epoch == "" || s.server != nil && (!c.hasIdentity() || c.Epoch() != "" && c.position().Revision > 0) {
		return
	}
	patience, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for s.sync(patience) != nil && patience.Err() == nil {
		s.pause(5 * retryMin)
	}
}
