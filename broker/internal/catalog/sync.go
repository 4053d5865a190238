package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/remoting/message"
)

// The pause after a failed sync doubles from retryMin to retryMax.
const (
	retryMin = 20 * time.Millisecond
	retryMax = 500 * time.Millisecond
)

// signed adds to req who sends it.
func (s *session) signed(req *catalogserver.Request) *catalogserver.Request {
	held := s.deps.State.CatalogCopy()
	req.Group = s.deps.Config.Name
	req.Lineage = s.deps.Node.Lineage()
	req.Detached = s.isDetached()
	req.Cluster, req.CatalogLineage = catalogserver.ClusterIn(held).ID, catalogserver.LineageIn(held, s.deps.Group)
	req.Branch, req.Target = catalogserver.HistoryIn(held, req.Epoch).Head().ID, held.Get(catalogserver.TargetKey)
	req.Full, req.Partial = s.hasIdentity(), held.Get(catalogserver.OwnerKey) == nil
	if req.Op == catalogserver.OpJoin {
		req.Cluster = s.deps.Surroundings().Cluster
	}
	return req
}

func (s *session) request(ctx context.Context, req *catalogserver.Request) (*catalogserver.Response, error) {
	if s.signed(req).Detached && req.Op != catalogserver.OpOffer && req.Op != catalogserver.OpAdopt {
		probe := *req // a catalog of an earlier release would take this broker group for the original
		probe.Op, req = catalogserver.OpProbe, &probe
	}
	resp, err := s.call(ctx, req)
	if err == nil && resp.SupersededBy != "" {
		s.deps.Node.Supersede(resp.SupersededBy, "the cluster catalog")
		return nil, fmt.Errorf("broker group %s was restored or recovered without this member", req.Group)
	}
	return resp, err
}

// follow syncs whenever the catalog has changed or there are subscriptions to report, until the term ends.
func (s *session) follow() {
	for s.ctx.Err() == nil {
		s.retry(func() error {
			err := s.sync(s.ctx)
			return cmp.Or(err, s.recordSync(err == nil))
		})
		for s.ctx.Err() == nil {
			p := s.position()
			resp, err := s.request(s.ctx, &catalogserver.Request{
				Op:       catalogserver.OpWatch,
				Epoch:    p.Epoch,
				Revision: p.Revision,
			})
			if err != nil {
				s.pause(retryMin)
			}
			if err != nil || resp.Revision != p.Revision || s.subscriptions.Load() {
				break
			}
		}
	}
}

func (s *session) pause(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.ctx.Done():
	}
}

// retry calls attempt until it succeeds or the term ends, and keeps the status up to date.
func (s *session) retry(attempt func() error) {
	since := time.Now()
	for pause := retryMin; s.ctx.Err() == nil; pause = min(2*pause, retryMax) {
		err := attempt()
		if err == nil {
			if s.failure.Swap(nil) != nil {
				s.deps.Logger.Info("in sync with the cluster catalog", "revision", s.position().Revision)
			}
			return
		}
		if s.ctx.Err() == nil && s.failure.Swap(&failure{err.Error(), since}) == nil {
			s.deps.Logger.Warn("cannot sync with the cluster catalog; retrying", "error", err)
		}
		s.pause(pause)
	}
}

// takeTurn waits until no other sync or adoption runs. The caller must call endTurn unless it gets an error.
func (s *session) takeTurn(ctx context.Context) error {
	select {
	case s.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		if f := s.failure.Load(); f != nil {
			return errors.New(f.cause)
		}
		return fmt.Errorf("the catalog in broker group %s did not answer in time", s.deps.Group)
	}
}

func (s *session) endTurn() { <-s.turn }

// sync returns once the broker group has applied every change that the catalog had acknowledged before the call.
// Concurrent calls share one fetch.
func (s *session) sync(ctx context.Context) error {
	if err := s.legacy.Probe(ctx); err != nil {
		return err
	}
	before := s.begun.Load()
	if err := s.takeTurn(ctx); err != nil {
		return err
	}
	defer s.endTurn()
	if s.done > before {
		return nil
	}
	number := s.begun.Add(1)
	if err := s.catchUp(ctx); err != nil {
		return err
	}
	s.done = number
	return nil
}

