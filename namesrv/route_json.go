package namesrv

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// routeJSON is a route from routeData. It encodes to the same bytes as protocol.TopicRouteData, but without reflection,
// which would be most of the cost of a cache miss. Names and addresses need no escaping, because they have passed
// validName.
type routeJSON protocol.TopicRouteData

func (r routeJSON) Encode() []byte {
	if r.OrderTopicConf != "" { // arbitrary text
		return protocol.TopicRouteData(r).Encode()
	}
	const usualBrokerBytes = 256 // the size of a broker's entries in both lists
	b := make([]byte, 0, usualBrokerBytes*len(r.BrokerDatas))
	b = append(b, `{"brokerDatas":[`...)
	for _, d := range r.BrokerDatas {
		b = appendAddrs(append(b, `{"brokerAddrs":`...), d.BrokerAddrs)
		b = append(append(b, `,"brokerName":"`...), d.BrokerName...)
		b = append(append(b, `","cluster":"`...), d.Cluster...)
		b = append(b, `","enableActingMaster":false},`...)
	}
	b = append(trimComma(b), `],"filterServerTable":{},"queueDatas":[`...)
	for _, q := range r.QueueDatas {
		b = append(append(b, `{"brokerName":"`...), q.BrokerName...)
		b = strconv.AppendInt(append(b, `","perm":`...), int64(q.Perm), 10)
		b = strconv.AppendInt(append(b, `,"readQueueNums":`...), int64(q.ReadQueueNums), 10)
		b = strconv.AppendInt(append(b, `,"topicSysFlag":`...), int64(q.TopicSysFlag), 10)
		b = strconv.AppendInt(append(b, `,"writeQueueNums":`...), int64(q.WriteQueueNums), 10)
		b = append(b, `},`...)
	}
	return append(trimComma(b), `]}`...)
}

// appendAddrs appends addresses by broker id. Like encoding/json, it sorts the ids as text.
func appendAddrs(b []byte, addrs map[int64]string) []byte {
	ids := make([]int64, 0, 8)
	for id := range addrs {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(x, y int64) int {
		var xText, yText [20]byte
		return bytes.Compare(strconv.AppendInt(xText[:0], x, 10), strconv.AppendInt(yText[:0], y, 10))
	})
	b = append(b, '{')
	for _, id := range ids {
		b = strconv.AppendInt(append(b, '"'), id, 10)
		b = append(append(append(b, `":"`...), addrs[id]...), `",`...)
	}
	return append(trimComma(b), '}')
}

func trimComma(b []byte) []byte { return bytes.TrimSuffix(b, []byte{','}) }
