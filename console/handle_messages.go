package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/console/internal/eventtext"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// messageHandler serves message lookup and sending.
type messageHandler struct {
	local  localMembers
	router *router
}

const (
	messagesMax = 256     // in one answer
	excerptMax  = 1 << 10 // bytes of each body there
	bodyMax     = 1 << 20 // the largest body of a message that is asked for by itself
	scannedMax  = 2048    // messages that one request for a filtered list reads
)

// viewMessage converts a message, with at most limit bytes of its body. A body with an unknown compression stays
// compressed.
func viewMessage(m *message.Message, limit int) Message {
	_ = client.Decompress(m)
	p := msgformat.Properties(m.Properties)
	v := Message{
		Topic:      m.Topic,
		Queue:      m.QueueID,
		Offset:     int64(m.QueueOffset),
		Position:   int64(m.PhysicalOffset),
		ID:         message.OffsetID(m.StoreHost, m.PhysicalOffset),
		UniqueID:   p[message.PropertyUniqueKey],
		Keys:       p[message.PropertyKeys],
		Tag:        p[message.PropertyTags],
		Sent:       time.UnixMilli(m.BornTimestamp),
		Sender:     m.BornHost.String(),
		Stored:     time.UnixMilli(m.StoreTimestamp),
		Deliveries: m.ReconsumeTimes,
		Properties: p,
		Size:       len(m.Body),
		Flag:       m.Flag,
	}
	if year := v.Sent.Year(); year < 0 || year > 9999 { // the producer states this time, and JSON could not encode it
		v.Sent = time.UnixMilli(0)
	}

	body := m.Body
	if len(body) > limit {
		body, v.Cut = message.Beginning(body, limit), true
	}
	v.Encoding, v.Body = msgformat.Body(body, message.IsText)
	return v
}

// viewMatch converts a message for a list, with the place at which it has text.
func viewMatch(m *message.Message, text *msgsearch.Text) Message {
	v := viewMessage(m, excerptMax)
	v.Match = text.Find(*m)
	return v
}

// getMessages returns the newest messages of a topic, filtered by ?key=, ?until= or ?queue=. ?tag= and ?text= are for
// the live tail, and reach only the newest scannedMax messages.
func (h *messageHandler) getMessages() http.HandlerFunc {
	return serveQuery(h.router, errNoTopic, func(i *broker.Inspector, r *http.Request) ([]Message, bool, error) {
		topic, q := r.PathValue("topic"), r.URL.Query()
		if i.Topic(topic) == nil {
			return nil, false, nil
		}
		queue, err := parseNumber(q.Get("queue"), -1)
		if err != nil {
			return nil, false, badParameter{"queue", err}
		}
		limit, err := parseNumber(q.Get("limit"), 32)
		if err != nil {
			return nil, false, badParameter{"limit", err}
		}
		until, err := parseTime(q.Get("until"))
		if err != nil {
			return nil, false, badParameter{"until", err}
		}
		limit = max(1, min(limit, messagesMax))

		tag, text := q.Get("tag"), msgsearch.NewText(q.Get("text"))
		all := []Message{}
		show := func(m *message.Message) {
			if callerOf(r).readsMessage(m) { // the topics of scheduled and half messages hold those of all topics
				all = append(all, viewMatch(m, text))
			}
		}

		if key := q.Get("key"); key != "" {
			err = i.ByKey(topic, key, limit, show)
		} else if tag != "" || q.Get("text") != "" {
			err = i.Search(topic, int32(queue), until, scannedMax, func(m *message.Message) bool {
				if own, _ := message.Property(m.Properties, message.PropertyTags); (tag == "" || own == tag) && text.IsIn(*m) {
					show(m)
				}
				return len(all) < limit
			})
		} else {
			err = i.Before(topic, int32(queue), until, limit, show)
		}
		return all, true, err
	})
}

