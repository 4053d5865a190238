package produce

import (
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// checkStaticQueue refuses a send to a queue of a static topic that this broker group does not host, and chooses a
// queue if the send names none. It also enforces the write permissions, which producers of a static topic do not take
// from the route.
func (d *draft) checkStaticQueue(s *sender) error {
	h, t := &d.header, d.Topic
	mapping := &t.Described().Mapping
	if !mapping.IsStatic() {
		return nil
	}
	if h.QueueID < 0 {
		if hosted := mapping.Hosted(); len(hosted) > 0 {
			h.QueueID = hosted[s.nextQueue.Add(1)%uint32(len(hosted))]
		}
	}
	switch {
	case !mapping.Hosts(h.QueueID):
		return rpc.Refuse(rpc.ErrNoTopic, "request queueId[%d] is illegal, this broker group does not host that logical queue of static topic %s", h.QueueID, t.Name)
	case t.Perm&protocol.PermWrite == 0:
		return rpc.Refuse(rpc.ErrNoPermission, "the topic[%s] sending message is forbidden", t.Name)
	}
	return s.settings.RequirePermission(protocol.PermWrite, "sending message")
}
