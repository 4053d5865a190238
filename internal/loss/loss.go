package loss

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// The body of both requests is a Query, and that of the response a Report. Releases before 0.8 do not support them.
const (
	CodeOfTopic       int32 = reqcode.LossOfTopic // for the topic in the header
	CodeOfBrokerGroup int32 = reqcode.LossOfBrokerGroup
)

// Scope says which stored messages a change removes.
type Scope string

const (
	All     Scope = "all"     // in the log and in the archive
	Archive Scope = "archive" // those that only the archive has
	Log     Scope = "log"     // those that are lost if a full disk removes the oldest Query.LogBytes of the log
	Age     Scope = "age"     // those that are older than Query.Retention
	Below   Scope = "below"   // those below the offsets in Query.Ends
)

// Query describes a change by the messages that it removes from one broker group.
type Query struct {
	Scope     Scope  `json:"scope"`
	Topic     string `json:"-"`                    // "" for all topics
	FromQueue int32  `json:"from_queue,omitempty"` // leaves out the queues with a lower id
	LogBytes  int64  `json:"log_bytes,omitempty"`  // 0 for the whole log
	// Retention is the new retention of Topic, or of the broker group if Topic is "". 0 stands for the default: that of
	// the broker group for a topic, and store.retention for a broker group.
	Retention time.Duration  `json:"retention_ns,omitempty"`
	Ends      []offset.Queue `json:"ends,omitempty"` // by queue id
}

// Code returns the code of the request that asks q.
func (q Query) Code() int32 {
	if q.Topic == "" {
		return CodeOfBrokerGroup
	}
	return CodeOfTopic
}

// Kind says why messages are still wanted.
type Kind string

const (
	Lag          Kind = "lag"          // a consumer group has not consumed them
	LightQueues  Kind = "light_queues" // they are unread in light queues, and count once for each
	DeadLetters  Kind = "dead_letters" // the messages of a dead-letter topic that no consumer group reads
	NoGroup      Kind = "no_group"     // the messages of any other topic that no consumer group reads
	Broadcast    Kind = "broadcast"    // a connected consumer group keeps its offsets in its clients
	Transactions Kind = "transactions" // half messages
	Scheduled    Kind = "scheduled"
	Delayed      Kind = "delayed"
	Compacted    Kind = "compacted" // the content of a compacted topic
	History      Kind = "history"   // consumed, and within their retention
)

// IsUndelivered reports whether the broker group knows that it has yet to deliver such messages.
func (k Kind) IsUndelivered() bool { return k != History && k != Broadcast }

// OtherGroup replaces the name of a consumer group whose offsets the user may not read. It is not a valid name.
const OtherGroup = "(name withheld)"

// Item counts the messages of one kind in a topic.
type Item struct {
	Kind      Kind          `json:"kind"`
	Topic     string        `json:"topic"`
	Group     string        `json:"consumer_group,omitempty"`
	Messages  int64         `json:"messages"`
	Retention time.Duration `json:"retention_ns,omitempty"` // the retention of History; 0 is unlimited
}

func (i Item) String() string {
	switch i.Kind {
	case Lag:
		return fmt.Sprintf("in topic %s, consumer group %s has %d messages to consume", i.Topic, i.Group, i.Messages)
	case LightQueues:
		return fmt.Sprintf("the light queues of topic %s have %d messages to consume", i.Topic, i.Messages)
	case DeadLetters:
		return fmt.Sprintf("consumer group %s has %d dead letters", strings.TrimPrefix(i.Topic, "%DLQ%"), i.Messages)
	case NoGroup:
		return fmt.Sprintf("topic %s has %d messages and no consumer group", i.Topic, i.Messages)
	case Broadcast:
		return fmt.Sprintf("topic %s has %d messages that broadcasting consumers may not have read", i.Topic, i.Messages)
	case Transactions:
		return fmt.Sprintf("%d transactions are open", i.Messages)
	case Scheduled:
		return fmt.Sprintf("%d scheduled messages are not due yet", i.Messages)
	case Delayed:
		return fmt.Sprintf("%d delayed messages or retries are not due yet", i.Messages)
	case Compacted:
		return fmt.Sprintf("compacted topic %s has %d messages", i.Topic, i.Messages)
	case History:
		if i.Retention == 0 {
			return fmt.Sprintf("topic %s has %d consumed messages and an unlimited retention", i.Topic, i.Messages)
		}
		return fmt.Sprintf("topic %s has %d consumed messages within its retention of %s", i.Topic, i.Messages, topicattr.FormatRetention(i.Retention))
	}
	return fmt.Sprintf("topic %s has %d messages (%s)", i.Topic, i.Messages, i.Kind)
}

// ItemsMax bounds the items of a Report on the wire.
const ItemsMax = 20

// Report says what a change would destroy in one broker group. Each message is in one of the three totals.
type Report struct {
	Unread  int64  `json:"unread"` // in each queue, those of the reader that is furthest behind
	Pending int64  `json:"pending"`
	History int64  `json:"history"`
	Items   []Item `json:"items,omitempty"` // undelivered messages first, then by size
	More    int    `json:"more,omitempty"`  // items that were left out
	// Incomplete says that not all pending messages could be read in time, so a topic may have more than Pending.
	Incomplete bool `json:"incomplete,omitempty"`
	// Undo, for the scope Age, is for how long raising the retention again brings the messages back.
	Undo time.Duration `json:"undo_ns,omitempty"`
}

// Messages returns the number of messages that the change would destroy.
func (r Report) Messages() int64 { return r.Unread + r.Pending + r.History }

// Add adds the report of another broker group to r.
func (r *Report) Add(other Report) {
	r.Unread += other.Unread
	r.Pending += other.Pending
	r.History += other.History
	r.More, r.Incomplete = max(r.More, other.More), r.Incomplete || other.Incomplete
	for _, item := range other.Items {
		same := func(i Item) bool {
			return i.Kind == item.Kind && i.Topic == item.Topic && i.Group == item.Group && i.Group != OtherGroup
		}
		if at := slices.IndexFunc(r.Items, same); at >= 0 {
			r.Items[at].Messages += item.Messages
		} else {
			r.Items = append(r.Items, item)
		}
	}
}

// Summary returns the totals as a noun phrase.
func (r Report) Summary() string {
	return fmt.Sprintf("%d messages (%d unread, %d pending, %d consumed)", r.Messages(), r.Unread, r.Pending, r.History)
}

// Lines describes the items.
func (r Report) Lines() (lines []string) {
	for _, item := range r.Items {
		lines = append(lines, item.String())
	}
	if r.More > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", r.More))
	}
	if r.Incomplete {
		lines = append(lines, "there may be more pending messages; not all could be read in time")
	}
	return lines
}

// String returns the summary, followed by an indented line for each item.
func (r Report) String() string {
	return strings.Join(append([]string{r.Summary()}, r.Lines()...), "\n  ")
}

// Truncated returns r with at most ItemsMax items.
func (r Report) Truncated() Report {
	if more := len(r.Items) - ItemsMax; more > 0 {
		r.Items, r.More = r.Items[:ItemsMax], r.More+more
	}
	return r
}
