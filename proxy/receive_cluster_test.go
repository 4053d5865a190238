package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// receives returns the status and the messages of one answer.
func receives(t *testing.T, c pb.MessagingServiceClient, req *pb.ReceiveMessageRequest) (*pb.Status, []*pb.Message) {
	t.Helper()
	ctx, cancel := context.WithTimeout(as(t.Context(), "consumer"), 8*time.Second)
	defer cancel()
	stream, err := c.ReceiveMessage(ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	var verdict *pb.Status
	var messages []*pb.Message
	for {
		element, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return verdict, messages
		case err != nil:
			t.Fatal(err)
		case element.GetStatus() != nil:
			verdict = element.GetStatus()
		case element.GetMessage() != nil:
			messages = append(messages, element.GetMessage())
		}
	}
}

// pass lets virtual time pass, and everybody do what is due then.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func receiveOf(topic string, lease time.Duration) *pb.ReceiveMessageRequest {
	return &pb.ReceiveMessageRequest{Group: groupG, BatchSize: 32, InvisibleDuration: durationpb.New(lease),
		MessageQueue: &pb.MessageQueue{Topic: topicNamed(topic), Broker: &pb.Broker{Name: "a name that was"}}}
}

// A message is taken at a follower, changed, and done, while the leader dies in between: who has it is known to its
// successor.
func TestMessagesOutliveTheLeader(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		send(t, c.dial(0), newMessage("T", "id"), pb.Code_OK)
		leader := c.leader()
		app := c.dial((leader + 1) % 3)
		req := receiveOf("T", time.Minute)
		verdict, got := receives(t, app, req)
		if verdict.GetCode() != pb.Code_OK || len(got) != 1 || got[0].SystemProperties.GetDeliveryAttempt() != 1 {
			t.Fatalf("%v, %v", verdict, got)
		}
		c.members[leader].stop()
		ctx := as(t.Context(), "consumer")
		var changed *pb.ChangeInvisibleDurationResponse
		c.eventually("the lease can be changed", func() bool {
			var err error
			changed, err = app.ChangeInvisibleDuration(ctx, &pb.ChangeInvisibleDurationRequest{
				Group: groupG, Topic: topicNamed("T"), ReceiptHandle: got[0].SystemProperties.GetReceiptHandle(), InvisibleDuration: durationpb.New(0)})
			return err == nil && changed.Status.Code == pb.Code_OK
		})
		verdict, again := receives(t, app, req)
		if len(again) != 1 || again[0].SystemProperties.GetDeliveryAttempt() != 2 {
			t.Fatalf("%v, %v", verdict, again)
		}
		for _, one := range []struct {
			handle string
			want   pb.Code
		}{{changed.ReceiptHandle, pb.Code_INVALID_RECEIPT_HANDLE}, {again[0].SystemProperties.GetReceiptHandle(), pb.Code_OK}} {
			acked, err := app.AckMessage(ctx, &pb.AckMessageRequest{Group: groupG, Topic: topicNamed("T"),
				Entries: []*pb.AckMessageEntry{{MessageId: "id", ReceiptHandle: one.handle}}})
			if err != nil || acked.Status.Code != one.want {
				t.Errorf("%v, %v, want %v", acked, err, one.want)
			}
		}
		pass(2 * time.Minute)
		if verdict, got := receives(t, app, req); verdict.GetCode() != pb.Code_MESSAGE_NOT_FOUND {
			t.Errorf("%v, %v after the acknowledgement", verdict, got)
		}
	})
}

func (c *cluster) leader() (leader int) {
	c.t.Helper()
	c.eventually("there is a leader", func() bool {
		route, err := c.admin.RefreshRoute(context.Background(), "TBW102")
		if err != nil || len(route.Brokers) == 0 {
			return false
		}
		for i := range c.members {
			if route.Brokers[0].Addrs[0] == hostOf(i)+":10911" {
				leader = i
				return true
			}
		}
		return false
	})
	return leader
}

