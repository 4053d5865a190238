package proxy

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/grpcapp"
)

// audience is consumer group g, which has topic T broadcast to it. Messages have numbers as their ids.
type audience struct {
	*cluster
	sent      int
	listeners []*listener
}

type listener struct {
	*grpcapp.Consumer
	mu  sync.Mutex
	got []string
}

func withAudience(t *testing.T, members int, test func(*testing.T, *audience)) {
	bubble(t, members, func(t *testing.T, c *cluster) {
		a := &audience{cluster: c}
		c.createGroup(false, 1, "T")
		a.sim.Must(a.set(topicattr.AttributeMessageModel, topicattr.Broadcasting))
		defer func() {
			for _, l := range a.listeners {
				l.Close()
			}
		}()
		test(t, a)
	})
}

func (a *audience) set(attribute, value string) error {
	group := protocol.DefaultSubscriptionGroupConfig("g")
	group.RetryMaxTimes, group.Attributes = 1, map[string]string{"+" + attribute: value}
	return a.admin.Admin().CreateGroup(a.sim.Ctx, "c", group)
}

// join returns an instance that has subscribed at the leader's node, and that fails at the given messages.
func (a *audience) join(s grpcapp.Subscription, failsAt ...string) *listener {
	l := &listener{}
	s.Group, s.Topic, s.Batch, s.Backoff = "g", "T", 16, time.Second
	s.Fails = func(id string, _ int) bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.got = append(l.got, id)
		return slices.Contains(failsAt, id)
	}
	o := grpcapp.Options{ID: fmt.Sprint("cache", len(a.listeners)), Dial: a.net.Host(appHost).Dial, Ledger: &grpcapp.Ledger{}}
	o.Ledger.Subscribed(s)
	for i := range a.members {
		o.Endpoints = append(o.Endpoints, hostOf((a.leader()+i)%len(a.members))+":8081")
	}
	var err error
	l.Consumer, err = grpcapp.NewConsumer(o, s)
	a.sim.Must(err)
	a.listeners = append(a.listeners, l)
	a.eventually("the instance has started", l.Known)
	return l
}

func (a *audience) start(s grpcapp.Subscription, failsAt ...string) *listener {
	l := a.join(s, failsAt...)
	l.Start()
	return l
}

// send sends a message with each of the tags, and gives the instances time for them.
func (a *audience) send(tags ...string) {
	producer := a.admin.NewProducer(client.ProducerOptions{Group: "shop", RetryFor: time.Minute})
	for _, tag := range tags {
		a.sent++
		_, err := producer.Send(a.sim.Ctx, &client.Message{Topic: "T", Body: []byte("x"), Tags: tag, UniqueID: strconv.Itoa(a.sent)})
		a.sim.Must(err)
	}
	pass(6 * time.Second)
}

// wantGot compares the deliveries to each instance since the last call.
func (a *audience) wantGot(want ...string) {
	a.t.Helper()
	for i, l := range a.listeners {
		l.mu.Lock()
		slices.Sort(l.got)
		if got := strings.Join(l.got, " "); got != want[i] {
			a.t.Errorf("instance %d got %q, want %q", i, got, want[i])
		}
		l.got = nil
		l.mu.Unlock()
	}
}

// wantLags compares the lag of the consumer group, and then that of each instance.
func (a *audience) wantLags(want ...int64) {
	a.t.Helper()
	c := a.sim.Groups[0].Leader().Broker().Inspector().Consumer("g")
	got := []int64{c.Lag}
	for _, l := range c.Instances.Lags {
		got = append(got, l.Lag)
	}
	if !slices.Equal(got, want) {
		a.t.Errorf("the lags are %v, want %v", got, want)
	}
}

var pushing, polling = grpcapp.Subscription{Push: true}, grpcapp.Subscription{}

