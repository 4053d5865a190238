package light

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

func TestPullsOfLightQueues(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.startWithParent()
		to := c.at()
		want := func(p queuePull, err error, code int32, next int64, bodies string) {
			t.Helper()
			if err != nil || p.code != code || p.next != next || bodiesOf(p.messages) != bodies {
				t.Errorf("got %d, next %d, %q, %v; want %d, next %d, %q", p.code, p.next, bodiesOf(p.messages), err, code, next, bodies)
			}
		}
		began := time.Now()
		p, err := to.pullQueue(queueA, 0, 12*time.Second)
		want(p, err, protocol.PullNotFound, 0, "")
		if time.Since(began) < 12*time.Second {
			t.Errorf("the long poll ended after %v", time.Since(began))
		}

		var waits []func()
		for _, m := range []*simcluster.Member{c.Leader(), c.Follower()} {
			waits = append(waits, c.inBackground(func() {
				p, err := c.via(m).pullQueue(queueA, 0, 20*time.Second, "subscription", "red")
				want(p, err, protocol.Success, 2, "red")
			}))
		}
		began = time.Now()
		c.Must(to.dispatch(queueA, "blue", message.PropertyTags, "blue", "size", "9"))
		c.Must(to.dispatch(queueA, "red", message.PropertyTags, "red", "size", "1"))
		for _, wait := range waits {
			wait()
		}
		if took := time.Since(began); took > 500*time.Millisecond {
			t.Errorf("the long polls were woken after %v of virtual time", took)
		}
		to.wantQueue(queueA, 0, "blue", "expressionType", "SQL92", "subscription", "size > 5")

		for _, m := range []*simcluster.Member{c.Leader(), c.Follower()} {
			p, err = c.via(m).pullQueue(queueA, math.MaxInt64, 0)
			want(p, err, protocol.PullOffsetMoved, 2, "")
			_, err = c.via(m).pullQueue(queueA, 0, 0, "queueId", 1)
			c.refused(err, protocol.InvalidParameter, "only queue 0")
		}
		_, err = to.pullQueue(queueA, 2, 0, "sysFlag", protocol.PullSubscription|protocol.PullCommitOffset, "commitOffset", 1)
		c.Must(err)
		c.Pass(time.Second)
		to.wantOffset(protocol.CodeQueryConsumerOffset, queueA, 1)
		if c.State().Group(deviceGroup) != nil {
			t.Error("the device's consumer group was created")
		}
	})
}

func TestOffsetsOfLightQueues(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.startWithParent()
		to := c.via(c.Follower())
		to.wantOffset(protocol.CodeGetEarliestMsgStoreTime, queueA, -1)
		var stored []int64
		for i := range 3 {
			to.dispatchAll(queueA, "m")
			p, err := c.at().pullQueue(queueA, int64(i), 0)
			c.Must(err)
			stored = append(stored, p.messages[0].StoreTimestamp)
		}
		to.wantOffset(protocol.CodeGetMinOffset, queueA, 0)
		to.wantOffset(protocol.CodeGetMaxOffset, queueA, 3)
		to.wantOffset(protocol.CodeGetEarliestMsgStoreTime, queueA, stored[0])
		to.wantOffset(protocol.CodeSearchOffsetByTimestamp, queueA, 1, "timestamp", stored[1])
		to.wantOffset(protocol.CodeSearchOffsetByTimestamp, queueA, 2, "timestamp", stored[1]+1)
		to.wantOffset(protocol.CodeSearchOffsetByTimestamp, queueA, 1, "timestamp", stored[1]+1, "boundaryType", "UPPER")
		to.wantOffset(protocol.CodeSearchOffsetByTimestamp, queueA, 2, "timestamp", int64(math.MaxInt64), "boundaryType", "UPPER")
		to.wantOffset(protocol.CodeQueryConsumerOffset, queueA, 0)
		_, err := to.queueOffset(protocol.CodeQueryConsumerOffset, queueA, "setZeroIfNotFound", false)
		c.refused(err, protocol.QueryNotFound, "")
		to.wantStartOfJava500(queueA)
		c.refused(to.commitQueue(queueA, "unknown", 1), protocol.SubscriptionGroupNotExist, "unknown")
		c.refused(to.commitQueue(queueA, deviceGroup, -1), protocol.InvalidParameter, "negative")
		c.Must(to.commitQueue(queueA, deviceGroup, math.MaxInt64))
		to.wantOffset(protocol.CodeQueryConsumerOffset, queueA, 3)
		c.Must(to.commitQueue(queueA, deviceGroup, 2))

		c.Leader().Node.Crash()
		to = c.at()
		to.wantOffset(protocol.CodeQueryConsumerOffset, queueA, 2)
		c.Follower().Node.Crash()
		c.Pass(5 * time.Second)
		c.refused(to.commitQueue(queueA, deviceGroup, 3), protocol.ServiceNotAvailable, "no leader")
		_, err = to.popQueue(queueA, deviceGroup, 0)
		c.refused(err, protocol.ServiceNotAvailable, "no leader")
	})
}

