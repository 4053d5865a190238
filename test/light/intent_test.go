package light

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const propertyReserved = "__RESERVED_LIGHT_QUEUES"

// sendMarked sends a message with the marks of both a migration and a resend for the consumer group g.
func (to target) sendMarked(producerGroup, topic, body string, properties ...string) error {
	properties = append(properties, message.PropertyMirroredFrom, "t@b@0@0", message.PropertyDeadLetter, "g/b/0/0")
	return to.ask(protocol.CodeSendMessageV2, fields{"a", producerGroup, "b", topic, "e", 0, "i", encodeProperties(properties...)}, []byte(body))
}

func TestOnlyAPermissionMakesASendACopy(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		tenant := c.startWithTenants()["a"]
		operator := c.at()
		c.Must(operator.putTopic("a-keys", 1, "+cleanup.policy=COMPACTION"))
		c.Must(operator.putTopic("a-jobs", 4, "+message.type=PRIORITY"))
		for i, tt := range []struct {
			target
			producerGroup            string
			lenient, keyless, listed bool
		}{
			{operator, "forwarder", false, false, true},
			{tenant, topicattr.MigrationProducer, false, false, true},
			{tenant, deadletter.ProducerGroup, false, false, true},
			{operator, topicattr.MigrationProducer, true, true, true},
			{operator, deadletter.ProducerGroup, true, false, false},
		} {
			for _, refused := range []string{message.PropertyPriority, message.PropertyLiteTopic, message.PropertyMultiDispatch, message.PropertyTimerDeleteKey} {
				if err := tt.sendMarked(tt.producerGroup, "a-other", "m", refused, "3"); (err == nil) != tt.lenient {
					t.Errorf("case %d, %s: %v", i, refused, err)
				}
			}
			if err := tt.sendMarked(tt.producerGroup, "a-keys", "m"); (err == nil) != tt.keyless {
				t.Errorf("case %d, without a key: %v", i, err)
			}
			queue := fmt.Sprint("%LMQ%a", i)
			for _, level := range []string{"0", "1"} {
				c.Must(tt.sendMarked(tt.producerGroup, "a", level, message.PropertyMultiDispatch, queue, message.PropertyDelay, level))
			}
			c.Pass(2 * time.Second)
			want := ""
			if tt.listed {
				want = "0 1"
			}
			operator.wantQueue(queue, 0, want)
		}
		c.refused(tenant.sendMarked(topicattr.MigrationProducer, "a-jobs", "m", message.PropertyPriority, "3"), protocol.NoPermission, "a migration")
		c.Must(operator.sendMarked(topicattr.MigrationProducer, "b", "copy", message.PropertyMultiDispatch, "%LMQ%a0,%LMQ%b"))
		c.Must(tenant.send("a", "claimed", message.PropertyDelay, "1", propertyReserved, "%LMQ%b1"))
		c.Pass(2 * time.Second)
		operator.wantQueue("%LMQ%b", 0, "copy")
		operator.wantQueue("%LMQ%b1", 0, "")
	})
}

func TestWithoutAuthorizationOnlyAnAdministratorMigrates(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.Start()
		c.Must(c.at().putTopic("keys", 1, "+cleanup.policy=COMPACTION"))
		for _, change := range map[string]func(*broker.Options){
			"an administrator": nil,
			"another network":  func(o *broker.Options) { o.AdminAllow = nil },
			"no login":         func(o *broker.Options) { o.AdminLogin = true },
		} {
			c.configure(change)
			c.Reload()
			for _, m := range c.Groups[0].Members {
				to := c.at()
				to.addr = m.Address
				if err := to.sendMarked(topicattr.MigrationProducer, "keys", "without a key"); change == nil {
					c.Must(err)
				} else {
					c.refused(err, protocol.NoPermission, "admin command")
				}
				c.Must(to.sendMarked("forwarder", "keys", "m", message.PropertyKeys, "k"))
			}
		}
	})
}