func TestEachInstanceGetsEveryMatchingMessageSinceItJoined(t *testing.T) {
	withAudience(t, 3, func(t *testing.T, a *audience) {
		a.send("a")
		a.start(pushing)
		a.start(grpcapp.Subscription{Tag: "b"})
		a.send("a", "b")
		late := a.join(polling) // its first receive comes after its proxy has died
		a.send("a")
		a.wantGot("2 3 4", "3", "")
		a.wantLags(1, 0, 0, 1)

		a.sim.Groups[0].Leader().Node.Crash()
		a.send("b")
		late.Start()
		pass(5 * time.Minute)
		a.wantGot("5", "5", "4 5")
		a.wantLags(0, 0, 0, 0)
		if groups := a.sim.Groups[0].Leader().Broker().Inspector().Contradicting(); len(groups) > 0 {
			t.Error("different filters count as a contradiction")
		}
	})
}

func TestABroadcastMessageIsRetriedOnlyWhereItFailed(t *testing.T) {
	withAudience(t, 1, func(t *testing.T, a *audience) {
		a.start(pushing, "1")
		a.start(pushing)
		a.send("a", "a")
		a.wantGot("1 1 2", "1 2")
		a.wantLags(0, 0, 0)
		if dead := a.sim.Groups[0].Leader().Broker().Inspector().Consumer("g").DeadLetters; dead != 1 {
			t.Errorf("%s has %d messages, want 1", message.DLQTopic("g"), dead)
		}
	})
}

func TestInstancesThatHaveLeftLeaveNothingBehind(t *testing.T) {
	comeAndGo := func(instances int) func(*testing.T, *audience) {
		return func(t *testing.T, a *audience) {
			a.sim.Must(a.admin.Admin().CreateTopicAt(a.sim.Ctx, hostOf(0)+":10911", client.TopicSpec{Name: "T", Attributes: "+retention=1h"}))
			killed, stopped := a.join(polling), a.start(pushing)
			a.send("a")
			killed.Close()
			stopped.ShutDown()
			a.send("a")
			a.wantLags(2, 2)
			pass(5 * time.Minute)
			a.wantLags(0)

			a.send(slices.Repeat([]string{"a"}, 16)...) // so that every queue exists
			const untilPlacesExpire = time.Hour + 5*time.Minute
			pass(untilPlacesExpire)
			before := a.stateBytes()
			for i := range instances {
				l := a.join(polling)
				if i%50 == 0 { // it leaves with a lease
					l.Backoff, l.Fails = time.Hour, func(string, int) bool { return true }
					l.Start()
					a.send("a")
				}
				if i%4 == 0 {
					l.Close()
				} else {
					l.ShutDown()
				}
			}
			pass(5 * time.Minute)
			a.wantLags(0)
			pass(untilPlacesExpire)
			after := a.stateBytes()
			t.Logf("a snapshot has %d bytes, and had %d before", after, before)
			if after > before+64 { // it lists one more snapshot point
				t.Error("the state has grown")
			}
		}
	}
	withAudience(t, 1, comeAndGo(8))
	t.Run("a thousand", func(t *testing.T) {
		race.SkipLong(t)
		withAudience(t, 1, comeAndGo(1000))
	})
}

// Its session at the proxy has ended meanwhile, and so have its offsets.
func TestAnInstanceResumesAfterALongAbsence(t *testing.T) {
	withAudience(t, 1, func(t *testing.T, a *audience) {
		a.start(pushing)
		a.start(polling)
		a.send("a")
		a.wantGot("1", "1")
		a.net.Isolate(appHost)
		a.send("a")
		pass(10 * time.Minute)
		a.wantLags(0)
		a.send("a")
		a.net.HealAll()
		pass(2 * time.Minute)
		a.wantGot("2 3", "2 3")
	})
}

func TestANewBrokerGroupLearnsWhenAnInstanceJoinedThroughAnotherProxy(t *testing.T) {
	withAudience(t, 1, func(t *testing.T, a *audience) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		a.start(pushing)
		a.send("a")
		a.net.Isolate(appHost)
		pass(session.SessionExpiry + time.Minute)
		a.sim.Must(a.admin.Admin().CreateTopicAt(ctx, a.otherGroup(ctx, "broker-b", "10.0.1.1"), client.TopicSpec{Name: "T"}))
		a.sim.Must(a.set(topicattr.AttributeMessageModel, topicattr.Broadcasting))
		pass(time.Minute)
		_, err := a.admin.RefreshRoute(ctx, "T")
		a.sim.Must(err)
		a.send(slices.Repeat([]string{"a"}, 20)...)
		a.net.HealAll()
		pass(2 * time.Minute)
		if got := len(a.listeners[0].got); got != a.sent {
			t.Errorf("it got %d of %d messages", got, a.sent)
		}
	})
}

