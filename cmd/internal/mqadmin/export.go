package mqadmin

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// exportDir is where RocketMQ's tools write what they export.
const exportDir = "/tmp/rocketmq/export"

// writeExport writes v as JSON into a file of the folder -f.
func writeExport(c *call, name string, v any) error {
	dir := c.text('f', exportDir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(indented(v)+"\n"), 0o644); err != nil {
		return err
	}
	c.printf("export %s success\n", path)
	return nil
}

// isGroupTopic reports whether a topic has the retries or dead letters of a consumer group.
func isGroupTopic(name string) bool { return message.IsRetryTopic(name) || message.IsDLQTopic(name) }

// exportMetadata writes the topics and consumer groups that users made. Those of several brokers are joined, with their
// queues added up.
func exportMetadata(ctx context.Context, c *call) error {
	addrs, err := c.leaders(ctx)
	if err != nil {
		return err
	}
	topics, groups := map[string]protocol.TopicConfig{}, map[string]protocol.SubscriptionGroupConfig{}
	for _, addr := range addrs {
		if err := userTopics(ctx, c, addr, topics); err != nil {
			return err
		}
		if err := userGroups(ctx, c, addr, groups); err != nil {
			return err
		}
	}
	all := map[string]any{"exportTime": time.Now().UnixMilli()}
	switch {
	case c.has('t'):
		all["topicConfigTable"] = topics
		return writeExport(c, "topic.json", all)
	case c.has('g'):
		all["subscriptionGroupTable"] = groups
		return writeExport(c, "subscriptionGroup.json", all)
	}
	all["topicConfigTable"], all["subscriptionGroupTable"] = topics, groups
	return writeExport(c, "metadata.json", all)
}

func userTopics(ctx context.Context, c *call, addr string, into map[string]protocol.TopicConfig) error {
	var here protocol.TopicConfigSerializeWrapper
	var system protocol.TopicList
	if err := c.ask(ctx, addr, protocol.CodeGetAllTopicConfig, nil, nil, &here); err != nil {
		return err
	}
	if err := c.ask(ctx, addr, protocol.CodeGetSystemTopicListFromBroker, nil, nil, &system); err != nil {
		return err
	}
	for name, t := range here.TopicConfigTable {
		isSystem := message.IsSystemTopic(name) || slices.Contains(system.TopicList, name)
		if isSystem || (isGroupTopic(name) && !c.has('s')) {
			continue
		}
		t.ReadQueueNums += into[name].ReadQueueNums
		t.WriteQueueNums += into[name].WriteQueueNums
		into[name] = t
	}
	return nil
}

func userGroups(ctx context.Context, c *call, addr string, into map[string]protocol.SubscriptionGroupConfig) error {
	var here protocol.SubscriptionGroupWrapper
	if err := c.ask(ctx, addr, protocol.CodeGetAllSubscriptionGroupConfig, nil, nil, &here); err != nil {
		return err
	}
	for name, g := range here.SubscriptionGroupTable {
		if message.IsSystemGroup(name) {
			continue
		}
		if other, known := into[name]; known {
			g.RetryQueueNums += other.RetryQueueNums
		}
		into[name] = g
	}
	return nil
}

// exportedSettings are those that exportConfigs writes of a broker.
var exportedSettings = strings.Fields("brokerClusterName brokerId brokerName brokerRole fileReservedTime filterServerNums flushDiskType maxMessageSize messageDelayLevel " +
	"msgTraceTopicName slaveReadEnable traceOn traceTopicEnable useTLS autoCreateTopicEnable autoCreateSubscriptionGroup")

// retryGathering calls gather until it succeeds, since what it asks leaders is about one member: a leader that does not
// answer has a successor soon, which NameServers then name.
func retryGathering(ctx context.Context, gather func() (map[string]any, error)) (all map[string]any, err error) {
	err = client.Insist(ctx, func() (err error) {
		all, err = gather()
		return err
	})
	return all, err
}

func exportConfigs(ctx context.Context, c *call) error {
	all, err := retryGathering(ctx, func() (map[string]any, error) { return collectConfigs(ctx, c) })
	if err != nil {
		return err
	}
	return writeExport(c, "configs.json", all)
}

