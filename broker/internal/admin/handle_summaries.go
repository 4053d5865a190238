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
			s.LastUsed = a.lastUse(group, subscribers)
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
	s := admin.GroupSummary{Abandoned: a.backlog.Abandoned(group)}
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

// lastUse returns when a consumer group was last used, or another that reads its retries or dead letters. It is the
// zero time if no use is known.
func (a *summaries) lastUse(group string, subscribers map[string][]string) (latest time.Time) {
	for _, user := range slices.Concat([]string{group}, subscribers[message.RetryTopic(group)], subscribers[message.DLQTopic(group)]) {
		if message.IsSystemGroup(user) && user != group { // tools share these, so their use says nothing about one topic
			continue
		}
		rec := a.backlog.LatestSubscription(user)
		if rec.Status == subscription.Active {
			return time.Now()
		}
		if recorded := time.UnixMilli(rec.LastUsed); rec.LastUsed > 0 && recorded.After(latest) {
			latest = recorded
		}
		if seen := a.clients.LastUses.Of(user); seen.After(latest) {
			latest = seen
		}
	}
	return latest
}
