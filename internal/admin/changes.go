package admin

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Reach says which broker groups lose a topic when one leader deletes it.
type Reach bool

const (
	OneBrokerGroup Reach = false
	WholeCluster   Reach = true // all that follow the catalog, including those that are down
)

// DeleteTopic deletes a topic. A missing topic is no error.
func DeleteTopic(topic string, reach Reach) Operation {
	var header protocol.Header = &protocol.TopicHeader{Topic: topic}
	if reach == WholeCluster {
		header = WithField{header, protocol.AllGroupsField, "true"}
	}
	return Request(protocol.CodeDeleteTopicInBroker, header, nil)
}

// RemoveTopic deletes a topic in the whole cluster, and then the routes that RocketMQ's brokers leave behind.
func RemoveTopic(ctx context.Context, c *client.Client, cluster, topic string) error {
	leaders, err := Registered(ctx, c, cluster)
	if err == nil {
		err = Leaders{All: leaders.All}.Change(ctx, DeleteTopic(topic, WholeCluster)).Err() // the client follows a fail-over
	}
	if err != nil {
		return fmt.Errorf("delete topic %s: %w", topic, err)
	}
	return c.Admin().DeleteRoutes(ctx, cluster, topic)
}

// GroupChange creates or updates a consumer group. A nil field keeps its value.
type GroupChange struct {
	Defaults protocol.SubscriptionGroupConfig // the name, and the settings if no broker group has the consumer group

	Enabled, Ordered, Broadcast, FromMin, Notify *bool
	RetryMax, RetryQueues                        *int32
	BrokerID, SlowBrokerID                       *int64
	RetryPolicy                                  *json.RawMessage
	Attributes                                   map[string]string // a key with the prefix - removes the attribute

	Rewrite bool // send the request even where it changes nothing, as RocketMQ's tool does
}

func (c *GroupChange) apply(g protocol.SubscriptionGroupConfig) protocol.SubscriptionGroupConfig {
	override(&g.ConsumeEnable, c.Enabled)
	override(&g.ConsumeMessageOrderly, c.Ordered)
	override(&g.ConsumeBroadcastEnable, c.Broadcast)
	override(&g.ConsumeFromMinEnable, c.FromMin)
	override(&g.NotifyConsumerIDsChangedEnable, c.Notify)
	override(&g.RetryMaxTimes, c.RetryMax)
	override(&g.RetryQueueNums, c.RetryQueues)
	override(&g.GroupRetryPolicy, c.RetryPolicy)
	override(&g.BrokerID, c.BrokerID)
	override(&g.WhichBrokerWhenConsumeSlowly, c.SlowBrokerID)
	if len(c.Attributes) > 0 {
		g.Attributes = maps.Collect(maps.All(g.Attributes))
		for key := range c.Attributes {
			delete(g.Attributes, strings.TrimLeft(key, "+-"))
		}
		maps.Copy(g.Attributes, c.Attributes)
	}
	return g
}

func override[T any](value, with *T) {
	if with != nil {
		*value = *with
	}
}

// PutGroup applies a change to a consumer group, and passes the result in each broker group to done. A broker group
// that lacks the consumer group gets the settings of the first of l that has it.
func (l Leaders) PutGroup(ctx context.Context, c GroupChange, done func(in Leader, g protocol.SubscriptionGroupConfig, created bool)) Results {
	var example *protocol.SubscriptionGroupConfig
	if len(l.All) > 1 { // the change reports the broker groups that do not answer
		EachLeader(ctx, l.All, Policy{Timeout: l.Policy.Timeout}, func(ctx context.Context, leader Leader) (err error) {
			if example == nil {
				example, err = readGroup(ctx, leader, c.Defaults.GroupName)
			}
			return err
		})
	}
	check := func(int) ChangeCheck {
		return ChangeCheck{Groups: []protocol.SubscriptionGroupConfig{c.apply(*cmp.Or(example, &c.Defaults))}}
	}
	return l.change(ctx, check, func(ctx context.Context, leader Leader) error {
		was, err := readGroup(ctx, leader, c.Defaults.GroupName)
		if err != nil {
			return err
		}
		g := c.apply(*cmp.Or(was, example, &c.Defaults))
		if was == nil || c.Rewrite || !bytes.Equal(was.Encode(), g.Encode()) {
			if _, err := leader.Invoke(ctx, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, g.Encode()); err != nil {
				return err
			}
		}
		done(leader, g, was == nil)
		return nil
	})
}

// readGroup returns nil if the broker group lacks the consumer group.
func readGroup(ctx context.Context, leader Leader, name string) (*protocol.SubscriptionGroupConfig, error) {
	var g protocol.SubscriptionGroupConfig
	found, err := true, leader.Query(ctx, protocol.CodeGetSubscriptionGroupConfig, &protocol.GroupHeader{Group: name}, &g)
	if client.IsCode(err, protocol.RequestCodeNotSupported) { // RocketMQ 4
		var all protocol.SubscriptionGroupWrapper
		err = leader.Query(ctx, protocol.CodeGetAllSubscriptionGroupConfig, nil, &all)
		g, found = all.SubscriptionGroupTable[name]
	}
	switch {
	case client.IsCode(err, protocol.SubscriptionGroupNotExist):
		return nil, nil
	case err != nil || !found:
		return nil, err
	}
	return &g, nil
}

// ErrDeadLettersKept means that DeleteGroup deleted the consumer group, but the user may not delete its dead letters.
var ErrDeadLettersKept = errors.New("its dead letters were kept")

// Keep says what survives the deletion of a consumer group.
type Keep struct {
	Offsets bool
	Topics  bool // its retry and dead-letter topics. It implies Elsewhere
	// Elsewhere keeps the consumer group's data in the broker groups to which the operation is not sent. Without it, they
	// delete that data once they reach the catalog.
	Elsewhere bool
}

// DeleteGroup deletes a consumer group with its offsets, retries and dead letters. A missing one is no error. Use one
// result for all broker groups.
func DeleteGroup(group string, keep Keep) Operation {
	var header protocol.Header = &protocol.DeleteGroupHeader{GroupName: group, CleanOffset: !keep.Offsets}
	if keep.Topics {
		return Request(protocol.CodeDeleteSubscriptionGroup, header, nil)
	}
	withDeadLetters := header
	if !keep.Elsewhere {
		header = WithField{header, protocol.DeletionField, rand.Text()}
		withDeadLetters = WithField{header, protocol.DeadLettersField, message.DLQTopic(group)}
	}

	return func(ctx context.Context, leader Leader) error {
		// The topics go before the consumer group, so that another attempt after a failure still finds it. The retry
		// topic goes first because it needs the same permission as the consumer group. An ACL rule can protect the dead
		// letters separately, but by then it is too late to stop.
		if err := DeleteTopic(message.RetryTopic(group), OneBrokerGroup)(ctx, leader); err != nil {
			return err
		}
		refusal := DeleteTopic(message.DLQTopic(group), OneBrokerGroup)(ctx, leader)
		if refusal == nil {
			return Request(protocol.CodeDeleteSubscriptionGroup, withDeadLetters, nil)(ctx, leader)
		}
		if !client.IsUnauthorized(refusal) {
			return refusal
		}
		if err := Request(protocol.CodeDeleteSubscriptionGroup, header, nil)(ctx, leader); err != nil {
			return err
		}
		return fmt.Errorf("consumer group %s was deleted, but %w: %w", group, ErrDeadLettersKept, refusal)
	}
}
