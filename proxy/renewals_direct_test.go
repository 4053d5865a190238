package proxy

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// newDirectClient returns a client whose connection has carried several requests at once, and whose cache is empty.
func newDirectClient(t *testing.T, language, version string) *pushClient {
	return &pushClient{script: newScript(t), language: language, version: version, connection: newConnection().Begin().Begin(), batch: 1024}
}

// openStream opens a telemetry stream, and returns a function that ends it.
func (c *pushClient) openStream() (end func()) {
	ctx, cancel := context.WithCancel(c.context())
	go func() { _ = session.Of(ctx).ServeTelemetry(silentTelemetry{ctx: ctx}) }()
	synctest.Wait()
	return func() {
		cancel()
		synctest.Wait()
	}
}

// park starts a long poll. It returns the pop and its poll time, and a channel that is closed after the answer.
func (c *pushClient) park(attempt string) (pop *remoting.Request, poll time.Duration, done chan struct{}) {
	ctx, cancel := context.WithTimeout(c.context(), javaDeadline)
	req := receiveRequest(attempt)
	req.MessageQueue.Id, req.BatchSize, req.LongPollingTimeout = 0, c.batch, durationpb.New(consume.PollMax)
	done = make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		_ = c.ask(req, &answerStream{ctx: ctx})
	}()

	pop = <-c.pops
	var h protocol.PopMessageHeader
	c.decode(&h, pop)
	return pop, time.Duration(h.PollTime) * time.Millisecond, done
}

// idle lets one long poll run out, and returns its poll time.
func (c *pushClient) idle() time.Duration {
	pop, poll, done := c.park("idle")
	pass(poll)
	pop.ReplyCode(protocol.PollingTimeout, "")
	<-done
	return poll
}

func TestAnEmptyCacheMeansNothingOnAnUnbrokenDirectConnection(t *testing.T) {
	type row struct {
		name      string
		headers   []string
		between   func(*pushClient)
		isRenewed bool
	}
	nothing := func(*pushClient) {}
	rows := []row{
		{"nothing fails", nil, nothing, true},
		{"the connection breaks", nil, (*pushClient).reconnect, false},
		{"the telemetry stream ends", nil, func(c *pushClient) { session.Of(c.context()).Consumer.StreamEnded() }, false},
		{"the receive times out", nil, func(*pushClient) { pass(javaDeadline + time.Second) }, false},
	}
	for _, header := range []string{"forwarded", "via", "x-forwarded-for", "x-forwarded-proto", "x-real-ip"} {
		rows = append(rows, row{"a balancer sets " + header, []string{header, "any"}, nothing, false})
	}
	for _, tt := range rows {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newDirectClient(t, "GO", "5.1.4")
				c.headers = tt.headers
				defer c.openStream()()
				c.receive("first", 0, 0, 10)
				tt.between(c)
				c.receive("second", 0, 0)
				c.receive("third", 0, 0)
				if got := c.renewedOffsets(); (len(got) > 0) != tt.isRenewed {
					t.Errorf("renewed %v", got)
				}
			})
		})
	}
}

// silentTelemetry is a telemetry stream on which the client sends nothing.
type silentTelemetry struct {
	grpc.ServerStream
	ctx context.Context
}

func (s silentTelemetry) Context() context.Context      { return s.ctx }
func (silentTelemetry) SendHeader(metadata.MD) error    { return nil }
func (silentTelemetry) Send(*pb.TelemetryCommand) error { return nil }
func (s silentTelemetry) Recv() (*pb.TelemetryCommand, error) {
	<-s.ctx.Done()
	return nil, s.ctx.Err()
}

// A balancer may share its connections and mark no request. Only the proxy with the telemetry stream then learns that
// the client's connection has broken.
func TestAnEmptyCacheCountsWhereTheTelemetryStreamIsMissing(t *testing.T) {
	for _, tt := range []struct {
		language, version string
		hasStream         bool
	}{
		{"JAVA", "5.0.7", true},
		{"JAVA", "5.0.7", false},
		{"DOTNET", "5.2.1", false},
		{"GO", "5.1.4", true},
		{"GO", "5.1.4", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newDirectClient(t, tt.language, tt.version)
			if tt.hasStream {
				defer c.openStream()()
			}

			c.receive("first", 0, 0, 10)
			c.receive("second", 0, 0)
			if got := c.renewedOffsets(); (len(got) > 0) != tt.hasStream {
				t.Errorf("%+v: renewed %v", tt, got)
			}
		})
	}
}

// isSentBack makes a receive, and reports whether it has succeeded without a pop. That ends a loop that Go has dropped.
func (c *pushClient) isSentBack() bool {
	ctx, cancel := context.WithTimeout(c.context(), javaDeadline)
	defer cancel()
	done := make(chan error)
	go func() { done <- c.proxy.ReceiveMessage(receiveRequest("any"), &answerStream{ctx: ctx}) }()
	select {
	case pop := <-c.pops:
		pop.ReplyCode(protocol.PollingTimeout, "")
		<-done
		return false
	case err := <-done:
		return err == nil
	}
}

