package proxy

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
)

// Topic T lies in two broker groups. The answer to each message is lost in some way, and the client sends it again
// through any proxy.
func TestRetriesAreStoredOnceWithTwoBrokerGroups(t *testing.T) {
	for name, lose := range map[string]func(c *cluster){
		"the client's connection breaks": func(c *cluster) {
			c.net.CutOneWay(hostOf(0), appHost)
			time.AfterFunc(200*time.Millisecond, func() { c.net.Reset(appHost, hostOf(0)); c.net.HealAll() })
		},
		"the connection to the other group breaks": func(c *cluster) {
			c.net.CutOneWay("10.0.1.1", hostOf(0))
			time.AfterFunc(200*time.Millisecond, func() { c.net.Reset("10.0.1.1", hostOf(0)); c.net.HealAll() })
		},
		"the members of the first group lose each other for a moment": func(c *cluster) {
			c.net.Isolate(hostOf(1))
			c.net.Isolate(hostOf(2))
			time.AfterFunc(600*time.Millisecond, c.net.HealAll)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				for _, addr := range []string{hostOf(0) + ":10911", c.otherGroup(ctx, "broker-b", "10.0.1.1")} {
					if err := c.admin.Admin().CreateTopicAt(ctx, addr, client.TopicSpec{Name: "T"}); err != nil {
						t.Fatal(err)
					}
				}
				const messages = 8
				for n := range messages {
					pass(5 * time.Second)
					first := c.dial(0)
					for warm := range 8 {
						send(t, first, newMessage("T", fmt.Sprint(n, "-", warm)), pb.Code_OK)
					}
					lose(c)
					m := newMessage("T", fmt.Sprint(n))
					short, cancel := context.WithTimeout(as(ctx, "producer"), 3*time.Second)
					_, _ = first.SendMessage(short, &pb.SendMessageRequest{Messages: []*pb.Message{m}}) // whatever it says, the client has not heard it
					cancel()
					pass(2 * time.Second)
					send(t, c.dial(n%3), m, pb.Code_OK)
				}
				pass(5 * time.Second)
				if n := c.stored("T"); n != 9*messages {
					t.Errorf("%d messages are stored, want %d", n, 9*messages)
				}
			})
		})
	}
}
