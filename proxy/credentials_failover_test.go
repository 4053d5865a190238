package proxy

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/session"
)

// signedCall makes one request with the credentials in ctx.
type signedCall func(ctx context.Context, to pb.MessagingServiceClient) (*pb.Status, error)

func sendOrder(ctx context.Context, to pb.MessagingServiceClient) (*pb.Status, error) {
	order := newMessage("orders", fmt.Sprint(time.Now().UnixNano()))
	resp, err := to.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{order}})
	return resp.GetStatus(), err
}

func sendProducerHeartbeat(ctx context.Context, to pb.MessagingServiceClient) (*pb.Status, error) {
	resp, err := to.Heartbeat(ctx, &pb.HeartbeatRequest{ClientType: pb.ClientType_PRODUCER})
	return resp.GetStatus(), err
}

func receiveOrder(ctx context.Context, to pb.MessagingServiceClient) (*pb.Status, error) {
	req := receiveOf("orders", time.Minute)
	req.Group = topicNamed("billing")
	stream, err := to.ReceiveMessage(ctx, req)
	if err != nil {
		return nil, err
	}
	for {
		resp, err := stream.Recv()
		if err != nil || resp.GetStatus() != nil {
			return resp.GetStatus(), err
		}
	}
}

// shopBehindProxy starts a proxy without a member, sends one order through it, and lets its verdict expire. The
// function that it returns makes further requests as the user shop.
func (c *cluster) shopBehindProxy(timeout time.Duration) func(call signedCall, password string) *pb.Status {
	c.withTenants()
	c.enforce()
	to := c.ownProxy(c.sim.Ctx)
	ask := func(call signedCall, password string) *pb.Status {
		ctx, cancel := context.WithTimeout(asUser(c.sim.Ctx, "shop@1", "shop", password), timeout)
		defer cancel()
		status, err := call(ctx, to)
		c.sim.Must(err)
		return status
	}
	if status := ask(sendOrder, "shop-password"); status.GetCode() != pb.Code_OK {
		c.t.Fatal(status)
	}
	pass(2 * session.VerdictAge)
	return ask
}

var leaderFaults = map[string]func(*cluster){
	"killed": func(c *cluster) {
		leader := c.leader()
		for i := range c.members {
			c.net.SetLatency(hostOf(i), "ns", 200*time.Millisecond) // so the proxy notices before the NameServer
		}
		c.sim.Nodes[leader].Crash()
	},
	"cut off": func(c *cluster) { c.net.Isolate(hostOf(c.leader())) },
}

func TestCredentialsAreCheckedAcrossAFailOver(t *testing.T) {
	requests := []struct {
		name     string
		call     signedCall
		password string
		want     pb.Code
	}{
		{"send", sendOrder, "shop-password", pb.Code_OK},
		{"heartbeat", sendProducerHeartbeat, "shop-password", pb.Code_OK},
		{"receive", receiveOrder, "shop-password", pb.Code_OK},
		{"wrong password", sendOrder, "guessed", pb.Code_FORBIDDEN},
	}
	for name, fault := range leaderFaults {
		for _, r := range requests {
			t.Run(name+"/"+r.name, func(t *testing.T) {
				bubble(t, 3, func(t *testing.T, c *cluster) {
					ask := c.shopBehindProxy(time.Minute)
					fault(c)
					if status := ask(r.call, r.password); status.GetCode() != r.want {
						t.Errorf("got %v, want %v", status, r.want)
					}
				})
			})
		}
	}
}

func TestTheCheckOfCredentialsEndsWithoutBrokers(t *testing.T) {
	for name, fault := range leaderFaults {
		for request, call := range map[string]signedCall{"send": sendOrder, "receive": receiveOrder} {
			for _, timeout := range []time.Duration{brokers.RequestTimeout, time.Minute} {
				t.Run(fmt.Sprint(name, "/", request, "/", timeout), func(t *testing.T) {
					bubble(t, 1, func(t *testing.T, c *cluster) {
						ask := c.shopBehindProxy(timeout)
						fault(c)
						began := time.Now()
						if status := ask(call, "shop-password"); !strings.Contains(status.GetMessage(), groupName) {
							t.Errorf("got %v, want an error that names the broker group", status)
						}
						if took := time.Since(began); took > 2*brokers.RequestTimeout {
							t.Errorf("the error came after %v", took)
						}
					})
				})
			}
		}
	}
}
