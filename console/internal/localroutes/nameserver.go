package localroutes

import (
	"net"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// NameServer answers route queries for one broker group, and names the local member as its leader.
type NameServer struct {
	Group     string
	Address   string // the address of the member
	Inspector *broker.Inspector
}

// Serve answers on a connection until the client closes it.
func (n NameServer) Serve(conn net.Conn) {
	remoting.NewConn(conn, remoting.ClientOptions{Handler: remoting.HandlerFunc(func(r *remoting.Request) { r.Reply(n.answer(r)) })})
}

func (n NameServer) answer(r *remoting.Request) *remoting.Command {
	member := protocol.BrokerData{BrokerName: n.Group, BrokerAddrs: map[int64]string{0: n.Address}}
	switch r.Code {
	case protocol.CodeGetBrokerClusterInfo:
		return &remoting.Command{Body: protocol.ClusterInfo{BrokerAddrTable: map[string]protocol.BrokerData{n.Group: member}}.Encode()}
	case protocol.CodeGetRouteInfoByTopic:
		var h protocol.RouteHeader
		if err := h.Decode(r.Ext); err != nil {
			return &remoting.Command{Code: protocol.SystemError, Remark: err.Error()}
		}
		t := n.Inspector.Topic(h.Topic)
		if t == nil {
			return &remoting.Command{Code: protocol.TopicNotExist, Remark: "there is no topic " + h.Topic}
		}
		queues := protocol.QueueData{
			BrokerName:     n.Group,
			Perm:           t.Perm,
			ReadQueueNums:  t.ReadQueues,
			WriteQueueNums: t.WriteQueues,
		}
		route := protocol.TopicRouteData{BrokerDatas: []protocol.BrokerData{member}, QueueDatas: []protocol.QueueData{queues}}
		layout, selector := n.Inspector.FixedLayout(h.Topic)
		return &remoting.Command{
			Ext:  protocol.Fields{}.Set(topicattr.LayoutField, layout).Set(topicattr.SelectorField, selector),
			Body: route.Encode(),
		}
	}
	return &remoting.Command{Code: protocol.RequestCodeNotSupported, Remark: "only routes are known here"}
}
