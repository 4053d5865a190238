package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// Difference is something to know before the applications move.
type Difference struct {
	// Kind is client, setting, retention, message_size, disk, or unknown for what could not be examined.
	Kind    string `json:"kind"`
	Subject string `json:"subject"`
	Text    string `json:"text"`
}

const (
	differsInClient    = "client"
	differsInSetting   = "setting"
	differsInRetention = "retention"
	differsInSize      = "message_size"
	differsInDisk      = "disk"
	differsPerhaps     = "unknown"
)

func (d Difference) String() string { return reason(d.Subject + ": " + d.Text) }

func distinct(all []Difference) []Difference {
	slices.SortFunc(all, func(a, b Difference) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Text, b.Text))
	})
	return slices.Compact(all)
}

// comparison collects the differences between the clusters.
type comparison struct {
	*Mirror
	found []Difference
}

func (c *comparison) add(kind, subject, format string, args ...any) {
	c.found = append(c.found, Difference{kind, subject, fmt.Sprintf(format, args...)})
}

// knows reports whether err is nil, and notes it otherwise.
func (c *comparison) knows(subject string, err error) bool {
	if err != nil {
		c.add(differsPerhaps, subject, "not examined: %v", err)
	}
	return err == nil
}

// Compare is Plan, and also says what would differ in the new cluster.
func (m *Mirror) Compare(ctx context.Context) (*Report, error) {
	r, err := m.Plan(ctx)
	if err != nil {
		return nil, err
	}
	c := comparison{Mirror: m}
	if old, new, p, err := m.look(ctx); c.knows("the clusters", err) {
		applications, err := m.applications(ctx, old)
		c.knows("clients", err)
		for _, a := range applications {
			for _, concern := range a.concerns() {
				c.add(differsInClient, a.String(), "%s", concern)
			}
		}
		c.stoppedBroadcasters(old, applications)
		c.leftOut(ctx, old, p)
		refused, err := m.carryRetentions(ctx, old, new, p)
		c.knows("retentions", err)
		c.found = append(c.found, refused...)
		for _, b := range new {
			c.brokerGroup(ctx, old, b, p, slices.DeleteFunc(slices.Clone(r.queues), func(q measured) bool { return q.to.Broker != b.name }))
		}
	}
	r.Differences = distinct(c.found)
	return r, nil
}

// stoppedBroadcasters names the broadcasting consumer groups that are not among the connected applications.
func (c *comparison) stoppedBroadcasters(old []broker, connected []application) {
	for _, b := range old {
		for _, s := range b.broadcasts {
			if s.group != proxyGroup && !slices.ContainsFunc(connected, func(a application) bool { return a.consumes && a.group == s.group }) {
				c.add(differsInClient, "consumer group "+s.group, "it has broadcast topic %s, %s", s.topic, keepsOwnOffsets)
			}
		}
	}
}

// brokerGroup compares a new broker group with the old brokers whose queues it gets.
func (c *comparison) brokerGroup(ctx context.Context, old []broker, b broker, p *plan, queues []measured) {
	subject := "broker group " + b.name
	refusals, err := c.refusals(ctx, b, p.topics[b.name], p.groups[b.name])
	c.knows("topics and consumer groups", err)
	for name, why := range refusals {
		c.add(differsInSetting, strings.NewReplacer("Topic:", "topic ", "Group:", "consumer group ").Replace(name), "it would be refused: %s", why)
	}

	here, err := c.to.Admin().BrokerConfig(ctx, b.addr)
	if len(queues) == 0 || !c.knows(subject, err) {
		return
	}

	var retained int64
	for _, source := range old {
		if !slices.ContainsFunc(queues, func(q measured) bool { return q.from.Broker == source.name }) {
			continue
		}
		if there, err := c.from.Admin().BrokerConfig(ctx, source.addr); c.knows("old broker "+source.name, err) {
			c.settings(subject, there, here)
		}
		if info, err := c.from.Admin().BrokerInfo(ctx, source.addr); c.knows("old broker "+source.name, err) {
			retained += numberIn(info, "commitLogMaxOffset") - max(0, numberIn(info, "commitLogMinOffset"))
		}
	}
	needed := c.sample(ctx, queues, numberIn(here, "maxMessageSize"))

	info, err := c.to.Admin().BrokerInfo(ctx, b.addr)
	var total, free int64
	if err == nil {
		_, err = fmt.Sscanf(info["commitLogDirCapacity"], "Total : %d B, Free : %d B.", &total, &free)
	}
	if c.knows("the disk of "+subject, err) {
		c.add(differsInDisk, subject, "a member needs about %s for the copy, and the old log takes %s; %s are free",
			mebibytes(needed), mebibytes(retained), mebibytes(free))
		if max(needed, retained) > free {
			c.add(differsInDisk, subject, "its disk is too small")
		}
	}
}

func numberIn(table map[string]string, key string) int64 {
	n, _ := strconv.ParseInt(table[key], 10, 64) // 0 if the broker does not say
	return n
}

func mebibytes(n int64) string { return fmt.Sprint((n+1<<20-1)>>20, " MiB") }

// settings compares the configuration of an old broker with that of a new one.
func (c *comparison) settings(subject string, there, here map[string]string) {
	if was, is := numberIn(there, "maxMessageSize"), numberIn(here, "maxMessageSize"); is < was {
		c.add(differsInSize, subject, "it accepts messages of %d bytes instead of %d; raise limits.message_size", is, was)
	}
	if was, is := retentionIn(there), retentionIn(here); is < was && there["fileReservedTime"] != "" {
		c.add(differsInRetention, subject, "it keeps messages for %s instead of %s; raise store.retention",
			topicattr.FormatRetention(is), topicattr.FormatRetention(was))
	}
	for theirs, ours := range map[string]string{
		"messageDelayLevel": "delay.levels", "autoCreateTopicEnable": "topic.auto_create", "autoCreateSubscriptionGroup": "group.auto_create",
	} {
		if was, is := there[theirs], here[theirs]; was != "" && !slices.Equal(strings.Fields(was), strings.Fields(is)) {
			c.add(differsInSetting, subject, "%s is %s instead of %s", ours, is, was)
		}
	}
}

// copyOverhead is about what a stored copy takes besides its body, topic and properties.
const copyOverhead = 200

// sample reads the next messages to be copied in each queue, and notes those above limit. It estimates the bytes of all
// that are left.
func (c *comparison) sample(ctx context.Context, queues []measured, limit int64) (needed int64) {
	largest, failed := map[string]int64{}, map[string]bool{}
	for _, q := range queues {
		topic := q.from.Topic
		if failed[topic] {
			continue
		}
		var bytes, count int64
		err := scan(ctx, newReader(c.from, message.ToolsConsumerGroup), q.from, q.next, min(q.end, q.next+scanPage), func(m *message.Message) bool {
			bytes, count = bytes+int64(len(m.Body)+len(m.Properties)+2*len(topic)+copyOverhead), count+1
			largest[topic] = max(largest[topic], int64(len(m.Body)))
			return true
		})
		failed[topic] = !c.knows("the messages of topic "+topic, err)
		if count > 0 {
			needed += bytes / count * int64(q.end-q.next)
		}
	}
	for topic, size := range largest {
		if size > limit {
			c.add(differsInSize, "topic "+topic, "a message of %d bytes would stop its copy; raise limits.message_size", size)
		}
	}
	return needed
}
