package proxy

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/grpcapp"
)

// ownProxyHost is the address of the proxy that ownProxy starts.
const ownProxyHost = "10.0.2.1"

// resize gives topic T that many write queues. report is told of the progress.
func (c *cluster) resize(queues int32, report func(string)) {
	c.t.Helper()
	r := placement.Resizer{Cluster: placement.Cluster{Client: c.admin}, Topic: "T", Patience: time.Minute, Report: report}
	var plan *placement.Plan
	c.eventually("the topic can be resized", func() bool {
		var err error
		plan, err = r.Plan(c.t.Context(), placement.Target{Total: queues})
		return err == nil
	})
	if err := r.Run(c.t.Context(), plan); err != nil {
		c.t.Fatal(err)
	}
}

// movingMessage returns a message of topic T whose message group belongs into the second of two queues.
func movingMessage(id string) *pb.Message {
	key := "k"
	for topicattr.KeyIndex(message.HashCode(key), 2) != 1 {
		key += "k"
	}
	return newMessage("T", id, func(s *pb.SystemProperties) { s.MessageType, s.MessageGroup = pb.MessageType_FIFO, &key })
}

// In each case the first message is in the old queue, so the second has offset 0 only if it is in the new one.
func TestNoMessageGroupIsPlacedByARouteFromBeforeAResize(t *testing.T) {
	sendSecond := func(ctx context.Context, app pb.MessagingServiceClient, patience time.Duration) *pb.SendMessageResponse {
		ctx, cancel := context.WithTimeout(as(ctx, "producer"), patience)
		defer cancel()
		resp, _ := app.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{movingMessage("second")}})
		return resp
	}
	for name, second := range map[string]func(*cluster, pb.MessagingServiceClient) *pb.SendMessageResponse{
		"after a quiet time": func(c *cluster, app pb.MessagingServiceClient) *pb.SendMessageResponse {
			c.resize(2, func(string) {})
			return sendSecond(c.t.Context(), app, 3*time.Second)
		},
		"while the NameServer is slow": func(c *cluster, app pb.MessagingServiceClient) *pb.SendMessageResponse {
			c.resize(2, func(string) {})
			c.net.Cut("ns", ownProxyHost)
			defer time.AfterFunc(time.Second, c.net.HealAll).Stop()
			return sendSecond(c.t.Context(), app, 20*time.Second)
		},
		"in a call that outlasts the resize": func(c *cluster, app pb.MessagingServiceClient) *pb.SendMessageResponse {
			result := make(chan *pb.SendMessageResponse, 1)
			c.resize(2, func(said string) {
				if said == "sends are refused" {
					go func() { result <- sendSecond(c.t.Context(), app, 5*time.Minute) }()
					pass(time.Second)
				}
			})
			return <-result
		},
	} {
		t.Run(name, func(t *testing.T) {
			if (race.Enabled || testing.Short()) && name != "after a quiet time" {
				t.Skip("it takes over a minute of virtual time")
			}
			bubble(t, 1, func(t *testing.T, c *cluster) {
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				c.createTopic("T", 1)
				app := c.ownProxy(ctx)
				send(t, app, movingMessage("first"), pb.Code_OK)
				if resp := second(c, app); resp.GetStatus().GetCode() != pb.Code_OK || resp.Entries[0].Offset != 0 {
					t.Errorf("the second message is not in the new queue: %v", resp)
				}
			})
		})
	}
}

func TestMessageGroupsDoNotWaitForNameServersThatAreDown(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		c.createTopic("T", 1)
		app := c.ownProxy(ctx)
		send(t, app, movingMessage("first"), pb.Code_OK)
		c.net.Cut("ns", ownProxyHost)
		pass(placement.RouteDelay)
		began := time.Now()
		send(t, app, movingMessage("second"), pb.Code_OK)
		if time.Since(began) >= brokers.RefreshMax {
			t.Errorf("the send took %v of virtual time", time.Since(began))
		}
	})
}

// mqadmin updateTopic --order leaves such an entry, and nothing keeps it up to date.
func TestMessageGroupsIgnoreTheOrderTopicConfOfANameServer(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createTopic("T", 2)
		entry := &protocol.PutKVHeader{Namespace: "ORDER_TOPIC_CONFIG", Key: "T", Value: "gone:2"}
		if _, err := c.admin.InvokeNameServer(t.Context(), protocol.CodePutKVConfig, entry, nil); err != nil {
			t.Fatal(err)
		}
		send(t, c.dial(0), movingMessage("first"), pb.Code_OK)
	})
}

func TestAnOrderedApplicationGoesThroughResizes(t *testing.T) {
	if race.Enabled || testing.Short() {
		t.Skip("it takes minutes of virtual time")
	}
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createTopic("T", 2)
		group := protocol.DefaultSubscriptionGroupConfig("ordered")
		group.ConsumeMessageOrderly = true
		c.tell(protocol.CodeUpdateAndCreateSubscriptionGroup, nil, group.Encode())
		var ledger grpcapp.Ledger
		options := func(id string) grpcapp.Options {
			return grpcapp.Options{ID: id, Endpoints: []string{hostOf(0) + ":8081"}, Dial: c.net.Host(appHost).Dial, Ledger: &ledger}
		}
		subscription := grpcapp.Subscription{Group: "ordered", Topic: "T", Ordered: true, Push: true, Batch: 8}
		consumer, err := grpcapp.NewConsumer(options("consumer"), subscription)
		if err != nil {
			t.Fatal(err)
		}
		defer consumer.Close()
		producer, err := grpcapp.NewProducer(options("producer"), "T")
		if err != nil {
			t.Fatal(err)
		}
		defer producer.Close()
		pass(5 * time.Second)
		ledger.Subscribed(subscription)

		ctx, stop := context.WithCancel(t.Context())
		var producing sync.WaitGroup
		defer producing.Wait()
		defer stop()
		producing.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				_ = producer.Send(ctx, grpcapp.Message{ID: fmt.Sprint("m", n), Topic: "T", MessageGroup: fmt.Sprint("key", n%12)}) // it fails only at the end
				<-time.After(250 * time.Millisecond)
			}
		})
		pass(5 * time.Second)
		consumer.Start() // with a backlog
		for _, queues := range []int32{5, 3} {
			c.resize(queues, func(string) {})
			before := ledger.Acknowledged("T")
			c.eventually("every key is sent to", func() bool { return ledger.Acknowledged("T") > before+24 })
		}
		stop()
		producing.Wait()
		c.eventually("every message is consumed", func() bool { return len(ledger.Pending()) == 0 })
		if broken := ledger.Broken(); len(broken) > 0 {
			t.Error(broken)
		}
	})
}