func TestOffsets(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		app, ctx := c.dial(0), as(t.Context(), "consumer")
		lane := func(s *pb.SystemProperties) {
			s.MessageGroup, s.MessageType = new(string), pb.MessageType_FIFO
			*s.MessageGroup = "one queue"
		}
		begin := time.Now()
		for i := range 3 {
			send(t, app, newMessage("T", fmt.Sprint(i), lane), pb.Code_OK)
			pass(time.Minute)
		}
		q := &pb.MessageQueue{Topic: topicNamed("T"), Broker: &pb.Broker{Name: groupName}}
		for ; q.Id < 3; q.Id++ {
			if end, err := app.QueryOffset(ctx, &pb.QueryOffsetRequest{MessageQueue: q, QueryOffsetPolicy: pb.QueryOffsetPolicy_END}); err != nil || end.Offset > 0 {
				break
			}
		}
		for _, tt := range []struct {
			policy pb.QueryOffsetPolicy
			at     *timestamppb.Timestamp
			code   pb.Code
			want   int64
		}{
			{pb.QueryOffsetPolicy_BEGINNING, nil, pb.Code_OK, 0},
			{pb.QueryOffsetPolicy_END, nil, pb.Code_OK, 3},
			{pb.QueryOffsetPolicy_TIMESTAMP, timestamppb.New(begin.Add(time.Minute / 2)), pb.Code_OK, 1},
			{pb.QueryOffsetPolicy_TIMESTAMP, nil, pb.Code_BAD_REQUEST, 0},
			{9, nil, pb.Code_BAD_REQUEST, 0},
		} {
			got, err := app.QueryOffset(ctx, &pb.QueryOffsetRequest{MessageQueue: q, QueryOffsetPolicy: tt.policy, Timestamp: tt.at})
			if err != nil || got.Status.GetCode() != tt.code || got.Offset != tt.want {
				t.Errorf("%v at %v: %v, %v", tt.policy, tt.at, got, err)
			}
		}
		pulls(t, app, q)
		if got, err := app.GetOffset(ctx, &pb.GetOffsetRequest{Group: topicNamed("new"), MessageQueue: q}); err != nil ||
			got.Status.Code != pb.Code_OFFSET_NOT_FOUND {
			t.Errorf("offset of a new group: %v, %v", got, err)
		}
		for at, want := range map[int64]pb.Code{-1: pb.Code_ILLEGAL_OFFSET, 4: pb.Code_ILLEGAL_OFFSET, 2: pb.Code_OK} {
			if got, err := app.UpdateOffset(ctx, &pb.UpdateOffsetRequest{Group: groupG, MessageQueue: q, Offset: at}); err != nil || got.Status.Code != want {
				t.Errorf("update to %d: %v, %v", at, got, err)
			}
		}
		if got, err := app.GetOffset(ctx, &pb.GetOffsetRequest{Group: groupG, MessageQueue: q}); err != nil || got.Status.Code != pb.Code_OK || got.Offset != 2 {
			t.Errorf("offset: %v, %v", got, err)
		}
	})
}

// pulls reads a queue with three messages from several offsets.
func pulls(t *testing.T, app pb.MessagingServiceClient, q *pb.MessageQueue) {
	t.Helper()
	for _, tt := range []struct {
		from  int64
		code  pb.Code
		count int
		next  int64
	}{{0, pb.Code_OK, 3, 3}, {2, pb.Code_OK, 1, 3}, {3, pb.Code_MESSAGE_NOT_FOUND, 0, 3}, {-1, pb.Code_ILLEGAL_OFFSET, 0, 0}, {99, pb.Code_ILLEGAL_OFFSET, 0, 3}} {
		ctx, cancel := context.WithTimeout(as(t.Context(), "consumer"), 5*time.Second)
		stream, err := app.PullMessage(ctx, &pb.PullMessageRequest{Group: groupG, MessageQueue: q, Offset: tt.from, BatchSize: 32})
		if err != nil {
			t.Fatal(err)
		}
		code, count, next := pb.Code(0), 0, int64(-1)
		for {
			element, err := stream.Recv()
			if err != nil {
				if !errors.Is(err, io.EOF) {
					t.Error(err)
				}
				break
			}
			switch e := element.Content.(type) {
			case *pb.PullMessageResponse_Status:
				code = e.Status.Code
			case *pb.PullMessageResponse_Message:
				count++
			case *pb.PullMessageResponse_NextOffset:
				next = e.NextOffset
			}
		}
		cancel()
		if code != tt.code || count != tt.count || next != tt.next {
			t.Errorf("from %d: %v, %d messages, then %d; want %+v", tt.from, code, count, next, tt)
		}
	}
}