func (a *audience) stateBytes() (size int64) {
	leader := a.sim.Groups[0].Leader().Broker()
	index, err := leader.Boundary(a.sim.Ctx)
	a.sim.Must(err)
	a.eventually("the snapshot is written", func() bool {
		size = leader.Node().SnapshotBytesAt(index)
		return size > 0
	})
	return size
}

func TestAResetMovesEveryRunningInstance(t *testing.T) {
	withAudience(t, 1, func(t *testing.T, a *audience) {
		reset := func() error {
			header := &protocol.ResetOffsetHeader{Group: "g", Topic: "T", QueueID: -1, Offset: -1, Force: true}
			_, err := a.admin.Invoke(a.sim.Ctx, hostOf(0)+":10911", protocol.CodeInvokeBrokerToResetOffset, header, nil)
			pass(6 * time.Second)
			return err
		}
		a.send("a")
		first, second := a.start(pushing), a.start(polling)
		a.send("a")
		a.sim.Must(reset())
		a.wantGot("1 2 2", "1 2 2")
		first.ShutDown()
		second.ShutDown()
		pass(time.Minute)
		a.sim.Refused(reset(), "moves only running instances")
	})
}

func TestAChangeOfTheMessageModelLosesAndRepeatsNothing(t *testing.T) {
	withAudience(t, 1, func(t *testing.T, a *audience) {
		a.sim.Must(a.set(topicattr.AttributeMessageModel, topicattr.Clustering))
		first := a.start(pushing)
		a.send("a")
		first.ShutDown()
		a.send("a")
		a.sim.Must(a.set(topicattr.AttributeMessageModel, topicattr.Broadcasting))
		pass(time.Hour)
		a.start(pushing)
		a.send("a")
		a.wantGot("1", "2 3")

		slow := a.join(polling)
		a.send("a")
		a.listeners[1].ShutDown()
		a.sim.Must(a.set(topicattr.AttributeMessageModel, topicattr.Clustering))
		slow.Start()
		a.send("a")
		a.wantGot("", "4", "4 5")
		a.wantLags(0)

		a.sim.Must(a.set(topicattr.AttributeMessageModel, topicattr.Broadcasting)) // while it runs
		pass(time.Minute)
		a.send("a")
		a.wantGot("", "", "6")
	})
}

func TestWhatCannotBroadcastIsRefused(t *testing.T) {
	withAudience(t, 1, func(t *testing.T, a *audience) {
		for attribute, value := range map[string]string{topicattr.AttributeStart: "first", topicattr.AttributeFilterGrace: "1m", topicattr.AttributeLiteParent: "T"} {
			a.sim.Refused(a.set(attribute, value), "broadcasts cannot have the setting")
		}
		pop := &protocol.PopMessageHeader{ConsumerGroup: "g", Topic: "T", QueueID: protocol.AnyQueue, MaxMsgNums: 1, InvisibleTime: 1000}
		_, err := a.admin.Invoke(a.sim.Ctx, hostOf(0)+":10911", protocol.CodePopMessage, pop, nil)
		a.sim.Refused(err, "consumer group g broadcasts")

		stream, err := a.dial(0).ReceiveMessage(as(t.Context(), strings.Repeat("x", session.ClientIDMax)), receiveOf("T", time.Minute))
		a.sim.Must(err)
		if first, err := stream.Recv(); first.GetStatus().GetCode() == pb.Code_OK || !strings.Contains(first.GetStatus().GetMessage(), "client id has 1024 bytes") {
			t.Errorf("with the longest client id: %v, %v", first, err)
		}
	})
}
