package proxy

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/grpcapp"
)

func TestTheFilterOfADeadConsumerEndsAfterAMinute(t *testing.T) {
	for _, push := range []bool{true, false} {
		bubble(t, 3, func(t *testing.T, c *cluster) {
			c.createGroup(true, 16, "T")
			subscribe := func(id, tags string, member int) *grpcapp.Consumer {
				consumer, err := grpcapp.NewConsumer(grpcapp.Options{ID: id, Endpoints: []string{hostOf(member) + ":8081"}, Dial: c.net.Host(appHost).Dial},
					grpcapp.Subscription{Group: "g", Topic: "T", Tag: tags, Push: push})
				c.sim.Must(err)
				return consumer
			}
			old := subscribe("old", "A||B", (c.leader()+1)%3)
			defer subscribe("consumer", "A", 0).Close()
			pass(18 * time.Second)
			old.Close()
			died, app, key := time.Now(), c.dial(0), "key"
			for _, tag := range []string{"B", "A"} {
				send(t, app, newMessage("T", tag, func(s *pb.SystemProperties) { s.MessageType, s.MessageGroup, s.Tag = pb.MessageType_FIFO, &key, &tag }), pb.Code_OK)
			}
			req := receiveOf("T", time.Minute)
			req.FilterExpression = &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "A"}
			c.eventually("the message behind the dropped tag arrives", func() bool {
				_, got := receives(t, app, req)
				return len(got) > 0
			})
			if waited := time.Since(died); waited < session.ReturnTime || waited > session.ReturnTime+session.SessionScan+2*time.Second {
				t.Errorf("push %t: it arrived after %v", push, waited)
			}
		})
	}
}

func TestRenewalsBehindABalancerWithAConnectionForEachRequest(t *testing.T) {
	ask := func(c *pushClient) { c.receive("next", 0, 0) }
	endStream := func(c *pushClient) { session.Of(c.context()).Consumer.StreamEnded() }
	after := func(d time.Duration) func(*pushClient) { return func(*pushClient) { pass(d) } }
	cancelAnother := func(c *pushClient) {
		ctx, cancel := context.WithCancel(c.context())
		req, done := receiveRequest("other"), make(chan error)
		req.MessageQueue.Id = 1
		go func() { done <- c.ask(req, &answerStream{ctx: ctx}) }()
		pop := <-c.pops
		cancel()
		<-done
		pop.ReplyCode(protocol.PollingTimeout, "")
	}
	type steps []func(*pushClient)
	for _, tt := range []struct {
		name    string
		steps   steps
		renewed bool
	}{
		{"the client asks again", steps{ask}, true},
		{"its cache is full", nil, true},
		{"its stream times out", steps{ask, after(time.Second), endStream, after(time.Second), ask}, true},
		{"its stream times out while its cache is full", steps{after(10 * time.Second), endStream}, true},
		{"it asks other proxies in between", steps{after(40 * time.Second), ask}, true},
		{"its connection to the balancer breaks", steps{endStream, after(time.Second), ask}, false},
		{"that connection breaks for long", steps{cancelAnother, endStream, after(10 * time.Second), ask}, false},
		{"that connection breaks later", steps{after(10 * time.Second), cancelAnother, endStream, after(10 * time.Second), ask}, true},
		{"its receive times out", steps{after(24 * time.Second), ask}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &pushClient{script: newScript(t), language: "GO", connection: newConnection()}
				first := func(c *pushClient) { c.receive("first", 0, 0, 10) }
				for _, step := range slices.Concat(steps{ask, ask, first}, tt.steps) {
					step(c)
					c.reconnect()
				}
				if got := c.renewedOffsets(); (len(got) > 0) != tt.renewed {
					t.Errorf("renewed %v", got)
				}
			})
		})
	}
}

// The break is between the client and a balancer, and the proxy that sent the answer sees nothing of it.
func TestACacheThatSeemsEmptyOnlyStopsTheRenewals(t *testing.T) {
	for _, tt := range []struct {
		name, language string
		assignments    int32
		before, after  int32 // batch sizes
		acknowledges   bool  // another message of the answer
		isRenewed      bool
	}{
		{"the cache is empty", "GO", 1, 1024, 1024, false, false},
		{"its share for one of three assignments is empty", "GO", 3, 340, 341, false, false},
		{"it had only one of three assignments at first", "GO", 3, 1024, 341, false, false},
		{"its share for one of four assignments is empty", "GO", 4, 256, 256, false, false},
		{"its share for one of 30 assignments is empty", "GO", 30, 34, 34, false, false},
		{"Java may have dropped the assignment in between", "JAVA", 3, 512, 341, false, false},
		{"Java has a larger cache", "JAVA", 1, 2048, 1024, false, false},
		{"Java may have been told 256", "JAVA", 4, 256, 256, false, false},
		{"Node has repeated its attempt at a new leader", "HTTP", 1, 1024, 1024, false, false},
		{"it has the message", "GO", 1, 1024, 1023, false, true},
		{"it is half full", "GO", 1, 1024, 512, false, true},
		{"the room in one of 30 shares equals one of 31", "GO", 30, 33, 33, false, true},
		{"the client always asks for 32", "GO", 1, 32, 32, false, true},
		{"an earlier release has told it 256", "GO", 1, 256, 256, false, true},
		{"an acknowledgement has proved the arrival", "GO", 1, 1024, 1024, true, true},
		{"Python always asks for 32", "PYTHON", 32, 32, 32, false, true},
		{"so does C++", "CPP", 32, 32, 32, false, true},
		{"an unknown client may do so", "RUBY", 32, 32, 32, false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &pushClient{script: newScript(t), language: tt.language, version: "5.0.0", connection: newConnection(), batch: tt.before}
				for i := range 2 * tt.assignments {
					c.receive("empty", i%tt.assignments, 0)
					c.reconnect()
				}
				handles := c.receive("first", 0, 0, 10, 11)
				c.reconnect()
				if tt.acknowledges {
					c.ack(handles[1])
				}
				c.alive(t.Context(), 30*time.Second)
				c.changed()

				c.batch = tt.after
				c.receive("next", 0, 0)
				if changes := c.changed(); len(changes) > 0 {
					t.Errorf("given back without proof: %v", changes)
				}
				if got := c.renewedOffsets(); slices.Contains(got, 10) != tt.isRenewed {
					t.Errorf("renewed %v", got)
				}
			})
		})
	}
}

func TestTheEmptyCacheOfJavaProvesALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &pushClient{script: newScript(t), language: "JAVA", version: "5.2.2", connection: newConnection(), batch: 1024}
		c.receive("first", 0, 0, 10, 11)
		c.reconnect()
		c.receive("second", 0, 0)

		c.alive(t.Context(), 30*time.Second)
		c.receive("third", 0, 0)
		isBack(t, c.changed(), 10, 11)
	})
}

func TestALostAnswerKeepsItsFirstLeaseWhenABalancerDelaysTheSign(t *testing.T) {
	for _, delay := range []time.Duration{time.Second, 10 * time.Second, 35 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := &pushClient{script: newScript(t), language: "GO", connection: newConnection(), batch: 1024}
			for _, offsets := range [][]int64{nil, nil, {10}} {
				c.receive("first", 0, 0, offsets...)
				c.reconnect()
			}

			c.alive(t.Context(), delay)
			c.receive("next", 0, 0)
			c.alive(t.Context(), time.Minute)
			if changes := c.changed(); len(changes) > 0 {
				t.Errorf("with a sign after %v, the lease was changed: %v", delay, changes)
			}
		})
	}
}

func TestAnAttemptThatIsRepeatedThroughAnotherMemberGetsItsMessages(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		bubble(t, 3, func(t *testing.T, c *cluster) {
			c.createGroup(ordered, 16, "T")
			send(t, c.dial(0), newMessage("T", "id"), pb.Code_OK)
			for member, tt := range []struct {
				attempt string
				want    int
			}{{"first", 1}, {"first", 1}, {"second", 0}} {
				req := receiveOf("T", 0)
				req.AutoRenew, req.AttemptId, req.LongPollingTimeout = true, &tt.attempt, durationpb.New(time.Second)
				if _, got := receives(t, c.dial(member), req); len(got) != tt.want {
					t.Errorf("ordered %t: receive %d gets %d messages", ordered, member, len(got))
				}
			}
		})
	}
}

// A balancer takes the settings of a busy consumer to one member, and its heartbeats to another.
func TestTheFilterOfAConsumerStaysWhileItIsLiveAtAnotherProxy(t *testing.T) {
	for name, places := range map[string]struct{ settings, heartbeats int }{"at the leader": {1, 0}, "at a follower": {0, 1}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				c.createGroup(false, 16, "T")
				first, app, tag := c.dial((c.leader()+places.settings)%3), c.dial((c.leader()+places.heartbeats)%3), "b"
				telemetry(t, first, "busy", subscribing("T", "b"))
				telemetry(t, app, "other", subscribing("T", "a"))
				pass(time.Second)
				send(t, app, newMessage("T", "m", func(s *pb.SystemProperties) { s.Tag = &tag }), pb.Code_OK)
				for began := time.Now(); time.Since(began) < 2*session.SessionExpiry; pass(10 * time.Second) {
					_, err := app.Heartbeat(as(t.Context(), "busy"), &pb.HeartbeatRequest{Group: groupG, ClientType: pb.ClientType_SIMPLE_CONSUMER})
					c.sim.Must(err)
					receiveBy(t, app, "other", "a")
				}
				if receiveBy(t, app, "busy", "b") != 1 {
					t.Error("the message of a live consumer was skipped")
				}
			})
		})
	}
}

// A balancer on the machine of a proxy drains it, and takes a consumer to another one.
func TestADrainedProxyLeavesTheMessagesWithTheirConsumer(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		ctx, stop := context.WithCancel(c.sim.Ctx)
		_, in := c.localProxy(ctx, time.Hour)
		send(t, c.dial(0), newMessage("T", "id"), pb.Code_OK)
		pass(time.Second)
		in.Close()
		telemetry(t, c.dial(0), "local", consuming("g", "T", pb.ClientType_PUSH_CONSUMER))
		pass(time.Second)
		stop()
		pass(2 * stopMax)
		if _, got := receives(t, c.dial(0), receiveOf("T", time.Minute)); len(got) > 0 {
			t.Error("the message of a live consumer is delivered again")
		}
	})
}

func TestAReceiveThatOutlastsItsConsumerGetsNothing(t *testing.T) {
	for _, push := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s, req, done := newScript(t), receiveRequest("attempt"), make(chan error)
			req.AutoRenew, req.InvisibleDuration = push, durationpb.New(time.Minute)
			a := &answerStream{ctx: s.client(t.Context())}
			go func() { done <- s.proxy.ReceiveMessage(req, a) }()
			pop := <-s.pops
			s.proxy.sessions.End(t.Context(), session.Of(a.ctx))
			s.give(pop, 10, 11)
			<-done
			if len(a.got) > 0 {
				t.Errorf("push %t: the consumer got %v", push, a.got)
			}
			isBack(t, s.changed(), 10, 11)
		})
	}
}
