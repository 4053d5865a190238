package pop

import (
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ackPermissions lists the permissions required to acknowledge a message or change its invisibility timeout.
func ackPermissions(r *rpc.Request, need rpc.Require) {
	topic, _ := r.Ext.Get("topic")
	group, _ := r.Ext.Get("consumerGroup")
	text, _ := r.Ext.Get("extraInfo")
	receipt, _ := protocol.ParseReceipt(text) // the handler refuses one that does not parse
	requireAckAccess(topic, group, receipt.Mark, need)
}

// requireAckAccess requires access to the resources that ackHandler.resolve will use. A receipt with a retry mark
// refers to the consumer group's own retry topic, whatever name the client uses for it.
func requireAckAccess(topic, group, mark string, need rpc.Require) {
	need(rpc.GroupResource(group), access.Sub)
	if mark == protocol.MarkTopic || !message.IsRetryTopic(topic) {
		need(rpc.TopicResource(topic), access.Sub)
	}
}

// batchAckPermissions lists the permissions required for every entry of a batch acknowledgement.
func batchAckPermissions(r *rpc.Request, need rpc.Require) {
	var body protocol.BatchAckRequest
	if body.Decode(r.Body) != nil {
		return
	}
	for i := range body.Acks {
		requireAckAccess(body.Acks[i].Topic, body.Acks[i].ConsumerGroup, body.Acks[i].Mark, need)
	}
}
