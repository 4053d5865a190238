package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// slowLink reads so many bytes a second, in the virtual time of the bubble (testing/synctest) that each test runs in.
type slowLink struct {
	net.Conn
	rate int
}

func (c *slowLink) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 64<<10)])
	time.Sleep(time.Duration(n) * time.Second / time.Duration(c.rate))
	return n, err
}

// slowConsumer is the client of a consumer behind a slow link, which asks as stock clients do: once for each queue, and
// again after 30 s.
type slowConsumer struct {
	g        *testGroup
	client   *remoting.Client
	timeouts int
}

func newSlowConsumer(g *testGroup, rate int) *slowConsumer {
	g.call(0, protocol.CodeHeartBeat, nil, consumerHeartbeat("c", "g", "T"))
	return &slowConsumer{g: g, client: remoting.NewClient(remoting.ClientOptions{Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := g.net.Host("consumer").Dial(ctx, addr)
		return &slowLink{c, rate}, err
	}})}
}

// consume asks for the message at an offset of each queue until all have come.
func (c *slowConsumer) consume(queues int, from int64, size int) {
	type answer struct {
		queue int
		resp  *remoting.Command
		err   error
	}
	answers := make(chan answer, queues)
	ask := func(queue int) {
		req := &remoting.Command{Code: 11, Ext: pullFields("g", "T", queue, from, "sysFlag", protocol.PullSubscription|protocol.PullSuspend)}
		c.client.Go(c.g.members[0].addr(), req, 30*time.Second, func(resp *remoting.Command, err error) { answers <- answer{queue, resp, err} })
	}
	for queue := range queues {
		ask(queue)
	}
	for left := queues; left > 0; {
		switch a := <-answers; {
		case errors.Is(a.err, remoting.ErrTimeout):
			if c.timeouts++; c.timeouts > 2*queues {
				c.g.t.Fatalf("%d messages have not come after %d time-outs", left, c.timeouts)
			}
			ask(a.queue)
		case a.err != nil:
			c.g.t.Fatal(a.err)
		case a.resp.Code == protocol.PullRetryImmediately, a.resp.Code == protocol.PullNotFound:
			ask(a.queue)
		case a.resp.Code != protocol.Success || len(a.resp.Body) < size:
			c.g.t.Fatalf("queue %d: %d %s, %d bytes", a.queue, a.resp.Code, a.resp.Remark, len(a.resp.Body))
		default:
			left--
		}
	}
}

// TestAConsumerBehindASlowLinkCatchesUp: whatever the link takes, large messages in many queues come as fast as it
// takes them: nothing is sent twice, and no request times out, although all of them together take longer than clients
// wait. So it is with messages that were there, in memory or on disk, and with those that come while it waits.
func TestAConsumerBehindASlowLinkCatchesUp(t *testing.T) {
	race.SkipLong(t)
	const queues, size = 40, 1 << 20
	for _, seconds := range []int{5, 100} { // for all
		for _, hot := range []int64{1 << 20, 1 << 30} {
			t.Run(fmt.Sprintf("%d s, %d MiB hot", seconds, hot>>20), func(t *testing.T) {
				one(t, func(o *Options) { o.HotBytes = hot }, func(t *testing.T, g *testGroup) {
					if resp := g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("T", queues, queues, 6)); resp.Code != protocol.Success {
						t.Fatal(resp.Code, resp.Remark)
					}
					body := strings.Repeat("0123456789abcdef", size/16)
					fill := func() {
						for queue := range queues {
							g.send(0, "T", queue, "", body, protocol.Success)
						}
					}
					fill()
					c := newSlowConsumer(g, queues*size/seconds)
					defer c.client.Close()
					want := time.Duration(seconds) * time.Second
					for round, begin := range []func(){func() {}, func() { time.AfterFunc(10*time.Second, fill) }} {
						begin()
						began := time.Now()
						c.consume(queues, int64(round), size)
						if took := time.Since(began) - time.Duration(round)*10*time.Second; took > want*11/10+time.Second || c.timeouts > 0 {
							t.Errorf("round %d took %v, the link alone %v; %d requests timed out", round, took, want, c.timeouts)
						}
					}
				})
			})
		}
	}
}

// TestParkedPullsHoldUpNoRequest: a process has one connection for all its consumer groups, with a parked pull for each
// queue, and its heartbeats are answered beside them.
func TestParkedPullsHoldUpNoRequest(t *testing.T) {
	const queues, inFlight = 300, 100
	one(t, func(o *Options) { o.Limits.InFlight = inFlight }, func(t *testing.T, g *testGroup) {
		if resp := g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("T", queues, queues, 6)); resp.Code != protocol.Success {
			t.Fatal(resp.Code, resp.Remark)
		}
		g.call(0, protocol.CodeHeartBeat, nil, consumerHeartbeat("c", "g", "T"))
		for queue := range queues {
			ext := pullFields("g", "T", queue, 0, "sysFlag", protocol.PullSuspend|protocol.PullSubscription)
			g.client.Go(g.members[0].addr(), &remoting.Command{Code: 11, Ext: ext}, 30*time.Second, func(*remoting.Command, error) {})
		}
		g.pass(time.Second)
		began := time.Now()
		g.call(0, protocol.CodeHeartBeat, nil, consumerHeartbeat("c", "g", "T"))
		if took := time.Since(began); took > time.Second {
			t.Errorf("a heartbeat is answered after %v", took)
		}
	})
}

// TestLargeSendsThroughAFollower: after a hand-over producers go on sending to the former leader, which forwards.
// However much is under way, each send is answered as if the leader had been asked.
func TestLargeSendsThroughAFollower(t *testing.T) {
	race.SkipLong(t)
	three(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		g.send(follower, "T", 0, "", "x", protocol.Success)
		const sends = 48 // more than a queue of answers may hold
		body := []byte(strings.Repeat("0123456789abcdef", 3<<20/16))
		failed := make(chan string, sends)
		for i := range sends {
			client := g.client
			if i%2 > 0 {
				client = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("producer").Dial})
				defer client.Close()
			}
			client.Go(g.members[follower].addr(), &remoting.Command{Code: 310, Ext: sendFields("T", 0, ""), Body: body},
				10*time.Second, func(resp *remoting.Command, err error) {
					switch {
					case err != nil:
						failed <- err.Error()
					case resp.Code != protocol.Success:
						failed <- resp.Remark
					default:
						failed <- ""
					}
				})
		}
		for range sends {
			if why := <-failed; why != "" {
				t.Error(why)
			}
		}
	})
}
