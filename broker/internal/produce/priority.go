package produce

import (
	"strings"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// Source: SendMessageProcessor#sendMessage. Differences: a message without a priority gets the lowest, an invalid priority is refused, and batches and
// delayed, scheduled and half messages keep their priority.

// chooseQueueByPriority replaces the queue that the producer chose, if d goes to a priority topic. It must be called before d is redirected to a staging
// topic, which records the queue.
func (d *draft) chooseQueueByPriority() error {
	h := &d.header
	if !d.hasPriorities || h.ProducerGroup == topicattr.MigrationProducer {
		return nil
	}
	levels := topicattr.PriorityLevels(d.Topic.ReadQueues, d.Topic.WriteQueues)
	p, err := priorityOf(h.Topic, h.Properties, topicattr.LowestPriority)
	if err != nil {
		return err
	}
	queue := topicattr.PriorityQueue(p, levels)
	for i := range d.Batch { // the priority in the header of a batch applies to the messages that have none
		own, err := priorityOf(h.Topic, d.Batch[i].Properties, p)
		if err != nil {
			return err
		}
		if i > 0 && topicattr.PriorityQueue(own, levels) != queue {
			return refusePriority("a batch is stored in one queue, so its messages must have the same priority; send a batch for each priority")
		}
		queue = topicattr.PriorityQueue(own, levels)
	}
	h.QueueID, d.Msg.QueueID = queue, queue
	return nil
}

// priorityOf returns the priority of a message for a priority topic, or otherwise if it has none. A resent message is never refused: an invalid priority
// counts as the lowest.
func priorityOf(topic, properties string, otherwise int32) (int32, error) {
	text, _ := message.Property(properties, message.PropertyPriority)
	if strings.TrimSpace(text) == "" {
		return otherwise, nil
	}
	p, err := topicattr.ParsePriority(text)
	messageGroup, _ := message.Property(properties, message.PropertyShardingKey)
	switch {
	case err == nil && messageGroup == "", msginfo.IsResend(topic, properties):
		return p, nil
	case err != nil:
		return 0, refusePriority(err.Error())
	}
	return 0, refusePriority("a message with a priority could overtake earlier messages of its message group")
}

func refusePriority(why string) error {
	return rpc.Refuse(rpc.ErrIllegalMessage, "property %s is refused: %s", message.PropertyPriority, why)
}
