package proxy

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The defaults of the Java push consumer.
const (
	javaPoll     = consume.PollMax // the proxy tells it
	javaDeadline = javaPoll + 3*time.Second
	javaPause    = time.Second // after a failed receive
)

// dialWithTelemetry connects to a member and keeps a telemetry stream open there, as a stock client does.
func (c *cluster) dialWithTelemetry(ctx context.Context, member int) pb.MessagingServiceClient {
	app := c.dial(member)
	_, err := app.Telemetry(ctx)
	c.sim.Must(err)
	return app
}

// pollAsJava returns the status and the number of messages with which a proxy answers req.
func pollAsJava(ctx context.Context, app pb.MessagingServiceClient, req *pb.ReceiveMessageRequest) (code pb.Code, messages int) {
	ctx, cancel := context.WithTimeout(ctx, javaDeadline)
	defer cancel()
	req.LongPollingTimeout = durationpb.New(javaPoll)
	stream, err := app.ReceiveMessage(ctx, req)
	for err == nil {
		var element *pb.ReceiveMessageResponse
		element, err = stream.Recv()
		if status := element.GetStatus(); status != nil {
			code = status.Code
		}
		if element.GetMessage() != nil {
			messages++
		}
	}
	return code, messages
}

// firstDelivery receives until a message comes. Only a failed receive is repeated with its attempt id.
func firstDelivery(ctx context.Context, app pb.MessagingServiceClient) time.Time {
	for req := pushReceive(32); ctx.Err() == nil; {
		code, messages := pollAsJava(ctx, app, req)
		switch {
		case messages > 0:
			return time.Now()
		case code == pb.Code_MESSAGE_NOT_FOUND:
			req = pushReceive(32)
		default:
			pass(javaPause)
		}
	}
	return time.Now()
}

func TestAMessageThatIsLostBetweenLeaderAndProxyArrivesAfterTheCut(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		for _, cut := range []time.Duration{3 * time.Second, 13 * time.Second, 20 * time.Second, 35 * time.Second} {
			t.Run(fmt.Sprintf("ordered:%v/%v", ordered, cut), func(t *testing.T) {
				bubble(t, 3, func(t *testing.T, c *cluster) {
					c.createGroup(ordered, 16, "T")
					leader := c.leader()
					endpoint := (leader + 1) % 3
					java := asStockClient(t, "JAVA", "5.2.2")
					app := c.dialWithTelemetry(java, endpoint)
					c.receiveThrough(java, endpoint, pushReceive(32))
					delivered := make(chan time.Time)
					go func() { delivered <- firstDelivery(java, app) }()

					pass(18 * time.Second)
					c.net.Cut(hostOf(endpoint), hostOf(leader))
					c.net.Cut(hostOf(endpoint), hostOf((leader+2)%3))
					send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
					pass(cut)
					c.net.Reset(hostOf(endpoint), hostOf(leader))
					c.net.HealAll()

					healed := time.Now()
					if wait := (<-delivered).Sub(healed); wait > 5*time.Second {
						t.Errorf("the message arrives %v after the end of the cut", wait)
					}
				})
			})
		}
	}
}

// A member that is cut off closes its stream to the leader, and forwards its pops again afterwards. TCP retransmits
// with long pauses, so the leader may still hold the first copies. A high latency stands for those pauses.
func TestAPopThatIsForwardedAgainSupersedesItsFirstCopy(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		t.Run(fmt.Sprintf("ordered:%v", ordered), func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				c.createGroup(ordered, 16, "T")
				leader := c.leader()
				endpoint := (leader + 1) % 3
				java := asStockClient(t, "JAVA", "5.2.2")
				app := c.dialWithTelemetry(java, endpoint)
				c.receiveThrough(java, endpoint, pushReceive(32))
				delivered := make(chan time.Time)
				go func() { delivered <- firstDelivery(java, app) }()

				pass(time.Second)
				c.net.SetLatency(hostOf(endpoint), hostOf(leader), time.Minute)
				pass(12 * time.Second)
				c.net.SetLatency(hostOf(endpoint), hostOf(leader), 0)
				pass(5 * time.Second)
				send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)

				sent := time.Now()
				if wait := (<-delivered).Sub(sent); wait > 5*time.Second {
					t.Errorf("the message arrives after %v", wait)
				}
			})
		})
	}
}