func TestAReceiveThatMayBeOfADroppedLoopGetsNoMessage(t *testing.T) {
	for _, tt := range []struct {
		name     string
		language string
		before   func(*pushClient)
		want     bool
	}{
		{"the member has restarted", "GO", func(*pushClient) {}, true},
		{"the client has started", "GO", func(c *pushClient) { c.openStream() }, false},
		{"a receive has been answered", "GO", func(c *pushClient) { c.idle() }, false},
		{"a receive has got a message", "GO", func(c *pushClient) { c.receive("first", 0, 0, 10) }, false},
		{"only one for another queue has been answered", "GO", func(c *pushClient) { c.receive("first", 1, 0) }, true},
		{"the new loop has come first", "GO", func(c *pushClient) { c.park("new") }, true},
		{"the telemetry stream has ended", "GO", func(c *pushClient) {
			end := c.openStream()
			c.idle()
			end()
		}, true},
		{"a receive has been cancelled", "GO", func(c *pushClient) {
			c.idle()
			ctx, cancel := context.WithCancel(c.context())
			go func() { _ = c.proxy.ReceiveMessage(receiveRequest("broken"), &answerStream{ctx: ctx}) }()
			<-c.pops
			cancel()
			synctest.Wait()
		}, true},
		{"Java ends its dropped loops itself", "JAVA", func(*pushClient) {}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newDirectClient(t, tt.language, "5.1.4")
				tt.before(c)
				if got := c.isSentBack(); got != tt.want {
					t.Errorf("sent back: %v", got)
				}
				if c.isSentBack() {
					t.Error("the next receive was sent back")
				}
				pass(javaDeadline)
			})
		})
	}
}

// Go's QueryAssignment waits for the connection together with its receives, and fails when that is back.
func TestGoGetsTimeToDropALoopAfterItHasReconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDirectClient(t, "GO", "5.1.4")
		reconnected := time.Now()
		if !c.isSentBack() {
			t.Fatal("the receive has got a pop")
		}
		if took := time.Since(reconnected); took < 100*time.Millisecond || took > 500*time.Millisecond {
			t.Errorf("sent back after %v", took)
		}
	})
}

// When Go reconnects, the new loop can ask just before the dropped one.
func TestBothLoopsOfAReconnectedClientGetNoMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDirectClient(t, "GO", "5.1.4")
		newLoop := make(chan bool, 1)
		go func() { newLoop <- c.isSentBack() }()
		pass(20 * time.Millisecond) // Go's pause after a failed receive

		if !c.isSentBack() {
			t.Error("the dropped loop has got a pop")
		}
		if !<-newLoop {
			t.Error("the new loop has got a pop")
		}
	})
}

// The loop that Go has dropped gets a message and ends. The other one has asked just before, and has an empty cache.
func TestASecondReceiveLoopLooksLikeNoFailure(t *testing.T) {
	for _, after := range []time.Duration{0, 5 * time.Second, 19 * time.Second, consume.PollMax} {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newDirectClient(t, "GO", "5.1.4")
				defer c.openStream()()
				dropped, _, droppedDone := c.park("dropped")
				pass(after)
				other, poll, otherDone := c.park("other")
				c.give(dropped, 10)
				<-droppedDone

				pass(poll + 20*time.Millisecond)
				other.ReplyCode(protocol.PollingTimeout, "")
				<-otherDone
				if poll := c.idle(); poll < consume.PollMax-2*time.Second {
					t.Errorf("the remaining loop polls for %v", poll)
				}
				if got := c.renewedOffsets(); len(got) == 0 {
					t.Error("the message of a running job is not renewed")
				}
			})
		})
	}
}

func TestOnlyGoPollsBrieflyBehindARelayWhileItIsIdle(t *testing.T) {
	for _, tt := range []struct {
		language, version string
		want              string // whether its polls are short: at first, after a message, and two minutes later
	}{
		{"GO", "5.1.4", "true true true"},
		{"JAVA", "5.0.7", "false true false"},
		{"JAVA", "5.2.2", "false false false"},
		{"RUBY", "1.0.0", "false false false"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &pushClient{script: newScript(t), language: tt.language, version: tt.version, connection: newConnection(), batch: 1024}
			isShort := func() bool {
				c.reconnect()
				return c.idle() < consume.PollMax/2
			}
			isShort()
			isShort()

			atFirst := isShort()
			c.ack(c.receive("busy", 0, 0, 10)[0])
			afterMessage := isShort()
			c.alive(t.Context(), 2*time.Minute)
			if got := fmt.Sprint(atFirst, afterMessage, isShort()); got != tt.want {
				t.Errorf("%+v: got %s", tt, got)
			}
		})
	}
}