func TestOnlyAMigrationCanMarkACopyOfItsTopic(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		tenant, operator := c.startWithTenants()["a"], c.at()
		for i, tt := range []struct {
			target
			producerGroup, mark string
			kept                bool
		}{
			{operator, topicattr.MigrationProducer, "a@b@0@7", true},
			{operator, "forwarder", "a@b@0@7", false},
			{tenant, topicattr.MigrationProducer, "a@b@0@7", false},
			{tenant, "forwarder", "other@b@0@7", true},
			{tenant, "forwarder", "a", true},
		} {
			queue := fmt.Sprint("%LMQ%a", i)
			properties := encodeProperties(message.PropertyMirroredFrom, tt.mark, message.PropertyMultiDispatch, queue)
			header := fields{"a", tt.producerGroup, "b", "a", "e", 0, "i", properties}
			c.Must(tt.ask(protocol.CodeSendMessageV2, header, []byte("single")))
			batch := message.AppendBatchPart(nil, message.BatchPart{Body: []byte("batch"), Properties: properties})
			c.Must(tt.ask(protocol.CodeSendBatchMessage, append(header, "m", true), batch))
			for _, m := range operator.wantPopped(queue, deviceGroup, time.Second, "single batch") {
				if _, kept := message.Property(m.Properties, message.PropertyMirroredFrom); kept != tt.kept {
					t.Errorf("case %d, %s: properties %q", i, m.Body, m.Properties)
				}
			}
		}
	})
}

func TestAPendingMessageKeepsItsLightQueue(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.LightQueuesMax, o.LightQueueIdle = 3, time.Second })
		c.startWithParent()
		c.Must(c.at().putTopic("other", 1, ""))
		kinds := map[string][]string{
			queueA:      {message.PropertyDelay, "5"},
			queueB:      {message.PropertyTimerDelaySec, "60"},
			"%LMQ%half": {message.PropertyTransaction, "true", message.PropertyProducerGroup, "p"},
		}
		for queue, kind := range kinds {
			c.Must(c.at().send("other", "counts-for-nothing", kind...))
			c.Must(c.at().dispatch(queue, "pending", kind...))
		}
		c.Must(c.at().ask(protocol.CodeDeleteTopicInBroker, fields{"topic", queueB}, nil))
		c.Leader().Node.Crash()
		c.Pass(45 * time.Second) // includes a sweep
		for queue, kind := range kinds {
			c.refused(c.at().send("other", "x", message.PropertyMultiDispatch, queue), protocol.MessageIllegal, "another topic")
			c.refused(c.at().dispatch("%LMQ%new", "x", kind...), protocol.LightQueueQuotaExceeded, "limit of 3")
		}
		for _, queue := range []string{queueA, queueB} {
			c.Must(c.at().commitQueue(queue, deviceGroup, 0))
		}
		for _, queue := range []string{queueA, queueB} {
			if m := c.at().wantPopped(queue, deviceGroup, 25*time.Second, "pending")[0]; strings.Contains(m.Properties, propertyReserved) {
				t.Errorf("the consumer got %q", m.Properties)
			}
			c.Must(c.at().ask(protocol.CodeDeleteTopicInBroker, fields{"topic", queue}, nil))
		}
		c.at().wantQueues("%LMQ%half")
	})
}

func TestPendingMessagesFromBeforeTheUpgradeKeepTheirMeaning(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.Raft.Level = state.LevelSafeguards - 1 })
		c.startWithParent()
		later := []string{message.PropertyMultiDispatch, queueA, message.PropertyTimerDelaySec, "20"}
		c.Must(c.at().send(parentTopic, "listed", later...))
		c.Must(c.at().sendMarked(deadletter.ProducerGroup, parentTopic, "copy", later...))
		c.refused(c.at().sendMarked("forwarder", parentTopic, "x", later...), protocol.MessageIllegal, "release 0.8")
		c.at().wantQueues("")
		c.Leader().Node.Crash()
		c.configure(nil)
		c.Start()
		c.Pass(25 * time.Second)
		c.at().wantQueue(queueA, 0, "listed")
	})
}
