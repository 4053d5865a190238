package migrate

import (
	"context"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/remoting/protocol/fastjson"
)

const getsAllAgain = "are not copied, so their consumers get all retained messages again"

// leftOut notes what the copy does not carry over of the planned topics.
func (c *comparison) leftOut(ctx context.Context, old []broker, p *plan) {
	for topic, kind := range p.kinds {
		if kind.Is(topicattr.Lite) {
			c.add(differsInSetting, "topic "+topic, "the offsets of its lite topics %s", getsAllAgain)
		}
		if kind.Is(topicattr.Compacted) {
			c.add(differsInSetting, "topic "+topic, "it is compacted, and only clocks order a late copy and a newer value: move its producers at left 0")
		}
	}

	for _, b := range old {
		hasLight, err := c.askForLightQueues(ctx, b.addr, "")
		if c.knows("old broker "+b.name, err) && hasLight {
			c.add(differsInSetting, "the old cluster", "the offsets of any light queues %s", getsAllAgain)
		}
		c.knows("old broker "+b.name, c.staticTopicsAndPopModes(ctx, b, p))
	}
}

// staticTopics is the part of a broker's topic table that RocketMQ 5 has added.
type staticTopics struct {
	Mappings map[string]struct{} `json:"topicQueueMappingDetailMap"`
}

func (s *staticTopics) Decode(b []byte) error { return fastjson.Unmarshal(b, s, fastjson.Limits{}) }

func (c *comparison) staticTopicsAndPopModes(ctx context.Context, b broker, p *plan) error {
	var static staticTopics
	if err := ask(ctx, c.from, b.addr, protocol.CodeGetAllTopicConfig, nil, &static); err != nil || static.Mappings == nil {
		return err // RocketMQ 4 has neither, and its early releases never answer a request that they do not know
	}
	var modes protocol.RequestModes
	err := ask(ctx, c.from, b.addr, protocol.CodeGetAllMessageRequestMode, nil, &modes)

	for topic := range p.kinds {
		if _, ok := static.Mappings[topic]; ok {
			c.add(differsInSetting, "topic "+topic, "it is static, and its mapping is not copied")
		}
		for group, m := range modes.Modes[topic] {
			if m.Mode == protocol.ModePop {
				c.add(differsInSetting, "consumer group "+group, "its pop mode for topic %s is not copied; set it with mqadmin setConsumeMode", topic)
			}
		}
	}
	if client.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil
	}
	return err
}
