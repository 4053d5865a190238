package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ErrUnread says that a change would hide messages from consumers.
var ErrUnread = errors.New("unread messages would be hidden")

// TopicChange says what of a topic is to be so. What is nil or empty stays as it is. A topic that is missing on a
// broker is made as it is on the others; one that is missing on all gets 8 queues, or as many to read as to write if
// only one is named.
type TopicChange struct {
	Name        string
	ReadQueues  *int32
	WriteQueues *int32
	Perm        *int32
	Order       *bool
	Attributes  string // "+key=value,-key"
	// HideUnread takes queues away even if they hold messages that a consumer group has not read.
	HideUnread bool
	// KeepDraining ignores ReadQueues where the topic has WriteQueues already, so that consumers can drain extra queues.
	KeepDraining bool
	// Unit and UnitSub are the two bits of topicSysFlag, by which NameServers list the topics of RocketMQ's unit mode.
	Unit, UnitSub *bool
}

// TopicChanged is a topic on one broker before and after a change.
type TopicChanged struct {
	Addr string
	Was  *protocol.TopicConfig // nil: it was made
	Is   protocol.TopicConfig
	// Warning says which stored messages the change hides or expires, and how to undo that. It may have several lines.
	Warning string

	unmetRetention string // protocol.UnmetRetentionField of the topic that this one is a copy of
}

// UnmetRetention returns the value of [protocol.UnmetRetentionField] in the request for a planned change, or "".
func (t *TopicChanged) UnmetRetention() string { return t.unmetRetention }

// ChangeTopic makes or changes a topic on the leaders at addrs. The request carries the whole topic, so the topic is
// read first. Nothing is changed anywhere if messages would be hidden anywhere (ErrUnread); two changes at the same
// time are not kept apart. Where the change fails the others get it all the same: they are returned beside the error.
//
// Where the topic is new, the consumer groups that subscribe to it in other broker groups read it from its first
// message.
func (a *Admin) ChangeTopic(ctx context.Context, addrs []string, c TopicChange) ([]TopicChanged, error) {
	all, err := a.PlanTopic(ctx, addrs, c)
	if err != nil {
		return nil, err
	}
	groups, err := subscribers(ctx, a.client, c.Name, all)
	if err != nil {
		return nil, err
	}
	warnOfExpiry(ctx, a.client, all, c.Attributes)

	var done []TopicChanged
	var failures []error
	for _, t := range all {
		if t.Was == nil || len(t.differences()) > 0 || c.Attributes != "" {
			header, body := protocol.Header(c.Header(&t)), []byte(nil)
			if t.Was == nil && groups != nil {
				header, body = withSubscribers{header}, groups
			}
			if t.unmetRetention != "" {
				header = withField{header, protocol.UnmetRetentionField, t.unmetRetention}
			}
			if t.Was != nil && (t.Is.ReadQueueNums < t.Was.ReadQueueNums || queuesOf(&t.Is) < queuesOf(t.Was)) {
				header = withField{header, protocol.HideUnreadField, strconv.FormatBool(c.HideUnread)}
			}
			if _, err := a.client.Invoke(ctx, t.Addr, protocol.CodeUpdateAndCreateTopic, header, body); err != nil {
				failures = append(failures, fmt.Errorf("topic %s at %s: %w", c.Name, a.client.LeaderNow(t.Addr), err))
				continue
			}
			t.Is.Attributes = altered(t.Is.Attributes, c.Attributes)
		}
		t.Addr = a.client.LeaderNow(t.Addr)
		done = append(done, t)
	}

	a.client.ForgetRoute(c.Name)
	return done, JoinFailures(len(all), failures)
}

// queuesOf returns how many queues of a topic can hold messages.
func queuesOf(c *protocol.TopicConfig) int32 { return max(c.ReadQueueNums, c.WriteQueueNums) }

// withField adds an extField to a header.
type withField struct {
	protocol.Header
	key, value string
}

func (h withField) AppendFields(dst protocol.Fields) protocol.Fields {
	return h.Header.AppendFields(dst).Set(h.key, h.value)
}

