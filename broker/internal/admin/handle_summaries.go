package admin

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// summaries serves admin.CodeGroupSummaries: for many consumer groups at once, the sums that a tool would otherwise
// take from several requests for each.
type summaries struct{ *consumerStats }

func newSummaries(d *Deps) *summaries { return &summaries{newConsumerStats(d)} }

func (a *summaries) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: admin.CodeGroupSummaries, Name: "GROUP_SUMMARIES", Class: protocol.Query, Needs: rpc.AnyUser,
		Follower: rpc.FollowerForwards, ConfirmLeader: true, ReadsDisk: true, Handle: a.serve}}
}

func (a *summaries) serve(r *rpc.Request) error {
	var groups []string
	if err := json.Unmarshal(r.Body, &groups); err != nil || len(groups) > admin.SummariesMax {
		return rpc.Refuse(rpc.ErrBadParameter, "the body must be a JSON list of at most %d consumer groups", admin.SummariesMax)
	}
	denied := func(on access.Resource, actions access.Action) bool {
		return a.auth.Check(r.Account, r.Client.Addr(), on, actions).Denied()
	}
	isHidden := func(topic string) bool {
		return a.state.Topic(topic) != nil && denied(rpc.TopicResource(topic), users.ViewProgress)
	}

	subscribers := a.backlog.Subscribers()
	all := map[string]admin.GroupSummary{}
	for _, group := range groups {
		if denied(rpc.GroupResource(group), access.Get) {
			continue
		}
		topics := a.backlog.Topics(group)
		if retry := message.RetryTopic(group); !slices.Contains(topics, retry) {
			topics = append(slices.Clip(topics), retry)
		}
		if !slices.ContainsFunc(topics, isHidden) && !isHidden(message.DLQTopic(group)) {
			s := a.summarize(group, topics)
			s.LastNeeded = a.lastNeed(group, subscribers)
			all[group] = s
		}
	}
	body, err := json.Marshal(all)
	if err == nil {
		r.Succeed(nil, body)
	}
	return err
}

func (a *summaries) summarize(group string, topics []string) admin.GroupSummary {
	s := admin.GroupSummary{Abandoned: a.backlog.Abandoned(group), LastUsed: a.recordedUse(group)}
	if g := a.state.Group(group); g != nil {
		s.Paused = !g.ConsumeEnable
	}
	view, _ := a.clients.Consumers.Group(group)
	for _, c := range view.Clients {
		s.Clients = append(s.Clients, c.ClientID)
	}
	for _, name := range topics {
		if t := a.state.Topic(name); t != nil && (name == message.RetryTopic(group) || !a.backlog.HasLeft(group, name)) {
			a.addLag(&s, group, t)
		}
	}
	for t, queue := a.state.Topic(message.DLQTopic(group)), int32(0); t != nil && queue < t.Queues(); queue++ {
		held := a.state.Range(consumequeue.Key{Topic: t.ID, Queue: queue})
		s.DeadLetters += int64(held.Max - held.Min)
	}
	return s
}

func (a *summaries) addLag(s *admin.GroupSummary, group string, t *state.Topic) {
	isRetry, sum := message.IsRetryTopic(t.Name), &s.Lag
	if isRetry {
		sum = &s.Retries
	} else if t.ReadQueues > 0 {
		s.Topics = append(s.Topics, t.Name)
	}
	for queue := range t.ReadQueues {
		w, held, _ := a.queueOffsets(group, t, queue)
		lag := offset.Lag(held, offset.Queue(w.ConsumerOffset), w.AckedCount+w.ExcludedCount)
		inFlight := max(0, w.PullOffset-max(0, w.ConsumerOffset))
		*sum, s.Backlog = *sum+lag, s.Backlog.Plus(offset.SplitLag(lag, inFlight, w.FailedCount, w.DelayedCount, isRetry))
	}
}

// recordedUse returns the replicated last use of a consumer group: now if one of its subscriptions is active, and the
// zero time if none has recorded a use.
func (a *summaries) recordedUse(group string) time.Time {
	switch rec := a.backlog.LatestSubscription(group); {
	case rec.Status == subscription.Active:
		return time.Now()
	case rec.LastUsed > 0:
		return time.UnixMilli(rec.LastUsed)
	}
	return time.Time{}
}

// lastNeed returns the last known use of a consumer group, or of another that reads its retries or dead letters.
func (a *summaries) lastNeed(group string, subscribers map[string][]string) time.Time {
	readers := slices.Concat(subscribers[message.RetryTopic(group)], subscribers[message.DLQTopic(group)])
	readers = slices.DeleteFunc(readers, message.IsSystemGroup) // tools share these, so their use says nothing about one topic

	var uses []time.Time
	for _, name := range append(readers, group) {
		uses = append(uses, a.recordedUse(name), a.clients.LastUses.Of(name))
	}
	return slices.MaxFunc(uses, time.Time.Compare)
}
