package lite

import (
	"context"
	"slices"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/broker/state/litesub"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// 200071 LITE_SUBSCRIPTION_CTL.
//
// Source: LiteSubscriptionCtlProcessor, LiteSubscriptionRegistryImpl. Differences from RocketMQ:
//   - Subscriptions and evictions are replicated.
//   - Quotas count net growth, for every action. Repetitions and removals always succeed.
//   - Every entry is checked against the parent topic of its consumer group, and an incomplete one is refused.
//   - The offset option TAIL_N means the last n messages, and TIMESTAMP is honoured.

// namesMax bounds the lite topics in one entry. A full sync lists evicted ones too.
const namesMax = 2 * topicattr.LiteQuotaMax

func subscriptionPermissions(r *rpc.Request, need rpc.Require) {
	var body protocol.LiteSubscriptionRequest
	if body.Decode(r.Body) != nil {
		return // the handler refuses it
	}
	for _, s := range body.Subscriptions {
		need(rpc.GroupResource(s.Group), access.Sub)
		need(rpc.TopicResource(s.Topic), access.Sub)
	}
}

// subscriptionsOf returns the lite topics that a client receives and those that it has lost. The lists are sorted, and
// must not be changed.
func subscriptionsOf(s *state.State, c litesub.Client) (subscribed, evicted []string) {
	s.ReadLiteSubscriptions(func(t *litesub.Table) { subscribed, evicted = t.Of(c) })
	return subscribed, evicted
}

func (h *handler) subscribe(r *rpc.Request) error {
	var body protocol.LiteSubscriptionRequest
	if len(r.Body) > 0 {
		if err := body.Decode(r.Body); err != nil {
			return rpc.Refuse(rpc.ErrSystem, "request does not decode: %s", err)
		}
	}
	if len(body.Subscriptions) == 0 {
		return rpc.Refuse(rpc.ErrIllegal, "the request has no subscriptions")
	}
	h.Workers.Go(r, r.WaitUntil(rpc.ArchiveWaitMax), func(ctx context.Context) {
		var resp protocol.LiteSubscriptionResponse
		for i := range body.Subscriptions {
			s := &subscription{handler: h, payer: h.ChargedTo(r), LiteSubscription: &body.Subscriptions[i]}
			if err := s.serve(ctx, r); err != nil {
				h.Gate.RetryOrFail(r, err)
				return
			}
			resp.Unsubscribed = append(resp.Unsubscribed, s.listedButLost()...)
		}
		r.Succeed(nil, resp.Encode())
	})
	return nil
}

// subscription is one entry of a request.
type subscription struct {
	*protocol.LiteSubscription
	handler *handler
	payer   rpc.Payer
	binding binding // zero for a removal whose consumer group or topic is gone
}

func (s *subscription) client() litesub.Client { return litesub.Client{Group: s.Group, ID: s.ClientID} }

func (s *subscription) adds() bool {
	return s.Action == protocol.LitePartialAdd || s.Action == protocol.LiteCompleteAdd
}

// serve makes the change and waits until it is applied.
func (s *subscription) serve(ctx context.Context, r *rpc.Request) error {
	h := s.handler
	ix, err := h.currentIndex()
	if err != nil {
		return err
	}
	if err := s.validate(r); err != nil {
		return err
	}
	if s.binding.Wildcard && s.adds() {
		return nil
	}
	if s.binding.group != nil && !ix.syncs.touch(s.client()) {
		return raftlog.ErrBusy // its subscriptions are being ended; it is served after that
	}

	change := s.plan()
	resets, err := s.resets(h.State.Blocking(ctx), change)
	if err != nil {
		return err
	}
	if err := s.takeShares(r, change, resets); err != nil {
		return err
	}

	var commands []byte
	count := min(len(resets), 1)
	if !change.IsEmpty() {
		commands = state.AppendChangeLiteSubscriptions(nil, change, uint16(count))
		count++
	}
	if len(resets) > 0 {
		commands = light.AppendCommits(commands, resets...)
	}
	if count == 0 {
		return nil
	}

	results, err := rpc.ProposeAndWait(ctx, s.propose, commands, count)
	if err != nil {
		return err
	}
	switch o, _ := results[0].Detail.(litesub.Outcome); {
	case o.OverQuota:
		return rpc.Refuse(rpc.ErrLiteSubscriptionQuota, "a client of consumer group %s may subscribe to %d lite topics (attribute %s)",
			s.Group, s.binding.Quota, topicattr.AttributeLiteQuota)
	case o.TableFull:
		return rpc.Refuse(rpc.ErrLiteSubscriptionQuota, "this broker group has reached its limit of %d lite subscriptions", litesub.SubscriptionsMax)
	}
	return offsets.LightResultError(results[count-1])
}

// takeShares refuses subscriptions and offsets that would take from the shares of other tenants.
func (s *subscription) takeShares(r *rpc.Request, c *litesub.Change, resets []light.Commit) error {
	st := s.handler.State
	l := rpc.SharedLimit{
		Name:    "lite subscriptions",
		Refusal: rpc.ErrLiteSubscriptionQuota,
		Max:     litesub.SubscriptionsMax,
		Actions: access.Sub,
	}
	st.ReadLiteSubscriptions(func(t *litesub.Table) { l.Used = int64(t.Count()) })
	l.Owners = func(count func(access.Resource, int64)) {
		var counts map[string]int
		st.ReadLiteSubscriptions(func(t *litesub.Table) { counts = t.CountByGroup() })
		for group, n := range counts {
			count(rpc.GroupResource(group), int64(n))
		}
	}
	_, err := r.TakeShare(l, int64(len(c.Add)-len(c.Remove)))
	for i := 0; i < len(resets) && s.adds() && err == nil; i++ {
		err = r.TakeOffsetShare(st, resets[i].Queue, s.Group)
	}
	return err
}

// propose updates the index when the change is applied, even if the request no longer waits. It looks the index up
// then, because this member may have been elected again since the request arrived.
func (s *subscription) propose(commands []byte, count int, done raftlog.Completion) error {
	return s.payer.ProposeReserved(commands, count, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		if ix := s.handler.index.Load(); ix != nil && o.Err == nil {
			if outcome, ok := o.Results[0].Detail.(litesub.Outcome); ok {
				ix.subscriptionsChanged(s.client(), &outcome)
			}
		}
		done.Done(o)
	}))
}

