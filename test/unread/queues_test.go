package unread

import (
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (c *cluster) askForTwoQueues(more fields) error {
	header := fields{
		"topic": topic, "defaultTopic": "TBW102", "readQueueNums": "2", "writeQueueNums": "2", "perm": "6",
		"topicFilterType": "SINGLE_TAG", "order": "false",
	}
	maps.Copy(header, more)
	return c.ask(c.g.Follower(), protocol.CodeUpdateAndCreateTopic, header, "")
}

func (c *cluster) wantQueues(read, write int32) {
	c.T.Helper()
	if t := c.g.State().Topic(topic); t.ReadQueues != read || t.WriteQueues != write {
		c.T.Fatalf("%d read and %d write queues, want %d and %d", t.ReadQueues, t.WriteQueues, read, write)
	}
}

func TestReadQueuesStayWhileTheyHaveUnreadMessages(t *testing.T) {
	for name, tt := range map[string]struct {
		shrink func(c *cluster) error
		hides  bool
	}{
		"an application": {shrink: func(c *cluster) error { return c.askForTwoQueues(nil) }},
		"a list": {shrink: func(c *cluster) error {
			list := `{"topicConfigList":[{"topicName":"orders","readQueueNums":2,"writeQueueNums":2,"perm":6}]}`
			return c.ask(c.g.Leader(), protocol.CodeUpdateAndCreateTopicList, fields{client.FieldAction: "1"}, list)
		}},
		"a command that has seen none": {shrink: func(c *cluster) error {
			return c.askForTwoQueues(fields{client.FieldAction: "1", protocol.HideUnreadField: "false"})
		}},
		"--hide-unread": {hides: true, shrink: func(c *cluster) error {
			change := client.TopicChange{Name: topic, ReadQueues: new(int32(2)), WriteQueues: new(int32(2)), HideUnread: true}
			_, err := c.Client.Admin().ChangeTopic(c.Ctx, []string{c.g.Leader().Address}, change)
			return err
		}},
		"--hide-unread of 0.11": {hides: true, shrink: func(c *cluster) error { return c.askForTwoQueues(fields{client.FieldAction: "1"}) }},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.Must(c.send())
				c.Must(tt.shrink(c))
				if !tt.hides {
					c.wantQueues(4, 2)
					if kept := c.events(broker.EventQueuesKept); len(kept) != 1 || kept[0].Fields["messages"] != "1" {
						c.T.Errorf("the events are %+v", kept)
					}
					c.Must(c.Client.CommitOffset(c.Ctx, consumers, c.last, 1))
					c.Must(tt.shrink(c))
				}
				c.wantQueues(2, 2)
			})
		})
	}
}

func TestNoDropInTheNumberOfQueuesTakesUnreadMessagesAway(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.Must(c.send()) // to queue 3
		set := func(read, write int32, more fields) {
			header := fields{"readQueueNums": fmt.Sprint(read), "writeQueueNums": fmt.Sprint(write)}
			maps.Copy(header, more)
			c.Must(c.askForTwoQueues(header))
		}
		for _, tt := range []struct{ oldRead, oldWrite, read, write, wantRead int32 }{
			{2, 4, 2, 2, 4},
			{2, 4, 1, 1, 4},
			{2, 4, 3, 3, 4},
			{2, 6, 2, 3, 6},
			{2, 6, 2, 4, 2}, // the finding still names the message
			{2, 4, 1, 4, 1},
			{4, 6, 2, 2, 4},
			{4, 6, 4, 4, 4},
		} {
			set(tt.oldRead, tt.oldWrite, fields{protocol.HideUnreadField: "true"})
			set(tt.read, tt.write, nil)
			c.wantQueues(tt.wantRead, tt.write)
		}

		set(2, 4, fields{protocol.HideUnreadField: "true"})
		set(2, 2, fields{client.FieldAction: "1"}) // a command of 0.12, which has checked nothing
		c.wantQueues(4, 2)

		set(2, 4, fields{protocol.HideUnreadField: "true"})
		change := client.TopicChange{Name: topic, WriteQueues: new(int32(2))}
		if _, err := c.Client.Admin().ChangeTopic(c.Ctx, []string{c.g.Leader().Address}, change); !errors.Is(err, client.ErrUnread) {
			c.T.Errorf("a command ends with %v", err)
		}
		change.HideUnread = true
		_, err := c.Client.Admin().ChangeTopic(c.Ctx, []string{c.g.Leader().Address}, change)
		c.Must(err)
		c.wantQueues(2, 2)
	})
}

func TestASendDuringTheRemovalOfItsQueueIsRefusedOrStaysReadable(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.Net.SetDefaultLatency(time.Millisecond)
		acked := 0
		const rounds = 40
		for round := range rounds {
			c.createTopic(client.TopicSpec{Name: topic, ReadQueues: 4})
			end, err := c.Client.MaxOffset(c.Ctx, c.last)
			c.Must(err)
			c.Must(c.Client.CommitOffset(c.Ctx, consumers, c.last, end))

			sent := make(chan error, 1)
			time.AfterFunc(time.Duration(round)*time.Millisecond, func() { sent <- c.send() })
			c.Must(c.askForTwoQueues(nil))
			if <-sent == nil {
				acked++
				c.wantQueues(4, 2)
			}
		}
		if acked == 0 || acked == rounds {
			c.T.Errorf("%d of %d sends were acknowledged, so none may have met the change", acked, rounds)
		}
	})
}

func TestMessagesThatNobodyMayReadAreCounted(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.createTopic(client.TopicSpec{Name: topic, ReadQueues: 2, WriteQueues: 4})
		c.Must(c.send())
		for _, step := range []struct {
			read, perm int32
			want       int64
		}{{2, 6, 1}, {4, 6, 0}, {4, 2, 1}} {
			c.createTopic(client.TopicSpec{Name: topic, ReadQueues: step.read, WriteQueues: 4, Perm: step.perm})
			if hidden := c.g.Leader().Broker().Inspector().HiddenMessages(); hidden[topic] != step.want || len(hidden) != int(step.want) {
				c.T.Errorf("%+v: %v", step, hidden)
			}
		}
	})
}

func TestDeletingUnreadMessagesLeavesAnEvent(t *testing.T) {
	for name, tt := range map[string]struct {
		code   int32
		header fields
		body   string
		events int
	}{
		"a topic":          {protocol.CodeDeleteTopicInBroker, fields{"topic": topic}, "", 1},
		"topics":           {protocol.CodeDeleteTopicInBrokerList, nil, `{"topicList":["orders"]}`, 1},
		"a consumer group": {protocol.CodeDeleteSubscriptionGroup, fields{"groupName": consumers, "cleanOffset": "true"}, "", 1},
		"consumer groups":  {protocol.CodeDeleteSubscriptionGroupList, nil, `{"groupNameList":["billing"],"cleanOffset":true}`, 1},
		"after a question": {protocol.CodeDeleteTopicInBroker, fields{"topic": topic, client.FieldAction: "1"}, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.Must(c.send())
				c.Must(c.ask(c.g.Leader(), tt.code, tt.header, tt.body))
				if events := c.events(broker.EventUnreadDeleted); len(events) != tt.events {
					c.T.Errorf("the events are %+v", events)
				}
			})
		})
	}
}
