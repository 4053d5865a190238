package consume

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The brokers hold the subscriptions. Every broker group of the parent topic gets all of them, because a remoting
// producer may store a lite topic's messages in any group, and a resize may leave unread ones behind. But only the home
// of a lite topic decides whether a change succeeds and who owns the lite topic.

const (
	// otherGroupsTime bounds how long a partial change waits for the broker groups that are not its home. They get it with
	// the next full sync at the latest.
	otherGroupsTime = 500 * time.Millisecond
	// RecentTime is for how long, at least, a partial change overrides full syncs.
	RecentTime = 10 * time.Second
	// noticeTime bounds how long unsubscribe commands wait for a client that does not read. The rest are sent after its
	// next full sync.
	noticeTime = time.Second
)

// liteConsumer passes the lite subscriptions of a session's client to the brokers.
//
// Clients send their full sync every 30 s without coordinating it with their partial changes, so a list that was made
// before a change can arrive after it and undo it until the next sync. Therefore the two kinds of requests never
// overlap at a broker group, and a full sync is corrected by the recent changes.
type liteConsumer struct {
	consumer *consumer
	receives atomic.Uint32 // counts the receives that search all broker groups

	mu            sync.Mutex
	group, parent string                         // the names of the last sync
	turns         map[string]*semaphore.Weighted // by broker group; a partial change takes one unit, a full sync all
	recent, older map[string]bool                // whether the last partial change of a lite topic was an addition
	rotated       time.Time                      // when recent was begun
}

// liteActions has the brokers' names for the actions of a sync.
var liteActions = map[pb.LiteSubscriptionAction]string{
	pb.LiteSubscriptionAction_PARTIAL_ADD: protocol.LitePartialAdd, pb.LiteSubscriptionAction_PARTIAL_REMOVE: protocol.LitePartialRemove,
	pb.LiteSubscriptionAction_COMPLETE_ADD: protocol.LiteCompleteAdd, pb.LiteSubscriptionAction_COMPLETE_REMOVE: protocol.LiteCompleteRemove,
}

// SyncLiteSubscription changes the lite topics that a consumer receives.
//
// Source: ClientActivity#syncLiteSubscription.
func (p *Service) SyncLiteSubscription(ctx context.Context, req *pb.SyncLiteSubscriptionRequest) (*pb.SyncLiteSubscriptionResponse, error) {
	s := Of(ctx)
	change, err := subscriptionOf(s.ID, req)
	if err == nil {
		err = s.lite.apply(ctx, change)
	}
	return &pb.SyncLiteSubscriptionResponse{}, s.lite.explain(ctx, err, change.Group, change.Topic)
}

// subscriptionOf validates a request and returns it as brokers read it.
func subscriptionOf(clientID string, req *pb.SyncLiteSubscriptionRequest) (change protocol.LiteSubscription, err error) {
	if err := checkConsumer(req.Group, req.Topic); err != nil {
		return change, err
	}
	change = protocol.LiteSubscription{
		Action:     liteActions[req.Action],
		ClientID:   clientID,
		Group:      req.Group.Name,
		Topic:      req.Topic.Name,
		LiteTopics: req.LiteTopicSet,
	}
	for _, name := range req.LiteTopicSet {
		if err := convert.CheckLiteTopic(name); err != nil {
			return change, err
		}
	}
	switch change.OffsetOption, err = offsetOptionOf(req.OffsetOption); {
	case change.Action == "":
		err = convert.Refuse(pb.Code_BAD_REQUEST, "action %d is unknown", req.Action)
	case change.OffsetOption != nil && change.Action != protocol.LitePartialAdd:
		err = convert.Refuse(pb.Code_BAD_REQUEST, "only the action PARTIAL_ADD can have an offset_option")
	}
	return change, err
}

func offsetOptionOf(option *pb.OffsetOption) (*protocol.LiteOffsetOption, error) {
	var o protocol.LiteOffsetOption
	switch of := option.GetOffsetType().(type) {
	case nil:
		return nil, nil
	case *pb.OffsetOption_Policy_:
		o.Type, o.Value = protocol.LiteOffsetPolicy, int64(of.Policy) // both protocols number the policies alike
	case *pb.OffsetOption_Offset:
		o.Type, o.Value = protocol.LiteOffsetAt, of.Offset
	case *pb.OffsetOption_TailN:
		o.Type, o.Value = protocol.LiteOffsetTail, of.TailN
	case *pb.OffsetOption_Timestamp:
		o.Type, o.Value = protocol.LiteOffsetTimestamp, of.Timestamp
	}
	if o.Value < 0 || (o.Type == protocol.LiteOffsetPolicy && o.Value > protocol.LitePolicyMax) {
		return nil, convert.Refuse(pb.Code_BAD_REQUEST, "an offset_option of type %s cannot have the value %d", o.Type, o.Value)
	}
	return &o, nil
}

