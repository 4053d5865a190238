package lite

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/broker/state/litesub"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The requests of mqadmin's lite commands: 200074 GET_BROKER_LITE_INFO, 200075 GET_PARENT_TOPIC_INFO, 200076
// GET_LITE_TOPIC_INFO, 200077 GET_LITE_CLIENT_INFO, 200078 GET_LITE_GROUP_INFO, 200079 TRIGGER_LITE_DISPATCH.
//
// Source: LiteManagerProcessor.

const (
	// listedMax bounds the names and subscribers in a response.
	listedMax = 10_000
	// topKMax bounds the lists of GET_LITE_GROUP_INFO, for whose entries messages are read.
	topKMax = 1000
)

// infoHandler serves these requests.
type infoHandler struct{ *handler }

// visibleGroups returns the lite groups of a parent topic that the client of r may see.
func (h infoHandler) visibleGroups(r *rpc.Request, parent *state.Topic) []*state.Group {
	return slices.DeleteFunc(topics.LiteGroups(h.State)[parent.Name], func(g *state.Group) bool {
		return h.Auth.AuthorizationEnabled() && h.Auth.Check(r.Account, r.Client.Addr(), rpc.GroupResource(g.Name), access.Get).Denied()
	})
}

func namesOf(groups []*state.Group) (names []string) {
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names
}

// expirationMinutes returns -1 for never.
func expirationMinutes(parent *state.Topic) int {
	return cmp.Or(int(topicattr.LiteConfigOf(parent.Attributes).Expiration/time.Minute), -1)
}

func (h infoHandler) broker(r *rpc.Request) error {
	ix, err := h.currentIndex()
	if err != nil {
		return err
	}

	queues := h.State.Light().Usage().Queues
	info := protocol.BrokerLiteInfo{
		StoreType:      "raftmq",
		QueueCount:     queues,
		LightQueues:    queues,
		LightQueuesMax: cmp.Or(h.Settings.Config().LightQueuesMax, light.QueuesMax),
		Groups:         map[string][]string{},
		Expirations:    map[string]int{},
	}

	all, _ := h.State.Topics()
	for _, t := range all {
		if t.Kind().Is(topicattr.Lite) {
			info.Expirations[t.Name] = expirationMinutes(t)
		}
	}
	for parent, groups := range topics.LiteGroups(h.State) {
		info.Groups[parent] = namesOf(groups)
	}

	h.State.ReadLiteSubscriptions(func(t *litesub.Table) { info.SubscriptionCount = t.Count() })
	ix.locked(func() {
		for _, g := range ix.groups {
			info.Clients, info.LeaseCount = info.Clients+len(g.sessions), info.LeaseCount+len(g.topics)
		}
	})
	return r.SucceedWith(info)
}

func (h infoHandler) parent(r *rpc.Request) error {
	var header protocol.TopicHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	t, err := parentTopic(h.State, header.Topic)
	if err != nil {
		return err
	}
	return r.SucceedWith(protocol.ParentTopicInfo{
		Topic:       t.Name,
		Expiration:  expirationMinutes(t),
		Groups:      namesOf(h.visibleGroups(r, t)),
		LiteTopics:  h.State.Light().Count(t.ID),
		LightQueues: h.State.Light().Usage().Queues,
	})
}

func (h infoHandler) liteTopic(r *rpc.Request) error {
	var header protocol.LiteTopicHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	t, err := parentTopic(h.State, header.ParentTopic)
	if err = cmp.Or(err, checkName(header.LiteTopic)); err != nil {
		return err
	}

	info := protocol.LiteTopicInfo{ParentTopic: t.Name, LiteTopic: header.LiteTopic}
	if q, exists := h.State.Light().Queue(topicattr.LiteQueue(t.Name, header.LiteTopic)); exists && q.Parent == t.ID {
		offsets := h.State.LightRange(q.Name)
		info.IsHere = true
		info.Offsets.MinOffset = int64(offsets.Min)
		info.Offsets.MaxOffset = int64(offsets.Max)
		if info.Offsets.LastUpdateTimestamp, err = storeTime(r.Messages(h.State), q.Name, offsets.Max-1, 0); err != nil {
			return err
		}
	}
	for _, g := range h.visibleGroups(r, t) {
		ids := []string{"*"}
		if !topicattr.LiteGroupOf(g.Attributes).Wildcard {
			h.State.ReadLiteSubscriptions(func(t *litesub.Table) { ids = t.Subscribers(g.Name, header.LiteTopic) })
		}
		for _, id := range ids[:min(len(ids), listedMax-len(info.Subscribers))] {
			info.Subscribers = append(info.Subscribers, protocol.LiteSubscriber{ClientID: id, Group: g.Name})
		}
	}

	return r.SucceedWith(info)
}

