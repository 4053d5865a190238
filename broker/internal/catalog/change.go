package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// SyncFirst wraps the handler of a rule with ChangesCatalog. A broker group that follows the catalog syncs before the
// handler runs, so that the handler validates against current data, and "it is so already" is true for the whole
// cluster.
func (c *Catalog) SyncFirst(handle func(*rpc.Request) error) func(*rpc.Request) error {
	return func(r *rpc.Request) error {
		synced := r.CatalogSynced
		r.CatalogSynced = false
		if synced || c.position().Epoch == "" {
			return handle(r)
		}
		c.mu.RLock()
		defer c.mu.RUnlock()
		c.goLocked(r, func(ctx context.Context, s *session) {
			if err := s.sync(ctx); err != nil {
				c.deps.Gate.Park(r, rpc.Refuse(rpc.ErrUnavailable, "broker group %s is not in sync with the cluster catalog: %s", c.deps.Config.Name, err))
				return
			}
			r.CatalogSynced = true
			c.deps.Gate.Retry(r)
		})
		return nil
	}
}

// goLocked serves r on a goroutine of the session, with a context that ends with r's deadline or the term. It needs
// c.mu. The number of these goroutines is bounded by the connections' in-flight limits.
func (c *Catalog) goLocked(r *rpc.Request, serve func(context.Context, *session)) {
	c.goUntilLocked(r, r.Deadline, serve)
}

// goUntilLocked is goLocked with another deadline.
func (c *Catalog) goUntilLocked(r *rpc.Request, deadline time.Time, serve func(context.Context, *session)) {
	s := c.session
	if s == nil {
		c.deps.Gate.Park(r, rpc.ErrNoLeader)
		return
	}
	s.tasks.Go(func() {
		defer r.Recover()
		ctx, cancel := context.WithDeadline(s.ctx, deadline)
		defer cancel()
		serve(ctx, s)
	})
}

// Change is a validated admin change.
type Change struct {
	Topics      []state.Topic        // to create or update in this broker group
	Subscribers []state.OffsetCommit // subscriptions that the request names, which this broker group records before it gets Topics
	Groups      []state.Group        // to create or update in the cluster
	Settings    map[string]string    // an empty value removes
	DeleteTopic string
	Everywhere  bool // DeleteTopic applies to all broker groups
	DeleteGroup string
	Reserved    bool // the change is accepted on a full disk

	GroupDeletion *GroupDeletion // if set, the other broker groups delete more of DeleteGroup than its settings

	// Cleanup must be set for a deletion. It proposes to delete what the catalog does not know of, once the deletion has
	// come back from the catalog.
	Cleanup func(done raftlog.Completion) error
	// Amend, if set, is called once this broker group has applied the change. The topics that it returns are written too.
	Amend func() []state.Topic
	// Succeeded, if set, is called before the answer.
	Succeeded func()

	access        map[string]string
	accessVersion uint64
	independent   bool                   // access was derived from no version
	special       *catalogserver.Request // replaces the request that the other fields describe
}