// explain gives a broker's refusal of a lite consumer the status code that names its cause.
func (c *liteConsumer) explain(ctx context.Context, err error, group, topic string) error {
	switch {
	case client.IsCode(err, protocol.SubscriptionGroupNotExist):
		return convert.Refuse(pb.Code_ILLEGAL_CONSUMER_GROUP, "%v", err)
	case !client.IsCode(err, protocol.InvalidParameter):
		return err
	}
	switch c.parentOf(ctx, group) {
	case "":
		return convert.Refuse(pb.Code_ILLEGAL_CONSUMER_GROUP, "%v", err)
	case topic:
		return err
	}
	return convert.Refuse(pb.Code_ILLEGAL_TOPIC, "%v", err)
}

// apply sends a change to the broker groups of its parent topic.
func (c *liteConsumer) apply(ctx context.Context, change protocol.LiteSubscription) error {
	route, err := c.consumer.Cluster.Routes.Route(ctx, change.Topic)
	if err != nil {
		return err
	}
	var names []string
	for i := range route.Brokers {
		names = append(names, route.Brokers[i].Name)
	}
	if !isPartial(&change) {
		c.note(&change)
		return c.syncAll(ctx, route, names, change)
	}

	var homes []string
	for _, name := range change.LiteTopics {
		if home := brokers.HomeOf(route, name); home != "" && !slices.Contains(homes, home) {
			homes = append(homes, home)
		}
	}
	if len(homes) == 0 {
		homes = names
	}
	if err := c.sendToAll(ctx, route, homes, change); err != nil {
		c.forget(change.LiteTopics) // the client keeps what it had
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, otherGroupsTime)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(homes, name) })
	if err := c.sendToAll(ctx, route, others, change); err != nil {
		c.consumer.Cluster.Logger.Debug("lite subscription not forwarded to every broker group", "clientId", c.consumer.ID, "error", err)
	}
	return nil
}

func isPartial(change *protocol.LiteSubscription) bool {
	return change.Action == protocol.LitePartialAdd || change.Action == protocol.LitePartialRemove
}

// sendToAll sends a change to broker groups concurrently, and returns the first error.
func (c *liteConsumer) sendToAll(ctx context.Context, route *client.Route, names []string, change protocol.LiteSubscription) error {
	var all errgroup.Group
	for _, broker := range names {
		all.Go(func() error {
			_, err := c.send(ctx, route, broker, change)
			return err
		})
	}
	return all.Wait()
}

// syncAll is sendToAll for a full sync. A broker group that has missed a take-over believes that the client has lost
// the lite topic, and no full sync changes that. So the client then takes over there what it owns at the home.
func (c *liteConsumer) syncAll(ctx context.Context, route *client.Route, names []string, change protocol.LiteSubscription) error {
	lost, errs := make([][]string, len(names)), make([]error, len(names))
	var all sync.WaitGroup
	for i, broker := range names {
		all.Go(func() { lost[i], errs[i] = c.send(ctx, route, broker, change) })
	}
	all.Wait()
	isOwned := func(name string) bool {
		home := slices.Index(names, brokers.HomeOf(route, name))
		if home < 0 || errs[home] != nil {
			return false
		}
		_, isLost := slices.BinarySearch(lost[home], name)
		return !isLost
	}
	for i, broker := range names {
		takeOver := change
		takeOver.Action, takeOver.LiteTopics = protocol.LitePartialAdd, slices.DeleteFunc(slices.Clone(lost[i]), func(name string) bool { return !isOwned(name) })
		if len(takeOver.LiteTopics) > 0 {
			all.Go(func() { _, _ = c.send(ctx, route, broker, takeOver) }) // the next full sync tries again
		}
	}
	all.Wait()
	return cmp.Or(errs...)
}

// send returns the lite topics of a full sync that belong to another client in this broker group, sorted.
func (c *liteConsumer) send(ctx context.Context, route *client.Route, broker string, change protocol.LiteSubscription) (lost []string, err error) {
	turn, units := c.turnAt(broker), int64(math.MaxInt32)
	if isPartial(&change) {
		units = 1
	}
	if err := turn.Acquire(ctx, units); err != nil {
		return nil, err
	}
	defer turn.Release(units)

	if change.Action == protocol.LiteCompleteAdd {
		change.LiteTopics = c.corrected(change.LiteTopics)
	}
	body := protocol.LiteSubscriptionRequest{Subscriptions: entriesFor(route, broker, change)}
	resp, err := c.consumer.Brokers.InvokeIdempotent(ctx, broker, brokers.Command(protocol.CodeLiteSubscriptionCtl, brokers.NoHeader{}, body.Encode()))
	if err != nil {
		return nil, err
	}
	if isPartial(&change) { // not earlier, or a full sync would make the change first, without its offset option, take-over or rewinding
		change.LiteTopics = atHome(route, broker, change.LiteTopics)
		c.note(&change)
	}

	if len(resp.Body) == 0 {
		return nil, nil
	}
	var result protocol.LiteSubscriptionResponse
	if err := result.Decode(resp.Body); err != nil {
		return nil, err
	}
	c.lost(ctx, change.Topic, broker, result.Unsubscribed)
	return slices.Sorted(slices.Values(result.Unsubscribed)), nil
}