// PlanTopic is a dry run of ChangeTopic: it returns the change for each address, or the reason to refuse it.
func (a *Admin) PlanTopic(ctx context.Context, addrs []string, c TopicChange) ([]TopicChanged, error) {
	queues := int32(8)
	for _, named := range []*int32{c.WriteQueues, c.ReadQueues} {
		if named != nil {
			queues = *named
		}
	}
	is := protocol.TopicConfig{
		TopicName:      c.Name,
		ReadQueueNums:  queues,
		WriteQueueNums: queues,
		Perm:           protocol.PermRead | protocol.PermWrite,
	}

	var unmetRetention string
	all := make([]TopicChanged, len(addrs))
	for i, addr := range slices.Backward(addrs) { // the first one is the example
		was, ext, err := topicConfigAt(ctx, a.client, addr, c.Name)
		if err != nil {
			return nil, fmt.Errorf("topic %s at %s: %w", c.Name, addr, err)
		}
		all[i] = (TopicChanged{Addr: addr, Was: was})
		if was != nil {
			is = *was
			unmetRetention, _ = ext.Get(protocol.UnmetRetentionField)
		}
	}

	for i := range all {
		if all[i].Was != nil {
			all[i].Is = c.apply(*all[i].Was)
			if c.KeepDraining && all[i].Is.WriteQueueNums == all[i].Was.WriteQueueNums {
				all[i].Is.ReadQueueNums = all[i].Was.ReadQueueNums
			}
		} else {
			all[i].Is, all[i].unmetRetention = c.apply(is), unmetRetention
		}
		if err := a.hides(ctx, &all[i], c.HideUnread); err != nil {
			return nil, fmt.Errorf("topic %s at %s: %w", c.Name, all[i].Addr, err)
		}
		warnOfMovedKeys(ctx, a, &all[i])
	}
	return all, nil
}

func (c *TopicChange) apply(t protocol.TopicConfig) protocol.TopicConfig {
	t.TopicName = c.Name
	for _, f := range []struct {
		to   *int32
		from *int32
	}{{&t.ReadQueueNums, c.ReadQueues}, {&t.WriteQueueNums, c.WriteQueues}, {&t.Perm, c.Perm}} {
		if f.from != nil {
			*f.to = *f.from
		}
	}
	for bit, on := range []*bool{c.Unit, c.UnitSub} {
		if on != nil && *on {
			t.TopicSysFlag |= 1 << bit
		} else if on != nil {
			t.TopicSysFlag &^= 1 << bit
		}
	}
	if c.Order != nil {
		t.Order = *c.Order
	}
	return t
}

// altered returns attributes after a change that a broker has accepted.
func altered(attributes map[string]string, change string) map[string]string {
	is := maps.Clone(attributes)
	for part := range strings.SplitSeq(change, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		if added, ok := strings.CutPrefix(name, "+"); ok {
			if is == nil {
				is = map[string]string{}
			}
			is[added] = value
		} else {
			delete(is, strings.TrimPrefix(name, "-"))
		}
	}
	if is != nil {
		_ = topicattr.AlignRetention(attributes, is) // the broker would have refused a disagreement
	}
	return is
}

// Header is the request for a part of the plan.
func (c *TopicChange) Header(t *TopicChanged) *protocol.CreateTopicHeader {
	h := &protocol.CreateTopicHeader{
		Topic:           c.Name,
		DefaultTopic:    templateTopic,
		ReadQueueNums:   t.Is.ReadQueueNums,
		WriteQueueNums:  t.Is.WriteQueueNums,
		Perm:            t.Is.Perm,
		TopicFilterType: cmp.Or(t.Is.TopicFilterType, "SINGLE_TAG"),
		TopicSysFlag:    t.Is.TopicSysFlag,
		Order:           t.Is.Order,
		Attributes:      c.Attributes,
	}
	if t.Was == nil { // else brokers keep the attributes that are not named
		var all []string
		for _, name := range slices.Sorted(maps.Keys(t.Is.Attributes)) {
			// reserve.time follows from the attribute retention. Alone it has no effect, and a copy must not give it one.
			if name != protocol.AttributeReserveTime && (name != topicattr.AttributeRetention || !strings.Contains(c.Attributes, protocol.AttributeReserveTime)) {
				all = append(all, "+"+name+"="+t.Is.Attributes[name])
			}
		}
		h.Attributes = strings.Trim(strings.Join(all, ",")+","+c.Attributes, ",")
	}
	return h
}

