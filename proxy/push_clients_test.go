package proxy

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// asStockClient returns the context for the requests of one instance of a stock client.
func asStockClient(t *testing.T, language, version string) context.Context {
	return metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", rand.Text(), "x-mq-language", language, "x-mq-client-version", version)
}

// pushReceive returns a new attempt of a push consumer of group g at topic T.
func pushReceive(batch int32) *pb.ReceiveMessageRequest {
	req := receiveOf("T", 0)
	req.AutoRenew = true
	req.AttemptId = new(rand.Text())
	req.BatchSize = batch
	req.MessageQueue.Id = brokers.AnyQueue
	req.LongPollingTimeout = durationpb.New(time.Second)
	return req
}

// receiveThrough returns the messages with which a member answers req.
func (c *cluster) receiveThrough(ctx context.Context, member int, req *pb.ReceiveMessageRequest) (got []*pb.Message) {
	stream, err := c.dial(member).ReceiveMessage(ctx, req)
	c.sim.Must(err)
	for element, err := stream.Recv(); err == nil; element, err = stream.Recv() {
		if m := element.GetMessage(); m != nil {
			got = append(got, m)
		}
	}
	return got
}

// awaitDelivery returns the next message for a push consumer, and the whole seconds that it took.
func (c *cluster) awaitDelivery(ctx context.Context) (*pb.SystemProperties, time.Duration) {
	var got []*pb.Message
	began := time.Now()
	c.eventually("a message is delivered", func() bool {
		got = c.receiveThrough(ctx, 0, pushReceive(1))
		return len(got) > 0
	})
	return got[0].SystemProperties, time.Since(began).Round(time.Second)
}

func TestOrderedMessagesWaitForAClientThatWorksAfterItsGoodbye(t *testing.T) {
	for _, tt := range []struct {
		language, version string
		ordered           bool
		want              time.Duration
	}{
		{"JAVA", "5.0.7", true, session.SilenceMax},
		{"JAVA", "5.0.4-SNAPSHOT", true, session.SilenceMax},
		{"JAVA", "5.0.7", false, 0},
		{"JAVA", "5.0.8", true, 0},
		{"JAVA", "5.0.10", true, 0},
		{"GO", "5.0.1", true, 0},
		{"PYTHON", "5.1.1", true, session.SilenceMax},
		{"PYTHON", "5.1.2", true, 0},
		{"RUBY", "1.0.0", true, session.SilenceMax},
	} {
		withTeam(t, tt.ordered, nil, func(t *testing.T, w *team) {
			c := w.cluster
			old := asStockClient(t, tt.language, tt.version)
			w.offer(1)
			c.awaitDelivery(old)

			_, err := c.dial(0).NotifyClientTermination(old, &pb.NotifyClientTerminationRequest{Group: groupG})
			c.sim.Must(err)
			if m, waited := c.awaitDelivery(as(t.Context(), "new")); waited != tt.want || m.GetDeliveryAttempt() != 1 {
				t.Errorf("%+v: attempt %d after %v", tt, m.GetDeliveryAttempt(), waited)
			}
		})
	}
}

func TestNodeGetsTheRetryDelaysOfItsGroupThroughAnyMember(t *testing.T) {
	const listed = `{"type":"CUSTOMIZED","customizedRetryPolicy":{"next":[1000,30000]}}`
	for _, tt := range []struct {
		ordered bool
		policy  string
		seconds []time.Duration
	}{
		{false, "", []time.Duration{5, 10, 20}},
		{true, "", []time.Duration{5, 10, 20}},
		{false, listed, []time.Duration{1, 30, 30}},
		{true, listed, []time.Duration{1, 30, 30}},
	} {
		bubble(t, 3, func(t *testing.T, c *cluster) {
			c.createGroup(tt.ordered, 16, "T")
			group := protocol.DefaultSubscriptionGroupConfig("g")
			group.ConsumeMessageOrderly = tt.ordered
			group.GroupRetryPolicy = []byte(tt.policy)
			c.sim.Must(c.admin.Admin().CreateGroup(c.sim.Ctx, "c", group))
			send(t, c.dial(0), newMessage("T", "id"), pb.Code_OK)
			node := asStockClient(t, "HTTP", "1.0.8")
			m, _ := c.awaitDelivery(node)

			for member, seconds := range tt.seconds {
				want := seconds * time.Second
				_, err := c.dial(member).ChangeInvisibleDuration(node, &pb.ChangeInvisibleDurationRequest{
					Group: groupG, Topic: topicT, ReceiptHandle: m.GetReceiptHandle(), InvisibleDuration: durationpb.New(want / 1000)})
				c.sim.Must(err)
				var waited time.Duration
				if m, waited = c.awaitDelivery(node); waited != want {
					t.Errorf("ordered %t, policy %q, through member %d: retried after %v, want %v", tt.ordered, tt.policy, member, waited, want)
				}
			}
		})
	}
}

