package offsets

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A heartbeat notes what is new in a subscription (initial.go), and the leader task in this file what has ended.

const (
	sweepInterval = 5 * time.Second
	// abandonAfter is how long a consumer group must run without a topic, or only broadcast it, for its offsets there to
	// stay obsolete after it stops. Only time tells a new version of an application from a stray client.
	abandonAfter = 10 * time.Minute
	// reconnectTime is how long a consumer may be without a connection and still be running. A new leader waits that
	// long for the consumers that its predecessor has noted.
	reconnectTime = 2 * time.Minute
)

// lacksNote reports whether the record of a subscription has yet to include what a consumer says of it.
func (in *Initial) lacksNote(c *protocol.ConsumerData, s *protocol.SubscriptionData) bool {
	if in.State.FeatureLevel() < state.LevelSafeguards || message.IsRetryTopic(s.Topic) {
		return false
	}
	rec, _ := in.State.Subscription(c.GroupName, s.Topic)
	hasFilter := rec.Has(clients.FilterOf(s)) || (rec.Has(subscription.Unknown) && len(rec.Current()) == subscription.FiltersMax)
	stopsBroadcasting := rec.Broadcast && c.MessageModel != clients.ModelBroadcasting
	return rec.Status != subscription.Active || !hasFilter || stopsBroadcasting
}

// commands is one proposal.
type commands struct {
	bytes []byte
	count int
}

func (c *commands) add(command []byte) { c.bytes, c.count = append(c.bytes, command...), c.count+1 }

// isFull is a soft limit: the commands for one subscription are never split between proposals.
func (c *commands) isFull() bool { return len(c.bytes) >= proposalBytes || c.count >= proposalCommands }

// sweeper keeps the subscription records up to date where no heartbeat does.
type sweeper struct {
	initial *Initial
	backlog *backlog.View
}

func newSweeper(d *Deps) *sweeper { return &sweeper{d.InitialOffsets, d.Backlog} }

// Rules implements rpc.Handler.
func (*sweeper) Rules() []rpc.Rule { return nil }

// Lead implements rpc.LeaderTask. If a sweep cannot propose a change, the next sweep finds it again.
func (s *sweeper) Lead(ctx context.Context) {
	in := s.initial
	t := sweeps{Initial: in, backlog: s.backlog, began: time.Now(), predecessor: in.State.WallTime()}
	defer func() { in.consumers.LastUses.Forget(in.consumers.LastUses.All()) }() // the next leader sees later uses
	for wait.Sleep(ctx, sweepInterval) {
		t.replicateUses(ctx)
		for more := in.State.FeatureLevel() >= state.LevelSafeguards; more; {
			var found commands
			t.addEnded(&found)
			t.addMissed(&found)
			t.addExpiredSkips(&found)
			t.addReleases(&found)
			more = found.count > 0 && in.proposeAsLeader(ctx, found) == nil && found.isFull()
		}
	}
}

// sweeps is the state of a sweeper in one term.
type sweeps struct {
	*Initial
	backlog     *backlog.View
	began       time.Time
	predecessor int64                       // earlier leaders wrote no later time
	unwanted    map[unwantedTopic]time.Time // since when
	absent      map[boundInstance]time.Time // since when

	// What the last addEnded saw.
	mark         state.Mark
	groupVersion state.DataVersion
	// revisions has the clients.Consumers.Revision at which each consumer group needed no note, or unsettled. It omits
	// those at revision 0.
	revisions map[string]uint64
}

// unsettled stands for the revision of a consumer group that may need a note even if its clients stay the same.
const unsettled = math.MaxUint64

// unwantedTopic is a subscription whose offsets none of the connected consumers uses.
type unwantedTopic struct {
	group, topic string
	lastUsed     int64
}

