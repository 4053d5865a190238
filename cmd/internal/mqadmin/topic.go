package mqadmin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// timeLayout is how RocketMQ prints times; those of options have # and : in it (parseTime).
const timeLayout = "2006-01-02 15:04:05,000"

func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(timeLayout)
}

// topicList prints the topics, with -c also the clusters that have them and their consumer groups.
func topicList(ctx context.Context, c *call) error {
	topics, err := c.admin.Topics(ctx)
	if err != nil {
		return err
	}
	slices.Sort(topics)
	if !c.has('c') {
		for _, topic := range topics {
			c.printf("%s\n", topic)
		}
		return nil
	}
	const columns = "%-20s  %-48s  %-48s\n"
	c.printf(columns, "#Cluster Name", "#Topic", "#Consumer Group")
	for _, topic := range topics {
		if message.IsRetryTopic(topic) || message.IsDLQTopic(topic) {
			continue
		}
		route, err := c.client.Route(ctx, topic)
		if err != nil {
			return err
		}
		groups, err := c.groupsOf(ctx, route)
		if err != nil {
			return err
		}
		for _, group := range groups {
			c.printf(columns, route.Brokers[0].Cluster, topic, group)
		}
	}
	return nil
}

// groupsOf are the consumer groups of a topic, or "" if it has none.
func (c *call) groupsOf(ctx context.Context, route *client.Route) ([]string, error) {
	all := map[string]bool{}
	for _, b := range route.Brokers {
		resp, err := c.client.Invoke(ctx, b.Addrs[0], protocol.CodeQueryTopicConsumeByWho, &protocol.TopicHeader{Topic: route.Topic}, nil)
		if err != nil {
			return nil, err
		}
		var list protocol.GroupList
		if err := list.Decode(resp.Body); err != nil {
			return nil, err
		}
		for _, group := range list.GroupList {
			all[group] = true
		}
	}
	if len(all) == 0 {
		return []string{""}, nil
	}
	return slices.Sorted(maps.Keys(all)), nil
}

func topicRoute(ctx context.Context, c *call) error {
	resp, err := c.client.InvokeNameServer(ctx, protocol.CodeGetRouteInfoByTopic, &protocol.RouteHeader{Topic: c.text('t', ""), AcceptStandardJSONOnly: true}, nil)
	if client.IsCode(err, protocol.TopicNotExist) {
		return client.ObjectTopic.NotFound(c.text('t', ""), err)
	}
	if err != nil {
		return err
	}
	body := resp.Body
	var route protocol.TopicRouteData
	if route.Decode(body) == nil && route.DropDoors() {
		body = route.Encode()
	}
	if c.has('l') {
		printRoute(c, &route)
		return nil
	}
	var pretty bytes.Buffer
	if err := json.Indent(&pretty, body, "", "\t"); err != nil {
		return fmt.Errorf("route of topic %s: %w", c.text('t', ""), err)
	}
	c.printf("%s\n", pretty.String())
	return nil
}

// printRoute prints a line for each broker.
func printRoute(c *call, route *protocol.TopicRouteData) {
	const columns = "%-45v %-32v %-50v %-10v %-11v %-5v\n"
	queues, read, write := map[string]protocol.QueueData{}, int32(0), int32(0)
	for _, q := range route.QueueDatas {
		queues[q.BrokerName] = q
	}
	c.printf(columns, "#ClusterName", "#BrokerName", "#BrokerAddrs", "#ReadQueue", "#WriteQueue", "#Perm")
	for _, b := range route.BrokerDatas {
		var addrs []string
		for _, id := range slices.Sorted(maps.Keys(b.BrokerAddrs)) {
			addrs = append(addrs, fmt.Sprintf("%d=%s", id, b.BrokerAddrs[id]))
		}
		q := queues[b.BrokerName]
		read, write = read+q.ReadQueueNums, write+q.WriteQueueNums
		c.printf(columns, b.Cluster, b.BrokerName, "{"+strings.Join(addrs, ", ")+"}", q.ReadQueueNums, q.WriteQueueNums, q.Perm)
	}
	c.printf("%s\n", strings.Repeat("-", 158))
	c.printf(columns, "Total:", len(queues), "", read, write, "")
}

