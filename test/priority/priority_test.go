package priority

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// refused stands for the queue of a send that is refused because of its priority.
const refused = -1

func (g *group) expectQueue(what string, h *protocol.SendMessageHeader, body []byte, want int32) {
	g.T.Helper()
	stored, err := g.trySend(h, body)
	if want == refused && client.IsCode(err, protocol.MessageIllegal) && strings.Contains(err.Error(), message.PropertyPriority) {
		return
	}
	if err != nil || stored.QueueID != want {
		g.T.Errorf("%s: queue %d, %v; want queue %d", what, stored.QueueID, err, want)
	}
}

// The requests go through a follower, as those of a producer that uses a follower alias.
func TestThePriorityChoosesTheQueue(t *testing.T) {
	simulate(t, 3, func(g *group) {
		g.entry = g.Follower()
		g.Must(g.putTopic("plain", levels, levels, ""))
		word, keyed := properties(message.PropertyPriority, "high"), properties(message.PropertyShardingKey, "k")
		redriven, migrated := properties(message.PropertyDeadLetter, "G/g0/0/0"), properties(message.PropertyMirroredFrom, "T@a@1@0")
		for _, tt := range []struct {
			name, topic, properties string
			want                    int32
		}{
			{"a priority", topic, withPriority(2), 2},
			{"priority 0", topic, withPriority(0), 0},
			{"one above the highest level", topic, withPriority(99), levels - 1},
			{"none", topic, "", 0},
			{"a negative one", topic, withPriority(-1), refused},
			{"a word", topic, word, refused},
			{"a message group alone", topic, keyed, 0},
			{"a message group and a priority", topic, keyed + withPriority(2), refused},
			{"a redriven dead letter", topic, redriven + withPriority(2), 2},
			{"a redriven dead letter with a word", topic, redriven + word, 0},
			{"a redriven dead letter that was migrated before", topic, redriven + migrated + withPriority(2), 2},
			{"a priority in another topic", "plain", withPriority(2), refused},
			{"a word in another topic", "plain", word, 1},
			{"a redriven dead letter in another topic", "plain", redriven + withPriority(2), 1},
		} {
			h := sendHeader(tt.topic, tt.properties)
			h.ProducerGroup = deadletter.ProducerGroup // has no effect without the mark
			g.expectQueue(tt.name, h, []byte("x"), tt.want)
		}
		h := sendHeader(topic, migrated)
		h.ProducerGroup = topicattr.MigrationProducer
		g.expectQueue("a copy by raftmq migrate", h, []byte("x"), 1)

		for _, tt := range []struct {
			name, header string
			parts        []string
			want         int32
		}{
			{"a batch of one priority", "", []string{withPriority(2), withPriority(2)}, 2},
			{"a batch of one level", "", []string{withPriority(3), withPriority(99)}, 3},
			{"a batch without priorities", "", []string{"", ""}, 0},
			{"a batch with the priority in its header", withPriority(2), []string{"", withPriority(2)}, 2},
			{"a batch of two priorities", "", []string{withPriority(2), withPriority(3)}, refused},
			{"a batch in which one has none", "", []string{withPriority(2), ""}, refused},
		} {
			var body []byte
			for _, part := range tt.parts {
				body = message.AppendBatchPart(body, message.BatchPart{Body: []byte("x"), Properties: part})
			}
			h := sendHeader(topic, tt.header)
			h.Batch = true
			g.expectQueue(tt.name, h, body, tt.want)
		}
	})
}

func TestARepeatedIdempotentSendIsStoredOnce(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.Must(g.putTopic(topic, levels, levels, "+dedup.window=2m"))
		h := sendHeader(topic, withPriority(2)+properties(message.PropertyUniqueKey, "A1"))
		for h.QueueID = range int32(levels) {
			g.expectQueue("an attempt", h, []byte("once"), 2)
		}
		g.expectPop(32, "once")
	})
}

func TestPopsTakeTheMostUrgentFirst(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		simulate(t, 1, func(g *group) {
			g.putGroup(func(c *protocol.SubscriptionGroupConfig) { c.ConsumeMessageOrderly = ordered })
			for _, body := range []string{"0a", "2a", "3a", "1a", "2b", "0b"} {
				g.send(body, int(body[0]-'0'))
			}
			g.expectPop(1, "3a")
			g.expectPop(3, "2a", "2b", "1a")
			g.Pass(invisible + time.Second)
			g.expectPop(32, "3a", "2a", "2b", "1a", "0a", "0b") // redeliveries keep their place
		})
	}
}

func TestAPopThatNamesAQueueGetsOnlyThatPriority(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.send("low", 1)
		g.send("urgent", 3)
		if got, err := g.tryPop(1, 32); err != nil || len(got) != 1 || string(got[0].Body) != "low" {
			t.Errorf("%d messages, %v", len(got), err)
		}
	})
}