func TestPopsOfLightQueues(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.startWithParent()
		c.Must(c.at().putGroup("g", func(g *protocol.SubscriptionGroupConfig) { g.RetryMaxTimes = 1 }))
		to := c.via(c.Follower())
		var first []message.Message
		wait := c.inBackground(func() { first, _ = to.popQueue(queueA, "g", 20*time.Second, "initMode", protocol.InitFromLast) })
		to.dispatchAll(queueA, "m0")
		wait()
		if bodiesOf(first) != "m0" {
			t.Fatalf("the long poll got %q", bodiesOf(first))
		}
		to.dispatchAll(queueA, "m1", "m2")
		rest := to.wantPopped(queueA, "g", 0, "m1 m2")
		for range 2 {
			c.Must(to.ackQueue(queueA, "g", rest[0]))
		}
		c.Must(to.ask(protocol.CodeChangeMessageInvisibleTime, receiptFields(queueA, "g", rest[1], "invisibleTime", 12_000), nil))
		c.refused(to.ackQueue(queueA, "g", rest[1]), protocol.NoMessage, "somebody else")

		c.Leader().Node.Crash()
		to = c.at()
		if again := to.wantPopped(queueA, "g", 10*time.Second, "m0"); again[0].ReconsumeTimes != 1 {
			t.Errorf("the second delivery counts %d earlier ones", again[0].ReconsumeTimes)
		}
		c.refused(to.ackQueue(queueA, "g", first[0]), protocol.NoMessage, "somebody else")
		last := to.wantPopped(queueA, "g", 20*time.Second, "m2") // meanwhile m0 has used up its retries
		c.Must(to.ackQueue(queueA, "g", last[0]))
		to.wantOffset(protocol.CodeQueryConsumerOffset, queueA, 3, "consumerGroup", "g")
		to.wantQueue("%DLQ%g", 0, "m0", "consumerGroup", "g")
		to.wantQueue(queueA, 0, "m0 m1 m2")

		ordered := []any{"order", true, "maxMsgNums", 1, "attemptId", "first"}
		to.wantPopped(queueA, deviceGroup, 0, "m0", ordered...)
		to.wantPopped(queueA, deviceGroup, 0, "", "order", true)
		c.Must(to.ackQueue(queueA, deviceGroup, to.wantPopped(queueA, deviceGroup, 0, "m0", ordered...)[0]))
		to.wantPopped(queueA, deviceGroup, 0, "", "exp", "red")
		to.wantOffset(protocol.CodeQueryConsumerOffset, queueA, 3)

		for field, value := range map[string]any{"maxMsgNums": 33, "invisibleTime": 0, "initMode": 2, "queueId": 1, "topic": "%LMQ%a/b"} {
			_, err := to.popQueue(queueA, "g", 0, field, value)
			c.refused(err, protocol.InvalidParameter, "")
		}
		c.refused(to.ask(protocol.CodePeekMessage, fields{"consumerGroup", "g", "topic", queueA}, nil), protocol.RequestCodeNotSupported, "light queues")
	})
}

// An orderly push consumer reads only the queues that it has locked.
func TestLocksOfLightQueues(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.startWithParent()
		c.at().dispatchAll(queueA, "m0")
		queues := []protocol.MessageQueue{{Topic: queueA, BrokerName: c.Name}, {Topic: queueA, BrokerName: c.Name, QueueID: 1},
			{Topic: "%LMQ%missing", BrokerName: c.Name}}
		request := func(client string) []byte {
			return protocol.LockBatchRequest{ClientID: client, ConsumerGroup: "g", MQSet: queues}.Encode()
		}
		wantLocked := func(client string, want ...protocol.MessageQueue) {
			t.Helper()
			resp, err := c.at().invoke(protocol.CodeLockBatchMQ, nil, request(client))
			c.Must(err)
			var got protocol.LockBatchResponse
			c.Must(got.Decode(resp.Body))
			if !slices.Equal(got.LockOKMQSet, want) {
				t.Fatalf("%s has locked %v, want %v", client, got.LockOKMQSet, want)
			}
		}
		wantLocked("first", queues[0])
		c.transferLeadership()
		wantLocked("second")
		c.Must(c.at().ask(protocol.CodeUnlockBatchMQ, nil, request("first")))
		wantLocked("second", queues[0])
	})
}

