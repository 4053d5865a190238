package light

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// startWithReader makes the consumer group g read the first of two messages in queueA.
func (c *cluster) startWithReader() {
	c.startWithParent()
	c.Must(c.at().putGroup("g", func(*protocol.SubscriptionGroupConfig) {}))
	c.at().dispatchAll(queueA, "m0", "m1")
	c.Must(c.at().commitQueue(queueA, "g", 1))
}

func TestReaderOfLightQueuesCanBeResetInAQueueOfTheParent(t *testing.T) {
	simulate(t, 1, func(c *cluster) {
		c.startWithReader()
		c.Must(resetOffset(c.Ctx, c.at().firstLeader(), "g", parentTopic, 0, admin.Target{ByOffset: true, Offset: 1}))
		c.at().wantOffset(protocol.CodeQueryConsumerOffset, parentTopic, 1, "consumerGroup", "g")
		c.at().wantOffset(protocol.CodeQueryConsumerOffset, queueA, 1, "consumerGroup", "g")
	})
}

func TestCloneFromAGroupWithoutProgressChangesNothing(t *testing.T) {
	forEachPopKind(t, 1, nil, func(p popper) {
		p.send("m0", "m1")
		p.Must(p.pop(liteGroup, "m0", time.Minute)(false))
		for _, topic := range []string{"", liteParent, p.kind.queue} {
			p.Must(p.at().ask(protocol.CodeCloneGroupOffset, &protocol.CloneOffsetHeader{From: "mistyped", To: liteGroup, Topic: topic}, nil))
			p.wantLag(liteGroup, 1)
		}
	})
}

func TestResizeSeesUnacknowledgedMessages(t *testing.T) {
	forEachPopKind(t, 1, nil, func(p popper) {
		wantLag := func(want int64) {
			resp, err := p.at().invoke(placement.CodeStatus, fields{"topic", liteParent}, []byte(`{"ends":[1]}`))
			p.Must(err)
			var status placement.Status
			p.Must(json.Unmarshal(resp.Body, &status))
			if status.Topic.Lag[liteGroup] != want {
				p.T.Errorf("lag %v, want %d", status.Topic.Lag, want)
			}
		}
		p.send("before", "after")
		ack := p.pop(liteGroup, "before", time.Minute)
		wantLag(1)
		p.Must(ack(false))
		wantLag(0)
	})
}

// `raftmq dlq resend` refuses a dead letter with that property. A forwarded or migrated message may have it too.
func TestOnlyDeadLettersFromLightQueuesHaveALightOffset(t *testing.T) {
	forEachPopKind(t, 1, nil, func(p popper) {
		p.Must(p.at().send(liteParent, "m", append([]string{state.PropertyLightOffset, "7"}, p.kind.properties...)...))
		p.Must(p.pop(liteGroup, "m", time.Minute)(true))
		letters, err := p.at().pullQueue(message.DLQTopic(liteGroup), 0, 0, "consumerGroup", "other")
		p.Must(err)
		if _, has := message.Property(letters.messages[0].Properties, state.PropertyLightOffset); has != (p.kind.queue == queueA) {
			p.T.Errorf("the dead letter has the properties %q", letters.messages[0].Properties)
		}
	})
}

// So many light queues are scanned in the background. The scan after an earlier removal does not show the loss.
func TestLossIsReportedAmongManyLightQueues(t *testing.T) {
	skipIfShort(t)
	simulate(t, 1, func(c *cluster) {
		c.startWithParent()
		c.Must(c.at().putTopic(parentTopic, 1, "+retention=1m"))
		names := make([]string, 500)
		for i := range 41 {
			for j := range names {
				names[j] = fmt.Sprint("%LMQ%", i, "-", j)
			}
			c.at().dispatchAll(strings.Join(names, ","), "earlier")
		}
		c.Pass(15 * time.Second)
		c.at().dispatchAll(queueA, "unread")
		c.Must(c.at().commitQueue(queueA, deviceGroup, 0))
		c.Pass(80 * time.Second)
		c.wantLosses(deviceGroup + ":1")
	})
}

func resetOffset(ctx context.Context, leader admin.Leader, group, topic string, queueID int32, to admin.Target) error {
	_, err := client.SendReset(ctx, admin.ResetHeader(group, topic, queueID, to), leader.Invoke)
	return err
}
