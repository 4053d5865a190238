package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// BenchmarkPages measures the routes behind the pages with 1,000 topics of 4 queues and 2,000 consumer groups, all of
// which lag.
func BenchmarkPages(b *testing.B) {
	c := startCluster(b, "", "g")
	n, wire := c.nodes[0], c.wireClient("root", "bench")
	each := func(count int, request func(i int) (int32, protocol.Header, []byte)) {
		var g errgroup.Group
		g.SetLimit(32)
		for i := range count {
			g.Go(func() error {
				code, header, body := request(i)
				_, err := wire.Invoke(b.Context(), n.client.Addr().String(), code, header, body)
				return err
			})
		}
		if err := g.Wait(); err != nil {
			b.Fatal(err)
		}
	}
	topic, group := func(i int) string { return fmt.Sprint("topic-", i%1000) }, func(i int) string { return fmt.Sprint("group-", i%2000) }
	each(1000, func(i int) (int32, protocol.Header, []byte) {
		return protocol.CodeUpdateAndCreateTopic, &protocol.CreateTopicHeader{Topic: topic(i), DefaultTopic: "TBW102",
			ReadQueueNums: 4, WriteQueueNums: 4, Perm: 6, TopicFilterType: "SINGLE_TAG"}, nil
	})
	each(2000, func(i int) (int32, protocol.Header, []byte) {
		return protocol.CodeUpdateAndCreateSubscriptionGroup, nil, protocol.DefaultSubscriptionGroupConfig(group(i)).Encode()
	})
	each(8000, func(i int) (int32, protocol.Header, []byte) {
		return protocol.CodeUpdateConsumerOffset, &protocol.UpdateConsumerOffsetHeader{ConsumerGroup: group(i), Topic: topic(i), QueueID: int32(i / 2000)}, nil
	})
	c.eventually("the offsets are committed", func() bool { return len(n.broker.State().ConsumerOffsets("")) >= 8000 })
	c.sample()
	each(4000, func(i int) (int32, protocol.Header, []byte) {
		return protocol.CodeSendMessageV2, &protocol.SendMessageHeader{ProducerGroup: "p", Topic: topic(i), QueueID: int32(i / 1000),
			MaxReconsumeTimes: -1}, []byte("x")
	})
	c.sample()
	for _, path := range []string{"topics", "topics/topic-1", "consumers", "consumers/group-1", "series",
		"consumers/group-1/series", "health?idle=1ns", "health?consumer=group-1", "summary", "search?q=1"} {
		b.Run(path, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				w := httptest.NewRecorder()
				n.server.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/v1/groups/g/"+path, nil))
				if w.Code != http.StatusOK {
					b.Fatalf("%d %s", w.Code, w.Body)
				}
			}
		})
	}
	b.Run("sample", func(b *testing.B) {
		b.ReportAllocs()
		for sampler := broker.NewSampler(n.broker); b.Loop(); {
			sampler.Sample()
		}
	})
}
