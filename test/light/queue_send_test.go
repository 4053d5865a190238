package light

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	lightstate "github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestAMessageIsStoredOnceAndListedInEachLightQueue(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.startWithParent()
		c.at().dispatchAll(queueB, "b0")
		c.Must(c.via(c.Follower()).dispatch(queueA+","+queueB+","+queueA+",", "both", state.PropertyLightOffset, "7,7,7"))
		c.at().wantQueue(queueA, 0, "both")
		p, err := c.at().pullQueue(queueB, 1, 0)
		c.Must(err)
		m, properties := p.messages[0], message.ParseProperties(p.messages[0].Properties)
		if m.Topic != parentTopic || m.QueueID != 0 || m.QueueOffset != 1 || !strings.HasPrefix(properties[state.PropertyLightOffset], "-1,1,") ||
			!strings.HasPrefix(properties[message.PropertyMultiDispatch], queueA+","+queueB) {
			t.Errorf("got %s, queue %d, offset %d, %q", m.Topic, m.QueueID, m.QueueOffset, properties)
		}
		var stored []message.Message
		for queue := range 2 {
			p, err := c.at().pullQueue(parentTopic, 0, 0, "consumerGroup", "g", "queueId", queue)
			c.Must(err)
			stored = append(stored, p.messages...)
		}
		if len(stored) != 2 || strings.Contains(stored[0].Properties+stored[1].Properties, state.PropertyLightOffset) {
			t.Errorf("the parent has %+v, want two messages without claimed offsets", stored)
		}
	})
}

func (to target) dispatchBatch(queues ...string) error {
	var body []byte
	for i, names := range queues {
		body = message.AppendBatchPart(body, message.BatchPart{Body: fmt.Append(nil, "part", i), Properties: encodeProperties(message.PropertyMultiDispatch, names)})
	}
	return to.ask(protocol.CodeSendBatchMessage, fields{"a", "p", "b", parentTopic, "e", 0, "m", true}, body)
}

func TestRefusedSendsToLightQueuesStoreNothing(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.LightQueuesMax = 3 })
		c.startWithParent()
		to := c.at()
		c.Must(to.putTopic("chat", 1, "+message.type=LITE"))
		c.Must(to.send("chat", "x", message.PropertyLiteTopic, "s1", message.PropertyMultiDispatch, "%LMQ%chat,"+topicattr.LiteQueue("chat", "s1")))
		const illegal, limit = protocol.MessageIllegal, protocol.LightQueueQuotaExceeded
		for _, name := range []string{"a", "%LMQ%", "%LMQ%a/b", "%LMQ%a\n", "%LMQ%" + strings.Repeat("a", lightstate.NameBytesMax)} {
			c.refused(to.dispatch(queueA+","+name, "x"), illegal, "the name of a light queue")
		}
		c.refused(to.dispatch(topicattr.LiteQueue("chat", "s1"), "x"), illegal, "reserved for lite topics")
		c.refused(to.dispatch(topicattr.LiteQueue(parentTopic, "s1"), "x"), illegal, "reserved for lite topics")
		c.refused(to.send(parentTopic, "x", message.PropertyLiteTopic, "s1"), illegal, "message.type is not LITE")
		c.refused(to.send("chat", "x", message.PropertyLiteTopic, "a$b"), illegal, "the name of a lite topic")
		c.refused(to.send(message.BenchmarkTopic, "x", message.PropertyMultiDispatch, queueA), illegal, "have no light queues")
		c.refused(to.dispatch(queueA, "x", "padding", strings.Repeat("x", message.PropertiesMax-300)), illegal, "the limit with its light queues")
		c.refused(to.dispatch(strings.Repeat(queueA+",", lightstate.NamesMax+1), "x"), limit, "the limit is 4096")
		for _, pending := range [][]string{nil, {message.PropertyDelay, "1"}} {
			c.refused(to.dispatch(queueA+",%LMQ%chat", "x", pending...), illegal, "%LMQ%chat holds messages of another topic")
			c.refused(to.dispatch(queueA+","+queueB, "x", pending...), limit, "limits.light_queues")
		}
		c.refused(to.dispatchBatch("", queueA, queueB), limit, "limits.light_queues")
		c.refused(to.dispatchBatch(queueA, "%LMQ%chat"), illegal, "another topic")
		c.refused(to.putTopic(queueA, 1, ""), protocol.InvalidParameter, "needs no creation")
		c.refused(to.send(queueA, "x"), protocol.InvalidParameter, "needs no creation")
		c.Pass(2 * time.Second)
		for queue := range 2 {
			to.wantOffset(protocol.CodeGetMaxOffset, parentTopic, 0, "queueId", queue)
		}

		c.Must(to.dispatchBatch("", queueA, "", queueA))
		to.dispatchAll(queueA, "at-the-limit")
		to.wantQueue(queueA, 0, "part1 part3 at-the-limit")
		c.Must(to.ask(protocol.CodeDeleteTopicInBroker, fields{"topic", queueA}, nil))
		to.dispatchAll(queueB, "room-again")
	})
}