// addEnded adds the notes for the subscriptions and filters whose consumers have left. It skips the consumer groups
// whose records agreed with their clients, until either changes.
func (t *sweeps) addEnded(to *commands) {
	unwanted := map[unwantedTopic]time.Time{}
	hasLasted := func(rec subscription.Record) bool {
		k := unwantedTopic{rec.Group, rec.Topic, rec.LastUsed}
		unwanted[k] = cmp.Or(t.unwanted[k], time.Now())
		return time.Since(unwanted[k]) >= abandonAfter
	}

	changes, revisions := t.State.ChangesSince(t.mark), make(map[string]uint64, len(t.revisions))
	groups, version := t.State.Groups()
	var pace wait.Pacer
	for _, g := range groups {
		pace.Step()
		revision := t.consumers.Revision(g.Name)
		if revision != 0 {
			revisions[g.Name] = revision
		}
		if version == t.groupVersion && !changes.Group(g.Name) && revision == t.revisions[g.Name] {
			continue
		}

		var records []subscription.Record // read first: the consumers that they describe are then in usage, or gone
		for _, topic := range t.State.KnownTopics(g.Name) {
			if rec, _ := t.State.Subscription(g.Name, topic); !message.IsRetryTopic(topic) {
				records = append(records, rec)
			}
		}

		usage, complete := t.consumers.Usage(g.Name)
		for _, rec := range records {
			live, isLive := usage[rec.Topic]
			if !complete || !isSettled(rec, live, revision != 0) {
				revisions[g.Name] = unsettled
			}

			note := subscription.Record{Group: g.Name, Topic: rec.Topic, LastUsed: rec.LastUsed}
			switch {
			case !complete, rec.LastUsed < t.predecessor && time.Since(t.began) < reconnectTime:
				continue
			case rec.Status == subscription.Active && !isLive:
				note.Status = subscription.Idle
			case rec.Status == subscription.Active && hasShrunk(rec, live):
				note = live
				note.LastUsed, note.Broadcast = rec.LastUsed, live.Broadcast && rec.Broadcast
			case rec.Status == subscription.Active && live.Broadcast && !rec.Broadcast && hasLasted(rec):
				note = live
				note.LastUsed = rec.LastUsed
			case rec.Status == subscription.Idle && t.backlog.RunsWithout(g.Name, rec.Topic) && hasLasted(rec):
				note.Status = subscription.Abandoned
			default:
				continue
			}
			if !to.isFull() {
				to.add(state.AppendNoteSubscription(nil, note))
			}
		}
	}

	t.unwanted = unwanted
	t.mark = changes.Until
	t.groupVersion = version
	t.revisions = revisions
}

// isSettled reports whether time alone cannot make rec need a note. live is what the consumers say of its topic.
func isSettled(rec, live subscription.Record, hasClients bool) bool {
	if rec.Status == subscription.Active {
		return hasClients && live.Status == subscription.Active && !hasShrunk(rec, live) && live.Broadcast == rec.Broadcast
	}
	return rec.Status != subscription.Idle || !hasClients
}

// hasShrunk reports whether the last consumer with one of the filters of rec is gone.
func hasShrunk(rec, live subscription.Record) bool {
	return slices.ContainsFunc(rec.Current(), func(f subscription.Filter) bool { return !live.Has(f) })
}

// addMissed begins the subscriptions whose heartbeats have reached only other broker groups, so that their lag shows.
// Pull consumers have none before they choose an offset, and expectChoice must see that they were missed.
func (t *sweeps) addMissed(to *commands) {
	var pace wait.Pacer
	for _, rec := range t.State.CatalogCopy().Records(catalogserver.KindSubscription) {
		pace.Step()
		topic, group, _ := strings.Cut(rec.Name, "/")
		if to.isFull() || t.State.Subscribed(group, topic) || t.State.Group(group) == nil {
			continue
		}
		began, ok := catalogserver.Beginning(t.State.CatalogCopy(), topic, group)
		if start := topicattr.Start(began.Start); ok && start != topicattr.StartClient && t.addInitial(to, group, topic, start) == nil {
			to.add(state.AppendNoteSubscription(nil, subscription.Record{
				Group: group,
				Topic: topic,
				Start: began.Start,
				Since: began.Since,
			}))
		}
	}
}

// addExpiredSkips forgets the skips of light queues that no longer have those messages. Other rows go with their topic.
func (t *sweeps) addExpiredSkips(to *commands) {
	for _, group := range t.State.GroupsWithInstanceRows() {
		for k, row := range t.State.InstanceRows(group) {
			if row.Skips.Count > 0 && !to.isFull() && t.State.Topic(k.Topic) == nil && !row.Skips.EndsIn(t.State.LightRange(k.Topic)) {
				to.add(state.AppendChangeInstances(nil, state.GroupQueue(k), &instances.ForgetSkips{Count: row.Skips.Count}, 0))
			}
		}
	}
}
