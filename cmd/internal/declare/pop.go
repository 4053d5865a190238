package declare

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// popMode says that the push consumers of a consumer group pop a topic, as mqadmin setConsumeMode does.
type popMode struct {
	Topic       string `key:"topic"`
	ShareQueues int32  `key:"share_queues"`

	At config.Place
}

func validatePopModes(modes []popMode, report reporter) {
	seen := map[string]bool{}
	for _, m := range modes {
		report(m.At, "topic", cmp.Or(unless(m.Topic != "", "pop needs one"), unless(!seen[m.Topic], "topic %s is listed twice", m.Topic),
			unless(!message.IsRetryTopic(m.Topic), "a retry topic has no mode")))
		seen[m.Topic] = true
	}
}

func (c *cluster) readPopModes(ctx context.Context, leader admin.Leader) error {
	var all protocol.RequestModes
	err := leader.Query(ctx, protocol.CodeGetAllMessageRequestMode, nil, &all)
	for topic, byGroup := range all.Modes {
		for group, m := range byGroup {
			if m.Mode == protocol.ModePop {
				c.popModes.put(group, topic, popMode{Topic: topic, ShareQueues: m.ShareQueues})
			}
		}
	}
	return unlessUnsupported(err)
}

// popModesOf returns the modes of a consumer group by topic. A mode outlives its topic, but only those of topics that
// exist can be set or removed.
func (c *cluster) popModesOf(group string, exists func(subject string) bool) (modes []popMode) {
	for _, topic := range sortedKeys(c.popModes[group]) {
		if canHaveMode(topic, exists) {
			modes = append(modes, c.popModes[group][topic])
		}
	}
	return modes
}

func canHaveMode(topic string, exists func(subject string) bool) bool {
	return strings.HasPrefix(topic, lightadmin.QueuePrefix) || exists("Topic:"+topic)
}

// planPopModes reports whether any mode of a consumer group changes. A block without the key pop keeps the modes.
func (p *plan) planPopModes(g *group) (changes bool) {
	if g.Pop == nil {
		return false
	}
	set := func(c *change, mode string, m popMode) {
		request := protocol.RequestMode{ConsumerGroup: g.Name, Topic: m.Topic, Mode: mode, ShareQueues: m.ShareQueues}
		p.add(putSettings, func(ctx context.Context) error { return p.setMode(ctx, request) }, c)
		changes = true
	}

	for _, m := range g.Pop {
		old, exists := p.popModes[g.Name][m.Topic]
		c := newChange(kindPop, g.Name+" "+m.Topic, exists)
		switch c.compare(old, m); {
		case !canHaveMode(m.Topic, p.willHave):
			p.refuse("Group:"+g.Name, "pop", "topic %s is neither in the file nor in the cluster%s", m.Topic, p.suggest("Topic:"+m.Topic))
		case c.isEmpty():
			p.unchanged++
		default:
			set(c, protocol.ModePop, m)
		}
	}

	for _, old := range p.popModesOf(g.Name, p.willHave) {
		if !slices.ContainsFunc(g.Pop, func(m popMode) bool { return m.Topic == old.Topic }) {
			set(&change{
				Action: actionDelete,
				Kind:   kindPop,
				Name:   g.Name + " " + old.Topic,
			}, protocol.ModePull, popMode{Topic: old.Topic})
		}
	}
	return changes
}

// setMode passes over the broker groups that lack the topic or the consumer group, unless all do.
func (c *cluster) setMode(ctx context.Context, m protocol.RequestMode) error {
	var accepted bool
	var missing error
	err := c.each(ctx, func(ctx context.Context, leader admin.Leader) error {
		_, err := leader.Invoke(ctx, protocol.CodeSetMessageRequestMode, nil, m.Encode())
		if client.IsCode(err, protocol.TopicNotExist, protocol.SubscriptionGroupNotExist) {
			missing = err
			return nil
		}
		accepted = accepted || err == nil
		return err
	})
	if accepted {
		return err
	}
	return errors.Join(err, missing)
}