// Submit makes a change on behalf of r, whose rule should have ChangesCatalog. It returns as a handler does: unless it
// returns an error, r gets its answer.
func (c *Catalog) Submit(r *rpc.Request, change Change) error {
	// Every broker group will encode the change. If that is impossible, only this request must fail.
	req := change.request(c.deps.Config.Name)
	if _, _, err := c.effect(req.Records); err != nil {
		return err
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if full := c.deps.Node.Status().SendsRefused; full != "" && !change.Reserved {
		return fmt.Errorf("%w: %s", raftlog.ErrDiskFull, full)
	}
	if err := payerOf(&c.deps.Replicated, r).Charge(costOf(r)); err != nil {
		return err
	}
	c.goUntilLocked(r, r.Deadline.Add(req.WorkTime()), func(ctx context.Context, s *session) { s.submit(ctx, r, &change) })
	return nil
}

// payerOf returns who pays for the change that r asks for. A super user must always be able to lift a quota.
func payerOf(log *rpc.Replicated, r *rpc.Request) rpc.Payer {
	if r.Account != nil && r.Account.Super {
		return log.ChargedTo(r).Unavoidable()
	}
	return log.ChargedTo(r)
}

// costOf estimates a change by the size of its request, because its commands are encoded later, by each broker group.
func costOf(r *rpc.Request) rpc.Cost {
	c := rpc.Cost{Bytes: len(r.Body)}
	for _, f := range r.Ext {
		c.Bytes += len(f.Key) + len(f.Value)
	}
	return c
}

// PutAccess changes texts of the access table on behalf of r, as Submit does. Every writer of that table must use it,
// or Texts.Store. An empty text deletes its name. The caller derived the texts from the given version of the table; if
// any text has changed since, anywhere in the cluster, r is served again.
func (c *Catalog) PutAccess(r *rpc.Request, version uint64, texts map[string]string) error {
	return c.Submit(r, Change{access: texts, accessVersion: version, Reserved: true})
}

// Unsubscribe deletes a subscription with its offsets in all broker groups, on behalf of r, as Submit does.
func (c *Catalog) Unsubscribe(r *rpc.Request, group, topic string) error {
	end := catalogserver.Lifetime{Ended: max(c.deps.Now().UnixMilli(), c.deps.State.WallTime())}
	req := &catalogserver.Request{
		Op:      catalogserver.OpChange,
		Records: catalogserver.EndSubscription(catalogserver.SubscriptionKey(topic, group), end),
	}
	// The sync spares a subscription whose consumers the leader has noted as gone in the meantime.
	return c.Submit(r, Change{
		special:  req,
		Reserved: true,
		Cleanup: func(done raftlog.Completion) error {
			if c.deps.InUse(group, topic) {
				return rpc.Refuse(rpc.ErrBadParameter, "%s", admin.ErrInUse)
			}
			rec, _ := c.deps.State.Subscription(group, topic)
			return c.deps.Proposer.ProposeReserved(state.AppendEndSubscription(nil, group, topic, rec.LastUsed, true), 1, done)
		},
	})
}

// Texts is the part of the catalog service that stores the NameServers' key-value entries.
type Texts struct{ *Catalog }

// Store writes texts of the access table that depend on no other text, and returns once this broker group has applied
// them. Unlike PutAccess it serves no request. An empty text deletes its name. After an error the change may still take
// effect.
func (c Texts) Store(ctx context.Context, texts map[string]string) error {
	c.mu.RLock()
	s := c.session
	if s != nil {
		s.tasks.Add(1)
		defer s.tasks.Done()
	}
	c.mu.RUnlock()
	if s == nil {
		return rpc.ErrNoLeader
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	_, err := s.write(ctx, &Change{access: texts, independent: true})
	return err
}

func (change *Change) request(brokerGroup string) *catalogserver.Request {
	if change.special != nil {
		return change.special
	}

	req := &catalogserver.Request{
		Op:                  catalogserver.OpChange,
		DeleteSubscriptions: change.DeleteGroup,
		GroupDeletion:       change.GroupDeletion,
	}
	add := func(rec *state.CatalogRecord) { req.Records = append(req.Records, rec) }
	for _, t := range change.Topics {
		add(topicRecord(brokerGroup, t))
	}
	for _, g := range change.Groups {
		add(consumerGroupRecord(g))
	}
	for name, value := range change.Settings {
		add(settingRecord(brokerGroup, name, value))
	}
	for name, text := range change.access {
		add(accessRecord(name, text))
	}

	if change.Everywhere {
		req.DeleteTopic = change.DeleteTopic
	} else if change.DeleteTopic != "" {
		add(&state.CatalogRecord{CatalogKey: topicKey(brokerGroup, change.DeleteTopic)})
	}
	if change.DeleteGroup != "" {
		add(&state.CatalogRecord{CatalogKey: consumerGroupKey(change.DeleteGroup)})
	}
	return req
}

// subscribersPerEntry bounds the size of a log entry.
const subscribersPerEntry = 1000

// submit writes a change to the catalog, waits until this broker group has applied it, and answers r.
func (s *session) submit(ctx context.Context, r *rpc.Request, change *Change) {
	resp, err := s.write(ctx, change)
	if err == nil && change.Amend != nil {
		err = s.amend(change.Amend())
	}
	if err != nil {
		switch refusal := (*catalogserver.Error)(nil); {
		case !errors.As(err, &refusal):
			s.deps.Gate.RetryOrFail(r, err)
		case refusal.Failure == catalogserver.Invalid:
			r.Fail(rpc.Refuse(rpc.ErrBadParameter, "%s", err))
		case refusal.Failure == catalogserver.Unknown:
			r.Fail(rpc.Refuse(rpc.ErrOutcomeUnknown, "%s", err))
		default:
			s.deps.Gate.Park(r, rpc.Refuse(rpc.ErrUnavailable, "%s", err))
		}
		return
	}

	var ext protocol.Fields
	if change.access != nil && len(resp.Groups) > 0 {
		ext = ext.Set(admin.FieldCatalogGroups, strings.Join(resp.Groups, ","))
	}
	s.deps.AfterRegistered(func() {
		defer r.Recover()
		if change.Succeeded != nil {
			change.Succeeded()
		}
		r.Succeed(ext, nil)
	})
}

// amendTime is how long the topics of Change.Amend are tried. Serving the request again would not write them.
const amendTime = 30 * time.Second

func (s *session) amend(topics []state.Topic) error {
	if len(topics) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, amendTime)
	defer cancel()
	for {
		_, err := s.write(ctx, &Change{Topics: topics, Reserved: true})
		if err == nil {
			return nil
		}
		if !wait.Sleep(ctx, time.Second) {
			return &catalogserver.Error{Failure: catalogserver.Unknown, Remark: "the change was made only in part: " + err.Error()}
		}
	}
}

// write sends a change to the catalog, syncs, and runs its Cleanup if it has one. No other sync comes between the steps
// of a deletion: it would report the subscriptions of a consumer group again that the catalog has deleted and this
// broker group still has.
func (s *session) write(ctx context.Context, change *Change) (*catalogserver.Response, error) {
	sync := s.sync
	if change.Cleanup != nil || s.legacy.IsStandalone() {
		if err := s.takeTurn(ctx); err != nil {
			return nil, &catalogserver.Error{Failure: catalogserver.Unavailable, Remark: err.Error()}
		}
		defer s.endTurn()
		sync = s.catchUp
	}

	req, err := s.begin(change)
	if err != nil {
		return nil, err
	}
	if req.Epoch == "" {
		if err = s.legacy.WriteAlone(req); err == nil && change.Cleanup != nil {
			err = s.cleanUp(change)
		}
		return &catalogserver.Response{}, err
	}

	resp, err := s.changes.send(ctx, req)
	if err != nil {
		return nil, &catalogserver.Error{Failure: catalogserver.FailureOf(err), Remark: err.Error()}
	}

	if err = sync(ctx); err == nil && change.Cleanup != nil {
		err = s.cleanUp(change)
	}
	if err != nil {
		remark := fmt.Sprintf("the catalog has stored the change, but broker group %s has not applied it yet: %s", s.deps.Config.Name, err)
		return nil, &catalogserver.Error{Failure: catalogserver.Unknown, Remark: remark}
	}
	return resp, nil
}

// begin checks that a change was derived from the present state, records its Subscribers, and returns its request.
func (s *session) begin(change *Change) (*catalogserver.Request, error) {
	req := change.request(s.deps.Config.Name)
	// The revision is read before the version is compared, so the texts were derived from at least that revision.
	req.Epoch, req.Revision = s.position().Epoch, s.applied.Load()
	for _, rec := range req.Records {
		if held := s.deps.State.CatalogCopy().Get(rec.CatalogKey); held != nil && rec.Kind == catalogserver.KindTopic {
			rec.Created = held.Created
		}
	}
	if change.access != nil && !change.independent && s.deps.State.Access().Version != change.accessVersion {
		return nil, &catalogserver.Error{
			Failure: catalogserver.Conflict,
			Remark:  "users or rules were changed at the same time; try again",
		}
	}
	if overwritesPlacement(s.deps.State, change.Topics) {
		return nil, catalogserver.ErrPlacementChanged
	}
	for starts := range slices.Chunk(change.Subscribers, subscribersPerEntry) {
		if _, err := rpc.ProposeAndWait(s.ctx, s.deps.Proposer.ProposeReserved, state.AppendStartOffsets(nil, starts), 1); err != nil {
			return nil, err
		}
	}
	return req, nil
}

// effect returns the commands that put records into effect outside a sync.
func (c *Catalog) effect(records []*state.CatalogRecord) ([]byte, int, error) {
	list, err := c.newUpdate().commands(records)
	return list.bytes, list.count, err
}

// cleanUp runs the Cleanup of a deletion. If the same sync has brought a new topic or consumer group of that name,
// Cleanup deletes that too, so its record is put into effect again. The caller must have the turn.
func (s *session) cleanUp(change *Change) error {
	if _, err := rpc.ProposeAndWait(s.ctx, func(_ []byte, _ int, done raftlog.Completion) error { return change.Cleanup(done) }, nil, 0); err != nil {
		return err
	}
	held := s.deps.State.CatalogCopy().Get
	rec := cmp.Or(held(topicKey(s.deps.Config.Name, change.DeleteTopic)), held(consumerGroupKey(change.DeleteGroup)))
	if rec == nil {
		return nil
	}
	commands, count, err := s.effect([]*state.CatalogRecord{rec})
	if err == nil {
		_, err = rpc.ProposeAndWait(s.ctx, s.deps.Proposer.ProposeReserved, commands, count)
	}
	return err
}