func TestARetryDelayOfTheConsumerGroupMayExceedTheLongestInvisibilityTimeout(t *testing.T) {
	const day = 24 * time.Hour
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createGroup(false, 16, "T")
		group := protocol.DefaultSubscriptionGroupConfig("g")
		group.GroupRetryPolicy = []byte(`{"customizedRetryPolicy":{"next":[2592000000,1000]}}`)
		c.sim.Must(c.admin.Admin().CreateGroup(c.sim.Ctx, "c", group))
		python := asStockClient(t, "PYTHON", "5.1.2")

		for delay, want := range map[time.Duration]pb.Code{
			day:          pb.Code_OK,
			30 * day:     pb.Code_OK,
			31 * day:     pb.Code_ILLEGAL_INVISIBLE_TIME,
			-time.Second: pb.Code_ILLEGAL_INVISIBLE_TIME,
		} {
			send(t, c.dial(0), newMessage("T", delay.String()), pb.Code_OK)
			m, _ := c.awaitDelivery(python)
			resp, err := c.dial(0).ChangeInvisibleDuration(python, &pb.ChangeInvisibleDurationRequest{
				Group:             groupG,
				Topic:             topicT,
				ReceiptHandle:     m.GetReceiptHandle(),
				InvisibleDuration: durationpb.New(delay),
			})
			if err != nil || resp.Status.Code != want {
				t.Errorf("%v: %v, %v", delay, resp.GetStatus(), err)
			}
		}
	})
}

func TestNodeGetsSmallAnswersAsOftenAsItAsks(t *testing.T) {
	withTeam(t, false, nil, func(t *testing.T, w *team) {
		w.offer(10 * consume.DefaultListeners)
		node := asStockClient(t, "HTTP", "1.0.8")
		for i := range 10 {
			if got := w.cluster.receiveThrough(node, 0, pushReceive(1024)); len(got) != consume.DefaultListeners {
				t.Fatalf("answer %d has %d messages", i, len(got))
			}
		}
	})
}

func TestARepeatedAttemptFreesAllMessageGroupsOfALostAnswer(t *testing.T) {
	const count = 12
	for _, tt := range []struct {
		name           string
		lost, repeated int32 // batch sizes
		before, after  int   // leader changes around the lost answer
	}{
		{"it is smaller", count, 2, 0, 0},
		{"other queues fill it", 2, 2, 0, 0},
		{"it is smaller at a new leader", count, 2, 0, 1},
		{"other queues fill it at a new leader", 2, 2, 0, 1},
		{"its leader remembers an earlier answer", count, 2, 1, 2},
	} {
		bubble(t, 3, func(t *testing.T, c *cluster) {
			c.createGroup(true, 0, "T")
			(&team{cluster: c}).offer(count)
			java := asStockClient(t, "JAVA", "5.2.2")
			got := c.receiveThrough(java, 0, pushReceive(1))

			c.rotateLeader(tt.before)
			req := pushReceive(tt.lost)
			if len(c.receiveThrough(java, 0, req)) == 0 {
				t.Fatalf("%s: the lost answer is empty", tt.name)
			}
			c.rotateLeader(tt.after)

			req.BatchSize = tt.repeated
			got = append(got, c.receiveThrough(java, 1, req)...)
			pass(time.Second)
			got = append(got, c.receiveThrough(java, 1, pushReceive(count))...)
			firstAttempts := map[string]bool{}
			for _, m := range got {
				if m.SystemProperties.GetDeliveryAttempt() == 1 {
					firstAttempts[string(m.Body)] = true
				}
			}
			if len(got) != count || len(firstAttempts) != count {
				t.Errorf("%s: %d deliveries, with first attempts at %v", tt.name, len(got), firstAttempts)
			}
		})
	}
}