// startCopy gives the broker group an empty copy of the catalog of an epoch. From then on it follows that catalog.
func (s *session) startCopy(epoch string) error {
	p := state.CatalogPosition{Epoch: epoch, Lineage: s.deps.Node.Lineage(), Version: s.position().Version}
	if err := s.propose(state.AppendSyncCatalog(nil, p, nil, 0), 1); err != nil {
		return err
	}
	s.switchTo(epoch)
	return nil
}

// switchTo forgets what the session knows of the previous catalog.
func (s *session) switchTo(epoch string) {
	s.deps.Logger.Info("following the cluster catalog", "catalogGroup", s.deps.Group, "epoch", epoch)
	s.applied.Store(0)
	s.SubscriptionsChanged()
}

// propose waits until commands are applied, and returns an error unless the last one had its effect.
func (s *session) propose(commands []byte, count int) error {
	results, err := rpc.ProposeAndWait(s.ctx, s.deps.Proposer.ProposeReserved, commands, count)
	if err != nil {
		return err
	}
	return rpc.ResultError(results[count-1])
}

// catchUp brings the copy up to date. ctx limits the requests to the catalog, but not the proposals.
func (s *session) catchUp(ctx context.Context) error {
	if err := s.prepare(ctx); err != nil {
		return err
	}
	err := s.fetch(ctx)
	if catalogserver.FailureOf(err) == catalogserver.Diverged {
		if err = s.offerCopy(ctx); err == nil {
			err = s.fetch(ctx)
		}
	}
	return err
}

// fetch applies the catalog's changes. The order of its steps gives invariant 3: a subscription that the report misses
// is made after the fetch, so the revision that is applied next, and that a later report names, is older.
func (s *session) fetch(ctx context.Context) error {
	from := s.position()
	fetched, err := s.request(ctx, &catalogserver.Request{
		Op:       catalogserver.OpFetch,
		Epoch:    from.Epoch,
		Revision: from.Revision,
	})
	if err != nil {
		return err
	}
	if err := s.reportSubscriptions(ctx, from); err != nil {
		return err
	}
	if err := s.apply(from, fetched); err != nil {
		return err
	}
	s.applied.Store(fetched.Revision)
	return nil
}

// reportSubscriptions writes the subscriptions that the copy lacks to the catalog, with the copy's revision as their
// value, and the changes of the filters in force.
func (s *session) reportSubscriptions(ctx context.Context, from state.CatalogPosition) error {
	if !s.subscriptions.Swap(false) {
		return nil
	}

	req := &catalogserver.Request{Op: catalogserver.OpChange, Epoch: from.Epoch, Revision: from.Revision}
	groups, _ := s.deps.State.Groups()
	for _, g := range groups {
		for _, topic := range s.deps.State.SubscribedTopics(g.Name) {
			k := catalogserver.SubscriptionKey(topic, g.Name)
			rec, _ := s.deps.State.Subscription(g.Name, topic)
			if message.IsRetryTopic(topic) || rec.Status == subscription.Deleted || s.deps.State.CatalogCopy().Get(k) != nil {
				continue
			}
			req.Records = append(req.Records, &state.CatalogRecord{CatalogKey: k, Value: strconv.FormatUint(from.Revision, 10)})
			if rec.Since > 0 && catalogserver.ClusterIn(s.deps.State.CatalogCopy()).ID != "" { // the catalog has feature level 13 too
				req.Records = append(req.Records, catalogserver.Lifetime{Since: rec.Since, Start: rec.Start}.Record(k))
			}
		}
	}
	if catalogserver.ClusterIn(s.deps.State.CatalogCopy()).ID != "" {
		req.Records = append(req.Records, catalogserver.ChangedFilters(s.deps.State, s.deps.Config.Name)...)
	}

	if len(req.Records) == 0 {
		return nil
	}
	_, err := s.request(ctx, req)
	if err != nil {
		s.SubscriptionsChanged()
	}
	return err
}
