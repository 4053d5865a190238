package mqadmin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	terminal "github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const ruler = "======================================\n"

// queryCq prints units of a consume queue as the broker -b has it, or the first leader of the topic.
func queryCq(ctx context.Context, c *call) error {
	addr := c.text('b', "")
	if addr == "" {
		route, err := c.client.Route(ctx, c.text('t', ""))
		if err != nil {
			return err
		}
		addr = route.Brokers[0].Addrs[0]
	}

	index := c.number('i', 0)
	h := &protocol.ConsumeQueueHeader{
		Topic:         c.text('t', ""),
		QueueID:       int32(c.number('q', 0)),
		Index:         index,
		Count:         int32(c.number('c', 10)),
		ConsumerGroup: c.text('g', ""),
	}
	var body protocol.ConsumeQueueUnits
	if err := c.ask(ctx, addr, protocol.CodeQueryConsumeQueue, h, nil, &body); err != nil {
		return err
	}

	if s := body.SubscriptionData; s != nil {
		c.printf("Subscription data: \n%s\n%s", indented(s), ruler)
	}
	if body.FilterData != "" {
		c.printf("Filter data: \n%s\n%s", body.FilterData, ruler)
	}
	c.printf("Queue data: \nmax: %d, min: %d\n%s", body.MaxQueueIndex, body.MinQueueIndex, ruler)
	for i, u := range body.QueueData {
		c.printf("idx: %d\nConsumeQueueData{physicOffset=%d, physicSize=%d, tagsCode=%d, extendDataJson='null', bitMap='null', eval=%t, msg='null'}\n%s",
			index+int64(i), u.PhysicOffset, u.PhysicSize, u.TagsCode, u.Eval, ruler)
	}
	return nil
}

// decoder is the body of an answer.
type decoder interface{ Decode(b []byte) error }

// ask sends a request to a broker or NameServer and reads the answer into body, unless that is nil.
func (c *call) ask(ctx context.Context, addr string, code int32, h protocol.Header, sent []byte, body decoder) error {
	resp, err := c.client.Invoke(ctx, addr, code, h, sent)
	if err == nil && body != nil {
		err = body.Decode(resp.Body)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", addr, err)
	}
	return nil
}

// indented prints JSON as RocketMQ does: with tabs.
func indented(v any) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "\t")
	if err := e.Encode(v); err != nil {
		return err.Error()
	}
	return string(bytes.TrimSpace(b.Bytes()))
}

// brokerConsumeStats prints how far all groups of a broker are, where they have consumed something and lack -l
// messages.
func brokerConsumeStats(ctx context.Context, c *call) error {
	ctx, cancel := terminal.WithTimeout(ctx, time.Duration(c.number('t', 50_000))*time.Millisecond)
	defer cancel()
	var all protocol.BrokerConsumeStats
	if err := c.ask(ctx, c.text('b', ""), protocol.CodeGetBrokerConsumeStats,
		&protocol.BrokerConsumeStatsHeader{Order: c.bool('o', false)}, nil, &all); err != nil {
		return err
	}
	const columns = "%-64s  %-64s  %-32s  %-4v  %-20v  %-20v  %-20v  %s\n"
	c.printf(columns, "#Topic", "#Group", "#Broker Name", "#QID", "#Broker Offset", "#Consumer Offset", "#Diff", "#LastTime")
	for _, table := range all.ConsumeStatsList {
		for _, group := range slices.Sorted(maps.Keys(table)) {
			for _, stats := range table[group] {
				for _, q := range slices.SortedFunc(maps.Keys(stats.OffsetTable), protocol.MessageQueue.Compare) {
					at := stats.OffsetTable[q]
					if diff := lagOf(at); diff >= c.number('l', 0) && at.LastTimestamp > 0 {
						c.printf(columns, q.Topic, group, q.BrokerName, q.QueueID, at.BrokerOffset, at.ConsumerOffset, diff,
							time.UnixMilli(at.LastTimestamp).Format(time.DateTime))
					}
				}
			}
		}
	}
	c.printf("\nDiff Total: %d\n", all.TotalDiff)
	return nil
}

// statsAll prints the traffic of every topic and of its consumer groups.
func statsAll(ctx context.Context, c *call) error {
	const columns = "%-64s  %-64s %12v %11v %11v %14v %14v\n"
	topics, err := c.admin.Topics(ctx)
	if err != nil {
		return err
	}
	slices.Sort(topics)

	c.printf(columns, "#Topic", "#Consumer Group", "#Accumulation", "#InTPS", "#OutTPS", "#InMsg24Hour", "#OutMsg24Hour")
	for _, topic := range topics {
		if isGroupTopic(topic) || c.text('t', topic) != topic {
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

		in, came := sumTraffic(ctx, c, route, "TOPIC_PUT_NUMS", topic)
		for _, group := range groups {
			if group == "" {
				if !c.has('a') || came > 0 {
					c.printf(columns, topic, "", 0, fmt.Sprintf("%.2f", in), "", came, "NO_CONSUMER")
				}
				continue
			}
			out, went := sumTraffic(ctx, c, route, "GROUP_GET_NUMS", topic+"@"+group)
			if c.has('a') && came == 0 && went == 0 {
				continue
			}
			progress, err := c.admin.ConsumerProgress(ctx, group, topic)
			if err != nil {
				return err
			}
			lag := int64(0)
			for i := range progress {
				lag += progress[i].Lag()
			}
			c.printf(columns, topic, group, lag, fmt.Sprintf("%.2f", in), fmt.Sprintf("%.2f", out), came, went)
		}
	}

	return uncounted(c)
}

// sumTraffic is the rate of the last minute and the sum of the day over all members of the brokers of a topic: each
// counts what it did itself, also those that led before. One that has counted nothing answers with an error. What is
// missing because a member is silent is said by uncounted.
func sumTraffic(ctx context.Context, c *call, route *client.Route, name, key string) (rate float64, sum int64) {
	for _, b := range route.Brokers {
		for _, addr := range b.Addrs {
			if c.silent[addr] != nil {
				continue
			}
			var s protocol.BrokerStats
			err := c.ask(ctx, addr, protocol.CodeViewBrokerStatsData, &protocol.BrokerStatsHeader{StatsName: name, StatsKey: key}, nil, &s)
			if err == nil {
				rate, sum = rate+s.Minute.TPS, sum+max(s.Day.Sum, s.Hour.Sum, s.Minute.Sum)
			} else if !errors.As(err, new(*client.ResponseError)) {
				c.silent[addr] = err
			}
		}
	}
	return rate, sum
}

// uncounted names the members whose part of the traffic is missing.
func uncounted(c *call) error {
	var failures []error
	for _, addr := range slices.Sorted(maps.Keys(c.silent)) {
		failures = append(failures, fmt.Errorf("the traffic that this member has counted is missing: %w", c.silent[addr]))
	}
	return errors.Join(failures...)
}