// A member that has just been cut off forwards a pop, which the leader gets only after the client's next receives.
func TestAPopThatWaitsInACutFreesNoMessageOfALaterReceive(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		for _, balancer := range []string{"own connections", "marked requests", "unseen"} {
			for _, bodies := range [][]string{{"a"}, {"a", "b"}} {
				t.Run(fmt.Sprintf("ordered:%v/%s/%d", ordered, balancer, len(bodies)), func(t *testing.T) {
					bubble(t, 3, func(t *testing.T, c *cluster) { c.receiveAroundACut(t, ordered, balancer, bodies) })
				})
			}
		}
	}
}

// receiveAroundACut receives through a member that is cut off, and then takes each message through another member.
func (c *cluster) receiveAroundACut(t *testing.T, ordered bool, balancer string, bodies []string) {
	c.createGroup(ordered, 16, "T")
	leader := c.leader()
	first, second := (leader+1)%3, (leader+2)%3
	java, app := asStockClient(t, "JAVA", "5.2.2"), c.dial(first)
	if balancer == "marked requests" {
		java = metadata.AppendToOutgoingContext(java, "X-Forwarded-Proto", "https")
	}
	if balancer != "own connections" {
		app = c.dialWithTelemetry(java, first)
	}
	c.receiveThrough(java, first, pushReceive(32))

	c.net.Cut(hostOf(first), hostOf(leader))
	c.net.Cut(hostOf(first), hostOf(second))
	req := pushReceive(32)
	pollAsJava(java, app, req) // it keeps its attempt, whatever the answer
	for _, body := range bodies {
		send(t, c.dial(leader), newMessage("T", body), pb.Code_OK)
		if code, messages := pollAsJava(java, c.dial(second), req); messages != 1 {
			t.Fatalf("the receive for %q gets %v and %d messages", body, code, messages)
		}
		req = pushReceive(32)
	}

	c.net.HealAll()
	for range 10 { // longer than a lease that is not renewed
		if _, messages := pollAsJava(java, c.dial(second), pushReceive(32)); messages > 0 {
			t.Fatal("a message is delivered again while its job runs")
		}
	}
}

func TestAnUnansweredPopFailsOnlyTheReceivesThatWillBeRepeated(t *testing.T) {
	for _, tt := range []struct {
		language, version string
		queue             int32
		forwardedBy       string
		want              pb.Code
	}{
		{"JAVA", "5.2.2", brokers.AnyQueue, "", pb.Code_PROXY_TIMEOUT},
		{"PYTHON", "5.1.1", brokers.AnyQueue, "", pb.Code_PROXY_TIMEOUT},
		{"HTTP", "1.0.8", brokers.AnyQueue, "", pb.Code_PROXY_TIMEOUT}, // Node
		{"JAVA", "5.0.7", brokers.AnyQueue, "", pb.Code_MESSAGE_NOT_FOUND},
		{"GO", "5.1.4", brokers.AnyQueue, "", pb.Code_MESSAGE_NOT_FOUND},
		{"RUST", "5.0.0", brokers.AnyQueue, "", pb.Code_MESSAGE_NOT_FOUND},
		{"JAVA", "5.2.2", 2, "", pb.Code_MESSAGE_NOT_FOUND},
		{"JAVA", "5.2.2", brokers.AnyQueue, "x-forwarded-for", pb.Code_PROXY_TIMEOUT},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t)
			connection := new(session.Connection).Begin().Begin() // a telemetry stream and the receive
			ctx := peer.NewContext(t.Context(), &peer.Peer{AuthInfo: connection})
			headers := []string{"x-mq-language", tt.language, "x-mq-client-version", tt.version}
			if tt.forwardedBy != "" {
				headers = append(headers, tt.forwardedBy, "any")
			}
			req := receiveRequest("attempt")
			req.MessageQueue.Id = tt.queue

			err := s.ask(req, &answerStream{ctx: s.clientWith(ctx, headers...)})
			if code := convert.CodeOf(err); code != tt.want {
				t.Errorf("%+v gets %v", tt, code)
			}

			pop := <-s.pops
			_, isUnconfirmed := pop.Ext.Get(protocol.FieldUnconfirmed)
			_, isLimited := pop.Ext.Get(protocol.FieldFreeBefore)
			if isUnconfirmed == isLimited { // a broker of 0.12 would free nothing if it had both
				t.Errorf("%+v sends %v", tt, pop.Ext)
			}
			pop.ReplyCode(protocol.PollingTimeout, "")
		})
	}
}