func TestAnUnansweredOrderedPopMakesTheClientRepeatItsAttempt(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		c.createGroup(true, 16, "T")
		java := asStockClient(t, "JAVA", "5.2.2")
		app := c.dialWithTelemetry(java, 0)
		c.receiveThrough(java, 0, pushReceive(1))
		c.net.Cut(hostOf(0), hostOf(1))
		c.net.Cut(hostOf(0), hostOf(2))
		defer c.net.HealAll()
		pass(5 * time.Second)

		req := pushReceive(1)
		req.LongPollingTimeout = durationpb.New(consume.PollMax)
		stream, err := app.ReceiveMessage(java, req)
		c.sim.Must(err)
		if first, err := stream.Recv(); first.GetStatus().GetCode() != pb.Code_PROXY_TIMEOUT {
			t.Errorf("%v, %v", first, err)
		}
	})
}

// rotateLeader makes the next member the leader, so many times.
func (c *cluster) rotateLeader(times int) {
	group := c.sim.Groups[0]
	for range times {
		group.TransferLeadership(group.Members[(c.leader()+1)%len(group.Members)])
		pass(time.Second)
	}
}

func TestAnInstanceWithSingleQueuesCountsAsOrderedWhileItsGroupIsUnknown(t *testing.T) {
	for queue, want := range map[int32]int32{2: 1, brokers.AnyQueue: 4} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t)
			s.hidesGroups = true
			ctx := s.client(t.Context())
			req := receiveRequest("attempt")
			req.MessageQueue.Id = queue
			done := make(chan error)
			go func() { done <- s.proxy.ReceiveMessage(req, &answerStream{ctx: ctx}) }()

			pop := <-s.pops
			var h protocol.PopMessageHeader
			s.decode(&h, pop)
			pop.ReplyCode(protocol.PollingTimeout, "")
			<-done

			byQueue := consume.Of(ctx).ReceivesByQueue(ctx, "g")
			pass(brokers.SettingsTime) // the last question for the settings ends
			if h.MaxMsgNums != want || byQueue != (queue != brokers.AnyQueue) {
				t.Errorf("queue %d: a pop for %d messages; assignments by queue: %t", queue, h.MaxMsgNums, byQueue)
			}
		})
	}
}

// After the restart of its server, an ordered instance repeats its receives within a second.
func TestAnInstanceKeepsItsAssignmentsWhicheverRequestComesFirst(t *testing.T) {
	for _, queue := range []int32{2, brokers.AnyQueue} {
		for _, receiveAt := range []time.Duration{0, 2 * time.Second} {
			t.Run(fmt.Sprint("queue ", queue, " at ", receiveAt), func(t *testing.T) {
				withTeam(t, true, nil, func(t *testing.T, w *team) {
					java := asStockClient(t, "JAVA", "5.2.2")
					app := w.cluster.dial(0)
					req := pushReceive(1)
					req.MessageQueue.Id = queue
					time.AfterFunc(receiveAt, func() { _, _ = drain(app.ReceiveMessage(java, req)) })
					pass(time.Second)

					ctx, cancel := context.WithTimeout(java, 3*time.Second)
					defer cancel()
					resp, err := app.QueryAssignment(ctx, &pb.QueryAssignmentRequest{Topic: topicT, Group: groupG, Endpoints: dialled})
					isKept := slices.ContainsFunc(resp.GetAssignments(), func(a *pb.Assignment) bool { return a.MessageQueue.Id == queue })
					if !isKept {
						t.Errorf("%v, %v", resp, err)
					}
				})
			})
		}
	}
}
