package offsets

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A heartbeat notes what is new in a subscription (initial.go), and the leader task in this file what has ended.

const (
	sweepInterval = 5 * time.Second
	// abandonAfter is how long a consumer group must run without a topic for that subscription to be abandoned.
	abandonAfter = 10 * time.Second
	// reconnectTime is how long a new leader waits for the consumers that its predecessor has noted.
	reconnectTime = 2 * time.Minute
)

// lacksNote reports whether the record of a subscription has yet to include what a consumer says of it.
func (in *Initial) lacksNote(c *protocol.ConsumerData, s *protocol.SubscriptionData) bool {
	if in.State.FeatureLevel() < state.LevelSafeguards || message.IsRetryTopic(s.Topic) {
		return false
	}
	rec, _ := in.State.Subscription(c.GroupName, s.Topic)
	hasFilter := rec.Has(clients.FilterOf(s)) || rec.Has(subscription.Unknown) && len(rec.Current()) == subscription.FiltersMax
	return rec.Status != subscription.Active || !hasFilter || rec.Broadcast && c.MessageModel != clients.ModelBroadcasting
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

// Lead implements rpc.LeaderTask. What a sweep fails to propose, the next one finds again.
func (s *sweeper) Lead(ctx context.Context) {
	in := s.initial
	t := sweeps{Initial: in, backlog: s.backlog, began: time.Now(), predecessor: in.State.WallTime()}
	for wait.Sleep(ctx, sweepInterval) {
		for more := in.State.FeatureLevel() >= state.LevelSafeguards; more; {
			var found commands
			t.addEnded(&found)
			t.addMissed(&found)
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
}

// unwantedTopic is an idle subscription of a consumer group whose consumers all subscribe to other topics.
type unwantedTopic struct {
	group, topic string
	lastUsed     int64
}

// addEnded adds the notes for the subscriptions and filters whose consumers have left.
func (t *sweeps) addEnded(to *commands) {
	unwanted := map[unwantedTopic]time.Time{}
	groups, _ := t.State.Groups()
	for _, g := range groups {
		var records []subscription.Record // read first: the consumers that they describe are then in usage, or gone
		for _, topic := range t.State.KnownTopics(g.Name) {
			if rec, _ := t.State.Subscription(g.Name, topic); !message.IsRetryTopic(topic) {
				records = append(records, rec)
			}
		}
		usage, complete := t.consumers.Usage(g.Name)
		for _, rec := range records {
			live, isLive := usage[rec.Topic]
			note := subscription.Record{Group: g.Name, Topic: rec.Topic, LastUsed: rec.LastUsed}
			switch {
			case !complete, rec.LastUsed < t.predecessor && time.Since(t.began) < reconnectTime:
				continue
			case rec.Status == subscription.Active && !isLive:
				note.Status = subscription.Idle
			case rec.Status == subscription.Active && hasShrunk(rec, live):
				note = live
				note.LastUsed = rec.LastUsed
			case rec.Status == subscription.Idle && t.consumers.AllHaveUnsubscribed(g.Name, rec.Topic) && !t.backlog.ReadsLight(g.Name, rec.Topic):
				k := unwantedTopic{g.Name, rec.Topic, rec.LastUsed}
				if unwanted[k] = cmp.Or(t.unwanted[k], time.Now()); time.Since(unwanted[k]) < abandonAfter {
					continue
				}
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
}

// hasShrunk reports whether the last consumer with one of the filters of rec, or the last that shares offsets, is gone.
func hasShrunk(rec, live subscription.Record) bool {
	return live.Broadcast && !rec.Broadcast || slices.ContainsFunc(rec.Current(), func(f subscription.Filter) bool { return !live.Has(f) })
}

// addMissed begins the subscriptions whose heartbeats have reached only other broker groups, so that their lag shows.
func (t *sweeps) addMissed(to *commands) {
	for _, rec := range t.State.CatalogCopy().Records(catalogserver.KindSubscription) {
		topic, group, _ := strings.Cut(rec.Name, "/")
		if to.isFull() || t.State.Subscribed(group, topic) || t.State.Group(group) == nil {
			continue
		}
		if began, ok := catalogserver.Beginning(t.State.CatalogCopy(), topic, group); ok && t.addInitial(to, group, topic, topicattr.Start(began.Start)) == nil {
			to.add(state.AppendNoteSubscription(nil, subscription.Record{Group: group, Topic: topic, Start: began.Start, Since: began.Since}))
		}
	}
}