func (h *messageHandler) getMessage() http.HandlerFunc {
	return serveQuery(h.router, errNoMessage, func(i *broker.Inspector, r *http.Request) (*Story, bool, error) {
		m, err := findMessage(r.Context(), i, r.PathValue("message"), callerOf(r).readsMessage)
		if m == nil || err != nil {
			return nil, false, err
		}
		story := &Story{Groups: i.Fates(m)}
		if story.Held, err = i.Held(m); err == nil && story.Held == nil {
			story.Ended, err = i.Ended(r.Context(), m)
		}
		callerOf(r).hideForeignGroups(story)
		story.Message = viewMessage(m, bodyMax)
		return story, true, err
	})
}

// findMessage returns the message with a physical offset, an offset message id or a unique id, or nil. A message that
// is not visible is treated as missing, so that the response does not reveal its topic.
func findMessage(ctx context.Context, i *broker.Inspector, text string, visible func(*message.Message) bool) (*message.Message, error) {
	if at, ok := parsePosition(text); ok {
		if m, err := i.Message(at); err == nil && visible(m) {
			return m, nil
		} else if err != nil && !errors.Is(err, commitlog.ErrNotFound) {
			return nil, err
		}
	}
	return i.ByIDAmong(ctx, text, visible)
}

// parsePosition parses a physical offset, given as a number or as an offset message id.
func parsePosition(text string) (offset.Physical, bool) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 && len(text) < 20 {
		return offset.Physical(n), true
	}
	_, at, err := message.ParseOffsetID(text)
	return at, err == nil
}

// waitingShown is the maximum number of pending messages of each kind in a response.
const waitingShown = 50

func (h *messageHandler) getWaiting() http.HandlerFunc {
	return serveQuery(h.router, nil, func(i *broker.Inspector, r *http.Request) (*broker.WaitingMessages, bool, error) {
		all, err := i.Waiting(waitingShown)
		if err != nil {
			return nil, false, err
		}
		all.First = slices.DeleteFunc(all.First, func(w broker.Waiting) bool { return !callerOf(r).readsTopic(w.Topic) }) // they show the keys of messages
		return all, true, nil
	})
}

// NewMessage is the body of POST /v1/groups/{group}/topics/{topic}/messages.
type NewMessage struct {
	Body string `json:"body"`
	Tag  string `json:"tag,omitempty"`
	Keys string `json:"keys,omitempty"` // separated by spaces
	// Priority is for a topic of type PRIORITY: 0 or more, and higher is more urgent.
	Priority *int32 `json:"priority,omitempty"`
	Encoding string `json:"encoding,omitempty"` // the encoding of Body: text, the default, or base64
}

// decode decodes the body. It refuses a negative priority, and property separators, which would inject other
// properties.
func (m *NewMessage) decode() error {
	body, err := msgformat.DecodeBody(m.Encoding, m.Body)
	if err != nil {
		return badParameter{"body", err}
	}
	m.Body, m.Encoding = string(body), ""
	if m.Priority != nil && *m.Priority < 0 {
		return badParameter{"priority", say("bad_priority", "a priority is 0 or more")}
	}
	for name, value := range map[string]string{"tag": m.Tag, "keys": m.Keys} {
		if strings.ContainsAny(value, "\x01\x02") {
			return badParameter{name, say("separator", "{text} contains a separator (0x01, 0x02)", "text", strconv.Quote(value))}
		}
	}
	return nil
}

// chooseQueue places a message in an ordered topic as raftmq topic produce --broker does. Otherwise the queue is -1,
// and the broker chooses.
func (m *NewMessage) chooseQueue(ctx context.Context, o *operator, i *broker.Inspector, t *broker.Topic) (queue int32, messageGroup string, _ error) {
	layout, _ := i.FixedLayout(t.Name)
	if kind := topicattr.KindOf(t.Name, t.Ordered || layout != "", t.Attributes); kind.Rules().Kind != topicattr.Ordered {
		return -1, "", nil
	}
	keyed := client.Message{Topic: t.Name, Keys: []string{m.Keys}}
	q, err := admin.KeyQueue(ctx, o.client, &keyed)
	if q == nil {
		return -1, "", err
	}
	if q.Broker != o.broker {
		err = badParameter{"keys", fmt.Errorf("topic %s is ordered, and this key belongs in broker group %s; send the message there", t.Name, q.Broker)}
	}
	return q.ID, keyed.Properties[message.PropertyShardingKey], err
}

