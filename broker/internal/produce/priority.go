package produce

import (
	"strings"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// Source: SendMessageProcessor#sendMessage. Differences: a message without a priority gets the lowest, an invalid
// priority is refused, and batches and delayed, scheduled and half messages keep their priority.

// chooseQueueByPriority replaces the queue that the producer chose, if d goes to a priority topic. It must be called
// before d is redirected to a staging topic, which records the queue.
func (d *draft) chooseQueueByPriority() error {
	h := &d.header
	if !d.hasPriorities || d.intent == migration {
		return nil
	}
	levels := topicattr.PriorityLevels(d.Topic.ReadQueues, d.Topic.WriteQueues)
	p, err := priorityOf(d.intent, h.Properties, topicattr.LowestPriority)
	if err != nil {
		return err
	}
	queue := topicattr.PriorityQueue(p, levels)
	for i := range d.Batch { // the priority in the header of a batch applies to the messages that have none
		own, err := priorityOf(d.intent, d.Batch[i].Properties, p)
		if err != nil {
			return err
		}
		if i > 0 && topicattr.PriorityQueue(own, levels) != queue {
			return refusePriority("a batch is stored in one queue, so its messages must have the same priority; send a batch for each priority")
		}
		queue = topicattr.PriorityQueue(own, levels)
	}
	if queue != h.QueueID && d.claimsMigration() { // the migration would translate consumer offsets for the wrong queue
		return rpc.Refuse(rpc.ErrNoPermission, "a migration to priority topic %s needs the permission to create or update it", h.Topic)
	}
	h.QueueID, d.Msg.QueueID = queue, queue
	return nil
}

// priorityOf returns the priority of a message for a priority topic, or otherwise if it has none. A resent message is
// never refused: an invalid priority counts as the lowest.
func priorityOf(purpose intent, properties string, otherwise int32) (int32, error) {
	text, _ := message.Property(properties, message.PropertyPriority)
	if strings.TrimSpace(text) == "" {
		return otherwise, nil
	}
	p, err := topicattr.ParsePriority(text)
	messageGroup, _ := message.Property(properties, message.PropertyShardingKey)
	switch {
	case err == nil && messageGroup == "", purpose.isCopy():
		return p, nil
	case err != nil:
		return 0, refusePriority(err.Error())
	}
	return 0, refusePriority("a message with a priority could overtake earlier messages of its message group")
}

func refusePriority(why string) error {
	return rpc.Refuse(rpc.ErrIllegalMessage, "property %s is refused: %s", message.PropertyPriority, why)
}
