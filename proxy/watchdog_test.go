package proxy

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/test/grpcapp"
)

// localProxy runs a proxy without a member until ctx ends, and starts a push consumer on the same machine.
func (c *cluster) localProxy(ctx context.Context, jobTime time.Duration) (*grpcapp.Team, *grpcapp.Client) {
	c.createGroup(false, 16, "T")
	host := c.net.Host("127.0.0.1")
	p, err := New(Options{Listener: c.listen(host, 8081), NameServers: c.sim.NameServers, Dial: host.Dial})
	c.sim.Must(err)
	c.sim.Go(func() { _ = p.Run(ctx) })
	team := &grpcapp.Team{Group: "g", Topic: "T", Work: func(string) (time.Duration, bool) { return jobTime, true }}
	in, err := team.Join(grpcapp.Options{ID: "local", Endpoints: []string{"127.0.0.1:8081"}, Dial: host.Dial}, consume.DefaultListeners)
	c.sim.Must(err)
	pass(2 * time.Second)
	return team, in
}

func TestALongPollLeavesADeadMachine(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		team, in := c.localProxy(c.sim.Ctx, 0)
		defer in.Close()
		dead, cut := c.leader(), time.Now()
		c.net.Isolate(hostOf(dead))
		app := c.dial((dead + 1) % 3)
		c.eventually("the broker group has a new leader", func() bool {
			resp, err := app.SendMessage(as(t.Context(), "producer"), &pb.SendMessageRequest{Messages: []*pb.Message{newMessage("T", "id")}})
			return err == nil && resp.Status.Code == pb.Code_OK
		})
		sent := time.Now()
		c.eventually("the message arrives", func() bool { return team.Report().Finished[0] > 0 })
		if time.Since(sent) > 2*time.Second {
			t.Errorf("the message was stored after %v, and arrived %v later", sent.Sub(cut), time.Since(sent))
		}
	})
}

func TestASlowLeaderKeepsItsRequests(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		team, in := c.localProxy(c.sim.Ctx, 0)
		defer in.Close()
		c.net.SetLatency("127.0.0.1", hostOf(0), 6*brokers.PingTime)
		send(t, c.dial(0), newMessage("T", "id"), pb.Code_OK)
		pass(7 * brokers.PingTime)
		if team.Report().Finished[0] != 1 {
			t.Error("the answer to the long poll was lost")
		}
	})
}

func TestASidecarReturnsMessagesOnlyIfItsApplicationHasExited(t *testing.T) {
	for _, exited := range []bool{true, false} {
		t.Run(fmt.Sprint("exited ", exited), func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, c *cluster) {
				ctx, stop := context.WithCancel(c.sim.Ctx)
				_, in := c.localProxy(ctx, time.Hour)
				defer in.Close()
				send(t, c.dial(0), newMessage("T", "id"), pb.Code_OK)
				pass(time.Second)
				if exited {
					in.Close()
				}
				pass(time.Second)
				stop()
				pass(2 * stopMax)
				_, got := receives(t, c.dial(0), receiveOf("T", time.Minute))
				if (len(got) == 1) != exited || (exited && got[0].SystemProperties.GetDeliveryAttempt() != 1) {
					t.Errorf("another consumer gets %v", got)
				}
			})
		})
	}
}
