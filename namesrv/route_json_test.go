package namesrv

import (
	"bytes"
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestRouteJSONEqualsTheProtocolEncoding(t *testing.T) {
	var name string // every character that a name may have
	for c := range rune(0x3000) {
		if validName(string(c)) {
			name += string(c)
		}
	}
	brokers := []protocol.BrokerData{
		{Cluster: name, BrokerName: name, BrokerAddrs: map[int64]string{0: name, 2: "b:1", 10: "[::1]:1", 1<<63 - 1: "c:1"}},
		{Cluster: "c", BrokerName: protocol.DoorName("g", 1), BrokerAddrs: map[int64]string{0: "a:1"}},
	}
	queues := []protocol.QueueData{{BrokerName: name, Perm: -1, ReadQueueNums: 65536, WriteQueueNums: 3, TopicSysFlag: 2}, {BrokerName: "g"}}
	for _, route := range []protocol.TopicRouteData{
		{},
		{BrokerDatas: brokers, QueueDatas: queues},
		{BrokerDatas: brokers, QueueDatas: queues, OrderTopicConf: "\"g\":4\n"},
	} {
		if got, want := routeJSON(route).Encode(), route.Encode(); !bytes.Equal(got, want) {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	}
}