// String says what was changed.
func (t *TopicChanged) String() string {
	if t.Was == nil {
		return fmt.Sprintf("created with %d read queues, %d write queues, perm %d", t.Is.ReadQueueNums, t.Is.WriteQueueNums, t.Is.Perm)
	}
	return cmp.Or(strings.Join(t.differences(), ", "), "unchanged")
}

func (t *TopicChanged) differences() (all []string) {
	for _, f := range []struct {
		name    string
		was, is any
	}{
		{"read queues", t.Was.ReadQueueNums, t.Is.ReadQueueNums}, {"write queues", t.Was.WriteQueueNums, t.Is.WriteQueueNums},
		{"perm", t.Was.Perm, t.Is.Perm}, {"order", t.Was.Order, t.Is.Order}, {"topicSysFlag", t.Was.TopicSysFlag, t.Is.TopicSysFlag},
	} {
		if f.was != f.is {
			all = append(all, fmt.Sprintf("%s %v -> %v", f.name, f.was, f.is))
		}
	}
	names := maps.Clone(t.Was.Attributes)
	if names == nil {
		names = map[string]string{}
	}
	maps.Copy(names, t.Is.Attributes)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if was, is := t.Was.Attributes[name], t.Is.Attributes[name]; was != is {
			all = append(all, fmt.Sprintf("%s %s -> %s", name, cmp.Or(was, "none"), cmp.Or(is, "none")))
		}
	}
	return all
}

// hides returns ErrUnread if messages are or will be in queues that are not read after the change, and were before it.
func (a *Admin) hides(ctx context.Context, t *TopicChanged, allowed bool) error {
	readable := func(c *protocol.TopicConfig) int32 {
		if c == nil || c.Perm&protocol.PermRead == 0 {
			return 0
		}
		return c.ReadQueueNums
	}
	from, to := readable(&t.Is), readable(t.Was)
	if t.Was != nil && queuesOf(&t.Is) < queuesOf(t.Was) && t.Was.WriteQueueNums > t.Was.ReadQueueNums {
		if from >= to {
			from = queuesOf(&t.Is)
		}
		to = queuesOf(t.Was)
	}
	written := t.Is.WriteQueueNums > t.Is.ReadQueueNums && (t.Was == nil || t.Was.WriteQueueNums <= t.Was.ReadQueueNums)
	switch {
	case written && !allowed:
		return fmt.Errorf("%w: %d write queues and %d read queues", ErrUnread, t.Is.WriteQueueNums, t.Is.ReadQueueNums)
	case from >= to:
		return nil
	}

	report, err := lossAt(ctx, a.client, t.Addr, loss.Query{Scope: loss.All, Topic: t.Is.TopicName, FromQueue: from})
	held, lag := report.Messages(), whoHasNotRead(report)
	if held > 0 || report.Incomplete {
		t.warn(fmt.Sprintf("hiding the queues %d to %d hides %s\nthey return if the queues are made readable within the retention", from, to-1, report))
	}
	if allowed {
		return nil
	}

	if IsCode(err, protocol.RequestCodeNotSupported) { // RocketMQ, or raftmq before 0.8
		if held, err = a.held(ctx, t.Addr, t.Is.TopicName, from); err == nil && held > 0 {
			lag, err = a.unread(ctx, t.Addr, t.Is.TopicName, from)
		}
	}
	if err != nil || lag == "" {
		return err
	}
	return fmt.Errorf("%w: the queues %d to %d hold %d messages, %s", ErrUnread, from, to-1, held, lag)
}

// held counts the messages in the queues of a topic from one on.
func (a *Admin) held(ctx context.Context, addr, topic string, from int32) (n int64, err error) {
	resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetTopicStatsInfo, &protocol.TopicHeader{Topic: topic}, nil)
	if err != nil {
		return 0, err
	}
	queues, err := decodeTopicStats(resp.Body)
	for _, q := range queues {
		if q.Queue.ID >= from {
			n += int64(q.Bounds.Max - q.Bounds.Min)
		}
	}
	return n, err
}