func TestPendingMessagesAreListedWhenTheyAreReleased(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.startWithParent()
		to := c.at()
		c.Must(to.dispatch(queueA, "delayed", message.PropertyDelay, "2"))
		c.Must(to.dispatch(queueA, "scheduled", message.PropertyTimerDelaySec, "8"))
		for body, outcome := range map[string]int32{"committed": message.FlagCommit, "rolled-back": message.FlagRollback} {
			resp, err := to.sendTo(parentTopic, 0, body, message.PropertyMultiDispatch, queueB, message.PropertyTransaction, "true", message.PropertyProducerGroup, "p")
			c.Must(err)
			id, _ := resp.Ext.Get("msgId")
			var position int64
			_, err = fmt.Sscanf(id[len(id)-16:], "%x", &position)
			c.Must(err)
			c.Must(to.ask(protocol.CodeEndTransaction, fields{"topic", parentTopic, "producerGroup", "p", "tranStateTableOffset", numberField(resp, "queueOffset"),
				"commitLogOffset", position, "commitOrRollback", outcome}, nil))
		}
		to.wantQueue(queueA, 0, "")
		c.Leader().Node.Crash()
		c.Pass(15 * time.Second)
		c.at().wantQueue(queueA, 0, "delayed scheduled")
		c.at().wantQueue(queueB, 0, "committed")
	})
}

func TestPendingMessagesCannotCreateQueuesWithoutBound(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.LightQueuesMax, o.Raft.Level = 24, state.LevelSafeguards-1 })
		c.startWithParent()
		to := c.at()
		names := func(prefix string, count int) (list string) {
			for i := range count {
				list += fmt.Sprintf("%%LMQ%%%s%d,", prefix, i)
			}
			return list
		}
		const limit = protocol.LightQueueQuotaExceeded
		kinds := [][]string{{message.PropertyDelay, "2"}, {message.PropertyTimerDelaySec, "5"},
			{message.PropertyTransaction, "true", message.PropertyProducerGroup, "p"}}
		for _, kind := range kinds {
			c.refused(to.dispatch(names("a", 9), "x", kind...), limit, "the limits are 8")
			c.refused(to.dispatch(names(strings.Repeat("a", 600), 2), "x", kind...), limit, "the limits are 8")
			c.Must(to.dispatch(names(kind[0], 8), "pending", kind...))
		}
		to.dispatchAll(names("ordinary", 24), "m")
		for _, kind := range kinds { // a queue that exists now may be gone at the release
			c.refused(to.dispatch("%LMQ%ordinary0", "x", kind...), limit, "3 delayed, scheduled or half messages")
		}
		c.Must(to.send(parentTopic, "unlisted", kinds[0]...))

		c.Pass(10 * time.Second)
		for _, kind := range kinds[:2] {
			to.wantQueue("%LMQ%"+kind[0]+"7", 0, "pending")
			c.refused(to.dispatch(queueA, "x", kind...), limit, "limit of 24")
			c.Must(to.dispatch("%LMQ%ordinary0", "room-again", kind...))
		}
	})
}

