package nodes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/catalog"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/legacy"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// firstReportsTime is how long the nodes may take to find a new leader. Until then the status would show running nodes
// as down.
const firstReportsTime = 3 * time.Second

// Deps holds what this package needs from the member.
type Deps struct {
	rpc.Replicated
	Config        *settings.Config
	Catalog       *catalog.Catalog
	CatalogGroup  string
	Events        *events.Recorder
	ConfirmLeader func(done func(leads bool))
	Logger        hclog.Logger
	Lineage       func() string
	AccessControl func() bool // authentication is on
	AccessChanged <-chan struct{}
}

// Feature serves layout.CodeShow and layout.CodeChange, and the reports of the nodes.
var Feature = rpc.Feature[Deps]{rpc.Factory(newHandler)}

type handler struct {
	deps *Deps

	mu      sync.Mutex
	current *coordinator // nil unless this member leads the catalog group
}

func newHandler(d *Deps) *handler {
	h := &handler{deps: d}
	d.Catalog.OnNodeReport = h.serveReport
	return h
}

// Rules implements rpc.Handler.
func (h *handler) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: layout.CodeShow, Name: "LAYOUT_SHOW", Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.serveCommand},
		{Code: layout.CodeChange, Name: "LAYOUT_CHANGE", Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, AuditsItself: true, Handle: h.serveCommand},
	}
}

// Lead implements rpc.LeaderTask.
func (h *handler) Lead(ctx context.Context) {
	if h.deps.CatalogGroup != h.deps.Config.Name {
		return
	}
	c := newCoordinator(ctx, h.deps)
	h.setCurrent(c)
	c.run()
	h.setCurrent(nil)
	c.requests.Wait()
}

func (h *handler) setCurrent(c *coordinator) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.current = c
}

// enter returns the coordinator of this term, or nil. The caller must call requests.Done on it.
func (h *handler) enter() *coordinator {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.current != nil {
		h.current.requests.Add(1)
	}
	return h.current
}

func (h *handler) serveReport(body []byte) ([]byte, error) {
	var r layout.Report
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, err
	}
	c := h.enter()
	if c == nil {
		return nil, errDeposed
	}
	defer c.requests.Done()
	answer, err := c.answerIfAdmitted(&r)
	if asked := r.Command; err == nil && answer.Refused == "" && asked != nil {
		_, err = c.execute(&layout.Command{
			AddMember:    asked.AddMember,
			RemoveMember: asked.RemoveMember,
			RepairMember: asked.RepairMember,
			DemoteMember: asked.DemoteMember,
			Rate:         asked.Rate,
			IgnoreSpace:  asked.IgnoreSpace,
		}, false)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

func (h *handler) serveCommand(r *rpc.Request) error {
	if err := r.RequireSuperUser("see or change the nodes of the cluster"); err != nil {
		return err
	}
	var command layout.Command
	if err := json.Unmarshal(r.Body, &command); err != nil {
		return rpc.Refuse(rpc.ErrBadParameter, "request does not decode: %s", err)
	}
	if h.deps.CatalogGroup != h.deps.Config.Name {
		respond(r, &layout.Status{CatalogGroup: h.deps.CatalogGroup})
		return nil
	}

	c := h.enter()
	if c == nil {
		h.deps.Gate.Park(r, rpc.ErrNoLeader)
		return nil
	}
	go func() {
		defer c.requests.Done()
		defer r.Recover()
		status, err := c.execute(&command, r.Code == layout.CodeShow)

		var notReady *layout.NotReadyError
		var unstored *catalogserver.Error
		switch {
		case err == nil:
			if r.Code == layout.CodeChange {
				with, _ := json.Marshal(command) // plain structs always encode
				c.Events.RecordChange(events.Change{
					Request: r.Rule.Name,
					With:    string(with),
					By:      r.Account.UserName(),
					From:    r.Origin(),
				})
			}
			respond(r, status)
		case errors.As(err, &notReady):
			c.releasePolls() // so that the next attempt sees fresh reports
			respond(r, &layout.Status{CatalogGroup: c.CatalogGroup, NotReady: notReady.Reason})
		case !errors.As(err, &unstored):
			c.releasePolls() // so that the next attempt sees the disk space that was added
			r.Fail(rpc.Refuse(rpc.ErrBadParameter, "%s", err))
		case unstored.Failure == catalogserver.Unknown:
			r.Fail(rpc.Refuse(rpc.ErrOutcomeUnknown, "%s", err))
		default:
			r.Fail(rpc.Refuse(rpc.ErrUnavailable, "%s", err))
		}
	}()
	return nil
}

func respond(r *rpc.Request, s *layout.Status) {
	body, _ := json.Marshal(s) // plain structs always encode
	r.Succeed(nil, body)
}

// execute returns the status after a command.
func (c *coordinator) execute(command *layout.Command, dryRun bool) (*layout.Status, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	observed := c.observe()
	if !observed.Reconciles || (c.Catalog.Epoch() == "" && command.IsZero()) {
		observed.Reconciles = false
		return c.executeOnDemand(command, dryRun, observed)
	}
	epoch, l, err := c.reconcile(observed)
	if err != nil {
		return nil, err
	}
	if command.IsZero() {
		if !observed.HasHeardAll(l) {
			return nil, layout.ErrUnheard
		}
		c.releasePolls() // so that a command that watches sees fresh reports
		return layout.Describe(l, observed), nil
	}
	next, err := layout.Apply(l, command, observed)
	if err == nil && next != nil && !dryRun {
		err = c.store(epoch, next)
	}
	if err != nil {
		return nil, err
	}
	return layout.Describe(cmp.Or(next, l), observed), nil
}

// executeOnDemand is execute below layout.ReconcileLevel, where the first command that changes something stores the
// layout.
func (c *coordinator) executeOnDemand(command *layout.Command, dryRun bool, observed *layout.Observed) (*layout.Status, error) {
	d, err := c.onDemand(observed)
	if err != nil {
		return nil, err
	}
	if observed.File == nil {
		return nil, errUnheard
	}
	status, err := d.Execute(command, dryRun)
	if err == nil && command.IsZero() {
		c.releasePolls()
	}
	return status, err
}

func (c *coordinator) onDemand(o *layout.Observed) (legacy.OnDemand, error) {
	epoch, stored, err := c.stored()
	return legacy.OnDemand{
		Epoch:      epoch,
		Stored:     stored,
		Own:        o.Reports[c.Config.Node],
		Observed:   o,
		HadCatalog: c.State.CatalogCopy().Position().Epoch != "",
		Found:      func() (string, error) { return c.Catalog.Found(c.term) },
		Store:      c.store,
	}, err
}
