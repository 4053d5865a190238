package nodes

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/legacy"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/wait"
)

// movingPollTime replaces catalogserver.WatchTime while there are moves, so that the nodes report their progress.
const movingPollTime = time.Second

// reportIntervalMax is how long a running node may take from one report to the next.
const reportIntervalMax = catalogserver.WatchTime + firstReportsTime

// layoutKey has a scope that is not the name of any broker group (invariant 1).
var layoutKey = state.CatalogKey{Kind: "layout", Scope: "/", Name: "layout"}

var errDeposed = &catalogserver.Error{
	Failure: catalogserver.NotLeader,
	Remark:  "the leader of the catalog group has changed",
}

var errUnheard = &layout.NotReadyError{
	Reason: "the catalog group has a new leader, which has not heard from the nodes yet, or it is a raftmq server, which has no other nodes",
}

// coordinator is the state of one leader term.
type coordinator struct {
	*Deps
	term     context.Context
	began    time.Time
	requests sync.WaitGroup
	reported wait.Bell
	writing  wait.Lock // held while a change of the layout is computed and stored

	mu      sync.Mutex
	reports map[string]timedReport // by node
	steps   map[string]layout.Step // by layout.Move.StepKey
	release chan struct{}          // closed to end the long polls
	record  *state.CatalogRecord   // from which decoded was read
	decoded *layout.Layout

	newcomers map[string]newcomer // by node; guarded by mu
	refusals  map[string]refusal  // the same
}

type timedReport struct {
	*layout.Report
	at time.Time
}

func newCoordinator(term context.Context, d *Deps) *coordinator {
	return &coordinator{
		Deps:      d,
		term:      term,
		began:     time.Now(),
		reported:  wait.NewBell(),
		writing:   wait.NewLock(),
		reports:   map[string]timedReport{},
		steps:     map[string]layout.Step{},
		release:   make(chan struct{}),
		newcomers: map[string]newcomer{},
		refusals:  map[string]refusal{},
	}
}

// run advances the layout after reports, until the term ends. The leader's own node reports, too, so no timer is needed
// to notice a silent node.
func (c *coordinator) run() {
	heard := time.After(firstReportsTime)
	for {
		select {
		case <-c.term.Done():
			return
		case <-heard:
		case <-c.AccessChanged:
		case <-c.reported:
		}
		if err := c.advance(); err != nil && c.term.Err() == nil {
			c.Logger.Debug("the layout was not stored; retrying after the next report", "error", err)
		}
	}
}

func (c *coordinator) advance() error {
	c.writing.Lock()
	defer c.writing.Unlock()
	observed := c.observe()
	if observed.Reconciles {
		_, _, err := c.reconcile(observed)
		return err
	}
	d, err := c.onDemand(observed)
	if err != nil {
		return err
	}
	return d.Advance()
}

func (c *coordinator) reconciles() bool { return c.State.FeatureLevel() >= layout.ReconcileLevel }

// reconcile stores the layout if the catalog lacks it, takes the next steps, and returns the result.
func (c *coordinator) reconcile(o *layout.Observed) (epoch string, l *layout.Layout, err error) {
	epoch, stored, err := c.stored()
	switch {
	case err != nil:
		return "", nil, err
	case o.File == nil:
		return "", nil, errUnheard
	case epoch == "":
		return "", nil, &layout.NotReadyError{Reason: "the cluster has no valid catalog yet; if that lasts, run raftmq cluster adopt"}
	}
	if l, err = layout.Restore(stored, rand.Text(), o); err != nil {
		return "", nil, err
	}
	l = cmp.Or(l, stored)
	if l = cmp.Or(layout.Reconcile(l, o), l); l == stored {
		return epoch, l, nil
	}
	if err = c.store(epoch, l); err == nil {
		c.recordRepairs(l)
	}
	return epoch, l, err
}

// recordRepairs tells the operator of the repairs that begin with l.
func (c *coordinator) recordRepairs(l *layout.Layout) {
	for _, g := range l.Groups {
		for _, m := range g.Members {
			if m.Step == l.Version && m.Intent == "" {
				c.Logger.Warn("a member is empty or missing; copying its data from the others", "group", g.Name, "member", m.Node)
				c.Events.Record(events.Repairing, "group", g.Name, "member", m.Node)
			}
		}
	}
}