func TestLightQueuesInTheHeaderOfABatchAreRefused(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.Start()
		to := c.at()
		c.Must(to.putTopic("chat", 1, "+message.type=LITE"))
		for name, value := range map[string]string{message.PropertyMultiDispatch: queueA, message.PropertyLiteTopic: "s1"} {
			send := func(parts ...string) error {
				var body []byte
				for _, own := range parts {
					body = message.AppendBatchPart(body, message.BatchPart{Body: []byte("m"), Properties: encodeProperties(name, own)})
				}
				return to.ask(protocol.CodeSendBatchMessage, fields{"a", "p", "b", "chat", "e", 0, "m", true, "i", encodeProperties(name, value)}, body)
			}
			for _, parts := range [][]string{{"", ""}, {value, ""}, {value + "x", value}} {
				c.refused(send(parts...), protocol.MessageIllegal, name+" is refused in the header")
			}
			c.Must(send(value, value))
		}
		to.wantOffset(protocol.CodeGetMaxOffset, "chat", 4)
		to.wantQueue(queueA, 0, "m m")
		to.wantQueue(topicattr.LiteQueue("chat", "s1"), 0, "m m")

		migrated := func(lite string) string {
			return encodeProperties(message.PropertyMirroredFrom, "x", message.PropertyLiteTopic, lite)
		}
		var body []byte
		for _, lite := range []string{"s2", "s3"} {
			body = message.AppendBatchPart(body, message.BatchPart{Body: []byte(lite), Properties: migrated(lite)})
		}
		c.Must(to.ask(protocol.CodeSendBatchMessage, fields{"a", topicattr.MigrationProducer, "b", "chat", "e", 0, "m", true, "i", migrated("s2")}, body))
		to.wantQueue(topicattr.LiteQueue("chat", "s3"), 0, "s3")
	})
}

func TestCopiesAreNotListedAgain(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.startWithParent()
		to := c.at()
		c.Must(to.putTopic("chat", 1, "+message.type=LITE"))
		c.Must(to.putGroup("g", nil))
		to.dispatchAll(queueA, "original")
		p, err := to.pullQueue(queueA, 0, 0)
		c.Must(err)
		for _, level := range []int{1, -1} {
			c.Must(to.ask(protocol.CodeConsumerSendMsgBack, fields{"group", "g", "offset", int64(p.messages[0].PhysicalOffset), "delayLevel", level}, nil))
		}
		for _, delay := range []string{"0", "1"} {
			c.Must(to.send("%RETRY%g", "retry", message.PropertyMultiDispatch, queueB, message.PropertyDelay, delay))
			c.Must(to.sendMarked(deadletter.ProducerGroup, parentTopic, "copy", message.PropertyMultiDispatch, queueA+","+queueB, message.PropertyDelay, delay))
		}
		c.Must(to.sendMarked(deadletter.ProducerGroup, "chat", "resent", message.PropertyLiteTopic, "s1", message.PropertyMultiDispatch, queueB))
		for range 2 {
			c.Must(to.send("chat", "once", message.PropertyLiteTopic, "s1", message.PropertyUniqueKey, "01"))
			c.Must(to.putTopic("chat", 1, "+dedup.window=1m"))
		}
		c.Must(to.send("chat", "once", message.PropertyLiteTopic, "s1", message.PropertyUniqueKey, "01")) // a duplicate of the second
		c.Pass(2 * time.Second)
		to.wantOffset(protocol.CodeGetMaxOffset, "%RETRY%g", 3)
		to.wantQueues(topicattr.LiteQueue("chat", "s1") + " " + queueA)
		to.wantQueue(queueA, 0, "original")
		to.wantQueue(topicattr.LiteQueue("chat", "s1"), 0, "resent once once")
	})
}