func collectConfigs(ctx context.Context, c *call) (map[string]any, error) {
	leaders := 0
	followers := 0
	brokers := map[string]map[string]string{}
	err := c.members(ctx, func(g *client.ClusterBroker, id int64, addr string) error {
		if id != 0 {
			followers++
			return nil
		}
		leaders++
		settings, err := c.admin.BrokerConfig(ctx, addr)
		maps.DeleteFunc(settings, func(name, _ string) bool { return !slices.Contains(exportedSettings, name) })
		brokers[g.Name] = settings
		return err
	})
	scale := map[string]int{"namesrvSize": len(c.client.NameServers()), "masterBrokerSize": leaders, "slaveBrokerSize": followers}
	return map[string]any{"brokerConfigs": brokers, "clusterScale": scale}, err
}

// exportMetrics writes the traffic, the disk and the clients of each broker group, and the sums of all.
func exportMetrics(ctx context.Context, c *call) error {
	all, err := retryGathering(ctx, func() (map[string]any, error) { return collectMetrics(ctx, c) })
	if err != nil {
		return err
	}
	return cmp.Or(writeExport(c, "metrics.json", all), uncounted(c))
}

func collectMetrics(ctx context.Context, c *call) (map[string]any, error) {
	brokers := map[string]any{}
	tps := map[string]float64{}
	day := map[string]int64{}
	err := c.members(ctx, func(g *client.ClusterBroker, id int64, addr string) error {
		if id != 0 {
			return nil
		}
		info, err := c.admin.BrokerInfo(ctx, addr)
		if err != nil {
			return err
		}
		topics, groups := map[string]protocol.TopicConfig{}, map[string]protocol.SubscriptionGroupConfig{}
		if err := userTopics(ctx, c, addr, topics); err != nil {
			return err
		}
		if err := userGroups(ctx, c, addr, groups); err != nil {
			return err
		}

		route := &client.Route{Brokers: []client.RouteBroker{{Name: g.Name, Addrs: g.Addrs}}}
		halves, halvesSum := sumTraffic(ctx, c, route, "TOPIC_PUT_NUMS", message.HalfTopic)
		delayed, delayedSum := sumTraffic(ctx, c, route, "TOPIC_PUT_NUMS", message.ScheduleTopic)
		rates := map[string]float64{"normalInTps": firstRate(info["putTps"]), "normalOutTps": firstRate(info["getTransferredTps"]),
			"transInTps": halves, "scheduleInTps": delayed}
		sums := map[string]int64{
			"normalOneDayInNum":  number(info["msgPutTotalTodayMorning"]) - number(info["msgPutTotalYesterdayMorning"]),
			"normalOneDayOutNum": number(info["msgGetTotalTodayMorning"]) - number(info["msgGetTotalYesterdayMorning"]),
			"transOneDayInNum":   halvesSum, "scheduleOneDayInNum": delayedSum,
		}

		for name, n := range rates {
			tps["total"+strings.ToUpper(name[:1])+name[1:]] += n
		}
		for name, n := range sums {
			day[name] += n
		}
		brokers[g.Name] = map[string]any{
			"runtimeQuota": map[string]any{
				"diskRatio": map[string]string{"commitLogDiskRatio": info["commitLogDiskRatio"], "consumeQueueDiskRatio": info["consumeQueueDiskRatio"]},
				"tps":       rates, "oneDayNum": sums, "messageAverageSize": info["putMessageAverageSize"], "topicSize": len(topics), "groupSize": len(groups),
			},
			"runtimeVersion": map[string]any{"rocketmqVersion": info["brokerVersionDesc"], "clientInfo": clientVersions(ctx, c, addr, groups)},
		}
		return nil
	})

	return map[string]any{"evaluateReport": brokers, "totalData": map[string]any{"totalTps": tps, "totalOneDayNum": day}}, err
}

func firstRate(tps string) float64 {
	first, _, _ := strings.Cut(tps, " ")
	return float(first)
}

// clientVersions are the languages and versions of the consumers that are connected.
func clientVersions(ctx context.Context, c *call, addr string, groups map[string]protocol.SubscriptionGroupConfig) []string {
	all := map[string]bool{}
	for name := range groups {
		var clients protocol.ConsumerConnection
		if c.ask(ctx, addr, protocol.CodeGetConsumerConnectionList, &protocol.ConsumerGroupHeader{ConsumerGroup: name}, nil, &clients) != nil {
			continue // it is not online
		}
		for _, conn := range clients.ConnectionSet {
			all[conn.Language+"%"+protocol.VersionName(conn.Version)] = true
		}
	}
	return append([]string{}, sorted(all)...) // none is a list, too
}
