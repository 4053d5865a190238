package migrate

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// Group is the consumer group of the mirror in both clusters, and its producer group.
	Group = topicattr.MigrationProducer
	// PropertyOrigin is the property of a copy that says where its original is: TOPIC@BROKER@QUEUE@OFFSET.
	PropertyOrigin = message.PropertyMirroredFrom
	// propertyRewound marks the copies that were made after the copy of a queue was rewound. Its value is the old queue
	// offset to which it was rewound. It also makes the second copy of a message differ from the first, so that
	// de-duplication stores both.
	propertyRewound = "MIGRATED_AGAIN_FROM"
	// propertyAnewAt marks the copies of an old queue that was created again. Its value is the offset in the new queue at
	// which they begin.
	propertyAnewAt = "MIGRATED_ANEW_AT"
)

// originOf is the value of PropertyOrigin up to the offset.
func originOf(q client.Queue) string {
	return q.Topic + "@" + q.Broker + "@" + strconv.Itoa(int(q.ID)) + "@"
}

// origin returns the offset that m had in a queue of the old cluster, -1 if it was not there. A message that consumers
// send back in the new cluster keeps its property, but is in another topic then.
func origin(m *message.Message, queue string) offset.Queue {
	value, _ := message.Property(m.Properties, PropertyOrigin)
	text, ok := strings.CutPrefix(value, queue)
	at, err := strconv.ParseInt(text, 10, 64)
	if !ok || err != nil {
		return -1
	}
	return offset.Queue(at)
}

// originBroker returns the old broker from which m was copied, "" if m is no copy of a message of topic.
func originBroker(m *message.Message, topic string) string {
	value, _ := message.Property(m.Properties, PropertyOrigin)
	if parts := strings.Split(value, "@"); len(parts) >= 4 && parts[0] == topic {
		return strings.Join(parts[1:len(parts)-2], "@")
	}
	return ""
}

// originalOf returns the position of the old cluster from which m, or the message that m repeats, was copied.
func originalOf(m *message.Message) (q client.Queue, at offset.Queue, ok bool) {
	value, _ := message.Property(m.Properties, PropertyOrigin)
	parts := strings.Split(value, "@")
	if len(parts) < 4 {
		return q, none, false
	}
	id, _ := strconv.ParseInt(parts[len(parts)-2], 10, 32) // origin rejects what is no number
	q = client.Queue{Topic: parts[0], Broker: originBroker(m, parts[0]), ID: int32(id)}
	at = origin(m, originOf(q))
	return q, at, at != none
}

// rewoundTo returns the value of propertyRewound, or none.
func rewoundTo(m *message.Message) offset.Queue { return offsetIn(m, propertyRewound) }

// offsetIn returns the value of a property that holds a queue offset, or none.
func offsetIn(m *message.Message, property string) offset.Queue {
	value, _ := message.Property(m.Properties, property)
	at, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return none
	}
	return offset.Queue(at)
}

// spent are properties whose work was done in the old cluster: a broker would do it again, or refuse the message.
var spent = []string{message.PropertyDelay, message.PropertyTransaction, message.PropertyTimerDelaySec,
	message.PropertyTimerDelayMillis, message.PropertyTimerDeliverMillis, message.PropertyStartDeliverTime, message.PropertyCluster,
	propertyRewound, propertyAnewAt}

// propertiesOf are those of a copy. A message without a unique id gets the one by which clients knew it.
func propertiesOf(m *message.Message, from client.Queue, extra ...message.KeyValue) string {
	properties := m.Properties
	for _, name := range spent {
		properties = message.RemoveProperty(properties, name)
	}
	if _, ok := message.Property(properties, message.PropertyUniqueKey); !ok {
		properties = message.SetProperty(properties, message.PropertyUniqueKey, message.OffsetID(m.StoreHost, m.PhysicalOffset))
	}
	for _, p := range extra {
		properties = message.SetProperty(properties, p.Name, p.Value)
	}
	return message.SetProperty(properties, PropertyOrigin, originOf(from)+strconv.FormatInt(int64(m.QueueOffset), 10))
}

// batchMax bounds the bytes of a batch.
const batchMax = 256 << 10

// together returns how many messages at the beginning of some can be sent as one batch, which has one born time and no
// other header for its messages.
func together(some []*message.Message) int {
	first, size := some[0], 0
	for i, m := range some {
		size += len(m.Body) + len(m.Properties)
		needsNewBatch := i > 0 && (m.BornTimestamp != first.BornTimestamp || size > batchMax)
		needsOwnHeader := sysFlagOf(m) != 0 || m.ReconsumeTimes > 0 || message.IsRetryTopic(m.Topic)
		if needsNewBatch || needsOwnHeader {
			return max(i, 1)
		}
		if list, _ := message.Property(m.Properties, message.PropertyMultiDispatch); strings.Contains(list, ",") {
			return max(i, 1) // a whole batch may name no more light queues than one message
		}
	}
	return len(some)
}

func sysFlagOf(m *message.Message) int32 {
	return m.SysFlag &^ (message.MaskTransaction | message.FlagBornHostV6 | message.FlagStoreHostV6)
}

// send stores copies of messages that go together, and returns the queue offset of the first.
func send(ctx context.Context, c *client.Client, some []*message.Message, from, to client.Queue, extra []message.KeyValue) (offset.Queue, error) {
	route, err := c.Route(ctx, to.Topic)
	if err != nil {
		return 0, err
	}
	addr, ok := route.Replica(to.Broker, 0)
	if !ok {
		c.ForgetRoute(to.Topic)
		return 0, fmt.Errorf("broker %s does not have topic %s yet", to.Broker, to.Topic)
	}

	m := some[0]
	h := &protocol.SendMessageHeader{
		ProducerGroup:         Group,
		Topic:                 to.Topic,
		DefaultTopic:          to.Topic, // no template: a deleted topic must stay missing until Mirror.recheck sees that
		DefaultTopicQueueNums: 8,
		QueueID:               to.ID,
		BrokerName:            to.Broker,
		SysFlag:               sysFlagOf(m),
		BornTimestamp:         m.BornTimestamp,
		Flag:                  m.Flag,
		Properties:            propertiesOf(m, from, extra...),
		ReconsumeTimes:        m.ReconsumeTimes,
		MaxReconsumeTimes:     m.ReconsumeTimes, // it was not given up
	}
	code, body := protocol.CodeSendMessageV2, m.Body
	if len(some) > 1 {
		code = protocol.CodeSendBatchMessage
		body = nil
		h.Batch = true
		for _, m := range some {
			body = message.AppendBatchPart(body, message.BatchPart{
				Flag:       m.Flag,
				Body:       m.Body,
				Properties: propertiesOf(m, from, extra...),
			})
		}
	}

	resp, err := c.Invoke(ctx, addr, code, h, body)
	if err != nil {
		c.ForgetRoute(to.Topic)
		return 0, err
	}
	var stored protocol.SendMessageResponseHeader
	err = stored.Decode(resp.Ext)
	return offset.Queue(stored.QueueOffset), err
}
