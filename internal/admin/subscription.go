package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// raftmq's own requests for the subscriptions of a consumer group.
const (
	CodeSubscriptions int32 = reqcode.Subscriptions // has a protocol.GroupHeader, and returns Subscriptions
	CodeUnsubscribe   int32 = reqcode.Unsubscribe   // has a protocol.GroupTopicHeader
)

// Subscription is the record of a consumer group's subscription to a topic.
type Subscription struct {
	Topic    string    `json:"topic"`
	Status   string    `json:"status"`             // active, idle or abandoned
	Model    string    `json:"model"`              // CLUSTERING or BROADCASTING
	Filters  []Filter  `json:"filters,omitempty"`  // the filters of the connected consumers, or of the last that were connected
	Start    string    `json:"start,omitempty"`    // a topicattr.Start
	LastUsed time.Time `json:"last_used,omitzero"` // zero while it is active, or if that is unknown
	Unread   int64     `json:"unread"`             // messages after its offsets, even if those are obsolete
	InUse    bool      `json:"in_use,omitempty"`   // a connected consumer continues from its offsets
	// Abandoned is the part of Unread that is no lag, because the consumer group has left the topic or broadcasts it.
	Abandoned int64 `json:"abandoned,omitempty"`
}

// Filter is a filter expression with its type, TAG or SQL92.
type Filter struct {
	Type       string `json:"type"`
	Expression string `json:"expression"`
}

// Subscriptions are those of one consumer group.
type Subscriptions struct {
	All      []Subscription `json:"subscriptions"` // sorted by topic
	Recorded bool           `json:"recorded"`      // false below feature level 13, where they are inferred
}

// Abandoned returns the sum of Subscription.Abandoned.
func (s *Subscriptions) Abandoned() (messages int64) {
	for _, one := range s.All {
		messages += one.Abandoned
	}
	return messages
}

// Decode reads the answer to CodeSubscriptions.
func (s *Subscriptions) Decode(body []byte) error { return json.Unmarshal(body, s) }

// join combines the records of two broker groups. The one that has seen a consumer last knows best.
func (s Subscription) join(o Subscription) Subscription {
	if s.Status != "active" && (o.Status == "active" || o.LastUsed.After(s.LastUsed)) {
		s, o = o, s
	}
	if s.Status == "abandoned" { // unless the other still counts its lag
		s.Status = o.Status
	}
	if len(s.Filters) == 0 {
		s.Filters = o.Filters
	}
	s.Start = cmp.Or(s.Start, o.Start)
	s.Unread += o.Unread
	s.InUse = s.InUse || o.InUse
	s.Abandoned += o.Abandoned
	return s
}

// Subscriptions returns the subscriptions of a consumer group in all of l. Leaders before release 0.8 add none.
func (l Leaders) Subscriptions(ctx context.Context, group string) (Subscriptions, error) {
	sum := Subscriptions{Recorded: true}
	err := l.Each(ctx, func(ctx context.Context, leader Leader) error {
		var part Subscriptions
		if err := leader.Query(ctx, CodeSubscriptions, &protocol.GroupHeader{Group: group}, &part); err != nil &&
			!client.IsCode(err, protocol.RequestCodeNotSupported) {
			return err
		}
		sum.Recorded = sum.Recorded && part.Recorded
		for _, s := range part.All {
			if at, found := sum.find(s.Topic); found {
				sum.All[at] = sum.All[at].join(s)
			} else {
				sum.All = slices.Insert(sum.All, at, s)
			}
		}
		return nil
	}).Err()
	return sum, err
}

func (s *Subscriptions) find(topic string) (int, bool) {
	return slices.BinarySearchFunc(s.All, topic, func(s Subscription, topic string) int { return cmp.Compare(s.Topic, topic) })
}

// The reasons why a subscription cannot be deleted.
var (
	ErrNotRecorded   = errors.New("subscriptions can be deleted once every broker group has feature level 13 (release 0.8)")
	ErrNotSubscribed = errors.New("there is no such subscription")
	ErrInUse         = errors.New("connected consumers still subscribe to the topic; stop them, or change their subscriptions")
)

// CheckUnsubscribe returns the subscription that Unsubscribe would delete, or why it must not.
func (l Leaders) CheckUnsubscribe(ctx context.Context, group, topic string) (Subscription, error) {
	all, err := l.Subscriptions(ctx, group)
	switch at, found := all.find(topic); {
	case err != nil:
	case !all.Recorded:
		err = ErrNotRecorded
	case !found:
		err = ErrNotSubscribed
	case all.All[at].InUse:
		err = ErrInUse
	default:
		return all.All[at], nil
	}
	return Subscription{}, fmt.Errorf("consumer group %s, topic %s: %w", group, topic, err)
}

// Unsubscribe deletes a subscription with its offsets. A missing one is no error. The catalog takes the deletion to the
// broker groups that are down.
func Unsubscribe(group, topic string) Operation {
	return Request(CodeUnsubscribe, &protocol.GroupTopicHeader{Group: group, Topic: topic}, nil)
}
