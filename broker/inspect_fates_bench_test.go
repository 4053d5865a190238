package broker

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// BenchmarkConsumerGroups lists 2,000 groups, each with a place in the 8 queues of one of 1,000 topics, as the overview
// of the console does.
func BenchmarkConsumerGroups(b *testing.B) {
	const topics, groups, queues = 1000, 2000, 8
	r := newRealBroker(b)
	for n := range topics {
		r.expect(protocol.Success, protocol.CodeUpdateAndCreateTopic, topicFields(fmt.Sprint("topic", n), queues, queues, 6), nil)
	}
	for n := range groups {
		config := protocol.SubscriptionGroupConfig{GroupName: fmt.Sprint("group", n), ConsumeEnable: true}
		r.expect(protocol.Success, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, config.Encode())
		for queue := range queues {
			r.expect(protocol.Success, protocol.CodeUpdateConsumerOffset,
				fields("consumerGroup", fmt.Sprint("group", n), "topic", fmt.Sprint("topic", n%topics), "queueId", queue, "commitOffset", 0), nil)
		}
	}
	i := r.broker.Inspector()
	for b.Loop() {
		all, err := json.Marshal(i.ConsumerGroups())
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(len(all)), "bytes")
	}
}