func TestLightQueuesAreReadFromTheArchiveAndAfterARestore(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		store := &memstore.Store{}
		c.configure(withTier(store))
		c.startWithParent()
		c.at().dispatchAll(queueA, "m0", "m1")
		c.at().dispatchAll(queueB, "b0")
		c.Must(c.at().commitQueue(queueA, deviceGroup, 1))
		c.EvictAll()
		c.at().dispatchAll(queueA, "m2")

		store.SetFaults(func(memstore.Request) memstore.Fault { return memstore.Fault{Err: fmt.Errorf("the store is down")} })
		c.at().wantQueue(queueA, 0, "")
		c.at().wantPopped(queueA, "%LMQ%popper", time.Second, "")
		store.SetFaults(nil)
		c.at().wantPopped(queueA, "%LMQ%popper", 20*time.Second, "m0 m1 m2")
		c.at().wantQueue(queueB, 0, "b0")

		c.restore()
		at, err := c.at().queueOffset(protocol.CodeQueryConsumerOffset, queueA)
		c.Must(err)
		c.at().dispatchAll(queueA, "m3")
		c.at().wantQueue(queueA, at, "m1 m2 m3")
		c.at().wantQueue(queueA, 3, "m0 m1 m2 m3") // an offset from before the restore skips nothing
	})
}

func TestReadsOfLightQueuesAreChargedToTheParentTopic(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.startWithParent()
		to := c.at()
		const count = 12
		for range count {
			to.dispatchAll(queueA, "m")
		}
		c.Must(to.ask(admin.CodeSetQuota, &admin.QuotaHeader{Subject: "Topic:" + parentTopic, Limits: admin.QuotaLimits{admin.LimitConsumeMessages: 2}}, nil))
		for name, read := range map[string]func(from int) ([]message.Message, error){
			"pull": func(from int) ([]message.Message, error) {
				p, err := to.pullQueue(queueA, int64(from), 10*time.Second)
				return p.messages, err
			},
			"pop": func(int) ([]message.Message, error) {
				return to.popQueue(queueA, deviceGroup, 10*time.Second, "invisibleTime", 60_000)
			},
		} {
			began := time.Now()
			for got := 0; got < count; {
				messages, err := read(got)
				c.Must(err)
				got += len(messages)
			}
			if took := time.Since(began); took < 3*time.Second {
				t.Errorf("%s: %d messages took %v of virtual time at 2 per second", name, count, took)
			}
		}
	})
}

func TestLightQueuesAreAssignedInEveryBrokerGroupOfTheirParent(t *testing.T) {
	simulateGroups(t, []int{1, 1}, func(c *cluster) {
		c.startWithParent()
		c.Must(c.via(c.Groups[1].Leader()).putTopic(parentTopic, 2, ""))
		assigned := func() (all []protocol.QueueAssignment) {
			request := protocol.QueryAssignmentRequest{Topic: queueB, ConsumerGroup: "g", ClientID: "c", MessageModel: "BROADCASTING"}
			resp, err := c.at().invoke(protocol.CodeQueryAssignment, nil, request.Encode())
			c.Must(err)
			var response protocol.QueryAssignmentResponse
			c.Must(response.Decode(resp.Body))
			return response.Assignments
		}
		if got := assigned(); len(got) != 1 || got[0].MessageQueue != (protocol.MessageQueue{Topic: queueB, BrokerName: "g0"}) {
			t.Errorf("without a parent: %+v", got)
		}
		c.at().dispatchAll(queueB, "first")
		c.via(c.Groups[1].Leader()).dispatchAll(queueB, "second")
		c.Must(c.at().putGroup("g", nil))
		c.Must(c.at().ask(protocol.CodeSetMessageRequestMode, nil, protocol.RequestMode{Topic: queueB, ConsumerGroup: "g", Mode: protocol.ModePop}.Encode()))
		if got := assigned(); len(got) != 2 || got[1].MessageQueue != (protocol.MessageQueue{Topic: queueB, BrokerName: "g1"}) || got[1].Mode != protocol.ModePop {
			t.Errorf("with a parent: %+v", got)
		}
		c.via(c.Groups[1].Leader()).wantQueue(queueB, 0, "second")
	})
}

