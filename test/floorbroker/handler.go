package main

import (
	"fmt"
	"net/netip"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	queues      = 8
	clusterName = "DefaultCluster"
)

// handler serves the sends of one broker group, and says that every topic is on all broker groups.
func handler(send remoting.HandlerFunc, c cluster) remoting.HandlerFunc {
	route, info := c.route(), c.info()
	return func(r *remoting.Request) {
		switch r.Code {
		case protocol.CodeSendMessage, protocol.CodeSendMessageV2:
			send(r)
		case protocol.CodeGetRouteInfoByTopic:
			r.Reply(&remoting.Command{Body: route.Encode()})
		case protocol.CodeGetBrokerClusterInfo:
			r.Reply(&remoting.Command{Body: info.Encode()})
		case protocol.CodeHeartBeat, protocol.CodeUnregisterClient:
			r.ReplyCode(protocol.Success, "")
		default:
			r.ReplyCode(protocol.RequestCodeNotSupported, "floorbroker only stores messages")
		}
	}
}

// sendResponse returns the response of the leader at address to every send.
func sendResponse(address netip.AddrPort) remoting.Command {
	header := protocol.SendMessageResponseHeader{MsgID: message.OffsetID(address, 0), Region: "DefaultRegion", TraceOn: true}
	return remoting.Command{Ext: header.AppendFields(nil)}
}

func groupName(group int) string { return fmt.Sprint("g", group) }

func brokerData(name string, address netip.AddrPort) protocol.BrokerData {
	return protocol.BrokerData{Cluster: clusterName, BrokerName: name, BrokerAddrs: map[int64]string{0: address.String()}}
}

func (c cluster) route() (route protocol.TopicRouteData) {
	add := func(address netip.AddrPort, q protocol.QueueData) {
		route.BrokerDatas = append(route.BrokerDatas, brokerData(q.BrokerName, address))
		route.QueueDatas = append(route.QueueDatas, q)
	}
	for group := range c.groups {
		name := groupName(group)
		add(c.leaderAddress(group), protocol.QueueData{BrokerName: name, Perm: protocol.PermRead | protocol.PermWrite, ReadQueueNums: queues, WriteQueueNums: queues})
		for id := 1; id <= c.aliases; id++ {
			add(c.aliasAddress(group, id), protocol.QueueData{BrokerName: protocol.DoorName(name, id), Perm: protocol.PermWrite, WriteQueueNums: queues})
		}
	}
	return route
}

func (c cluster) info() protocol.ClusterInfo {
	info := protocol.ClusterInfo{BrokerAddrTable: map[string]protocol.BrokerData{}, ClusterAddrTable: map[string][]string{}}
	for group := range c.groups {
		name := groupName(group)
		info.BrokerAddrTable[name] = brokerData(name, c.leaderAddress(group))
		info.ClusterAddrTable[clusterName] = append(info.ClusterAddrTable[clusterName], name)
	}
	return info
}
