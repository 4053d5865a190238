package mqadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// consumerStatus writes a file with what each client of a group says about itself, and holds these against each other.
// With -i it prints that of one client.
func consumerStatus(ctx context.Context, c *call) error {
	group := c.text('g', "")
	if c.has('i') {
		info, err := c.running(ctx, group, c.text('i', ""))
		if err == nil {
			for line := range strings.Lines(runningText(info)) {
				c.printf("%s\n", c.shown(strings.TrimSuffix(line, "\n")))
			}
		}
		return err
	}

	clients, err := c.consumersAt(ctx, group, c.text('b', ""))
	if err != nil {
		return err
	}

	const columns = "%-10v %-40s %-20s %s\n"
	c.printf(columns, "#Index", "#ClientId", "#Version", "#ConsumerRunningInfoFile")
	dir := fmt.Sprint(time.Now().UnixMilli())
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}

	var failures []error
	all := map[string]*protocol.ConsumerRunningInfo{}
	for i, conn := range clients.ConnectionSet {
		info, err := c.running(ctx, group, conn.ClientID)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		all[conn.ClientID] = info
		file := filepath.Join(dir, fileName(conn.ClientID))
		if err := os.WriteFile(file, []byte(runningText(info)), 0o644); err != nil {
			return err
		}
		c.printf(columns, i+1, c.shown(conn.ClientID), protocol.VersionName(conn.Version), c.shown(file))
	}
	if len(all) > 0 {
		compareConsumers(c, all)
	}
	return errors.Join(failures...)
}

// fileName is a client id, which its client chose, as the name of a file.
func fileName(id string) string {
	if strings.Trim(id, ".") == "" {
		return "client"
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || strings.ContainsRune(`/\:*?"<>|`, r) {
			return '_'
		}
		return r
	}, id)
}

func (c *call) running(ctx context.Context, group, id string) (*protocol.ConsumerRunningInfo, error) {
	var info *protocol.ConsumerRunningInfo
	h := &protocol.ConsumerRunningInfoHeader{ConsumerGroup: group, ClientID: id, JstackEnable: c.has('s')}
	err := c.onGroup(ctx, group, "", func(addr string) (err error) {
		if info == nil {
			info, err = c.admin.RunningAt(ctx, addr, h)
		}
		return err
	})
	return cmp.Or(info, &protocol.ConsumerRunningInfo{}), err
}

// compareConsumers says whether the clients of a group agree on what they subscribe to, and whether a queue has two of
// them.
func compareConsumers(c *call, all map[string]*protocol.ConsumerRunningInfo) {
	var first []string
	same, shared := true, false
	holders := map[protocol.MessageQueue]bool{}
	for _, info := range all {
		var subscriptions []string
		for _, s := range info.SubscriptionSet {
			subscriptions = append(subscriptions, s.Topic+" "+s.SubString)
		}
		slices.Sort(subscriptions)
		if first == nil {
			first = subscriptions
		}
		same = same && slices.Equal(first, subscriptions)
		for q := range info.MQTable {
			shared = shared || holders[q]
			holders[q] = true
		}
	}
	switch {
	case !same:
		c.printf("\n\nWARN: Different subscription in the same group of consumer!!!\n")
	case shared:
		c.printf("\n\nSame subscription in the same group of consumer\n\nRebalance Failed\n")
	default:
		c.printf("\n\nSame subscription in the same group of consumer\n\nRebalance OK\n")
	}
}

func producerInfo(ctx context.Context, c *call) error {
	var all protocol.ProducerTableInfo
	if err := c.ask(ctx, c.text('b', ""), protocol.CodeGetAllProducerInfo, nil, nil, &all); err != nil {
		return err
	}
	for _, group := range sorted(all.Data) {
		for _, p := range all.Data[group] {
			c.printf("producer group (%s) instance : clientId=%s,remoteIP=%s, language=%s, version=%d, lastUpdateTimestamp=%d\n", c.shown(group), c.shown(p.ClientID), p.RemoteIP, p.Language, p.Version, p.LastUpdateTimestamp)
		}
	}
	return nil
}