// validate checks the entry, sorts its lite topics and sets s.binding.
func (s *subscription) validate(r *rpc.Request) error {
	switch {
	case !s.adds() && s.Action != protocol.LitePartialRemove && s.Action != protocol.LiteCompleteRemove:
		return rpc.Refuse(rpc.ErrBadParameter, "action is %q, allowed are PARTIAL_ADD, PARTIAL_REMOVE, COMPLETE_ADD and COMPLETE_REMOVE", rpc.Truncate(s.Action))
	case message.ValidateGroup(s.Group) != nil || s.Topic == "":
		return rpc.Refuse(rpc.ErrBadParameter, "a subscription needs a topic and the legal name of a consumer group")
	case s.adds() && len(s.LiteTopics) > namesMax:
		return rpc.Refuse(rpc.ErrLiteSubscriptionQuota, "the request lists %d lite topics, and no quota exceeds %d", len(s.LiteTopics), topicattr.LiteQuotaMax)
	case s.OffsetOption != nil && s.Action != protocol.LitePartialAdd:
		return rpc.Refuse(rpc.ErrBadParameter, "an offsetOption is possible only with PARTIAL_ADD")
	}

	if err := s.handler.checkClient(r, s.Group, s.ClientID); err != nil {
		return err
	}
	switch b, err := bind(s.handler.State, s.Group, s.Topic); {
	case err != nil && (s.adds() || err == errNotEnabled):
		return err
	case err != nil:
	case b.Wildcard && (s.Action == protocol.LitePartialAdd || s.Action == protocol.LitePartialRemove):
		return rpc.Refuse(rpc.ErrIllegal, "the clients of wildcard group %s receive all lite topics, and cannot subscribe to or unsubscribe from some", s.Group)
	default:
		s.binding = b
	}

	if s.binding.Wildcard || s.Action == protocol.LiteCompleteRemove {
		s.LiteTopics = nil
	}
	for _, name := range s.LiteTopics {
		if err := checkName(name); err != nil {
			return err
		}
	}
	slices.Sort(s.LiteTopics)
	s.LiteTopics = slices.Compact(s.LiteTopics)
	return checkOffsetOption(s.OffsetOption)
}

