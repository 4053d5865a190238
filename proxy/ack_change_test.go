package proxy

import (
	"context"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"
)

// TestALeaseThatChangesWhileTheLeaderDies: a simple consumer asks for more time through a follower. The leader grants
// it, and dies before its answer has arrived. The proxy asks the next one. The consumer must still be able to
// acknowledge the message: nobody else has had it.
func TestALeaseThatChangesWhileTheLeaderDies(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		follower := (leader + 1) % 3
		app := c.dial(follower)
		send(t, app, newMessage("T", "id"), pb.Code_OK)
		_, got := receives(t, app, receiveOf("T", time.Minute))
		if len(got) != 1 {
			t.Fatalf("%d messages", len(got))
		}
		c.net.CutOneWay(hostOf(leader), hostOf(follower))
		time.AfterFunc(50*time.Millisecond, func() {
			c.members[leader].host.Kill()
			c.members[leader].stop()
		})
		ctx, cancel := context.WithTimeout(as(t.Context(), "consumer"), 3*time.Second)
		defer cancel()
		changed, err := app.ChangeInvisibleDuration(ctx, &pb.ChangeInvisibleDurationRequest{
			Group: groupG, Topic: topicNamed("T"), ReceiptHandle: got[0].SystemProperties.GetReceiptHandle(), InvisibleDuration: durationpb.New(time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		if changed.Status.Code != pb.Code_OK {
			t.Errorf("change: %v", changed.Status)
		}
		acked, err := app.AckMessage(as(t.Context(), "consumer"), &pb.AckMessageRequest{Group: groupG, Topic: topicNamed("T"),
			Entries: []*pb.AckMessageEntry{{MessageId: "id", ReceiptHandle: changed.ReceiptHandle}}})
		if err != nil || acked.Status.Code != pb.Code_OK {
			t.Errorf("acknowledgement: %v, %v", acked.GetStatus(), err)
		}
	})
}

// A client that got no answer repeats the change with its old handle, perhaps through another member. That stops
// working when another consumer has the message.
func TestAChangeCanBeRepeated(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		app := c.dial(0)
		send(t, app, newMessage("T", "id"), pb.Code_OK)
		_, got := receives(t, app, receiveOf("T", time.Minute))
		change := func(lasts time.Duration, want pb.Code) string {
			t.Helper()
			resp, err := app.ChangeInvisibleDuration(as(t.Context(), "consumer"), &pb.ChangeInvisibleDurationRequest{
				Group: groupG, Topic: topicT, ReceiptHandle: got[0].SystemProperties.GetReceiptHandle(), InvisibleDuration: durationpb.New(lasts)})
			if err != nil || resp.Status.Code != want {
				t.Fatalf("%v, %v, want %v", resp, err, want)
			}
			return resp.ReceiptHandle
		}
		if first, second := change(time.Hour, pb.Code_OK), change(time.Hour, pb.Code_OK); first != second {
			t.Errorf("handles %q and %q", first, second)
		}
		change(0, pb.Code_OK)
		if _, again := receives(t, app, receiveOf("T", time.Minute)); len(again) != 1 {
			t.Fatalf("%d messages after the lease was shortened", len(again))
		}
		change(time.Hour, pb.Code_INVALID_RECEIPT_HANDLE)
	})
}