// getConsumerConfig prints the settings of a consumer group on each broker that has it.
func getConsumerConfig(ctx context.Context, c *call) error {
	groups, err := c.groups(ctx)
	if err != nil {
		return err
	}
	known := false
	for i := range groups {
		g, err := c.admin.GroupAt(ctx, groups[i].Leader(), c.text('g', ""))
		if err != nil {
			return err
		}
		if g == nil {
			continue
		}
		known = true

		c.printf("=============================%s:%s=============================\n", groups[i].Cluster, groups[i].Name)
		retry := retryPolicyText(g.GroupRetryPolicy)
		for _, field := range []struct {
			name  string
			value any
		}{
			{"groupName", g.GroupName}, {"consumeEnable", g.ConsumeEnable}, {"consumeFromMinEnable", g.ConsumeFromMinEnable},
			{"consumeBroadcastEnable", g.ConsumeBroadcastEnable},
			{"consumeMessageOrderly", g.ConsumeMessageOrderly}, {"retryQueueNums", g.RetryQueueNums}, {"retryMaxTimes", g.RetryMaxTimes}, {"groupRetryPolicy", retry},
			{"brokerId", g.BrokerID}, {"whichBrokerWhenConsumeSlowly", g.WhichBrokerWhenConsumeSlowly},
			{"notifyConsumerIdsChangedEnable", g.NotifyConsumerIDsChangedEnable},
			{"groupSysFlag", g.GroupSysFlag}, {"consumeTimeoutMinute", g.ConsumeTimeoutMinute}, {"subscriptionDataSet", ""},
			{"attributes", attributesText(g.Attributes)},
		} {
			c.printf("%-40s=  %v\n", field.name, field.value)
		}
	}

	if !known {
		return fmt.Errorf("no broker has the consumer group %s", c.text('g', ""))
	}
	return nil
}

// cloneGroupOffset commits for one group what another has consumed of a topic.
func cloneGroupOffset(ctx context.Context, c *call) error {
	from := c.text('s', "")
	to := c.text('d', "")
	topic := c.text('t', "")
	progress, err := c.admin.ConsumerProgress(ctx, from, topic)
	if err != nil {
		return err
	}
	for _, p := range progress {
		if p.Committed < 0 {
			continue
		}
		if err := c.client.CommitOffset(ctx, to, p.Queue, p.Committed); err != nil {
			return err
		}
	}
	c.printf("clone group offset success. srcGroup[%s], destGroup=[%s], topic[%s]\n", from, to, topic)
	return nil
}

// allocateMQ prints which queues of a topic each of the clients -i would get.
func allocateMQ(ctx context.Context, c *call) error {
	route, err := c.client.Route(ctx, c.text('t', ""))
	if err != nil {
		return err
	}
	ids, queues := strings.Split(c.text('i', ""), ","), route.ReadQueues()
	result := map[string][]protocol.MessageQueue{}
	for i, id := range ids { // AllocateMessageQueueAveragely: the first get one more
		result[id] = []protocol.MessageQueue{}
		n := len(queues) / (len(ids) - i)
		if len(queues)%(len(ids)-i) > 0 {
			n++
		}
		for _, q := range queues[:n] {
			result[id] = append(result[id], protocol.MessageQueue{Topic: q.Topic, BrokerName: q.Broker, QueueID: q.ID})
		}
		queues = queues[n:]
	}
	text, err := json.Marshal(map[string]any{"result": result})
	c.printf("%s\n", text)
	return err
}

// attributesText prints attributes as Java prints a map.
func attributesText(attributes map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		pairs = append(pairs, name+"="+attributes[name])
	}
	return "{" + strings.Join(pairs, ", ") + "}"
}

// retryPolicyText prints a groupRetryPolicy as Java does.
func retryPolicyText(encoded []byte) string {
	var policy struct {
		Type                   string
		ExponentialRetryPolicy *struct{ Initial, Max, Multiplier int64 }
		CustomizedRetryPolicy  *struct{ Next []int64 }
	}
	_ = json.Unmarshal(encoded, &policy) // none is the default
	exponential, customized := "null", "null"
	if p := policy.ExponentialRetryPolicy; p != nil {
		exponential = fmt.Sprintf("ExponentialRetryPolicy{initial=%d, max=%d, multiplier=%d}",
			cmp.Or(p.Initial, 5000), cmp.Or(p.Max, 7_200_000), cmp.Or(p.Multiplier, 2))
	}
	if p := policy.CustomizedRetryPolicy; p != nil {
		customized = "CustomizedRetryPolicy{next=" + strings.ReplaceAll(fmt.Sprint(p.Next), " ", ", ") + "}"
	}
	return fmt.Sprintf("GroupRetryPolicy{type=%s, exponentialRetryPolicy=%s, customizedRetryPolicy=%s}",
		cmp.Or(policy.Type, "CUSTOMIZED"), exponential, customized)
}