// atHome returns those of the lite topics about which a broker group decides.
func atHome(route *client.Route, broker string, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return cmp.Or(brokers.HomeOf(route, name), broker) != broker })
}

// entriesFor returns what one broker group gets of a change. An offset or a count of messages applies only at the home
// of a lite topic.
func entriesFor(route *client.Route, broker string, change protocol.LiteSubscription) []protocol.LiteSubscription {
	if o := change.OffsetOption; o == nil || (o.Type != protocol.LiteOffsetAt && o.Type != protocol.LiteOffsetTail) {
		return []protocol.LiteSubscription{change}
	}
	here, elsewhere := change, change
	here.LiteTopics = nil
	elsewhere.LiteTopics = nil
	elsewhere.OffsetOption = nil
	for _, name := range change.LiteTopics {
		if cmp.Or(brokers.HomeOf(route, name), broker) == broker {
			here.LiteTopics = append(here.LiteTopics, name)
		} else {
			elsewhere.LiteTopics = append(elsewhere.LiteTopics, name)
		}
	}
	return []protocol.LiteSubscription{here, elsewhere}
}

// lost tells the client to unsubscribe from lite topics that another client has taken over at a broker group. Two
// clients that subscribe at the same time can each win in another broker group, so only the verdict of the home counts.
func (c *liteConsumer) lost(ctx context.Context, parent, broker string, names []string) {
	if len(names) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, noticeTime)
	defer cancel()
	route, err := c.consumer.Cluster.Routes.Route(ctx, parent)
	if err != nil {
		return
	}
	names = atHome(route, broker, names)
	c.forget(names)
	for _, name := range names {
		notice := &pb.TelemetryCommand_NotifyUnsubscribeLiteCommand{NotifyUnsubscribeLiteCommand: &pb.NotifyUnsubscribeLiteCommand{LiteTopic: name}}
		if !c.consumer.Telemetry.SendWaiting(ctx, broker, &pb.TelemetryCommand{Command: notice}) {
			return
		}
	}
}

// terminate ends the subscriptions of a client that has said good-bye. Those of a client that is merely silent stay,
// because it may use another member; they expire at the brokers. group is the consumer group that the client names, if
// any.
func (c *liteConsumer) terminate(ctx context.Context, group string) {
	c.mu.Lock()
	change := protocol.LiteSubscription{
		Action:   protocol.LiteCompleteRemove,
		ClientID: c.consumer.ID,
		Group:    c.group,
		Topic:    c.parent,
	}
	c.mu.Unlock()
	if change.Topic == "" {
		if group == "" || !c.consumer.readsLiteTopics(ctx, group) {
			return
		}
		if change.Group, change.Topic = group, c.parentOf(ctx, group); change.Topic == "" {
			return
		}
	}
	ctx, cancel := brokers.ShareOf(ctx, 2) // its messages are given back next
	defer cancel()
	if err := c.apply(ctx, change); err != nil {
		c.consumer.Cluster.Logger.Debug("lite subscriptions not removed; they expire", "clientId", c.consumer.ID, "error", err)
	}
}

func (c *liteConsumer) turnAt(broker string) *semaphore.Weighted {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.turns == nil {
		c.turns = map[string]*semaphore.Weighted{}
	}
	if c.turns[broker] == nil {
		c.turns[broker] = semaphore.NewWeighted(math.MaxInt32)
	}
	return c.turns[broker]
}

// note records a full sync that is about to be sent, or a partial change that has been made. Partial changes are kept
// for RecentTime to three times that, provided that another change follows.
func (c *liteConsumer) note(change *protocol.LiteSubscription) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch age := time.Since(c.rotated); {
	case age >= 2*RecentTime, change.Action == protocol.LiteCompleteRemove, change.Group != c.group:
		c.recent, c.older, c.rotated = nil, nil, time.Now()
	case age >= RecentTime:
		c.recent, c.older, c.rotated = nil, c.recent, time.Now()
	}
	c.group, c.parent = change.Group, change.Topic
	if !isPartial(change) {
		return
	}
	if c.recent == nil {
		c.recent = map[string]bool{}
	}
	for _, name := range change.LiteTopics {
		c.recent[name] = change.Action == protocol.LitePartialAdd
	}
}

// forget drops the recent changes of lite topics.
func (c *liteConsumer) forget(names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		delete(c.recent, name)
		delete(c.older, name)
	}
}

// corrected returns the list of a full sync with the recent changes applied.
func (c *liteConsumer) corrected(listed []string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.recent)+len(c.older) == 0 {
		return listed
	}
	wanted := make(map[string]bool, len(listed))
	for _, name := range listed {
		wanted[name] = true
	}
	maps.Copy(wanted, c.older)
	maps.Copy(wanted, c.recent)
	maps.DeleteFunc(wanted, func(_ string, is bool) bool { return !is })
	return slices.Sorted(maps.Keys(wanted))
}