func TestAdministrationOfLightQueues(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.startWithParent()
		to, leader := c.at(), c.at().firstLeader()
		to.dispatchAll("%LMQ%a1,%LMQ%a2,%LMQ%a3,%LMQ%b", "m0", "m1")
		c.Must(to.send("other", "x", message.PropertyMultiDispatch, "%LMQ%a0"))
		for request, want := range map[lightadmin.Request]string{
			{Limit: 2}: "%LMQ%a0 %LMQ%a1, more: true, of 5",
			{Topic: parentTopic, Prefix: "%LMQ%a", Limit: 2}:                   "%LMQ%a1 %LMQ%a2, more: true, of 4",
			{Topic: parentTopic, Prefix: "%LMQ%a", Limit: 2, After: "%LMQ%a1"}: "%LMQ%a2 %LMQ%a3, more: false, of 4",
		} {
			page, err := to.listQueues(request)
			if got := fmt.Sprintf("%s, more: %t, of %d", queueNames(page), page.More, page.Total); err != nil || got != want {
				t.Errorf("%+v: %s, %v; want %s", request, got, err, want)
			}
		}
		_, err := to.listQueues(lightadmin.Request{Limit: lightadmin.LimitMax + 1})
		c.refused(err, protocol.InvalidParameter, "limit")

		c.Must(to.commitQueue("%LMQ%b", "%LMQ%1", 1))
		to.wantPopped("%LMQ%b", "%LMQ%2", 0, "m0", "maxMsgNums", 1)
		wantConsumers := func(r lightadmin.Request, more bool, want ...lightadmin.Consumer) {
			t.Helper()
			r.Topic = "%LMQ%b"
			d, err := lightadmin.Describe(c.Ctx, leader, r)
			if err != nil || d.Parent != parentTopic || d.MaxOffset != 2 || d.More != more || !reflect.DeepEqual(d.Consumers, want) {
				t.Errorf("%+v: %+v, %v", r, d, err)
			}
		}
		second := lightadmin.Consumer{Group: "%LMQ%2", Lag: 2, InFlight: 1}
		wantConsumers(lightadmin.Request{Limit: 1}, true, lightadmin.Consumer{Group: "%LMQ%1", Offset: 1, Lag: 1})
		wantConsumers(lightadmin.Request{After: "%LMQ%1"}, false, second)
		c.Must(lightadmin.Delete(c.Ctx, leader, lightadmin.Request{Topic: "%LMQ%b", Group: "%LMQ%1"}))
		wantConsumers(lightadmin.Request{}, false, second)

		resp, err := to.invoke(placement.CodeHoldings, nil, []byte("{}"))
		if want := "the light queues of topic events have 8 messages to consume"; err != nil || !strings.Contains(string(resp.Body), want) {
			t.Errorf("a retirement is told %+v, %v; want %q", resp, err, want)
		}

		c.enableAuthorization()
		c.newUser("stranger")
		c.Must(to.as(c.Client).ask(protocol.CodeAuthCreateACL, fields{"subject", "User:stranger"},
			[]byte(`{"subject":"User:stranger","policies":[{"entries":[{"resource":"Topic:%LMQ%*","actions":["All"],"decision":"Allow"}]}]}`)))
		stranger := to.as(c.NewClient("stranger", "stranger-password"))
		for code, topics := range map[int32][]string{lightadmin.CodeList: {"", parentTopic}, lightadmin.CodeDescribe: {"%LMQ%b"}, lightadmin.CodeDelete: {"%LMQ%b"}} {
			for _, topic := range topics {
				c.refused(stranger.ask(code, &lightadmin.Request{Topic: topic}, nil), protocol.NoPermission, "no permission")
			}
		}
		leader = c.at().firstLeader()
		for range 2 {
			c.Must(lightadmin.Delete(c.Ctx, leader, lightadmin.Request{Topic: "%LMQ%b"}))
		}
		_, err = lightadmin.Describe(c.Ctx, leader, lightadmin.Request{Topic: "%LMQ%b"})
		c.refused(err, protocol.TopicNotExist, "does not exist")
	})
}