func checkOffsetOption(o *protocol.LiteOffsetOption) error {
	switch {
	case o == nil:
	case !slices.Contains([]string{protocol.LiteOffsetPolicy, protocol.LiteOffsetAt, protocol.LiteOffsetTail, protocol.LiteOffsetTimestamp}, o.Type):
		return rpc.Refuse(rpc.ErrBadParameter, "offsetOption has the type %q, allowed are POLICY, OFFSET, TAIL_N and TIMESTAMP", rpc.Truncate(o.Type))
	case o.Value < 0 || (o.Type == protocol.LiteOffsetPolicy && o.Value > protocol.LitePolicyMax):
		return rpc.Refuse(rpc.ErrBadParameter, "offsetOption of type %s cannot have the value %d", o.Type, o.Value)
	}
	return nil
}

// plan returns what the entry changes in the table of subscriptions.
func (s *subscription) plan() *litesub.Change {
	c := &litesub.Change{
		Client:    s.client(),
		RemoveAll: s.Action == protocol.LiteCompleteRemove,
		TakeOver:  s.Action == protocol.LitePartialAdd,
		Exclusive: s.binding.Exclusive,
		Quota:     s.binding.Quota,
	}
	if s.adds() {
		c.Add = s.LiteTopics
	} else {
		c.Remove = s.LiteTopics
	}
	s.handler.State.ReadLiteSubscriptions(func(t *litesub.Table) { t.Plan(c, s.Action == protocol.LiteCompleteAdd) })
	return c
}

// resets returns the changes of offsets that go with c: those of the offset option, or else those that the consumer
// group's attributes ask for.
func (s *subscription) resets(messages state.MessageReader, c *litesub.Change) (all []light.Commit, err error) {
	st := s.handler.State
	names := s.LiteTopics
	option := s.OffsetOption
	if option == nil {
		names, option = s.rewound(c), &protocol.LiteOffsetOption{
			Type:  protocol.LiteOffsetPolicy,
			Value: protocol.LitePolicyMin,
		}
	}
	if option.Type == protocol.LiteOffsetPolicy && option.Value == protocol.LitePolicyLast {
		return nil, nil
	}

	for _, name := range names {
		q, exists := st.Light().Queue(s.binding.queue(name))
		if !exists { // every option means its first message, and a commit would create it
			continue
		}
		at, err := offsetFor(messages, q, option)
		if err != nil {
			return nil, err
		}
		all = append(all, light.Commit{
			Queue:  q.Name,
			Group:  s.Group,
			Mode:   light.Reset,
			Offset: at,
			Parent: s.binding.parent.ID,
		})
	}
	return all, nil
}

// rewound returns the lite topics that the consumer group's attributes send back to their first message when c is
// applied.
func (s *subscription) rewound(c *litesub.Change) (names []string) {
	s.handler.State.ReadLiteSubscriptions(func(t *litesub.Table) {
		switch {
		case c.TakeOver && c.Exclusive && s.binding.ResetOnTakeover:
			names = slices.DeleteFunc(slices.Clone(c.Add), func(name string) bool {
				_, subscribers := t.SoleSubscriber(s.Group, name)
				return subscribers == 0
			})
		case s.Action == protocol.LitePartialRemove && s.binding.ResetOnUnsubscribe:
			names = slices.DeleteFunc(slices.Clone(c.Remove), func(name string) bool { return !t.IsSubscribed(c.Client, name) })
		}
	})
	return names
}

// offsetFor returns the offset that a valid option stands for. A commit limits it to the offsets of q.
func offsetFor(messages state.MessageReader, q light.Queue, o *protocol.LiteOffsetOption) (offset.Queue, error) {
	switch {
	case o.Type == protocol.LiteOffsetAt:
		return offset.Queue(o.Value), nil
	case o.Type == protocol.LiteOffsetTail:
		return max(q.Next-offset.Queue(o.Value), 0), nil
	case o.Type == protocol.LiteOffsetTimestamp:
		return messages.LightOffsetByTime(q.Name, o.Value)
	case o.Value == protocol.LitePolicyMax:
		return q.Next, nil
	}
	return 0, nil
}

// listedButLost returns the lite topics of a full sync from which the client has been evicted.
func (s *subscription) listedButLost() []string {
	if s.Action != protocol.LiteCompleteAdd {
		return nil
	}
	_, evicted := subscriptionsOf(s.handler.State, s.client())
	return slices.DeleteFunc(slices.Clone(evicted), func(name string) bool {
		_, listed := slices.BinarySearch(s.LiteTopics, name)
		return !listed
	})
}