// Sent is the response to a NewMessage.
type Sent struct {
	ID     string `json:"id"`
	Queue  int32  `json:"queue"`
	Offset int64  `json:"offset"`
}

// consoleGroup is the producer group of messages sent through the admin port.
const consoleGroup = "CONSOLE_PRODUCER"

func (h *messageHandler) sendMessage() http.HandlerFunc {
	return serveChange(h.router, func(ctx context.Context, o *operator, i *broker.Inspector, r *http.Request, m NewMessage) (*Sent, error) {
		topic := r.PathValue("topic")
		t := i.Topic(topic)
		if t == nil {
			return nil, badParameter{"topic", errNoTopic}
		}
		if err := m.decode(); err != nil {
			return nil, err
		}
		queue, messageGroup, err := m.chooseQueue(ctx, o, i, t)
		if err != nil {
			return nil, err
		}

		var ids message.UniqueIDs
		pairs := []message.KeyValue{{Name: message.PropertyUniqueKey, Value: ids.Next()}, {Name: message.PropertyWait, Value: "true"}}
		for _, kv := range []message.KeyValue{
			{Name: message.PropertyTags, Value: m.Tag}, {Name: message.PropertyKeys, Value: m.Keys}, {Name: message.PropertyShardingKey, Value: messageGroup},
		} {
			if kv.Value != "" {
				pairs = append(pairs, kv)
			}
		}
		if m.Priority != nil {
			pairs = append(pairs, message.KeyValue{Name: message.PropertyPriority, Value: strconv.Itoa(int(*m.Priority))})
		}
		header := &protocol.SendMessageHeader{
			ProducerGroup:     consoleGroup,
			Topic:             topic,
			QueueID:           queue,
			BornTimestamp:     time.Now().UnixMilli(),
			Properties:        message.EncodeProperties(pairs...),
			MaxReconsumeTimes: -1,
		}

		resp, err := o.invoke(ctx, protocol.CodeSendMessageV2, header, []byte(m.Body))
		if o.track(err) != nil {
			return nil, err
		}
		h.local.auditMessages(r, i, o, eventtext.Send, "Topic:"+topic, "id="+pairs[0].Value)

		var stored protocol.SendMessageResponseHeader
		if err := stored.Decode(resp.Ext); err != nil {
			return nil, err
		}
		return &Sent{ID: stored.MsgID, Queue: stored.QueueID, Offset: stored.QueueOffset}, nil
	})
}

// sendToCluster chooses the broker group and the queue as raftmq topic produce does.
func (h *messageHandler) sendToCluster(ctx context.Context, o *operator, i *broker.Inspector, r *http.Request, asked NewMessage) (*Sent, error) {
	if err := asked.decode(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*readTimeout)
	defer cancel()

	m := &client.Message{
		Topic:    r.PathValue("topic"),
		Body:     []byte(asked.Body),
		Tags:     asked.Tag,
		Keys:     strings.Fields(asked.Keys),
		UniqueID: new(message.UniqueIDs).Next(),
	}
	if asked.Priority != nil {
		m.Properties = map[string]string{message.PropertyPriority: strconv.Itoa(int(*asked.Priority))}
	}
	q, err := admin.KeyQueue(ctx, o.client, m)
	if err != nil {
		return nil, err
	}

	var stored client.SendResult
	if p := o.client.NewProducer(client.ProducerOptions{Group: consoleGroup, NoAutoCreate: true, RetryFor: readTimeout, RetryWaitMax: time.Second}); q != nil {
		stored, err = p.SendTo(ctx, *q, m)
	} else {
		stored, err = p.Send(ctx, m)
	}
	if o.track(err) != nil {
		return nil, err
	}

	h.local.auditMessages(r, i, o, eventtext.Send, "Topic:"+m.Topic, "id="+m.UniqueID)
	return &Sent{ID: stored.OffsetID, Queue: stored.Queue.ID, Offset: int64(stored.QueueOffset)}, nil
}