// storeTime returns the store time (ms) of a message, or unknown if it cannot be read. Its only error is a miss, for
// which the dispatcher fetches the message.
func storeTime(messages state.MessageReader, queue string, at offset.Queue, unknown int64) (int64, error) {
	stored, err := messages.LightStoreTime(queue, at)
	switch {
	case tier.IsMiss(err):
		return unknown, err
	case err != nil:
		return unknown, nil
	}
	return stored, nil
}

func (h infoHandler) client(r *rpc.Request) error {
	var header protocol.LiteClientHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	b, err := bind(h.State, header.Group, header.ParentTopic)
	if err != nil {
		return err
	}
	ix, err := h.currentIndex()
	if err != nil {
		return err
	}

	subscribed, evicted := subscriptionsOf(h.State, litesub.Client{Group: header.Group, ID: header.ClientID})
	info := protocol.LiteClientInfo{
		ParentTopic:    b.parent.Name,
		Group:          header.Group,
		ClientID:       header.ClientID,
		LiteTopicCount: len(subscribed),
	}
	for _, name := range subscribed[:min(len(subscribed), int(max(header.MaxCount, 0)), listedMax)] {
		info.LightQueues = append(info.LightQueues, b.queue(name))
	}

	ix.locked(func() {
		if g := ix.groups[header.Group]; g != nil && g.sessions[header.ClientID] != nil {
			s := g.sessions[header.ClientID]
			info.LastAccessTime, info.LastConsumeTime = s.lastPoll.UnixMilli(), max(s.lastDelivery.UnixMilli(), 0)
		} else if len(subscribed)+len(evicted) == 0 {
			info.LiteTopicCount = -1
		}
	})
	return r.SucceedWith(info)
}

// dispatch discards the index of a consumer group. The next polls build it again from the state.
func (h infoHandler) dispatch(r *rpc.Request) error {
	var header protocol.LiteGroupHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	_, err := bind(h.State, header.Group, "")
	ix, noIndex := h.currentIndex()
	if err = cmp.Or(err, noIndex); err != nil {
		return err
	}
	ix.locked(func() {
		if g := ix.groups[header.Group]; g != nil {
			ix.dropLocked(g)
		}
	})
	r.Succeed(nil, nil)
	return nil
}

func (h infoHandler) group(r *rpc.Request) error {
	var header protocol.LiteGroupHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	if header.TopK < 0 || header.TopK > topKMax {
		return rpc.Refuse(rpc.ErrBadParameter, "topK is %d, 0 to %d are possible", header.TopK, topKMax)
	}
	b, err := bind(h.State, header.Group, "")
	if err != nil {
		return err
	}
	if err := h.Auth.May(r, rpc.TopicResource(b.parent.Name), access.Get); err != nil { // the names of lite topics belong to their parent
		return err
	}

	empty := protocol.LiteGroupInfo{
		Group:       b.group.Name,
		ParentTopic: b.parent.Name,
		LiteTopic:   header.LiteTopic,
		Oldest:      -1,
	}
	describe := func() (err error) {
		info := empty
		if header.LiteTopic == "" {
			err = describeLag(&info, h.State, r.Messages(h.State), &b, int(header.TopK))
		} else if err = checkName(header.LiteTopic); err == nil {
			err = describeOffsets(&info, h.State, r.Messages(h.State), &b)
		}
		if err != nil {
			return err
		}
		return r.SucceedWith(info)
	}

	// mqadmin adds up the lags from all broker names of the route, follower aliases included.
	h.FanOuts.ServeOnce(r, header, func() { h.Workers.Serve(h.State, h.Gate, r, describe) }, func() { r.Succeed(nil, empty.Encode()) })
	return nil
}

// describeOffsets completes info for one lite topic.
func describeOffsets(info *protocol.LiteGroupInfo, s *state.State, messages state.MessageReader, b *binding) (err error) {
	q, c, _ := s.Light().Consumer(b.queue(info.LiteTopic), b.group.Name)
	if q.Parent != b.parent.ID {
		return nil
	}
	c = backlog.WithoutRemoved(s, q, c)
	info.Lag, info.Offsets = c.Lag(q), &protocol.OffsetWrapper{
		BrokerOffset:   int64(q.Next),
		ConsumerOffset: int64(c.Offset()),
		PullOffset:     int64(c.Next),
	}
	if info.Oldest, err = storeTime(messages, q.Name, c.Offset(), -1); err == nil && c.Offset() > q.First {
		info.Offsets.LastTimestamp, err = storeTime(messages, q.Name, c.Offset()-1, 0)
	}
	return err
}
