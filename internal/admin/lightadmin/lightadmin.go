package lightadmin

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The request codes. Their header is a [Request].
const (
	CodeList     int32 = reqcode.LightList     // returns a Page as JSON
	CodeDescribe int32 = reqcode.LightDescribe // returns Details as JSON, or response code 17
	CodeDelete   int32 = reqcode.LightDelete   // a missing queue or offset is no error
)

// The default and the maximum of Request.Limit.
const (
	LimitDefault = 100
	LimitMax     = 10_000
)

// GroupField is the extField of Request.Group.
const GroupField = "offsetOfGroup"

// Request is the header of all three requests.
type Request struct {
	// Topic is the light queue, with its prefix %LMQ%; topicattr.LiteQueue returns that of a lite topic. For CodeList it
	// is the parent topic, or empty for all.
	Topic string
	// Prefix selects the names of CodeList. Unless it begins with %, it leaves out %LMQ%; for a parent of type LITE it
	// then selects among the lite topics.
	Prefix string
	After  string // the last name, or for CodeDescribe the last consumer group, of the previous page
	Limit  int    // the size of a page; 0 means LimitDefault
	Group  string // CodeDelete: remove only the offset and the leases of this consumer group
}

// AppendFields implements protocol.Header.
func (r *Request) AppendFields(dst protocol.Fields) protocol.Fields {
	for _, f := range (protocol.Fields{{Key: "topic", Value: r.Topic}, {Key: "prefix", Value: r.Prefix},
		{Key: "after", Value: r.After}, {Key: GroupField, Value: r.Group}}) {
		if f.Value != "" {
			dst = append(dst, f)
		}
	}
	return append(dst, protocol.Field{Key: "limit", Value: strconv.Itoa(cmp.Or(r.Limit, LimitDefault))})
}

// Decode implements protocol.HeaderDecoder.
func (r *Request) Decode(fields protocol.Fields) (err error) {
	r.Topic, _ = fields.Get("topic")
	r.Prefix, _ = fields.Get("prefix")
	r.After, _ = fields.Get("after")
	r.Group, _ = fields.Get(GroupField)
	r.Limit = LimitDefault
	if text, given := fields.Get("limit"); given {
		if r.Limit, err = strconv.Atoi(text); err != nil {
			return &protocol.FieldError{Name: "limit", Value: text, Want: "a number"}
		}
	}
	return nil
}

// Queue is a light queue or a lite topic in one broker group. Its times leave out periods without a leader.
type Queue struct {
	Name             string `json:"name"`
	Parent           string `json:"parent"`               // empty while the queue has only had consumer offsets
	LiteTopic        string `json:"lite_topic,omitempty"` // its name as a lite topic, if it is one
	MinOffset        int64  `json:"min_offset"`
	MaxOffset        int64  `json:"max_offset"`     // that of the next message
	SinceWriteMillis int64  `json:"since_write_ms"` // since the last message
	SinceUseMillis   int64  `json:"since_use_ms"`   // since the last message, offset commit or change of a lease
}

// Page has light queues in the order of their names.
type Page struct {
	Queues []Queue `json:"queues"`
	More   bool    `json:"more"`
	Total  int     `json:"total"` // the total of the parent topic or the broker group, whatever the prefix
}

// Details is a light queue with a page of its consumers, in the order of their names: the consumer groups that have an
// offset in it, or are bound to the parent of a lite topic. Those that the client may not see are left out.
type Details struct {
	Queue
	Consumers   []Consumer   `json:"consumers"`
	More        bool         `json:"more"`
	Subscribers []Subscriber `json:"subscribers"` // the subscribers of a lite topic; at most LimitMax
}

// Subscriber is a client that receives a lite topic. A wildcard group is listed once, with the client "*".
type Subscriber struct {
	Group  string `json:"group"`
	Client string `json:"client"`
}

// Consumer is the progress of a consumer group in a light queue.
type Consumer struct {
	Group    string `json:"group"`
	Offset   int64  `json:"offset"`
	Lag      int64  `json:"lag"`       // retained messages that are not consumed, including those in flight
	InFlight int    `json:"in_flight"` // popped and not acknowledged
}

// Inspector answers from the state of one member. The limit of a request must be positive.
type Inspector interface {
	// List returns false if the parent topic does not exist.
	List(r Request) (page Page, found bool)
	// Describe includes only the consumer groups that are visible.
	Describe(r Request, visible func(group string) bool) (details Details, found bool)
}

// QueuePrefix begins the name of every light queue.
const QueuePrefix = "%LMQ%"

// ParseName returns the light queue that a user means: a lite topic is written PARENT/NAME, and a light queue with or
// without its prefix.
func ParseName(text string) string {
	if parent, name, isLite := strings.Cut(text, "/"); isLite {
		return topicattr.LiteQueue(parent, name)
	}
	return QueuePrefix + strings.TrimPrefix(text, QueuePrefix)
}

// FormatName is the inverse of ParseName.
func FormatName(queue string) string {
	if parent, name, isLite := topicattr.SplitLiteQueue(queue); isLite {
		return parent + "/" + name
	}
	return queue
}

// List returns a page of the light queues in the leader's broker group.
func List(ctx context.Context, leader admin.Leader, r Request) (page Page, err error) {
	err = leader.InvokeJSON(ctx, CodeList, &r, nil, &page)
	return page, err
}

// Describe returns a light queue in the leader's broker group.
func Describe(ctx context.Context, leader admin.Leader, r Request) (details Details, err error) {
	err = leader.InvokeJSON(ctx, CodeDescribe, &r, nil, &details)
	return details, err
}

// Delete removes a light queue with its consumer offsets from the leader's broker group. Its messages stay in the
// parent topic.
func Delete(ctx context.Context, leader admin.Leader, r Request) error {
	_, err := leader.Invoke(ctx, CodeDelete, &r, nil)
	return err
}