// unread says which consumer groups have not read the queues of a topic from one on; "" if there are groups and all
// have.
func (a *Admin) unread(ctx context.Context, addr, topic string, from int32) (string, error) {
	resp, err := a.client.Invoke(ctx, addr, protocol.CodeQueryTopicConsumeByWho, &protocol.TopicHeader{Topic: topic}, nil)
	if err != nil {
		return "", err
	}
	var groups protocol.GroupList
	if err := groups.Decode(resp.Body); err != nil {
		return "", err
	}
	if len(groups.GroupList) == 0 {
		return "which no consumer group has read", nil
	}

	var behind []string
	for _, group := range groups.GroupList {
		resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetConsumeStats, &protocol.ConsumeStatsHeader{ConsumerGroup: group, Topic: topic}, nil)
		if err != nil {
			return "", err
		}
		queues, err := decodeProgress(resp.Body)
		if err != nil {
			return "", err
		}
		lag := int64(0)
		for i := range queues {
			if queues[i].Queue.ID >= from {
				lag += queues[i].Lag()
			}
		}
		if lag > 0 {
			behind = append(behind, fmt.Sprintf("%s has not read %d", group, lag))
		}
	}
	return strings.Join(behind, ", "), nil
}

// Leaders are the addresses of the leaders of a cluster's broker groups, of all clusters for "". That there is none, or
// a group without one, is an error.
func (a *Admin) Leaders(ctx context.Context, cluster string) (addrs []string, err error) {
	err = a.onLeaders(ctx, cluster, func(addr string) error {
		addrs = append(addrs, addr)
		return nil
	})
	return addrs, err
}

// TopicAt is a topic as the leader at addr has it, nil if it has none.
func (a *Admin) TopicAt(ctx context.Context, addr, topic string) (*protocol.TopicConfig, error) {
	t, _, err := topicConfigAt(ctx, a.client, addr, topic)
	return t, err
}

// topicConfigAt is TopicAt that also returns the extFields of the response.
func topicConfigAt(ctx context.Context, c *Client, addr, topic string) (*protocol.TopicConfig, protocol.Fields, error) {
	resp, err := c.Invoke(ctx, addr, protocol.CodeGetTopicConfig, &protocol.TopicHeader{Topic: topic}, nil)
	switch {
	case IsCode(err, protocol.TopicNotExist):
		return nil, nil, nil
	case IsCode(err, protocol.RequestCodeNotSupported): // RocketMQ 4 has the whole table only
		if resp, err = c.Invoke(ctx, addr, protocol.CodeGetAllTopicConfig, nil, nil); err != nil {
			return nil, nil, err
		}
		var all protocol.TopicConfigSerializeWrapper
		if err := all.Decode(resp.Body); err != nil {
			return nil, nil, err
		}
		return valueAt(all.TopicConfigTable, topic), nil, nil
	case err != nil:
		return nil, nil, err
	}
	t := &protocol.TopicConfig{}
	return t, resp.Ext, t.Decode(resp.Body)
}

// GroupAt is a consumer group as the leader at addr has it, nil if it has none.
func (a *Admin) GroupAt(ctx context.Context, addr, group string) (*protocol.SubscriptionGroupConfig, error) {
	resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetSubscriptionGroupConfig, &protocol.GroupHeader{Group: group}, nil)
	switch {
	case IsCode(err, protocol.SubscriptionGroupNotExist):
		return nil, nil
	case IsCode(err, protocol.RequestCodeNotSupported):
		if resp, err = a.client.Invoke(ctx, addr, protocol.CodeGetAllSubscriptionGroupConfig, nil, nil); err != nil {
			return nil, err
		}
		var all protocol.SubscriptionGroupWrapper
		if err := all.Decode(resp.Body); err != nil {
			return nil, err
		}
		return valueAt(all.SubscriptionGroupTable, group), nil
	case err != nil:
		return nil, err
	}
	g := &protocol.SubscriptionGroupConfig{}
	return g, g.Decode(resp.Body)
}

func valueAt[V any](table map[string]V, key string) *V {
	if v, ok := table[key]; ok {
		return &v
	}
	return nil
}