func TestLightQueuesWaitForTheUpgrade(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.Raft.Level = state.LevelTopicKinds - 1 })
		c.startWithParent()
		to := c.at()
		const text = "release 0.7"
		c.refused(to.dispatch(queueA, "x"), protocol.MessageIllegal, text)
		c.refused(to.putTopic("chat", 1, "+message.type=LITE"), protocol.SystemError, text)
		c.refused(to.putTopic("chat", 1, "+lite.topic.expiration=5"), protocol.SystemError, text)
		c.refused(to.commitQueue(queueA, deviceGroup, 0), protocol.ServiceNotAvailable, text)
		_, err := to.popQueue(queueA, deviceGroup, 0)
		c.refused(err, protocol.ServiceNotAvailable, text)
		_, err = to.pullQueue(queueA, 0, 0)
		c.refused(err, protocol.ServiceNotAvailable, text)
		c.Must(to.send("%LMQ%old", "ordinary"))

		c.Leader().Node.Crash()
		c.configure(nil)
		c.Start()
		c.Until(func() string { return unless(c.at().dispatch(queueA, "new") == nil, "light queues are refused") })
		to.wantQueue(queueA, 0, "new")
		c.Must(to.putTopic("%LMQ%old", 2, ""))
		to.wantQueue("%LMQ%old", 0, "ordinary", "consumerGroup", "g")
		to.wantOffset(protocol.CodeGetMaxOffset, "%LMQ%old", 1)
		c.refused(to.dispatch("%LMQ%old", "x"), protocol.MessageIllegal, "is an ordinary topic")
	})
}

func TestTenantsOfLightQueues(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.startWithParent()
		c.Must(c.at().putTopic("chat", 1, "+message.type=LITE"))
		c.Must(c.at().putTopic("other", 1, ""))
		c.enableAuthorization()
		owner := c.newUser("owner", "Topic:"+parentTopic, "Topic:chat", "Topic:%LMQ%a*", "Group:%LMQ%*")
		onlyName := c.newUser("name", "Topic:other", "Topic:%LMQ%*", "Group:%LMQ%*")
		onlyParent := c.newUser("parent", "Topic:"+parentTopic, "Group:%LMQ%*")
		c.Pass(time.Second)
		lite, to := topicattr.LiteQueue("chat", "s1"), c.via(c.Follower())

		var early [2]error // wait while the queue has no parent yet
		endPull := c.inBackground(func() { _, early[0] = c.at().as(onlyName).pullQueue(queueA, 0, 10*time.Second) })
		endPop := c.inBackground(func() { _, early[1] = to.as(onlyName).popQueue(queueA, "%LMQ%early", 10*time.Second) })
		to.as(owner).dispatchAll(queueA, "secret")
		endPull()
		endPop()
		for _, err := range early {
			c.refused(err, protocol.NoPermission, "Topic:"+parentTopic)
		}

		c.Must(to.as(owner).send("chat", "lite", message.PropertyLiteTopic, "s1"))
		c.refused(to.as(onlyParent).dispatch(queueA, "x"), protocol.NoPermission, "Topic:"+queueA)
		c.refused(to.as(onlyParent).dispatch(queueA, "x", message.PropertyDelay, "1"), protocol.NoPermission, "Topic:"+queueA)
		c.refused(to.as(onlyName).send("other", "x", message.PropertyMultiDispatch, queueA), protocol.MessageIllegal, "another topic")
		c.at().as(owner).wantQueue(lite, 0, "lite")
		popped := to.as(owner).wantPopped(queueA, deviceGroup, 0, "secret")
		for _, stranger := range []target{to.as(onlyName), to.as(onlyParent)} {
			for _, queue := range []string{queueA, lite} {
				header := receiptFields(queue, deviceGroup, popped[0], "queueOffset", 0, "maxMsgNums", 1, "sysFlag", 0, "commitOffset", 1, "suspendTimeoutMillis", 0,
					"subVersion", 0, "timestamp", 0, "invisibleTime", 1, "pollTime", 0)
				for _, code := range []int32{
					protocol.CodePullMessage, protocol.CodeLitePullMessage, protocol.CodePopMessage, protocol.CodeAckMessage, protocol.CodeChangeMessageInvisibleTime,
					protocol.CodeUpdateConsumerOffset, protocol.CodeSearchOffsetByTimestamp, protocol.CodeGetMaxOffset,
					protocol.CodeGetMinOffset, protocol.CodeGetEarliestMsgStoreTime, protocol.CodeQueryConsumerOffset,
				} {
					c.refused(stranger.ask(code, header, nil), protocol.NoPermission, "no permission")
				}
				c.Pass(time.Second) // for so long after a failed query of its offset, a client is not told the end of a queue
			}
		}
		c.Must(to.as(owner).ackQueue(queueA, deviceGroup, popped[0]))
	})
}
