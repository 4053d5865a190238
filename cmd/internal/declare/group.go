package declare

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/when"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// group is the block of a consumer group. docs/apply.md describes the keys.
type group struct {
	Name       string        `key:"name"`
	MaxRetries *int32        `key:"max_retries"`
	Ordered    bool          `key:"ordered"`
	Paused     *bool         `key:"paused"`
	Settings   groupSettings `key:"*"`

	RetryQueues  *int32            `key:"retry_queues"`
	RetryPolicy  string            `key:"retry_policy"`
	Broadcast    *bool             `key:"broadcast"`
	FromMin      *bool             `key:"consume_from_min"`
	Timeout      *int32            `key:"consume_timeout_minutes"`
	Notify       *bool             `key:"notify_consumers"`
	BrokerID     int64             `key:"broker_id"`
	SlowBrokerID *int64            `key:"slow_broker_id"`
	SysFlag      *int32            `key:"sys_flag"`
	Attributes   map[string]string `key:"attributes"`
	Pop          []popMode         `key:"pop"`

	At config.Place
}

// isMigrationGroup reports whether raftmq migrate keeps its progress in a consumer group. It has no connected clients
// that would keep --prune from deleting it.
func isMigrationGroup(name string) bool {
	return strings.HasPrefix(name+"_", topicattr.MigrationProducer+"_")
}

func (g *group) validate(report reporter) {
	report(g.At, "name", cmp.Or(message.ValidateGroup(g.Name), unless(!isMigrationGroup(g.Name), "%s is a system consumer group", g.Name)))
	report(g.At, "max_retries", unless(valueOr(g.MaxRetries, 0) >= -1, "use 0 or more"))
	report(g.At, "start", checkFixedStart(g.Settings["start"]))
	g.Settings = validSettings(g.At, groupKeyed, g.Settings, g.Attributes, report)
	report(g.At, "retry_policy", unless(g.RetryPolicy == "" || json.Valid([]byte(g.RetryPolicy)), "write RocketMQ's groupRetryPolicy as JSON in a string"))
	validatePopModes(g.Pop, report)
}

// warnOfLocalTime warns of a starting point that would be another one on a machine in another time zone.
func (g *group) warnOfLocalTime(cmd *cobra.Command) {
	text, _ := g.Settings["start"].(string)
	at, err := when.Parse(text, time.Now())
	if _, remote := when.ParseRemote(text, time.Now()); err == nil && errors.Is(remote, when.ErrNoZone) && checkFixedStart(text) == nil {
		warn(cmd, "%s: the start of consumer group %s has no time zone, so that of this machine is used; write %s", g.At.File(), g.Name, at.Format(time.RFC3339))
	}
}

// checkFixedStart refuses a starting point that would be another one in the next run.
func checkFixedStart(setting any) error {
	text, _ := setting.(string)
	today, _ := topicattr.ParseStart(text, time.Now())
	earlier, _ := topicattr.ParseStart(text, time.Now().AddDate(0, 0, -2))
	return unless(today == earlier, "%s depends on when the file is applied; write a date and a time, such as %s", text, today)
}

// config returns the wire form of a valid consumer group that replaces old.
func (g *group) config(old protocol.SubscriptionGroupConfig) protocol.SubscriptionGroupConfig {
	a, _ := attributesOf(groupKeyed, g.Settings, g.Attributes)
	d := protocol.DefaultSubscriptionGroupConfig(g.Name)
	return protocol.SubscriptionGroupConfig{
		GroupName:                      g.Name,
		Attributes:                     a,
		GroupSysFlag:                   valueOr(g.SysFlag, old.GroupSysFlag),
		ConsumeEnable:                  !valueOr(g.Paused, !old.ConsumeEnable),
		RetryMaxTimes:                  valueOr(g.MaxRetries, d.RetryMaxTimes),
		RetryQueueNums:                 valueOr(g.RetryQueues, d.RetryQueueNums),
		GroupRetryPolicy:               []byte(canonicalPolicy(g.RetryPolicy)),
		ConsumeMessageOrderly:          g.Ordered,
		ConsumeBroadcastEnable:         valueOr(g.Broadcast, true),
		ConsumeFromMinEnable:           valueOr(g.FromMin, true),
		ConsumeTimeoutMinute:           valueOr(g.Timeout, d.ConsumeTimeoutMinute),
		NotifyConsumerIDsChangedEnable: valueOr(g.Notify, true),
		BrokerID:                       g.BrokerID,
		WhichBrokerWhenConsumeSlowly:   valueOr(g.SlowBrokerID, d.WhichBrokerWhenConsumeSlowly),
	}
}

// groupOf is the inverse of config.
func groupOf(c protocol.SubscriptionGroupConfig) group {
	d := protocol.DefaultSubscriptionGroupConfig(c.GroupName)
	g := group{
		Name:         c.GroupName,
		Paused:       unlessDefault(!c.ConsumeEnable, false),
		MaxRetries:   unlessDefault(c.RetryMaxTimes, d.RetryMaxTimes),
		RetryQueues:  unlessDefault(c.RetryQueueNums, d.RetryQueueNums),
		RetryPolicy:  canonicalPolicy(string(c.GroupRetryPolicy)),
		Ordered:      c.ConsumeMessageOrderly,
		Broadcast:    unlessDefault(c.ConsumeBroadcastEnable, true),
		FromMin:      unlessDefault(c.ConsumeFromMinEnable, true),
		Timeout:      unlessDefault(c.ConsumeTimeoutMinute, d.ConsumeTimeoutMinute),
		Notify:       unlessDefault(c.NotifyConsumerIDsChangedEnable, true),
		SysFlag:      unlessDefault(c.GroupSysFlag, 0),
		BrokerID:     c.BrokerID,
		SlowBrokerID: unlessDefault(c.WhichBrokerWhenConsumeSlowly, d.WhichBrokerWhenConsumeSlowly),
	}
	g.Settings, g.Attributes = settingsOf(groupKeyed, c.Attributes)
	return g
}

// canonicalPolicy returns a retry policy with sorted keys and without spaces, or "" for the default.
func canonicalPolicy(text string) string {
	var policy any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&policy) != nil || policy == nil {
		return ""
	}
	if sorted, _ := json.Marshal(policy); string(sorted) != `{"type":"CUSTOMIZED"}` {
		return string(sorted)
	}
	return ""
}
