package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"net/netip"
	"path/filepath"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	nodes       = 3
	queues      = 8
	clusterName = "DefaultCluster"
)

func main() {
	node := flag.Int("node", 0, "the number of this node: 0, 1 or 2")
	groups := flag.Int("groups", 1, "the number of broker groups")
	port := flag.Int("port", 25000, "the first port on 127.0.0.1")
	dir := flag.String("dir", ".", "the directory for the logs")
	flag.Parse()
	address := func(n int) netip.AddrPort {
		return netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(*port+n))
	}
	logName := func(n int) string { return filepath.Join(*dir, fmt.Sprintf("node%d-%d", *node, n)) }

	var brokers []protocol.BrokerData
	for g := range *groups {
		brokers = append(brokers, protocol.BrokerData{Cluster: clusterName, BrokerName: fmt.Sprint("g", g), BrokerAddrs: map[int64]string{0: address(g).String()}})
	}
	fromLeaders := listen(address(*groups + *node))
	for g := *node; g < *groups; g += nodes {
		go func() {
			l := newLeader(address(g), newRingLog(logName(g)), dial(address(*groups+(g+1)%nodes)), dial(address(*groups+(g+2)%nodes)))
			check(remoting.NewServer(remoting.ServerOptions{Handler: handler(l, brokers)}).Serve(context.Background(), listen(address(g))))
		}()
	}
	for n := *groups; ; n++ {
		conn, err := fromLeaders.Accept()
		check(err)
		go follow(conn, newRingLog(logName(n)))
	}
}

// handler serves the sends of one broker group, and says that every topic is on all brokers.
func handler(l *leader, brokers []protocol.BrokerData) remoting.HandlerFunc {
	route := protocol.TopicRouteData{BrokerDatas: brokers}
	cluster := protocol.ClusterInfo{BrokerAddrTable: map[string]protocol.BrokerData{}, ClusterAddrTable: map[string][]string{}}
	for _, b := range brokers {
		route.QueueDatas = append(route.QueueDatas, protocol.QueueData{BrokerName: b.BrokerName, Perm: protocol.PermRead | protocol.PermWrite, ReadQueueNums: queues, WriteQueueNums: queues})
		cluster.BrokerAddrTable[b.BrokerName] = b
		cluster.ClusterAddrTable[clusterName] = append(cluster.ClusterAddrTable[clusterName], b.BrokerName)
	}
	return func(r *remoting.Request) {
		switch r.Code {
		case protocol.CodeSendMessage, protocol.CodeSendMessageV2:
			l.send(r)
		case protocol.CodeGetRouteInfoByTopic:
			r.Reply(&remoting.Command{Body: route.Encode()})
		case protocol.CodeGetBrokerClusterInfo:
			r.Reply(&remoting.Command{Body: cluster.Encode()})
		case protocol.CodeHeartBeat, protocol.CodeUnregisterClient:
			r.ReplyCode(protocol.Success, "")
		default:
			r.ReplyCode(protocol.RequestCodeNotSupported, "floorbroker only stores messages")
		}
	}
}

func listen(address netip.AddrPort) net.Listener {
	ln, err := net.Listen("tcp", address.String())
	check(err)
	return ln
}

// dial waits for another node to start.
func dial(address netip.AddrPort) (conn net.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var err error
	_ = wait.Until(ctx, func() bool { // err has the reason
		conn, err = net.Dial("tcp", address.String())
		return err == nil
	})
	check(err)
	return conn
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
