package light

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// pastExpiry is the idle time of these tests, one minute, and the interval of the leader's sweep.
const pastExpiry = 95 * time.Second

func withShortIdleTime(o *broker.Options) { o.LightQueueIdle = time.Minute }

func TestIdleLightQueuesExpireUnlessAReaderHasUnreadMessages(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.configure(withShortIdleTime)
		c.startWithParent()
		to := c.at()
		to.dispatchAll("%LMQ%read,%LMQ%unread,%LMQ%leased,%LMQ%nobody,%LMQ%polled", "m0", "m1")
		for _, queue := range []string{"%LMQ%read", "%LMQ%unread", "%LMQ%polled"} {
			c.Must(to.commitQueue(queue, deviceGroup, 2))
		}
		c.Must(to.commitQueue("%LMQ%unread", "%LMQ%slow", 1))
		to.wantPopped("%LMQ%leased", deviceGroup, 0, "m0 m1")
		to.wantPopped("%LMQ%polled", deviceGroup, 45*time.Second, "")
		to.wantQueues("%LMQ%leased %LMQ%nobody %LMQ%polled %LMQ%read %LMQ%unread")

		var waited queuePull // across the expiry of its queue
		wait := c.inBackground(func() { waited, _ = to.pullQueue("%LMQ%read", 2, time.Minute) })
		to.wantPopped("%LMQ%polled", deviceGroup, pastExpiry-45*time.Second, "")
		to.wantQueues("%LMQ%leased %LMQ%nobody %LMQ%polled %LMQ%unread")
		to.dispatchAll("%LMQ%read", "m2")
		wait()
		if bodiesOf(waited.messages) != "m2" {
			t.Errorf("the long poll got %+v", waited)
		}

		to.dispatchAll("%LMQ%read", "m3")
		c.Must(to.commitQueue("%LMQ%read", "%LMQ%keeper", 0))
		c.Pass(3 * time.Minute) // the device comes back when these messages are no longer new
		at, err := to.queueOffset(protocol.CodeQueryConsumerOffset, "%LMQ%read")
		c.Must(err)
		for _, from := range []int64{at, 0, 2} {
			to.wantQueue("%LMQ%read", from, "m2 m3")
		}
		to.wantQueue("%LMQ%unread", 1, "m1")
	})
}

func TestLiteTopicsExpireByTheAttributesOfTheirParent(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.configure(withShortIdleTime)
		c.Start()
		to := c.at()
		for parent, attributes := range map[string]string{
			"never": "", "unbound": ",+lite.topic.expiration=1", "bound": ",+lite.topic.expiration=1", "later": ",+lite.topic.expiration=5",
			"anyway": ",+lite.topic.expiration=1,+lite.topic.expire.unread=true",
		} {
			c.Must(to.putTopic(parent, 1, "+message.type=LITE"+attributes))
			if parent != "unbound" {
				c.Must(to.putGroup(parent, func(g *protocol.SubscriptionGroupConfig) {
					g.Attributes = map[string]string{"+lite.bind.topic": parent}
				}))
			}
			for _, name := range []string{"read", "unread"} {
				c.Must(to.send(parent, "m", message.PropertyLiteTopic, name))
			}
			if parent != "unbound" {
				c.Must(to.commitQueue(topicattr.LiteQueue(parent, "read"), parent, 1))
			}
		}
		c.Pass(pastExpiry)
		to.wantQueues("%LMQ%$bound$unread %LMQ%$later$read %LMQ%$later$unread %LMQ%$never$read %LMQ%$never$unread")
	})
}

// Stock pop consumers ask for the end by default, and the broker cannot tell one whose offset has expired from a new
// one.
func TestAPopConsumerSkipsNothingAfterItsLightQueueWasRemoved(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.LightQueueIdle = 3 * time.Minute })
		c.startWithParent()
		to, fromEnd := c.at(), []any{"initMode", protocol.InitFromLast}
		to.dispatchAll(queueA+","+queueB, "m0")
		for _, queue := range []string{queueA, queueB} {
			c.Must(to.ackQueue(queue, deviceGroup, to.wantPopped(queue, deviceGroup, 0, "m0", fromEnd...)[0]))
		}
		c.Must(to.ask(protocol.CodeDeleteTopicInBroker, fields{"topic", queueB}, nil))
		c.Pass(2*time.Minute + pastExpiry)
		to.wantQueues("")

		to.dispatchAll(queueA+","+queueB, "m1", "m2")
		c.Pass(150 * time.Second) // they are no longer new
		for _, queue := range []string{queueA, queueB} {
			to.wantPopped(queue, "%LMQ%other", 0, "m1 m2", fromEnd...)
			to.wantPopped(queue, deviceGroup, 0, "m1 m2", fromEnd...)
		}
	})
}
