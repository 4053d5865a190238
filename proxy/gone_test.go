package proxy

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// TestNothingIsLeasedToAClientThatHasLeft: a consumer ends while it waits for messages. Brokers do not hear that, and
// the next message is for the others.
func TestNothingIsLeasedToAClientThatHasLeft(t *testing.T) {
	for away := range 2 {
		t.Run(fmt.Sprint("members from the leader: ", away), func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				send(t, c.dial(0), newMessage("T", "so that T is there"), pb.Code_OK)
				app := c.dial((c.leader() + away) % 3)
				if _, got := receives(t, app, receiveOf("T", time.Minute)); len(got) != 1 {
					t.Fatalf("%d messages", len(got))
				}
				ctx, leave := context.WithCancel(as(t.Context(), "leaves"))
				defer leave()
				if _, err := app.ReceiveMessage(ctx, receiveOf("T", time.Hour)); err != nil {
					t.Fatal(err)
				}
				pass(time.Second)
				leave()
				if _, err := app.NotifyClientTermination(as(t.Context(), "leaves"), &pb.NotifyClientTerminationRequest{Group: groupG}); err != nil {
					t.Fatal(err)
				}
				pass(time.Second)
				send(t, app, newMessage("T", "for the others"), pb.Code_OK)
				pass(time.Second)
				if verdict, got := receives(t, app, receiveOf("T", time.Minute)); len(got) != 1 || got[0].SystemProperties.GetDeliveryAttempt() != 1 {
					t.Errorf("%v, %v", verdict, got)
				}
			})
		})
	}
}

// TestNothingIsLeasedThroughAMemberThatHasLeft: a member stops while consumers wait for messages through it. They go on
// elsewhere, and get the next message.
func TestNothingIsLeasedThroughAMemberThatHasLeft(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		send(t, c.dial(0), newMessage("T", "so that T is there"), pb.Code_OK)
		leader := c.leader()
		app, stops := c.dial(leader), (leader+1)%3
		if _, got := receives(t, app, receiveOf("T", time.Minute)); len(got) != 1 {
			t.Fatalf("%d messages", len(got))
		}
		if _, err := c.dial(stops).ReceiveMessage(as(t.Context(), "other"), receiveOf("T", time.Hour)); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		c.members[stops].stop()
		pass(10 * time.Second)
		send(t, app, newMessage("T", "for who is there"), pb.Code_OK)
		pass(time.Second)
		if verdict, got := receives(t, app, receiveOf("T", time.Minute)); len(got) != 1 || got[0].SystemProperties.GetDeliveryAttempt() != 1 {
			t.Errorf("%v, %v", verdict, got)
		}
	})
}