// The broker assigns whole broker groups to the pop consumers of a priority topic, even if the consumer group asks for
// shares of the queues.
func TestPopConsumersAreAssignedAllPriorities(t *testing.T) {
	simulate(t, 1, func(g *group) {
		mode := protocol.RequestMode{Topic: topic, ConsumerGroup: consumerGroup, Mode: protocol.ModePop, ShareQueues: 1}
		g.Must(g.ask(protocol.CodeSetMessageRequestMode, nil, mode.Encode()))
		for i := range levels {
			c, err := client.New(client.Options{NameServers: g.NameServers, Dial: g.Net.Host("10.2.0.1").Dial})
			g.Must(err)
			defer c.Close()
			heartbeat := protocol.HeartbeatData{ClientID: fmt.Sprint("c", i),
				ConsumerDataSet: []protocol.ConsumerData{{GroupName: consumerGroup, ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING"}}}
			_, err = c.Invoke(g.Ctx, g.entry.Address, protocol.CodeHeartBeat, nil, heartbeat.Encode())
			g.Must(err)
		}
		query := protocol.QueryAssignmentRequest{Topic: topic, ConsumerGroup: consumerGroup, ClientID: "c0", StrategyName: "AVG", MessageModel: "CLUSTERING"}
		resp, err := g.Client.Invoke(g.Ctx, g.entry.Address, protocol.CodeQueryAssignment, nil, query.Encode())
		g.Must(err)
		var got protocol.QueryAssignmentResponse
		g.Must(got.Decode(resp.Body))
		if len(got.Assignments) != 1 || got.Assignments[0].MessageQueue.QueueID != protocol.AnyQueue {
			t.Errorf("assigned: %+v", got.Assignments)
		}
	})
}

// raftmq dlq sends dead letters to the retry topic.
func TestTheRetryTopicIsReadAtThePriorityOfItsMessages(t *testing.T) {
	simulate(t, 1, func(g *group) {
		redrive := func(body string, p int) {
			h := sendHeader(message.RetryTopic(consumerGroup), withPriority(p)+properties(message.PropertyRetryTopic, topic))
			h.QueueID = 0
			_, err := g.trySend(h, []byte(body))
			g.Must(err)
		}
		for p := range levels {
			g.send(fmt.Sprint(p), p)
		}
		redrive("redriven 2", 2)
		g.expectPop(3, "3", "redriven 2", "2")
		redrive("redriven 0", 0)
		g.expectPop(1, "1")
		g.send("2 again", 2)
		redrive("redriven 3", 3)
		g.expectPop(32, "redriven 0", "redriven 3", "2 again", "0")
	})
}

func TestDelayedMessagesKeepTheirPriorityWhenTheTopicShrinks(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.Must(g.putTopic(topic, 8, 8, ""))
		g.send("delayed 4", 4, message.PropertyDelay, "1")
		g.send("scheduled 2", 2, message.PropertyTimerDelaySec, "2")
		g.Must(g.putTopic(topic, levels, levels, ""))
		g.send("1", 1)
		g.Pass(4 * time.Second)
		g.expectPop(32, "delayed 4", "scheduled 2", "1")
	})
}

func TestACommittedMessageKeepsItsPriority(t *testing.T) {
	simulate(t, 1, func(g *group) {
		for body, more := range map[string]string{"3": "", "2": properties(message.PropertyTimerDelaySec, "1")} {
			h := sendHeader(topic, more+properties(message.PropertyPriority, body, message.PropertyTransaction, "true", message.PropertyProducerGroup, "P"))
			h.SysFlag = message.FlagPrepared
			half, err := g.trySend(h, []byte(body))
			g.Must(err)
			_, position, err := message.ParseOffsetID(half.MsgID)
			g.Must(err)
			g.Must(g.ask(protocol.CodeEndTransaction,
				&protocol.EndTransactionHeader{ProducerGroup: "P", HalfOffset: half.QueueOffset, Position: int64(position), Outcome: message.FlagCommit}, nil))
		}
		g.send("1", 1)
		g.send("later 2", 2, message.PropertyTimerDelaySec, "3")
		g.Pass(4 * time.Second)
		g.expectPop(32, "3", "2", "later 2", "1")
	})
}

func TestQueuesThatAreBeingDrainedComeFirst(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.send("old 3", 3)
		g.Must(g.putTopic(topic, levels, 2, ""))
		g.send("0", 0)
		g.send("new 3", 3)
		g.expectPop(32, "old 3", "new 3", "0")
	})
}

// With a factor of 50, a pop starts at queue 0 with a probability of about 1/10, so 300 pops that all miss it are as
// good as impossible.
func TestAFactorBelow100KeepsLowPrioritiesFromStarving(t *testing.T) {
	for factor, starves := range map[string]bool{"100": true, "50": false, "0": false} {
		simulate(t, 1, func(g *group) {
			g.putGroup(func(c *protocol.SubscriptionGroupConfig) {
				c.Attributes = map[string]string{"+" + topicattr.AttributePriorityFactor: factor}
			})
			g.send("low", 0)
			starved := true
			for i := 0; starved && i < 300; i++ {
				g.send("urgent", 3)
				starved = !slices.Contains(g.pop(1), "low")
			}
			if starved != starves {
				t.Errorf("factor %s: the low priority starved: %t", factor, starved)
			}
		})
	}
}

func TestWherePriorityTopicsAreRefused(t *testing.T) {
	expect := func(err error, text string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want an error with %q", err, text)
		}
	}
	simulateAt(t, 1, state.LevelTopicKinds-1, func(g *group) {
		expect(g.putTopic(topic, levels, levels, "+message.type=PRIORITY"), "every member")
		g.putGroup(func(c *protocol.SubscriptionGroupConfig) {
			c.Attributes = map[string]string{"+" + topicattr.AttributePriorityFactor: "0"}
		}) // as in release 0.6
	})
	simulate(t, 1, func(g *group) {
		expect(g.putTopic(message.DLQTopic(consumerGroup), 1, 1, "+message.type=PRIORITY"), "dead-letter topic")
		expect(g.putTopic("C", 1, 1, "+message.type=PRIORITY,+cleanup.policy=COMPACTION"), "compacted")
	})
}