func topicStatus(ctx context.Context, c *call) error {
	queues, err := c.admin.TopicStats(ctx, c.text('t', ""))
	if err != nil {
		return err
	}
	const columns = "%-32s  %-4v  %-20v  %-20v    %s\n"
	c.printf(columns, "#Broker Name", "#QID", "#Min Offset", "#Max Offset", "#Last Updated")
	for _, q := range queues {
		c.printf(columns, q.Queue.Broker, q.Queue.ID, q.Bounds.Min, q.Bounds.Max, timeText(q.LastUpdate))
	}
	route, err := c.client.Route(ctx, c.text('t', ""))
	if err != nil {
		return err
	}
	rate := 0.0
	for _, b := range route.Brokers {
		var stats protocol.TopicStatsTable
		if err := c.ask(ctx, b.Addrs[0], protocol.CodeGetTopicStatsInfo, &protocol.TopicHeader{Topic: route.Topic}, nil, &stats); err != nil {
			return err
		}
		rate += stats.TopicPutTps
	}
	c.printf("\nTopic Put TPS: %.2f\n", rate)
	return nil
}

func topicClusterList(ctx context.Context, c *call) error {
	route, err := c.client.Route(ctx, c.text('t', ""))
	if err != nil {
		return err
	}
	clusters := map[string]bool{}
	for _, b := range route.Brokers {
		clusters[b.Cluster] = true
	}
	for _, cluster := range slices.Sorted(maps.Keys(clusters)) {
		c.printf("%s\n", cluster)
	}
	return nil
}

// updateTopic changes what the options name; RocketMQ's tool gives the rest its defaults.
func updateTopic(ctx context.Context, c *call) error {
	c.explain(c.text('a', ""))
	addrs, err := c.leaders(ctx)
	if err != nil {
		return err
	}
	change := client.TopicChange{Name: c.text('t', ""), ReadQueues: c.int32('r'), WriteQueues: c.int32('w'), Perm: c.int32('p'), Attributes: c.text('a', "")}
	change.Order, change.Unit, change.UnitSub = given(c, 'o', c.bool), given(c, 'u', c.bool), given(c, 's', c.bool)
	if !c.has('b') {
		addrs = nil
	}
	changed, err := placement.Cluster{Client: c.client, Name: c.text('c', "")}.Put(ctx, change, placement.Where{Brokers: addrs})
	if errors.Is(err, client.ErrUnread) {
		return fmt.Errorf("%w\nnothing was changed; to hide them anyway: raftmq topic create %s --hide-unread --queues N", err, shell.Quote(change.Name))
	}
	for i := range changed {
		t := &changed[i].Is
		c.printf("create topic to %s success.\n", changed[i].Addr)
		c.warn(changed[i].Addr, changed[i].Warning)
		if i+1 < len(changed) && changed[i+1].String() == changed[i].String() {
			continue
		}
		c.printf("TopicConfig [topicName=%s, readQueueNums=%d, writeQueueNums=%d, perm=%s, topicFilterType=%s, topicSysFlag=%d, order=%t, attributes={%s}]\n%s\n",
			t.TopicName, t.ReadQueueNums, t.WriteQueueNums, permText(t.Perm), cmp.Or(t.TopicFilterType, "SINGLE_TAG"), t.TopicSysFlag, t.Order,
			strings.ReplaceAll(change.Attributes, ",", ", "), &changed[i])
	}
	return err
}

// updateTopicPerm changes nothing else of a topic.
func updateTopicPerm(ctx context.Context, c *call) error {
	addrs, err := c.leaders(ctx)
	if err != nil {
		return err
	}
	change := client.TopicChange{Name: c.text('t', ""), Perm: c.int32('p')}
	var holders placement.Where
	for _, addr := range addrs {
		if t, err := c.admin.TopicAt(ctx, addr, change.Name); err != nil {
			return err
		} else if t != nil {
			holders.Brokers = append(holders.Brokers, addr)
		}
	}
	if holders.Brokers == nil {
		return fmt.Errorf("%s has no topic %s", addrs[0], change.Name)
	}
	changed, err := placement.Cluster{Client: c.client}.Put(ctx, change, holders)
	for i := range changed {
		c.printf("update topic perm from %d to %d in %s success.\n", changed[i].Was.Perm, changed[i].Is.Perm, changed[i].Addr)
		c.warn(changed[i].Addr, changed[i].Warning)
	}
	return err
}

// permText prints a permission as RocketMQ does: RW- for 6.
func permText(perm int32) string {
	text := []byte("---")
	for i, bit := range []int32{protocol.PermRead, protocol.PermWrite, protocol.PermInherit} {
		if perm&bit != 0 {
			text[i] = "RWX"[i]
		}
	}
	return string(text)
}

const topicDeleted = "delete topic [%s] from cluster [%s] success.\ndelete topic [%[1]s] from NameServer success.\n"

func deleteTopic(ctx context.Context, c *call) error {
	c.warnIfMissing(ctx, client.ObjectTopic, c.text('t', ""))
	topic, cluster := c.text('t', ""), c.text('c', "")
	if err := admin.RemoveTopic(ctx, c.client, cluster, topic); err != nil {
		return err
	}
	c.printf(topicDeleted, topic, cluster)
	return nil
}
