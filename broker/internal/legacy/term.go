package legacy

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/wait"
)

// Follower has the steps of package catalog from which an adoption and a standalone change are made.
type Follower struct {
	Joining   func() bool
	IsForeign func() bool                   // the copy was made under another name, or in another cluster
	Tables    func() []*state.CatalogRecord // what the broker group brings into a catalog
	Effect    func([]*state.CatalogRecord) (commands []byte, count int, err error)
	Request   func(context.Context, *catalogserver.Request) (*catalogserver.Response, error)
	Sync      func(context.Context) error
	Retry     func(attempt func() error)

	TakeTurn  func(context.Context) error
	EndTurn   func()
	StartCopy func(epoch string) error    // needs the turn
	CatchUp   func(context.Context) error // needs the turn
}

// Term does this package's work during one term of a broker group's leader. It implements catalogserver.Legacy.
type Term struct {
	rpc.Replicated
	Follower
	Ctx          context.Context // ends with the term
	Group        string
	CatalogGroup string
	Secret       []byte                // the Raft secret of the catalog group
	Server       *catalogserver.Server // nil unless Group is the catalog group

	mu      sync.Mutex
	permits map[string]bool // the broker groups that may be adopted; true for the preferred one
}

// pollInterval is how often a leader looks whether its broker group was upgraded or adopted.
const pollInterval = 100 * time.Millisecond

func (t *Term) isUpgraded() bool { return t.State.FeatureLevel() >= state.LevelSafeguards }

// IsStandalone reports whether the broker group has never followed a catalog.
func (t *Term) IsStandalone() bool { return t.State.CatalogCopy().Position().Epoch == "" }

// await reports whether a condition has come true before the term has ended.
func (t *Term) await(condition func() bool) bool {
	for !condition() {
		if !wait.Sleep(t.Ctx, pollInterval) {
			return false
		}
	}
	return true
}

// AwaitCatalog returns when the broker group can follow a catalog, or the term has ended. Below feature level 13 it
// adds a task that syncs as soon as that level is reached.
func (t *Term) AwaitCatalog(tasks *sync.WaitGroup) {
	if t.isUpgraded() {
		return
	}
	tasks.Go(func() {
		if t.await(t.isUpgraded) {
			t.Retry(func() error { return t.Sync(t.Ctx) })
		}
	})
	t.await(func() bool { return !t.IsStandalone() })
}

// Probe returns an error if the broker group is standalone and no catalog wants its tables. It does not take the turn,
// so admin changes do not wait for a catalog that is down.
func (t *Term) Probe(ctx context.Context) error {
	if t.Server != nil || !t.IsStandalone() {
		return nil
	}
	if _, err := t.Request(ctx, &catalogserver.Request{Op: catalogserver.OpProbe}); catalogserver.FailureOf(err) != catalogserver.Diverged {
		return err
	}
	return nil
}

func checkLevel(s *state.State, group string) error {
	if s.FeatureLevel() < state.LevelCatalog {
		return rpc.Refuse(rpc.ErrUnavailable, "the cluster catalog needs all members of broker group %s to be running release 0.5 or later", group)
	}
	return nil
}

// FoundFirst founds a catalog below feature level 13, unless the catalog group has ever followed one.
func (t *Term) FoundFirst() error {
	if err := checkLevel(t.State, t.Group); err != nil || !t.IsStandalone() {
		return err
	}
	if t.Joining() {
		return errors.New("the catalog group is starting")
	}
	return t.importTables(func() bool { return t.IsStandalone() && !t.isUpgraded() }, t.Server.Found)
}

// importTables passes the broker group's records to store, if needed says so, and makes it follow the catalog of the
// epoch that store returns. Admin changes wait meanwhile, so each is either among the records or goes through the
// catalog. If it is interrupted before the copy exists, the broker group stays as it was, and it can be repeated.
func (t *Term) importTables(needed func() bool, store func([]*state.CatalogRecord) (epoch string, err error)) error {
	if err := t.TakeTurn(t.Ctx); err != nil {
		return err
	}
	defer t.EndTurn()
	if !needed() {
		return nil
	}
	epoch, err := store(t.Tables())
	if err == nil {
		err = t.StartCopy(epoch)
	}
	if err != nil {
		return err
	}
	return t.CatchUp(t.Ctx)
}
