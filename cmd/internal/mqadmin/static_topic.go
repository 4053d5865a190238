package mqadmin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// staticPart is a static topic in one broker group.
type staticPart struct {
	group, leader string
	config        *protocol.TopicConfig // nil if the broker group lacks the topic
	hosted        []int32
	takesQueues   bool
}

// updateStaticTopic gives each logical queue that no broker group hosts to the named one that has the fewest. Unlike
// RocketMQ's tool, it therefore completes an attempt that was interrupted.
func updateStaticTopic(ctx context.Context, c *call) error {
	topic, wanted := c.text('t', ""), c.number(letterOf("qn"), 0)
	if wanted < 1 || wanted > topicattr.StaticQueuesMax {
		return fmt.Errorf("%w updateStaticTopic: -qn %d: want 1 to %d", ErrUsage, wanted, topicattr.StaticQueuesMax)
	}
	queues := int32(wanted)

	if err := c.admin.Everywhere(ctx, c.text('c', ""), func() error { return nil }); err != nil { // one that is down may host logical queues
		return fmt.Errorf("nothing was changed: %w", err)
	}
	parts, newest, err := readStaticTopic(ctx, c, topic)
	if err != nil {
		return err
	}
	if queues < newest.Queues {
		return fmt.Errorf("static topic %s has %d logical queues, and that number cannot be lowered", topic, newest.Queues)
	}
	takers := slices.DeleteFunc(slices.Clone(parts), func(p *staticPart) bool { return !p.takesQueues })
	if len(takers) == 0 {
		return fmt.Errorf("no broker group of %s is registered", c.text('b', c.text('c', "")))
	}

	placed := map[int32]bool{}
	example := &protocol.TopicConfig{Perm: protocol.PermRead | protocol.PermWrite, TopicFilterType: "SINGLE_TAG"}
	for _, p := range parts {
		example = cmp.Or(p.config, example)
		for _, id := range p.hosted {
			placed[id] = true
		}
	}
	for id := range queues {
		if !placed[id] {
			p := slices.MinFunc(takers, func(a, b *staticPart) int { return len(a.hosted) - len(b.hosted) })
			p.hosted = append(p.hosted, id)
		}
	}

	epoch := max(newest.Epoch+1, time.Now().UnixMilli())
	for _, p := range parts {
		if p.config == nil && len(p.hosted) == 0 {
			continue
		}
		config := cmp.Or(p.config, example)
		header := &protocol.CreateTopicHeader{
			Topic:           topic,
			ReadQueueNums:   queues,
			WriteQueueNums:  queues,
			Perm:            config.Perm,
			TopicFilterType: config.TopicFilterType,
			TopicSysFlag:    config.TopicSysFlag,
			Order:           config.Order,
		}
		body := topicattr.NewMapping(epoch, queues, p.hosted).EncodeDetail(topic, p.group)
		if _, err := c.client.Invoke(ctx, p.leader, protocol.CodeUpdateAndCreateStaticTopic, header, body); err != nil {
			return fmt.Errorf("broker group %s: %w", p.group, err)
		}
		c.printf("static topic %s: %d of %d logical queues in %s\n", topic, len(p.hosted), queues, p.group)
	}
	return nil
}

// readStaticTopic returns the topic's part in every broker group, and the highest epoch and number of logical queues
// among them.
func readStaticTopic(ctx context.Context, c *call, topic string) (parts []*staticPart, newest topicattr.Mapping, _ error) {
	brokers, err := c.admin.Cluster(ctx, "")
	if err != nil {
		return nil, newest, err
	}

	named := func(letter byte, name string) bool {
		return slices.Contains(strings.Split(c.text(letter, ""), ","), name)
	}
	for name := range strings.FieldsFuncSeq(c.text('b', ""), func(r rune) bool { return r == ',' }) {
		if !slices.ContainsFunc(brokers, func(b client.ClusterBroker) bool { return b.Name == name }) {
			return nil, newest, fmt.Errorf("no broker group %s is registered", name)
		}
	}

	for _, b := range brokers {
		p := &staticPart{group: b.Name, leader: b.Addrs[0], takesQueues: named('b', b.Name) || named('c', b.Cluster)}
		parts = append(parts, p)
		resp, err := c.client.Invoke(ctx, p.leader, protocol.CodeGetTopicConfig, &protocol.TopicHeader{Topic: topic}, nil)
		if client.IsCode(err, protocol.TopicNotExist) {
			continue
		} else if err != nil {
			return nil, newest, fmt.Errorf("broker group %s: %w", b.Name, err)
		}
		p.config = &protocol.TopicConfig{}
		mapping, err := topicattr.MappingFromConfig(resp.Body, topic, b.Name)
		if err := cmp.Or(err, p.config.Decode(resp.Body)); err != nil {
			return nil, newest, fmt.Errorf("broker group %s: %w", b.Name, err)
		}
		if !mapping.IsStatic() {
			return nil, newest, fmt.Errorf("an ordinary topic %s exists in broker group %s; delete it first", topic, b.Name)
		}
		p.hosted = mapping.Hosted()
		newest.Epoch = max(newest.Epoch, mapping.Epoch)
		newest.Queues = max(newest.Queues, mapping.Queues)
	}
	return parts, newest, nil
}
