package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// plan maps the source cluster to the target.
type plan struct {
	queues map[client.Queue]client.Queue                 // by the old one; no two go to the same, except pop retries
	pops   map[client.Queue]subscription                 // whose pop retries an old queue holds
	topics map[string][]protocol.TopicConfig             // to be made or changed, by broker
	groups map[string][]protocol.SubscriptionGroupConfig // to be made, by broker

	kinds map[string]topicattr.Kind // what the topics are in the old cluster
}

// planFor puts each queue where the same broker has it in the new cluster. If one of the old brokers has no namesake
// there, the queues are dealt out: those of one old broker stay together, in their order.
func planFor(old, new []broker, topics map[string]bool) *plan {
	p := &plan{map[client.Queue]client.Queue{}, map[client.Queue]subscription{}, map[string][]protocol.TopicConfig{},
		map[string][]protocol.SubscriptionGroupConfig{}, map[string]topicattr.Kind{}}
	same := !slices.ContainsFunc(old, func(b broker) bool { return !slices.ContainsFunc(new, func(n broker) bool { return n.name == b.name }) })
	target := func(i int) *broker {
		if same {
			return &new[slices.IndexFunc(new, func(n broker) bool { return n.name == old[i].name })]
		}
		return &new[i%len(new)]
	}

	for _, topic := range names(old, func(b *broker) map[string]protocol.TopicConfig { return b.topics }) {
		if !topics[topic] {
			continue
		}
		is := map[string]protocol.TopicConfig{}
		for i, b := range old {
			t, ok := b.topics[topic]
			if _, pop := b.popRetryOf(topic); !ok || pop {
				continue
			}
			p.kinds[topic] |= topicattr.KindOf(topic, false, t.Attributes)
			to := target(i).name
			before := is[to]
			base := max(before.ReadQueueNums, before.WriteQueueNums)
			for id := range max(t.ReadQueueNums, t.WriteQueueNums) {
				p.queues[client.Queue{Topic: topic, Broker: b.name, ID: id}] = client.Queue{Topic: topic, Broker: to, ID: base + id}
			}
			t.TopicName = topic
			t.ReadQueueNums = base + t.ReadQueueNums
			t.WriteQueueNums = base + t.WriteQueueNums
			is[to] = t
		}
		p.addTopic(new, is)
	}

	for i := range old {
		p.addPopRetries(&old[i], target(i), topics)
	}
	p.addGroups(old, new)
	return p
}

// checkPriorities refuses a plan that gives a queue of a priority topic another number, and with it another priority.
func (p *plan) checkPriorities(old []broker) error {
	for _, b := range old {
		for name, t := range b.topics {
			if to := p.queues[client.Queue{Topic: name, Broker: b.name}]; to.ID != 0 && t.Attributes[topicattr.AttributeType] == topicattr.TypePriority {
				return fmt.Errorf("priority topic %s is on more old brokers than the new cluster has broker groups, and its messages would change priority; add broker groups, or leave the topic out", name)
			}
		}
	}
	return nil
}

// names lists what any broker has in one of its tables.
func names[V any](all []broker, table func(*broker) map[string]V) []string {
	set := map[string]bool{}
	for i := range all {
		for name := range table(&all[i]) {
			set[name] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

// addTopic compares a topic with what the new brokers have.
func (p *plan) addTopic(new []broker, is map[string]protocol.TopicConfig) {
	for _, b := range new {
		t, wanted := is[b.name]
		if !wanted {
			continue
		}
		if has, ok := b.topics[t.TopicName]; ok {
			read, write := max(has.ReadQueueNums, t.ReadQueueNums), max(has.WriteQueueNums, t.WriteQueueNums)
			if read == has.ReadQueueNums && write == has.WriteQueueNums {
				continue
			}
			t = has
			t.ReadQueueNums, t.WriteQueueNums = read, write
		}
		p.topics[b.name] = append(p.topics[b.name], t)
	}
}

// addGroups has every group made on every new broker that lacks it, as on the first old one that has it.
func (p *plan) addGroups(old, new []broker) {
	for _, name := range names(old, func(b *broker) map[string]protocol.SubscriptionGroupConfig { return b.groups }) {
		var is protocol.SubscriptionGroupConfig
		for _, b := range slices.Backward(old) {
			if g, ok := b.groups[name]; ok {
				is = g
			}
		}
		is.GroupName = name
		for _, b := range new {
			if _, ok := b.groups[name]; !ok {
				p.groups[b.name] = append(p.groups[b.name], is)
			}
		}
	}
}

// addProgressGroups has the groups made in which the mirror records its progress in the new cluster.
func (p *plan) addProgressGroups(old, new []broker) {
	wanted := map[string]bool{}
	for _, b := range old {
		for s := range b.offsets {
			if s.group != Group {
				wanted[progressGroup(s.group)] = true
			}
		}
	}
	for q := range p.pops {
		wanted[popProgressGroup(q)] = true
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		for _, b := range new {
			if !b.progressGroups[name] {
				p.groups[b.name] = append(p.groups[b.name], protocol.DefaultSubscriptionGroupConfig(name))
			}
		}
	}
}

// listMax is how many topics or groups go into one request.
const listMax = 500

// make makes what the new brokers lack.
func (p *plan) make(ctx context.Context, c *client.Client, new []broker) error {
	for _, b := range new {
		for some := range slices.Chunk(p.groups[b.name], listMax) {
			if _, err := c.Invoke(ctx, b.addr, protocol.CodeUpdateAndCreateSubscriptionGroupList, nil,
				protocol.SubscriptionGroupList{GroupConfigList: some}.Encode()); err != nil {
				return fmt.Errorf("consumer groups on %s: %w", b.name, err)
			}
		}
		for some := range slices.Chunk(p.topics[b.name], listMax) {
			if _, err := c.Invoke(ctx, b.addr, protocol.CodeUpdateAndCreateTopicList, nil, protocol.TopicConfigList{TopicConfigList: some}.Encode()); err != nil {
				return fmt.Errorf("topics on %s: %w", b.name, err)
			}
		}
	}
	return nil
}

// inOrder sorts queues as people list them.
func inOrder(a, b client.Queue) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.ID, b.ID))
}
