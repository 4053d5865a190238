package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// carryRetentions gives the topics that are to be created the retention that they have in the old cluster. It returns
// those whose retention the new cluster refuses; they are created without one.
func (m *Mirror) carryRetentions(ctx context.Context, old, new []broker, p *plan) (refused []Difference, _ error) {
	longest := sync.OnceValues(func() (time.Duration, error) { return m.longestRetention(ctx, old) })
	for _, b := range new {
		var retained []protocol.TopicConfig // they share their attributes with the plan
		for i := range p.topics[b.name] {
			t := &p.topics[b.name][i]
			if _, exists := b.topics[t.TopicName]; exists {
				continue
			}
			if topicattr.IsReserveTimeInactive(t.Attributes) {
				ofBrokers, err := longest()
				if err != nil {
					return nil, err
				}
				t.Attributes = withReserveTimeOf(t.Attributes, ofBrokers)
			}
			if topicattr.RetentionOf(t.Attributes) > 0 {
				t.Attributes = maps.Clone(t.Attributes)
				delete(t.Attributes, protocol.AttributeReserveTime)
				retained = append(retained, *t)
			}
		}

		refusals, err := m.refusals(ctx, b, retained, nil)
		if err != nil {
			return nil, err
		}
		for _, t := range retained {
			if why := refusals["Topic:"+t.TopicName]; why != "" {
				delete(t.Attributes, topicattr.AttributeRetention)
				refused = append(refused, Difference{differsInRetention, "topic " + t.TopicName, "its own retention is left out: " + why})
			}
		}
	}
	return distinct(refused), nil
}

// withReserveTimeOf turns RocketMQ's reserve.time into a retention. It governs only the tiered store there, so messages
// stay at least as long as the brokers keep them.
func withReserveTimeOf(attributes map[string]string, ofBrokers time.Duration) map[string]string {
	attributes = maps.Clone(attributes)
	own, err := topicattr.ParseReserveTime(attributes[protocol.AttributeReserveTime])
	delete(attributes, protocol.AttributeReserveTime)
	if err == nil && ofBrokers != forever {
		attributes[topicattr.AttributeRetention] = topicattr.FormatRetention(max(own, ofBrokers))
	}
	return attributes
}

const forever = topicattr.RetentionMax

// retentionIn returns the retention in a broker's settings. Unless they name one, it is forever.
func retentionIn(settings map[string]string) time.Duration {
	hours, _ := topicattr.ParseReserveTime(settings["fileReservedTime"])
	return cmp.Or(hours, forever)
}

func (m *Mirror) longestRetention(ctx context.Context, old []broker) (longest time.Duration, _ error) {
	for _, b := range old {
		settings, err := m.from.Admin().BrokerConfig(ctx, b.addr)
		if _, refused := errors.AsType[*client.ResponseError](err); err != nil && !refused {
			return 0, fmt.Errorf("the retention of the old broker %s: %w", b.name, err)
		}
		longest = max(longest, retentionIn(settings))
	}
	return longest, nil
}

// refusals asks a new broker which of these topics and consumer groups it would refuse, and why.
func (m *Mirror) refusals(ctx context.Context, b broker, topics []protocol.TopicConfig, groups []protocol.SubscriptionGroupConfig) (map[string]string, error) {
	var checks []admin.ChangeCheck
	for some := range slices.Chunk(topics, listMax) {
		checks = append(checks, admin.ChangeCheck{Topics: some})
	}
	for some := range slices.Chunk(groups, listMax) {
		checks = append(checks, admin.ChangeCheck{Groups: some})
	}
	var result admin.CheckResult
	for _, check := range checks {
		if err := admin.CheckChanges(ctx, admin.LeaderAt(m.to, b.addr), check, &result); err != nil && !client.IsCode(err, protocol.RequestCodeNotSupported) {
			return nil, fmt.Errorf("the new cluster: broker group %s: %w", b.name, err)
		}
	}
	return result.Refusals, nil
}
