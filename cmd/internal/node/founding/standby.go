package founding

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/internal/wait"
)

// bucketTime is how long the bucket may take to say which backups it has.
const bucketTime = 10 * time.Second

// ErrStandby begins the reason of a member that could bootstrap its broker group, but has found a backup.
var ErrStandby = errors.New("standby")

// standby is the state of a node whose members wait beside a backup.
type standby struct {
	store objectstore.Store // nil without a tier

	looking   wait.Lock
	view      atomic.Pointer[bucketView]
	promoting atomic.Bool
	waiting   sync.Map // by broker group, the time.Time at which ErrStandby was last the reason to wait
	givenUp   sync.Map // the broker groups that the operator lets start empty, in a promotion or a first start
}

// bucketView is what the bucket has.
type bucketView struct {
	at  time.Time
	err error // the rest is then from the last successful look

	// restorable has the broker groups of the manifest and those with a backup. A time is zero if it is unknown.
	restorable map[string]time.Time
	backedUp   map[string]bool
}

// UseBucket must be called before any member runs. store may be nil.
func (n *Node) UseBucket(store objectstore.Store) { n.standby.store = store }

// Restorable returns the newest restorable point of each broker group while this node is a standby, and otherwise nil.
func (n *Node) Restorable() map[string]time.Time {
	if v := n.standby.view.Load(); v != nil && n.isStandby() {
		return v.restorable
	}
	return nil
}

// isStandby reports whether the node has no data, or fenced data.
func (n *Node) isStandby() bool {
	d := n.describe()
	isEmpty := d.Layout == nil && len(d.Lineages) == 0
	return isEmpty || len(d.Fenced) > 0
}

// lookAtBucket returns a view that is at most one heartbeat old.
func (n *Node) lookAtBucket(ctx context.Context) *bucketView {
	s := &n.standby
	s.looking.Lock()
	defer s.looking.Unlock()
	var v bucketView
	if last := s.view.Load(); last != nil {
		v = *last
	}
	if s.store == nil || time.Since(v.at) < backup.HeartbeatInterval {
		return &v
	}
	v.err = n.readBucket(ctx, &v)
	if ctx.Err() == nil {
		v.at = time.Now()
		s.view.Store(&v)
	}
	return &v
}

// readBucket leaves v alone if it fails.
func (n *Node) readBucket(ctx context.Context, v *bucketView) error {
	ctx, cancel := context.WithTimeout(ctx, bucketTime)
	defer cancel()
	entries, err := backup.ReadEntries(ctx, n.standby.store)
	if err != nil {
		return err
	}

	restorable := map[string]time.Time{}
	backedUp := map[string]bool{}
	retired := map[string]time.Time{}
	for _, g := range n.config().Brokers {
		archives, err := backup.Archives(ctx, n.standby.store, g.Name)
		if err != nil {
			return err
		}
		if len(archives) > 0 {
			restorable[g.Name], backedUp[g.Name] = time.Time{}, true
		}
	}
	for _, c := range backup.Clusters(entries) {
		maps.Copy(retired, c.Retired)
		for _, group := range c.Groups {
			restorable[group] = time.Time{}
		}
	}

	slices.SortFunc(entries, func(a, b backup.Entry) int { return a.Alive.Compare(b.Alive) })
	for _, e := range entries {
		if _, counts := restorable[e.Group]; counts || e.Cluster == "" {
			restorable[e.Group] = e.Restorable
		}
	}

	maps.DeleteFunc(restorable, func(group string, _ time.Time) bool { return !retired[group].IsZero() })
	v.restorable, v.backedUp = restorable, backedUp
	return nil
}

// backupObstacle returns why the bucket keeps a broker group from starting empty, or nil. Like a NameServer, a bucket
// that cannot be read does not block a first start.
func (n *Node) backupObstacle(ctx context.Context, s *survey, q question) error {
	_, givenUp := n.standby.givenUp.Load(q.group)
	hasData, g := s.anyNode(func(d description) bool { return len(d.Lineages) > 0 }), groupIn(s.layout, q.group)
	isBeingCreated := g != nil && g.Creation != nil
	if hasData && (givenUp || isBeingCreated || n.options.Config().Tier.Rehearsal) {
		return nil
	}
	v := n.lookAtBucket(ctx)
	waits := v.backedUp[q.group] || (!hasData && len(v.restorable) > 0)
	needsBucket := func() bool { return waits || s.hasExisted(q) || (!q.bootstrap && !hasData) }
	switch {
	case v.err != nil && (ctx.Err() != nil || needsBucket()):
		return fmt.Errorf("the bucket may have a backup of the broker group, but cannot be read: %w", v.err)
	case !waits:
		return nil
	case hasData:
		return fmt.Errorf("%w: %s; restore it with raftmq cluster promote, or add --without %s to start it empty", ErrStandby, v.describe(q.group), q.group)
	}
	return fmt.Errorf("%w: %s; run raftmq cluster promote, or give a new cluster another tier prefix", ErrStandby, v.describe(q.group))
}

func (v *bucketView) describe(group string) string {
	switch at := v.restorable[group]; {
	case !at.IsZero():
		return fmt.Sprintf("the newest restorable point in the bucket is %v old", max(v.at.Sub(at), 0).Round(time.Second))
	case v.backedUp[group]:
		return "the bucket has a backup of the broker group"
	}
	return "the bucket has a cluster, but no backup of this broker group"
}
