package catalog

import (
	"context"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// deletionDelay is the time in which a deletion reaches the broker groups that are in sync. Their sends in that time
	// are concurrent with it.
	deletionDelay = time.Second
	// searchTimeMax bounds the search of one sync for the messages of deleted topics.
	searchTimeMax = 5 * time.Second
)

// usedSinceDeletion returns a function that reports whether the broker group has missed the deletion of a topic, and
// may have acknowledged a message for it since. It goes by the age of the deletion, so the clocks need not agree.
func (s *session) usedSinceDeletion(ctx context.Context, fetched catalogserver.Records, catalogNow int64) func(state.CatalogKey) bool {
	now := s.deps.Now()
	return func(topic state.CatalogKey) bool {
		age := catalogserver.DeletionAge(fetched, topic, catalogNow)
		if age <= deletionDelay || !s.deps.MayHaveStored(ctx, topic.Name, now.Add(-age)) {
			return false
		}
		s.deps.Logger.Warn("keeping a deleted topic for the messages that were sent to it since", "topic", topic.Name, "deletedAgo", age)
		return true
	}
}

// remnant returns what is kept of a placed or special topic after its deletion. Consumers can read it, but it takes
// neither the keys nor the queue layout of a successor in other broker groups.
func remnant(t state.Topic) *state.Topic {
	t.Perm &^= protocol.PermWrite
	for _, name := range []string{topicattr.AttributeLayout, topicattr.AttributeResize, topicattr.AttributeStatic} {
		t.Attributes = topicattr.With(t.Attributes, name, "")
	}
	return &t
}

// recordSync notes in the copy when syncs begin to fail and when they succeed again. Followers and later leaders need
// that for CheckUsersAge.
func (s *session) recordSync(succeeded bool) error {
	if err := s.takeTurn(s.ctx); err != nil {
		return err
	}
	defer s.endTurn()
	p, rec := s.position(), &state.CatalogRecord{CatalogKey: catalogserver.UnsyncedKey}
	unsynced := !succeeded && s.deps.StaleUsersMax() > 0 && s.hasIdentity() && p.Epoch != ""
	if unsynced == (s.deps.State.CatalogCopy().Get(rec.CatalogKey) != nil) {
		return nil
	}
	if unsynced {
		rec.Value = strconv.FormatInt(s.deps.Now().UnixMilli(), 10)
	}
	return s.propose(state.AppendSyncCatalog(nil, p, []*state.CatalogRecord{rec}, 0), 1)
}

// CheckUsersAge returns an error if syncs have failed for longer than the operator lets revoked users work. Every
// request calls it, so while all is well it reads the copy only once a second.
func (c *Catalog) CheckUsersAge() error {
	limit := c.deps.StaleUsersMax()
	if limit == 0 {
		return nil
	}
	now := c.deps.Now()
	if c.usersChecked.Load() == now.Unix() {
		return nil
	}
	if rec := c.deps.State.CatalogCopy().Get(catalogserver.UnsyncedKey); rec != nil {
		if since, _ := strconv.ParseInt(rec.Value, 10, 64); now.Sub(time.UnixMilli(since)) > limit {
			return rpc.Refuse(rpc.ErrUnavailable, "broker group %s has been unable to get the users from the catalog in %s for more than %s; "+
				"repair that, or raise admin.stale_users_max and reload", c.deps.Config.Name, c.deps.Group, limit)
		}
	}
	c.usersChecked.Store(now.Unix())
	return nil
}
