package catalog

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/remoting/message"
)

// Joining reports whether the broker group is new and has yet to complete its first sync, as far as this member has
// applied.
func (c *Catalog) Joining() bool {
	if !c.joined.Load() && c.deps.State.Topic(message.SelfTestTopic) != nil {
		c.joined.Store(true)
	}
	return !c.joined.Load()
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
		if err != nil || (s.server != nil && !c.hasIdentity()) {
			return err
		}
		return s.sync(ctx)
	})
}

// awaitLevel raises the feature level of a new broker group, and waits for the lowest with which it can join.
func (s *session) awaitLevel() {
	needed, release := uint32(state.LevelCatalog), "0.5 or later"
	switch {
	case s.server != nil && (s.deps.Surroundings().Cluster != "" || s.deps.FirstUser != nil):
		needed, release = state.LevelSafeguards, "0.8 or later, and none has feature_level_max"
	case s.server != nil && s.origin() == identity.Founded:
		needed = 0
	}
	defer s.failure.Store(nil)
	for began, pause := time.Now(), time.Millisecond; s.ctx.Err() == nil; pause = min(2*pause, 5*retryMin) {
		heard := s.deps.RaiseLevel(s.ctx) || time.Since(began) >= levelWait
		if heard && s.deps.State.FeatureLevel() >= needed {
			return
		}
		s.failure.Store(&failure{"waiting until all members of this broker group are running release " + release, began})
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
	if s.server == nil && c.position().Epoch == "" { // it follows no catalog
		return
	}
	hasCopy := func() bool { return c.Epoch() != "" && c.position().Revision > 0 }
	if s.server != nil && (!c.hasIdentity() || hasCopy()) {
		return
	}
	patience, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for s.sync(patience) != nil && patience.Err() == nil {
		s.pause(5 * retryMin)
	}
}