// stored returns the epoch of the catalog, or "" if there is no valid one, and its layout, or nil.
func (c *coordinator) stored() (epoch string, l *layout.Layout, err error) {
	epoch = c.Catalog.Epoch()
	record := c.State.Catalog().Get(layoutKey)
	if epoch == "" || record == nil {
		return epoch, nil, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if record != c.record {
		if l, err = layout.Decode([]byte(record.Value)); err != nil {
			return epoch, nil, err
		}
		c.record, c.decoded = record, l
	}
	return epoch, c.decoded, nil
}

func (c *coordinator) store(epoch string, l *layout.Layout) error {
	defer c.releasePolls()
	return c.Catalog.Put(c.term, epoch, &state.CatalogRecord{CatalogKey: layoutKey, Value: string(l.Encode())})
}

// releasePolls answers the long polls, upon which the nodes report again.
func (c *coordinator) releasePolls() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.releasePollsLocked()
}

func (c *coordinator) releasePollsLocked() {
	close(c.release)
	c.release = make(chan struct{})
}

func (c *coordinator) observe() *layout.Observed {
	o := &layout.Observed{
		Reports:  map[string]*layout.Report{},
		Retired:  map[string]bool{},
		Complete: time.Since(c.began) > layout.DownAfter,
	}
	o.Node = c.Config.Node
	o.AccessControl = c.AccessControl()
	o.Floating = c.Config.FloatingAddress.IsValid()
	o.Heard, o.Reconciles = time.Since(c.began) >= firstReportsTime, c.reconciles()
	o.Cluster, o.Origin = c.Catalog.ClusterID(), identity.ParseLineage(c.Lineage()).Origin()
	for _, rec := range c.State.Catalog().Records(catalogserver.KindBrokerGroup) {
		var group struct {
			State string `json:"state"`
		}
		o.Retired[rec.Name] = json.Unmarshal([]byte(rec.Value), &group) == nil && group.State == "retired"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.reports, func(_ string, r timedReport) bool { return time.Since(r.at) > layout.DownAfter })
	for node, r := range c.reports {
		o.Reports[node] = r.Report
	}
	if own := o.Reports[c.Config.Node]; own != nil {
		o.File = own.File
	}
	o.Steps, o.Refused = maps.Clone(c.steps), c.refusedLocked()
	return o
}

// answer takes a node's report, and returns the layout if the node lacks it.
func (c *coordinator) answer(r *layout.Report) (*layout.Answer, error) {
	c.mu.Lock()
	if r.Step != nil {
		c.steps[r.Step.Move.StepKey()] = *r.Step
	} else {
		c.reports[r.Node] = timedReport{r, time.Now()}
	}
	released := c.release
	c.mu.Unlock()
	c.reported.Ring()

	_, l, err := c.stored()
	if err != nil {
		return nil, err
	}
	isAhead := func() bool { return l != nil && l.IsBehind(r) && c.reconciles() }
	hasOnlyCopy := l == nil && r.ID != ""
	if r.Step == nil && r.Cached == nil && (isAhead() || hasOnlyCopy) {
		return &layout.Answer{}, nil // so that the node sends its copy
	}
	if r.Step == nil && (!lacks(r, l) || isAhead()) {
		timer := time.NewTimer(c.pollTime(r, l))
		defer timer.Stop()
		select {
		case <-timer.C:
			return &layout.Answer{Stored: l != nil && !isAhead()}, nil
		case <-released:
		case <-c.term.Done():
			return nil, errDeposed
		}
	}
	if err := c.confirmLeader(); err != nil {
		return nil, err
	}
	_, l, err = c.stored()
	if isAhead() {
		return &layout.Answer{}, nil
	} else if err == nil {
		err = legacy.CheckNotBehind(l, r)
	}
	if lacks(r, l) {
		return &layout.Answer{Stored: true, Layout: l}, err
	}
	return &layout.Answer{Stored: l != nil}, err
}

// pollTime returns for how long a report is held. That is short while the node's next one may lead to a step.
func (c *coordinator) pollTime(r *layout.Report, l *layout.Layout) time.Duration {
	isStarting := func(m layout.MemberReport) bool {
		g := l.Group(m.Group)
		return g == nil || g.Provisional || m.Lineage != g.Lineage
	}
	if l != nil && l.IsBusy() {
		return movingPollTime
	}
	if c.reconciles() && (l == nil || r.Applied < l.Version || slices.ContainsFunc(r.Members, isStarting)) {
		return movingPollTime
	}
	return catalogserver.WatchTime
}

func lacks(r *layout.Report, l *layout.Layout) bool {
	return l != nil && (l.ID != r.ID || l.Version != r.Version || r.Resend)
}

func (c *coordinator) confirmLeader() error {
	confirmed := make(chan bool, 1)
	c.ConfirmLeader(func(leads bool) { confirmed <- leads })
	select {
	case leads := <-confirmed:
		if leads {
			return nil
		}
	case <-c.term.Done():
	}
	return errDeposed
}