func TestAReceiveEitherFailsOrConfirmsItsPop(t *testing.T) {
	for _, tt := range []struct {
		askedAfter time.Duration
		confirms   bool
		want       pb.Code
	}{
		{time.Millisecond, true, pb.Code_MESSAGE_NOT_FOUND},
		{javaDeadline, false, pb.Code_PROXY_TIMEOUT},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t)
			connection := new(session.Connection).Begin().Begin()
			ctx := peer.NewContext(t.Context(), &peer.Peer{AuthInfo: connection})
			ctx, cancel := context.WithTimeout(ctx, javaDeadline)
			defer cancel()
			ctx = s.clientWith(ctx, "x-mq-language", "JAVA", "x-mq-client-version", "5.2.2")
			req := receiveRequest("attempt")
			req.MessageQueue.Id = brokers.AnyQueue
			req.LongPollingTimeout = durationpb.New(javaPoll)
			done := make(chan error, 1)
			go func() { done <- s.proxy.ReceiveMessage(req, &answerStream{ctx: ctx}) }()

			first := <-s.pops
			pass(tt.askedAfter)
			first.Reply(&remoting.Command{Code: protocol.PollingTimeout, Ext: protocol.Fields{{Key: protocol.FieldNeedsConfirmation, Value: "true"}}})
			if code := convert.CodeOf(<-done); code != tt.want {
				t.Errorf("%+v gets %v", tt, code)
			}

			select {
			case second := <-s.pops:
				if _, isUnconfirmed := second.Ext.Get(protocol.FieldUnconfirmed); isUnconfirmed || !tt.confirms {
					t.Errorf("%+v sends %v", tt, second.Ext)
				}
				second.ReplyCode(protocol.PollingTimeout, "")
			case <-time.After(time.Second):
				if tt.confirms {
					t.Errorf("%+v sends no second pop", tt)
				}
			}
		})
	}
}

// The leader leases an ordered message, and is cut off before its answer arrives. The follower forwards the pop again,
// but by then the client is gone.
func TestALostAnswerIsRecoveredForAClientThatIsKilledDuringAFailOver(t *testing.T) {
	for language, version := range map[string]string{"JAVA": "5.0.7", "GO": "5.1.4"} {
		t.Run(language, func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				defer c.net.HealAll()
				c.createGroup(true, 16, "T")
				leader := c.leader()
				endpoint := (leader + 1) % 3
				client, kill := context.WithCancel(asStockClient(t, language, version))
				defer kill()
				app := c.dialWithTelemetry(client, endpoint)
				pass(time.Second)
				beginPoll(client, app, pushReceive(1))

				c.net.Cut(hostOf(leader), hostOf(endpoint))
				send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
				pass(100 * time.Millisecond)
				c.net.Isolate(hostOf(leader))
				pass(300 * time.Millisecond)
				kill()

				pass(10 * time.Second)
				c.wantFirstDelivery((leader + 2) % 3)
			})
		})
	}
}

// The receive has been answered without a message when its pop reaches the leader again, and the client has named a new
// attempt.
func TestALostAnswerIsRecoveredJustAfterItsReceiveHasEnded(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		t.Run(fmt.Sprintf("ordered:%v", ordered), func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				c.createGroup(ordered, 16, "T")
				leader := c.leader()
				endpoint := (leader + 1) % 3
				java := asStockClient(t, "JAVA", "5.0.7")
				app := c.dialWithTelemetry(java, endpoint)
				pass(time.Second)
				delivered := make(chan time.Time)
				go func() { delivered <- firstDelivery(java, app) }()

				pass(javaPoll - time.Second)
				c.net.Cut(hostOf(leader), hostOf(endpoint))
				send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
				pass(javaDeadline - javaPoll + time.Second)
				c.net.HealAll()

				healed := time.Now()
				if wait := (<-delivered).Sub(healed); wait > 5*time.Second {
					t.Errorf("the message arrives %v after the end of the cut", wait)
				}
			})
		})
	}
}

