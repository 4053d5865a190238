package mqadmin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func sorted[V any](table map[string]V) []string { return slices.Sorted(maps.Keys(table)) }

// runningText is what a consumer says about itself, as RocketMQ's tools print it.
func runningText(info *protocol.ConsumerRunningInfo) string {
	var b strings.Builder
	title := func(name, columns string, names ...any) {
		fmt.Fprintf(&b, "\n\n#%s#\n", name)
		fmt.Fprintf(&b, columns, names...)
	}

	b.WriteString("#Consumer Properties#\n")
	for _, name := range sorted(info.Properties) {
		fmt.Fprintf(&b, "%-40s: %s\n", name, info.Properties[name])
	}
	title("Consumer Subscription", "")
	for i, s := range info.SubscriptionSet {
		fmt.Fprintf(&b, "%03d Topic: %-40s ClassFilter: %-8t SubExpression: %s\n", i+1, s.Topic, s.ClassFilterMode, s.SubString)
	}

	queues := slices.SortedFunc(maps.Keys(info.MQTable), protocol.MessageQueue.Compare)
	const columns = "%-64s  %-32s  %-4v  %-20v\n"
	title("Consumer Offset", columns, "#Topic", "#Broker Name", "#QID", "#Consumer Offset")
	for _, q := range queues {
		fmt.Fprintf(&b, "%-32s  %-32s  %-4d  %-20d\n", q.Topic, q.BrokerName, q.QueueID, info.MQTable[q].CommitOffset)
	}
	title("Consumer MQ Detail", columns, "#Topic", "#Broker Name", "#QID", "#ProcessQueueInfo")
	for _, q := range queues {
		fmt.Fprintf(&b, "%-64s  %-32s  %-4d  %s\n", q.Topic, q.BrokerName, q.QueueID, queueText(info.MQTable[q]))
	}

	title("Consumer RT&TPS", "%-64s  %14s %14s %14s %14s %18s %25s\n", "#Topic", "#Pull RT", "#Pull TPS", "#Consume RT",
		"#ConsumeOK TPS", "#ConsumeFailed TPS", "#ConsumeFailedMsgsInHour")
	for _, topic := range sorted(info.StatusTable) {
		s := info.StatusTable[topic]
		fmt.Fprintf(&b, "%-32s  %14.2f %14.2f %14.2f %14.2f %18.2f %25d\n",
			topic, s.PullRT, s.PullTPS, s.ConsumeRT, s.ConsumeOKTPS, s.ConsumeFailedTPS, s.ConsumeFailedMsgs)
	}
	if info.JStack != "" {
		title("Consumer jstack", "")
		b.WriteString(info.JStack)
	}
	return b.String()
}

func queueText(q protocol.ProcessQueueInfo) string {
	at := func(ms int64) string {
		return strings.Replace(time.UnixMilli(ms).Format("20060102150405.000"), ".", "", 1)
	}
	return fmt.Sprintf("ProcessQueueInfo [commitOffset=%d, cachedMsgMinOffset=%d, cachedMsgMaxOffset=%d, cachedMsgCount=%d, cachedMsgSizeInMiB=%d, "+
		"transactionMsgMinOffset=%d, transactionMsgMaxOffset=%d, transactionMsgCount=%d, locked=%t, tryUnlockTimes=%d, lastLockTimestamp=%s, droped=%t, lastPullTimestamp=%s, lastConsumeTimestamp=%s]",
		q.CommitOffset, q.CachedMsgMinOffset, q.CachedMsgMaxOffset, q.CachedMsgCount, q.CachedMsgSizeInMiB,
		q.TransactionMsgMinOffset, q.TransactionMsgMaxOffset, q.TransactionMsgCount, q.Locked, q.TryUnlockTimes,
		at(q.LastLockTimestamp), q.Dropped, at(q.LastPullTimestamp), at(q.LastConsumeTimestamp))
}

// progressOfClients is consumerProgress with the host that each queue's consumer names itself by.
func progressOfClients(ctx context.Context, c *call, stats *protocol.ConsumeStats, queues []protocol.MessageQueue) error {
	group, hosts := c.text('g', ""), map[protocol.MessageQueue]string{}
	clients, err := c.consumers(ctx, group)
	if err != nil && !client.IsCode(err, protocol.ConsumerNotOnline) {
		return err
	}
	for _, conn := range clients.ConnectionSet {
		info, err := c.running(ctx, group, conn.ClientID)
		if err != nil { // not every client says what it holds
			continue
		}
		host, _, _ := strings.Cut(conn.ClientID, "@")
		for q := range info.MQTable {
			hosts[q] = c.shown(host)
		}
	}

	const columns = "%-64s  %-32s  %-4v  %-20v  %-20v  %-20s %-20v %-20v%s\n"
	c.printf(columns, "#Topic", "#Broker Name", "#QID", "#Broker Offset", "#Consumer Offset", "#Client IP", "#Diff", "#Inflight", "#LastTime")
	inflight := int64(0)
	for _, q := range queues {
		at, last := stats.OffsetTable[q], " N/A"
		if at.LastTimestamp > 0 {
			last = time.UnixMilli(at.LastTimestamp).Format(" " + time.DateTime)
		}
		inflight += at.PullOffset - at.ConsumerOffset
		c.printf(columns, q.Topic, q.BrokerName, q.QueueID, at.BrokerOffset, at.ConsumerOffset, cmp.Or(hosts[q], "N/A"),
			lagOf(at), at.PullOffset-at.ConsumerOffset, last)
	}
	c.printf("\nConsume TPS: %.2f\nConsume Diff Total: %d\nConsume Inflight Total: %d\n", stats.ConsumeTps, behind(stats), inflight)
	return nil
}
