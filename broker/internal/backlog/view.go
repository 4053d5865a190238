package backlog

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// An unread message that was found is reported again for reuseFactor times as long as the search took, at most
// reuseMax.
const (
	reuseFactor = 50
	reuseMax    = 15 * time.Second
)

// Consumers is what a View needs to know of the connected consumers; see clients.Consumers.
type Consumers interface {
	Has(group string) bool
	Broadcasters() map[string]string
	Subscription(group, topic string) clients.GroupSubscription
	Usage(group string) (clients.Usage, bool)
	AllHaveUnsubscribed(group, topic string) bool
}

// View answers which messages are unread, and what a change would destroy.
type View struct {
	state     *state.State
	settings  *settings.Settings
	consumers Consumers
	groupTime func() int64    // ms
	system    map[string]bool // the names of this broker group's own topics
	last      atomic.Pointer[finding]
	backOffs  backOffs
	surveyor  surveyor

	liteLags, queueLags measured[lightLags]
	lightLost           measured[map[stats.GroupTopic]int64]
	lightLeased         measured[map[consumequeue.Key]offset.Queue]
}

type finding struct {
	Unread
	until time.Time
}

// New returns the view of a member's state.
func New(s *state.State, config *settings.Settings, consumers Consumers, groupTime func() int64) *View {
	return &View{
		state:     s,
		settings:  config,
		consumers: consumers,
		groupTime: groupTime,
		system:    topics.SystemNames(config.Config()),
	}
}

// Unread is a message that has yet to be read.
type Unread struct {
	Group    string // "" if no consumer group reads its topic or light queue
	Topic    string
	Kind     loss.Kind
	Position offset.Physical
}

// FirstUnreadBefore returns the oldest unread message that is readable and stored in the local log before end, whether
// or not the archive has it too. It leaves out pending messages and compacted topics, which retention protects by
// itself, and consumer groups whose connected clients have unsubscribed.
//
// It reads one unit of each queue that has unread messages, and never waits for the object store. A message that was
// found may have been read in the last reuseMax; that none was found is always current.
func (v *View) FirstUnreadBefore(end offset.Physical) (u Unread, found bool, err error) {
	return v.firstUnread(v.unreadQueues, end)
}

// ReportUnreadBefore is FirstUnreadBefore for a report. It relies on the Survey, and so costs little for idle topics.
func (v *View) ReportUnreadBefore(end offset.Physical) (u Unread, found bool, err error) {
	return v.firstUnread(v.surveyedUnread, end)
}

func (v *View) firstUnread(queues iter.Seq2[*state.Topic, []span], end offset.Physical) (u Unread, found bool, err error) {
	began := time.Now()
	if last := v.last.Load(); last != nil && last.Position < end && began.Before(last.until) {
		return last.Unread, true, nil
	}
	for t, spans := range queues {
		s := spans[0]
		at, ok, err := v.state.LocalPosition(keyOf(t, s.queue), s.first)
		if err != nil {
			return Unread{}, false, err
		}
		if ok && at < end {
			u = Unread{Group: s.group, Topic: t.Name, Kind: s.kind, Position: at}
			found = true
			end = at
		}
	}
	if found {
		v.last.Store(&finding{u, time.Now().Add(min(reuseFactor*time.Since(began), reuseMax))})
	}
	return u, found, nil
}

// ForgetUnread makes the next FirstUnreadBefore search again, because messages have moved.
func (v *View) ForgetUnread() { v.last.Store(nil) }

// UnreadBefore returns the first unread ordinal of each queue in which FirstUnreadBefore would find a message.
func (v *View) UnreadBefore(end offset.Physical) (map[consumequeue.Key]offset.Queue, error) {
	unread := map[consumequeue.Key]offset.Queue{}
	for t, spans := range v.unreadQueues {
		k := keyOf(t, spans[0].queue)
		at, ok, err := v.state.LocalPosition(k, spans[0].first)
		if err != nil {
			return nil, err
		}
		if ok && at < end {
			unread[k] = spans[0].first - v.state.Origin(k)
		}
	}
	return unread, nil
}