// The link is back for long enough to carry the pop to the leader, but not its answer.
func TestALostAnswerIsRecoveredWithoutARoundTrip(t *testing.T) {
	for _, isBackFor := range []time.Duration{100 * time.Microsecond, 300 * time.Microsecond, time.Millisecond} {
		t.Run(isBackFor.String(), func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				c.createGroup(true, 16, "T")
				leader := c.leader()
				endpoint := (leader + 1) % 3
				java := asStockClient(t, "JAVA", "5.0.7")
				app := c.dialWithTelemetry(java, endpoint)
				pass(time.Second)
				go pollAsJava(java, app, pushReceive(1))

				pass(javaPoll - time.Second)
				c.net.Cut(hostOf(leader), hostOf(endpoint))
				send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
				pass(javaDeadline - javaPoll + 1500*time.Millisecond)
				c.net.HealAll()
				time.Sleep(isBackFor)
				c.net.Cut(hostOf(leader), hostOf(endpoint))
				pass(2 * time.Second)
				c.net.HealAll()

				pass(time.Second)
				c.wantFirstDelivery(leader)
			})
		})
	}
}

// No further receive tells the proxy what the client has done after its deadline.
func TestALostAnswerIsRecoveredAfterTheLastReceiveOfItsClient(t *testing.T) {
	for _, balancer := range []bool{false, true} {
		t.Run(fmt.Sprintf("balancer:%v", balancer), func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				c.createGroup(true, 16, "T")
				leader := c.leader()
				endpoint := (leader + 1) % 3
				java := asStockClient(t, "JAVA", "5.0.7")
				if balancer {
					java = metadata.AppendToOutgoingContext(java, "X-Forwarded-Proto", "https")
				}
				app := c.dialWithTelemetry(java, endpoint)
				pass(time.Second)
				go pollAsJava(java, app, pushReceive(32))

				pass(javaPoll - time.Second)
				c.net.Cut(hostOf(leader), hostOf(endpoint))
				send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
				pass(javaDeadline - javaPoll + 2*time.Second)
				c.net.HealAll()

				pass(time.Second)
				c.wantFirstDelivery(leader)
			})
		})
	}
}

// The receive's answer is held up beyond the client's deadline, so the client repeats its attempt, at another proxy.
// The first proxy learns nothing of that before its pop reaches the leader.
func TestALatePopFreesNoMessageOfARepetitionAtAnotherProxy(t *testing.T) {
	for language, version := range map[string]string{"JAVA": "5.0.7", "DOTNET": "5.2.1"} {
		for _, ordered := range []bool{false, true} {
			for _, cutAfterwards := range []time.Duration{200 * time.Millisecond, time.Second} {
				t.Run(fmt.Sprintf("%s/ordered:%v/%v", language, ordered, cutAfterwards), func(t *testing.T) {
					bubble(t, 3, func(t *testing.T, c *cluster) {
						c.createGroup(ordered, 16, "T")
						c.repeatAtAnotherProxy(t, asStockClient(t, language, version), cutAfterwards)
					})
				})
			}
		}
	}
}

// repeatAtAnotherProxy lets a receive time out at a member that is cut off, and repeats it at another member.
func (c *cluster) repeatAtAnotherProxy(t *testing.T, client context.Context, cutAfterwards time.Duration) {
	leader := c.leader()
	first, second := (leader+1)%3, (leader+2)%3
	app, elsewhere := c.dialWithTelemetry(client, first), c.dialWithTelemetry(client, second)
	pass(time.Second)
	c.receiveThrough(client, first, pushReceive(1))

	c.net.Cut(hostOf(first), hostOf(leader))
	c.net.Cut(hostOf(first), hostOf(second))
	time.AfterFunc(javaPoll, func() { c.net.Cut(appHost, hostOf(first)) })
	req := pushReceive(1)
	pollAsJava(client, app, req)
	c.net.Heal(appHost, hostOf(first))

	send(t, c.dial(leader), newMessage("T", "a"), pb.Code_OK)
	pass(javaPause)
	if code, messages := pollAsJava(client, elsewhere, req); messages != 1 {
		t.Fatalf("the repetition gets %v and %d messages", code, messages)
	}

	pass(cutAfterwards)
	c.net.HealAll()
	if _, messages := pollAsJava(client, elsewhere, pushReceive(1)); messages > 0 {
		t.Error("the message is delivered again while its job runs")
	}
}

