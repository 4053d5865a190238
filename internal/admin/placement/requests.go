package placement

import (
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// These requests are raftmq's own. Their bodies are JSON, and those about a topic name it in the extField "topic".
const (
	// CodeStatus takes a StatusRequest and returns a Status.
	CodeStatus int32 = reqcode.PlacementStatus
	// CodeChange takes a Change. It must go to a broker group that has the topic.
	CodeChange int32 = reqcode.PlacementChange
	// CodeHoldings returns the Holdings of the broker group.
	CodeHoldings int32 = reqcode.Holdings
	// CodeSetState takes a StateChange. It may go to any broker group that follows the catalog.
	CodeSetState int32 = reqcode.SetBrokerGroupState
	// CodeFixLayout makes the write queues of a LITE topic its fixed layout, unless it has one. It has no body, and must
	// go to a broker group that has the topic. The gRPC proxy sends it before the first message.
	CodeFixLayout int32 = reqcode.FixLayout

	// CodeResize and CodeRetire record the wish of an Operation. They must go to the catalog group.
	CodeResize int32 = reqcode.Resize
	CodeRetire int32 = reqcode.Retire
	// CodeResizeProgress and CodeRetireProgress take a Subject and return its Progress, also from the catalog group.
	CodeResizeProgress int32 = reqcode.ResizeProgress
	CodeRetireProgress int32 = reqcode.RetireProgress
)

// FieldBrokerGroups in a request with CodeFixLayout is the number of broker groups in the sender's route. Without a
// catalog, only a single one can fix a layout.
const FieldBrokerGroups = "brokerGroups"

// The states of a broker group, in the order of a retirement.
const (
	Active   = ""
	Draining = "draining" // routes show no write permission for it, but it still accepts sends
	Closed   = "closed"   // it refuses sends, except those to retry and dead-letter topics
	Retired  = "retired"  // it refuses all sends and is in no route. This is final
)

// StatusRequest is the body of CodeStatus.
type StatusRequest struct {
	Load bool    `json:"load,omitempty"` // fill in Status.Load
	Ends []int64 `json:"ends,omitempty"` // by queue, the offsets up to which messages count as lag; by default the ends of the queues
}

// Status is a leader's view of its broker group and of one topic, after a sync with the catalog.
type Status struct {
	State        string       `json:"state,omitempty"`
	CatalogGroup string       `json:"catalogGroup,omitempty"` // "" if the broker group follows no catalog
	Retired      []string     `json:"retired,omitempty"`      // the retired broker groups of the cluster
	Load         int64        `json:"load,omitempty"`         // the write queues of all its topics
	ReadOnly     bool         `json:"readOnly,omitempty"`     // brokerPermission forbids writing
	Topic        *TopicStatus `json:"topic,omitempty"`        // nil if it does not have the topic
	Operations   bool         `json:"operations,omitempty"`   // the catalog's leader can take the steps in it
	Holders      []string     `json:"holders,omitempty"`      // from the catalog group: where the catalog has the topic
}

// TopicStatus is a topic in one broker group.
type TopicStatus struct {
	Queues
	Version int64            `json:"version"`           // the version of the placement; 0 if the topic was never placed
	Layout  string           `json:"layout,omitempty"`  // the fixed layout
	Resize  *Resize          `json:"resize,omitempty"`  // the resize in progress
	Ordered string           `json:"ordered,omitempty"` // why the topic counts as ordered
	Static  bool             `json:"static,omitempty"`  // it has logical queues
	Managed bool             `json:"managed,omitempty"` // the brokers decide about its queues
	Ends    []int64          `json:"ends"`              // the offsets up to which Lag is counted
	Lag     map[string]int64 `json:"lag,omitempty"`     // by consumer group, without those that have none
}

// OrderedByCompaction is the reason why a compacted topic counts as ordered. Its queues never change.
const OrderedByCompaction = "it is compacted"

// errCompacted refuses to change the queues of a compacted topic.
func errCompacted(topic string) error {
	return refuse("topic %s is compacted, so its keys must stay in their queues; copy it to a new topic and delete it", topic)
}

// errManaged refuses to change the queues of a system, retry or dead-letter topic.
func errManaged(topic string) error {
	return refuse("the brokers manage the queues of topic %s", topic)
}

// RemarkStaticQueues says why the queues of a static topic cannot be placed, and what to do.
func RemarkStaticQueues(topic string) string {
	return "topic " + topic + " is static; its logical queues cannot move, and only mqadmin updateStaticTopic adds to them"
}

// Queues are the queues of a topic in one broker group.
type Queues struct {
	Read  int32 `json:"read"`
	Write int32 `json:"write"`
	// Created is the first revision of the topic's catalog record, which tells a re-created topic from the old one; 0
	// without a record.
	Created uint64 `json:"created,omitempty"`
}

// The phases of a resize. The topic refuses sends in all of them.
const (
	Pausing   = "pausing"   // it has the old write queues, and consumer groups catch up
	Switching = "switching" // it has the new write queues, and producers learn of them
	Reverting = "reverting" // it was cancelled while switching, and producers learn of the old write queues again
)

// Resize is a resize in progress. From and To have the same keys: all broker groups that take part.
type Resize struct {
	Phase    string           `json:"phase"`
	From     topicattr.Layout `json:"from"`
	To       topicattr.Layout `json:"to"`
	Previous string           `json:"previous,omitempty"` // the fixed layout before the resize
}

// Change sets the placement of a topic in all its broker groups at once.
type Change struct {
	Expected int64             `json:"expected"` // the present version
	Version  int64             `json:"version"`  // the next one, which must be higher
	Groups   map[string]Queues `json:"groups"`   // all that have the topic or get it. Read is a minimum
	Layout   string            `json:"layout,omitempty"`
	Resize   *Resize           `json:"resize,omitempty"`

	Operation string `json:"operation,omitempty"` // if set, the operation with this id must be in progress

	// Selector, if set, replaces the one that a new topic with a fixed layout gets by default.
	Selector *topicattr.Selector `json:"selector,omitempty"`
}

// Names returns the broker groups that c mentions anywhere, sorted. Its layouts must be valid.
func (c *Change) Names() []string {
	fixed, _ := topicattr.ParseLayout(c.Layout)
	names := slices.AppendSeq(fixed.Groups(), maps.Keys(c.Groups))
	if rs := c.Resize; rs != nil {
		previous, _ := topicattr.ParseLayout(rs.Previous)
		for _, l := range []topicattr.Layout{previous, rs.From, rs.To} {
			names = slices.AppendSeq(names, maps.Keys(l))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// HoldingsRequest is the body of CodeHoldings.
type HoldingsRequest struct {
	DiscardHistory bool `json:"discard_history,omitempty"` // consumed messages do not count as remaining
}

// Holdings is what a broker group has that its retirement must take care of.
type Holdings struct {
	Topics    []HeldTopic `json:"topics"`    // those with write queues, without system, retry and dead-letter topics
	Remaining []string    `json:"remaining"` // describes the messages that it has yet to deliver, or to keep
	Stored    int64       `json:"stored"`    // changes whenever it stores a message
	// KeptFor is the longest retention of the remaining messages if they are all consumed, and otherwise 0.
	KeptFor time.Duration `json:"kept_for_ns,omitempty"`
}

// HeldTopic is a topic in Holdings.
type HeldTopic struct {
	Queues
	Name     string `json:"name"`
	ReadOnly bool   `json:"readOnly,omitempty"` // the topic's permission forbids writing
	Ordered  string `json:"ordered,omitempty"`  // why the topic counts as ordered
	Static   bool   `json:"static,omitempty"`   // the broker group hosts logical queues of it
}

// StateChange moves a broker group to another state. It has no effect unless the broker group is in the state From.
type StateChange struct {
	Group string `json:"group"`
	From  string `json:"from"`
	To    string `json:"to"`
	Force bool   `json:"force,omitempty"` // go to Retired from any state, whatever From is

	Operation string `json:"operation,omitempty"` // if set, the operation with this id must be in progress
}