// unreadQueues yields what the readers of each queue have not read in the local log, the oldest first.
func (v *View) unreadQueues(yield func(*state.Topic, []span) bool) {
	all, _ := v.state.Topics()
	v.unreadIn(all, v.readers(), yield)
}

func (v *View) unreadIn(all []*state.Topic, readers map[string]readers, yield func(*state.Topic, []span) bool) {
	for _, t := range all {
		if t.Compacted() || HoldsPending(t) {
			continue
		}
		queues := map[int32][]span{}
		v.eachUnread(t, v.withoutUnsubscribed(t, readers[t.Name]), windowOf(t, v.state.LocalRange), func(s span) {
			queues[s.queue] = append(queues[s.queue], s)
		})
		for _, spans := range queues {
			slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
			if !yield(t, spans) {
				return
			}
		}
	}
}

func keyOf(t *state.Topic, queue int32) consumequeue.Key {
	return consumequeue.Key{Topic: t.ID, Queue: queue}
}

// Subscribers returns, by topic, the consumer groups that have subscribed to it anywhere in the cluster or have offsets
// in it here, sorted. A consumer group is always a subscriber of its retry topic.
func (v *View) Subscribers() map[string][]string {
	groups, _ := v.state.Groups()
	return v.subscribersAmong(groups, func(string) bool { return true })
}

// subscribersAmong is Subscribers for the wanted topics. groups must include all that subscribe to one of them here.
func (v *View) subscribersAmong(groups []*state.Group, wanted func(topic string) bool) map[string][]string {
	all := map[string][]string{}
	for _, rec := range v.state.CatalogCopy().Records(catalogserver.KindSubscription) {
		if topic, group, _ := strings.Cut(rec.Name, "/"); wanted(topic) {
			all[topic] = append(all[topic], group)
		}
	}
	for _, g := range groups {
		subscribed := append(v.state.SubscribedTopics(g.Name), message.RetryTopic(g.Name))
		for _, topic := range append(subscribed, TopicsWithOffsets(v.state, g.Name)...) {
			if wanted(topic) && v.Subscription(g.Name, topic).Status != subscription.Deleted {
				all[topic] = append(all[topic], g.Name)
			}
		}
	}
	for topic, names := range all {
		slices.Sort(names)
		all[topic] = slices.Compact(names)
	}
	return all
}

// readers are the consumer groups of one topic.
type readers struct {
	subscribed   []string
	unsubscribed []string
	broadcasting string // one of those that are connected
}

func (v *View) readers() map[string]readers {
	return readersOf(v.Subscribers(), v.consumers.Broadcasters())
}

func readersOf(subscribers map[string][]string, broadcasters map[string]string) map[string]readers {
	all := map[string]readers{}
	for topic, groups := range subscribers {
		all[topic] = readers{subscribed: groups}
	}
	for topic, group := range broadcasters {
		all[topic] = readers{subscribed: subscribers[topic], broadcasting: group}
	}
	return all
}

// withoutUnsubscribed sets the consumer groups aside whose clients no longer subscribe to t. Pop consumers read their
// retry topic, and lite consumers their parent topic, without such a subscription. An obsolete record is not enough
// to give up messages: a stray client that runs for long enough leaves such a record.
func (v *View) withoutUnsubscribed(t *state.Topic, all readers) readers {
	r := readers{broadcasting: all.broadcasting}
	for _, group := range all.subscribed {
		if v.consumers.AllHaveUnsubscribed(group, t.Name) && t.Name != message.RetryTopic(group) && !IsLiteGroupOf(v.state, group, t.Name) {
			r.unsubscribed = append(r.unsubscribed, group)
		} else {
			r.subscribed = append(r.subscribed, group)
		}
	}
	return r
}