func TestAFailOverFailsNoIdleReceive(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		for _, after := range []time.Duration{time.Second, 15 * time.Second, 19600 * time.Millisecond, 19900 * time.Millisecond} {
			t.Run(fmt.Sprintf("ordered:%v/%v", ordered, after), func(t *testing.T) {
				bubble(t, 3, func(t *testing.T, c *cluster) {
					c.createGroup(ordered, 16, "T")
					leader := c.leader()
					endpoint := (leader + 1) % 3
					java := asStockClient(t, "JAVA", "5.2.2")
					app := c.dialWithTelemetry(java, endpoint)
					answered := make(chan pb.Code)
					go func() {
						code, _ := pollAsJava(java, app, pushReceive(32))
						answered <- code
					}()

					pass(after)
					c.net.Isolate(hostOf(leader))
					defer c.net.HealAll()
					if code := <-answered; code != pb.Code_MESSAGE_NOT_FOUND {
						t.Errorf("the receive is answered %v", code)
					}
				})
			})
		}
	}
}

func TestALatePopFreesNoMessageOfALiteConsumer(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		c.createParent()
		c.bind("g")
		leader := c.leader()
		first, second := (leader+1)%3, (leader+2)%3
		l := newLiteClient(t, c.dial(second), "one", pb.ClientType_LITE_PUSH_CONSUMER)
		l.subscribe("chat")
		ctx := as(t.Context(), l.id)
		poll := func(member int, attempt string) int {
			req := l.request()
			req.AttemptId = &attempt
			_, messages := pollAsJava(ctx, c.dial(member), req)
			return messages
		}
		poll(first, "before")

		c.net.Cut(hostOf(first), hostOf(leader))
		c.net.Cut(hostOf(first), hostOf(second))
		poll(first, "kept")
		sendLite(t, c.dial(leader), "chat", "a")
		if poll(second, "kept") != 1 {
			t.Fatal("the message is not delivered")
		}

		c.net.HealAll()
		for i := range 10 { // longer than a lease that is not renewed
			if poll(second, fmt.Sprint("later ", i)) > 0 {
				t.Fatal("the message is delivered again while its job runs")
			}
		}

		sendLite(t, c.dial(leader), "chat", "b")
		if poll(first, "kept") != 1 {
			t.Error("a repetition does not get the message of its attempt")
		}
	})
}

func TestALateLitePopFreesOnlyLeasesFromBeforeTheDeadline(t *testing.T) {
	for _, isRepeated := range []bool{false, true} {
		t.Run(fmt.Sprintf("repeated:%v", isRepeated), func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				c.createParent()
				c.bind("g")
				leader := c.leader()
				first, second := (leader+1)%3, (leader+2)%3
				l := newLiteClient(t, c.dial(second), "one", pb.ClientType_LITE_PUSH_CONSUMER)
				l.subscribe("chat")
				java := metadata.NewOutgoingContext(t.Context(), metadata.Pairs(
					"x-mq-client-id", l.id, "x-mq-language", "JAVA", "x-mq-client-version", "5.2.1"))
				poll := func(member int, attempt string) int {
					req := l.request()
					req.AttemptId = &attempt
					_, messages := pollAsJava(java, c.dial(member), req)
					return messages
				}
				listenTo(java, t, c.dial(first), consuming("g", "T", pb.ClientType_LITE_PUSH_CONSUMER))
				pass(time.Second)

				go poll(first, "x")
				pass(javaPoll - time.Second)
				c.net.Cut(hostOf(leader), hostOf(first))
				if !isRepeated {
					sendLite(t, c.dial(leader), "chat", "a") // its answer is lost
				}
				pass(javaDeadline - javaPoll + time.Second + javaPause)
				if isRepeated {
					sendLite(t, c.dial(leader), "chat", "a")
					if poll(second, "x") != 1 {
						t.Fatal("the repetition gets no message")
					}
				}

				c.net.HealAll()
				if messages := poll(second, "y"); (messages == 0) != isRepeated {
					t.Errorf("the next receive gets %d messages", messages)
				}
			})
		})
	}
}
