package light

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// startWithTenants returns the clients of the users a and b, who own the names that begin with theirs.
func (c *cluster) startWithTenants() map[string]target {
	c.Start()
	c.enableAuthorization()
	tenants := map[string]target{}
	for _, name := range []string{"a", "b"} {
		c.Must(c.at().putTopic(name, 1, "+message.type=LITE"))
		c.Must(c.at().putTopic(name+"-other", 1, ""))
		c.Must(c.at().putGroup(name, nil))
		tenants[name] = c.at().as(c.newUser(name, "Topic:"+name+"*", "Topic:%LMQ%"+name+"*", "Group:"+name+"*"))
	}
	return tenants
}

func TestNoTenantCanUseUpTheShareOfAnother(t *testing.T) {
	const limit, share = 40, 10
	type take func(to target, user string, i int) error
	lightQueue := func(properties ...string) take {
		return func(to target, user string, i int) error { // in several topics, which have one share together
			return to.send(user+[]string{"", "-other"}[i%2], "m", append(properties, message.PropertyMultiDispatch, fmt.Sprint("%LMQ%", user, i))...)
		}
	}
	longPoll := func(code int32, topic string) take {
		return func(to target, user string, _ int) error {
			ended := make(chan error, 1)
			go func() {
				ended <- to.ask(code, fields{"consumerGroup", user, "topic", fmt.Sprintf(topic, user), "queueId", 0, "queueOffset", 0, "maxMsgNums", 1,
					"sysFlag", protocol.PullSuspend | protocol.PullSubscription, "subscription", "*", "commitOffset", 0, "subVersion", 0,
					"suspendTimeoutMillis", 20_000, "pollTime", 20_000, "invisibleTime", 1000, "bornTime", time.Now().UnixMilli(), "initMode", 0}, nil)
			}()
			select {
			case err := <-ended:
				return fmt.Errorf("not parked: %v", err)
			case <-time.After(100 * time.Millisecond):
				return nil
			}
		}
	}
	for name, tt := range map[string]struct {
		take
		held  int // by each tenant at the start
		freed bool
	}{
		"light queues":       {take: lightQueue()},
		"scheduled messages": {take: lightQueue(message.PropertyTimerDelaySec, "3600")},
		"lite topics": {take: func(to target, user string, i int) error {
			return to.send(user, "m", message.PropertyLiteTopic, fmt.Sprint(i))
		}},
		"topics":               {take: func(to target, user string, i int) error { return to.send(fmt.Sprint(user, i), "m") }, held: 3},
		"pulls":                {take: longPoll(protocol.CodePullMessage, "%s-other"), freed: true},
		"pops":                 {take: longPoll(protocol.CodePopMessage, "%s-other"), freed: true},
		"pops of light queues": {take: longPoll(protocol.CodePopMessage, "%%LMQ%%%s"), freed: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(c *cluster) {
				c.configure(func(o *broker.Options) { o.LightQueuesMax, o.TopicsMax, o.PullsParkedMax = limit, limit, limit })
				tenants := c.startWithTenants()
				fill := func(user string) (n int) {
					for n <= limit && tt.take(tenants[user], user, n) == nil {
						n++
					}
					return n
				}
				check := func(first, second string) {
					if m, n := fill(first), fill(second); m+n > limit || n+tt.held < share || (tt.held == 0 && m != limit-share) {
						t.Errorf("%s got %d of %d, and then %s got %d", first, m, limit, second, n)
					}
					c.Pass(25 * time.Second)
				}
				check("a", "b")
				if tt.freed {
					check("b", "a")
				}
			})
		})
	}
}

func TestSharesHoldThroughAFollowerAndAfterAFailOver(t *testing.T) {
	simulate(t, 3, func(c *cluster) {
		c.configure(func(o *broker.Options) { o.LightQueuesMax = 4 })
		tenants := c.startWithTenants()
		open := func(user, session string) error {
			to := tenants[user]
			to.addr = c.Follower().Address
			return to.send(user, "m", message.PropertyLiteTopic, session)
		}
		c.Pass(time.Second)
		for _, session := range []string{"1", "2", "3"} {
			c.Must(open("a", session))
		}
		c.Leader().Node.Crash()
		c.Pass(5 * time.Second)
		c.refused(open("a", "4"), protocol.LightQueueQuotaExceeded, "user a has used its share of 1")
		c.Must(open("a", "1"))
		c.Must(open("b", "1"))
	})
}

func TestReadingCreatesNoLightQueue(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.startWithParent()
		to := c.at()
		for _, queue := range []string{queueA, topicattr.LiteQueue(parentTopic, "s")} {
			c.Must(to.commitQueue(queue, deviceGroup, 7))
			to.wantQueue(queue, 0, "", "sysFlag", protocol.PullCommitOffset|protocol.PullSubscription)
		}
		to.wantPopped(queueA, deviceGroup, time.Second, "")
		to.wantQueues("")
		to.dispatchAll(queueA, "first")
		to.wantPopped(queueA, deviceGroup, 0, "first")
	})
}
