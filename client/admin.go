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
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Admin sends the requests of operators' tools. What concerns a cluster goes to the leader of every broker group in it, one after the
// other; the first error stops it, and says which group it was.
type Admin struct{ client *Client }

// Admin returns the client's admin requests.
func (c *Client) Admin() *Admin { return &Admin{c} }

// ClusterBroker is one broker group of a cluster.
type ClusterBroker struct {
	Cluster, Name string
	Addrs         map[int64]string
}

// Leader returns the address of id 0.
func (b *ClusterBroker) Leader() string { return b.Addrs[leaderID] }

// Cluster lists the broker groups that are registered at the NameServer, by name; of one cluster, or of all for "".
func (a *Admin) Cluster(ctx context.Context, cluster string) ([]ClusterBroker, error) {
	resp, err := a.client.InvokeNameServer(ctx, protocol.CodeGetBrokerClusterInfo, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	all, err := decodeCluster(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	for i := range all {
		a.client.noteLeader(all[i].Name, all[i].Leader())
	}
	return slices.DeleteFunc(all, func(b ClusterBroker) bool { return !a.means(cluster, b.Cluster, b.Name) }), nil
}

// means reports whether a request about a cluster, about all for "", concerns the broker group name of the cluster in.
func (a *Admin) means(cluster, in, name string) bool {
	return (cluster == "" || cluster == in) && (a.client.opts.Broker == "" || a.client.opts.Broker == name)
}

// ErrLeftOut says that a change could not reach all broker groups of a cluster.
var ErrLeftOut = errors.New("skipped because it had no leader")

// Everywhere has do change something in every broker group of a cluster, of all for "". NameServers say which groups they expect. ErrLeftOut names those that were not
// registered before do or after it: it may not have reached them, also if they are back by now.
func (a *Admin) Everywhere(ctx context.Context, cluster string, do func() error) error {
	before, err := a.Absent(ctx, cluster)
	if err != nil {
		return err
	}
	if err := do(); err != nil {
		return err
	}
	after, err := a.Absent(ctx, cluster)
	if err != nil {
		return err
	}
	all := append(before, after...)
	if slices.Sort(all); len(all) == 0 {
		return nil
	}
	var failures []error
	for _, name := range slices.Compact(all) {
		failures = append(failures, fmt.Errorf("broker group %s: %w", name, ErrLeftOut))
	}
	return errors.Join(append(failures, errors.New("the other broker groups are done; run the same command again when raftmq cluster status shows a leader; if a broker group was removed on purpose, delete it from the cluster file and restart the NameServers"))...)
}

// onLeaders calls do with the leader of every broker group of the cluster. The error names all groups where that failed.
func (a *Admin) onLeaders(ctx context.Context, cluster string, do func(addr string) error) error {
	brokers, err := a.Cluster(ctx, cluster)
	if err != nil {
		return err
	}
	if name := a.client.opts.Broker; len(brokers) == 0 && name != "" {
		return ObjectBrokerGroup.NotFound(name, fmt.Errorf("%w: no broker group %s is registered", ErrNoRoute, name))
	}
	if len(brokers) == 0 && cluster == "" {
		return fmt.Errorf("%w: no broker is registered; raftmq cluster status says why, and a new cluster may need raftmq cluster init", ErrNoRoute)
	}
	if len(brokers) == 0 {
		return fmt.Errorf("%w: no broker of cluster %q is registered", ErrNoRoute, cluster)
	}
	var failures []error
	for _, b := range brokers {
		if b.Leader() == "" {
			failures = append(failures, fmt.Errorf("%w: broker %s has no leader", ErrNoRoute, b.Name))
		} else if err := do(b.Leader()); err != nil {
			failures = append(failures, fmt.Errorf("broker %s: %w", b.Name, err))
		}
	}
	return JoinFailures(len(brokers), failures)
}

// TopicSpec describes a topic to create or change. Zero fields take the defaults in brackets.
type TopicSpec struct {
	Name        string
	ReadQueues  int32 // [8]
	WriteQueues int32 // [ReadQueues]
	Perm        int32 // [6: read and write]
	Order       bool
	Attributes  string // "+key=value,-key"
}

// CreateTopic creates the topic on every broker group of a cluster, or changes it.
func (a *Admin) CreateTopic(ctx context.Context, cluster string, t TopicSpec) error {
	err := a.onLeaders(ctx, cluster, func(addr string) error { return a.CreateTopicAt(ctx, addr, t) })
	if err != nil {
		return fmt.Errorf("create topic %s: %w", t.Name, err)
	}
	a.client.ForgetRoute(t.Name)
	return nil
}

// CreateTopicAt creates the topic on one broker.
func (a *Admin) CreateTopicAt(ctx context.Context, addr string, t TopicSpec) error {
	setDefault(&t.ReadQueues, 8)
	setDefault(&t.WriteQueues, t.ReadQueues)
	setDefault(&t.Perm, protocol.PermRead|protocol.PermWrite)
	h := &protocol.CreateTopicHeader{Topic: t.Name, DefaultTopic: templateTopic, ReadQueueNums: t.ReadQueues,
		WriteQueueNums: t.WriteQueues, Perm: t.Perm, TopicFilterType: "SINGLE_TAG", Order: t.Order, Attributes: t.Attributes}
	_, err := a.client.Invoke(ctx, addr, protocol.CodeUpdateAndCreateTopic, h, nil)
	return err
}

// DeleteTopic deletes the topic on every broker group of a cluster, then its routes as DeleteRoutes does.
func (a *Admin) DeleteTopic(ctx context.Context, cluster, topic string) error {
	h := &deleteTopicHeader{protocol.TopicHeader{Topic: topic}, a.client.opts.Broker == ""}
	err := a.onLeaders(ctx, cluster, func(addr string) error {
		_, err := a.client.Invoke(ctx, addr, protocol.CodeDeleteTopicInBroker, h, nil)
		return err
	})
	if err != nil {
		return fmt.Errorf("delete topic %s: %w", topic, err)
	}
	return a.DeleteRoutes(ctx, cluster, topic)
}

// DeleteRoutes deletes the routes of a deleted topic at every NameServer that answers. A refusal is an error only if
// that NameServer still has the route: raftmq's brokers withdraw it themselves, and its NameServers refuse admin
// requests from other machines by default.
func (a *Admin) DeleteRoutes(ctx context.Context, cluster, topic string) error {
	a.client.ForgetRoute(topic)
	ns := &protocol.DeleteTopicInNamesrvHeader{Topic: topic, ClusterName: cluster}
	for addr, err := range a.client.invokeAll(ctx, a.client.NameServers(), protocol.CodeDeleteTopicInNamesrv, ns, nil) {
		if errors.As(err, new(*ResponseError)) && stillRouted(ctx, a, addr, cluster, topic) {
			return fmt.Errorf("topic %s was deleted on the brokers, but NameServer %s still has its route and refuses to delete it: %w", topic, addr, err)
		}
	}
	return nil
}

// stillRouted reports whether a NameServer routes a topic to a broker group of the cluster.
func stillRouted(ctx context.Context, a *Admin, nameServer, cluster, topic string) bool {
	resp, err := a.client.Invoke(ctx, nameServer, protocol.CodeGetRouteInfoByTopic, routeRequest(topic), nil)
	if err != nil {
		return false
	}
	route, err := decodeRoute(topic, resp.Body)
	return err != nil || slices.ContainsFunc(route.Brokers, func(b RouteBroker) bool { return a.means(cluster, b.Cluster, b.Name) })
}

// deleteTopicHeader is the header of DELETE_TOPIC_IN_BROKER.
type deleteTopicHeader struct {
	topic     protocol.TopicHeader
	allGroups bool
}

func (h *deleteTopicHeader) AppendFields(dst protocol.Fields) protocol.Fields {
	if dst = h.topic.AppendFields(dst); h.allGroups {
		dst = dst.Set(protocol.AllGroupsField, "true")
	}
	return dst
}

// Topics lists the topics that NameServers know.
func (a *Admin) Topics(ctx context.Context) ([]string, error) {
	resp, err := a.client.InvokeNameServer(ctx, protocol.CodeGetAllTopicListFromNameServer, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("topics: %w", err)
	}
	return decodeTopicList(resp.Body)
}

// QueueStats is the extent of one queue.
type QueueStats struct {
	Queue      Queue
	Bounds     offset.Range
	LastUpdate time.Time // of the newest message; zero if there is none
	AliasesOff bool      // follower aliases are turned off for the topic in the queue's broker group
	// Retention is the topic's own retention in the queue's broker group, or 0 if that of the broker group applies.
	Retention time.Duration
	// PriorityLevels is the number of priorities that a priority topic has in the queue's broker group, or 0 for other topics.
	PriorityLevels int
	// Compacted says that the last message of each key outlives retention. Holes is then the number of offsets in Bounds that have no message any more.
	Compacted bool
	Holes     int64
}

// TopicStats lists the queues of a topic on all its brokers.
func (a *Admin) TopicStats(ctx context.Context, topic string) ([]QueueStats, error) {
	route, err := a.client.RefreshRoute(ctx, topic)
	if err != nil {
		return nil, err
	}
	var out []QueueStats
	for _, b := range route.Brokers {
		addr, _ := route.Replica(b.Name, leaderID)
		resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetTopicStatsInfo, &protocol.TopicHeader{Topic: topic}, nil)
		if err != nil {
			return nil, fmt.Errorf("topic %s, broker %s: %w", topic, b.Name, err)
		}
		stats, err := decodeTopicStats(resp.Body)
		if err != nil {
			return nil, fmt.Errorf("topic %s, broker %s: %w", topic, b.Name, err)
		}
		aliases, _ := resp.Ext.Get(protocol.AttributeAliases)
		text, _ := resp.Ext.Get(topicattr.AttributeRetention)
		retention, _ := topicattr.ParseRetention(text) // 0 if it is not set
		text, _ = resp.Ext.Get(topicattr.PriorityLevelsField)
		levels, _ := strconv.Atoi(text) // 0 if it is not set
		text, compacted := resp.Ext.Get("holes")
		holes := strings.Split(text, ",")
		for i := range stats {
			stats[i].AliasesOff, stats[i].Retention, stats[i].Compacted = aliases == protocol.AliasesOff, retention, compacted
			stats[i].PriorityLevels = levels
			if id := int(stats[i].Queue.ID); id >= 0 && id < len(holes) {
				stats[i].Holes, _ = strconv.ParseInt(holes[id], 10, 64) // 0 if the topic is not compacted
			}
		}
		out = append(out, stats...)
	}
	slices.SortFunc(out, func(a, b QueueStats) int { return compareQueues(a.Queue, b.Queue) })
	return out, nil
}

// CreateGroup creates the consumer group on every broker group of a cluster, or changes it.
func (a *Admin) CreateGroup(ctx context.Context, cluster string, g protocol.SubscriptionGroupConfig) error {
	err := a.onLeaders(ctx, cluster, func(addr string) error {
		_, err := a.client.Invoke(ctx, addr, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, g.Encode())
		return err
	})
	if err != nil {
		return fmt.Errorf("create consumer group %s: %w", g.GroupName, err)
	}
	return nil
}

// DeleteGroup deletes the consumer group, and its offsets if asked to, on every broker group of a cluster.
func (a *Admin) DeleteGroup(ctx context.Context, cluster, group string, cleanOffsets bool) error {
	h := &protocol.DeleteGroupHeader{GroupName: group, CleanOffset: cleanOffsets}
	err := a.onLeaders(ctx, cluster, func(addr string) error {
		_, err := a.client.Invoke(ctx, addr, protocol.CodeDeleteSubscriptionGroup, h, nil)
		return err
	})
	if err != nil {
		return fmt.Errorf("delete consumer group %s: %w", group, err)
	}
	return nil
}

// Groups lists the consumer groups on all broker groups of a cluster, by name. Of a group that differs between them one is taken.
func (a *Admin) Groups(ctx context.Context, cluster string) ([]protocol.SubscriptionGroupConfig, error) {
	byName := map[string]protocol.SubscriptionGroupConfig{}
	err := a.onLeaders(ctx, cluster, func(addr string) error {
		resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetAllSubscriptionGroupConfig, nil, nil)
		if err != nil {
			return err
		}
		groups, err := decodeGroups(resp.Body)
		for _, g := range groups {
			byName[g.GroupName] = g
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("groups: %w", err)
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b protocol.SubscriptionGroupConfig) int {
		return cmp.Compare(a.GroupName, b.GroupName)
	}), nil
}

// Progress is how far a group is in one queue.
type Progress struct {
	Queue     Queue
	Max       offset.Queue // the next message's offset
	Committed offset.Queue // the group's; -1: none
	LastTime  time.Time    // store time of the message before Committed; zero: unknown
	Taken     int64        // messages that consumers have taken one by one and that are not done
	Acked     int64        // messages above Committed that pop consumers have acknowledged out of order
	Excluded  int64        // other offsets that are no lag, such as those that compaction has removed
	Failed    int64        // of Taken, those that await their next delivery
	Delayed   int64        // retries in back-off, which are not in the queue yet
}

// Lag is the number of messages that the group has not consumed. Progress lacks the start of the queue, so this includes messages that retention has removed.
func (p *Progress) Lag() int64 {
	return offset.Lag(offset.Range{Max: p.Max}, p.Committed, p.Acked+p.Excluded)
}

// ConsumerProgress lists the queues of the topics that the group consumes; of one topic, or of all for "".
func (a *Admin) ConsumerProgress(ctx context.Context, group, topic string) ([]Progress, error) {
	route, err := a.client.RefreshRoute(ctx, message.RetryPrefix+group)
	if errors.Is(err, ErrNoRoute) && topic != "" {
		route, err = a.client.RefreshRoute(ctx, topic)
	}
	if err != nil {
		return nil, fmt.Errorf("offsets of consumer group %s: %w", group, err)
	}
	var out []Progress
	h := &protocol.ConsumeStatsHeader{ConsumerGroup: group, Topic: topic}
	for _, b := range route.Brokers {
		addr, _ := route.Replica(b.Name, leaderID)
		resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetConsumeStats, h, nil)
		if err != nil {
			return nil, fmt.Errorf("offsets of consumer group %s, broker %s: %w", group, b.Name, err)
		}
		part, err := decodeProgress(resp.Body)
		if err != nil {
			return nil, fmt.Errorf("offsets of consumer group %s, broker %s: %w", group, b.Name, err)
		}
		out = append(out, part...)
	}
	slices.SortFunc(out, func(a, b Progress) int { return compareQueues(a.Queue, b.Queue) })
	return out, nil
}

// BrokerInfo returns what a broker tells about itself (mqadmin brokerStatus).
func (a *Admin) BrokerInfo(ctx context.Context, addr string) (map[string]string, error) {
	resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetBrokerRuntimeInfo, nil, nil)
	if err != nil {
		return nil, err
	}
	return decodeKVTable(resp.Body)
}

// BrokerConfig returns the settings that a broker shows (mqadmin getBrokerConfig). Its form is that of Java's properties, without escapes.
func (a *Admin) BrokerConfig(ctx context.Context, addr string) (map[string]string, error) {
	resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetBrokerConfig, nil, nil)
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for line := range strings.Lines(string(resp.Body)) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			out[name] = value
		}
	}
	return out, nil
}
