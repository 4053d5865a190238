package convert

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/raftmq/raftmq/remoting/message"
)

// Delivery is a stored message as clients of RocketMQ 5 read it, without a receipt. Every text is valid UTF-8 and every
// time within the range of its type: clients refuse a whole answer for one field.
func Delivery(m *message.Message) *pb.Message {
	properties := message.ParseProperties(m.Properties)
	d := &delivery{attempt: m.ReconsumeTimes + 1, offset: int64(m.QueueOffset)}
	d.setSystemProperties(m, properties)
	body := plainBody(m)
	d.digest.Type, d.digest.Checksum = pb.DigestType_MD5, md5Hex(body)
	d.topic.Name = ValidText(originalTopic(m.Topic, properties))
	d.message.Topic = &d.topic
	d.message.UserProperties = userProperties(properties)
	d.message.SystemProperties = &d.system
	d.message.Body = body
	return &d.message
}

// delivery has a message and the parts that it always points to, so that they take one allocation.
type delivery struct {
	message      pb.Message
	system       pb.SystemProperties
	topic        pb.Resource
	digest       pb.Digest
	born, stored timestamppb.Timestamp
	offset       int64
	attempt      int32
}

// originalTopic returns the topic that a message had before its retries.
func originalTopic(topic string, properties map[string]string) string {
	if first := properties[message.PropertyRetryTopic]; first != "" && message.IsRetryTopic(topic) {
		return first
	}
	return topic
}

func (d *delivery) setSystemProperties(m *message.Message, properties map[string]string) {
	s := &d.system
	*s = pb.SystemProperties{
		BodyEncoding:    pb.Encoding_IDENTITY,
		BodyDigest:      &d.digest,
		Tag:             optional(properties, message.PropertyTags),
		Keys:            strings.FieldsFunc(ValidText(properties[message.PropertyKeys]), func(r rune) bool { return r == ' ' }),
		MessageId:       ValidText(properties[message.PropertyUniqueKey]),
		MessageType:     messageType(properties),
		BornTimestamp:   setTime(&d.born, m.BornTimestamp),
		BornHost:        ValidText(properties[PropertyBornHost]),
		StoreTimestamp:  setTime(&d.stored, m.StoreTimestamp),
		StoreHost:       m.StoreHost.String(),
		QueueId:         m.QueueID,
		QueueOffset:     &d.offset,
		DeliveryAttempt: &d.attempt,
		MessageGroup:    optional(properties, message.PropertyShardingKey),
		TraceContext:    optional(properties, PropertyTraceContext),
		LiteTopic:       optional(properties, PropertyLiteTopic),
		DeadLetterQueue: deadLetterOrigin(properties),
	}

	if s.MessageId == "" {
		s.MessageId = message.OffsetID(m.StoreHost, m.PhysicalOffset)
	}
	if s.BornHost == "" {
		s.BornHost = m.BornHost.Addr().String()
	}
	if due, ok := number(cmp.Or(properties[message.PropertyTimerDeliverMillis], properties[message.PropertyStartDeliverTime]), 64); ok {
		s.DeliveryTimestamp = setTime(&timestamppb.Timestamp{}, due)
	}
	if priority, ok := number(properties[PropertyPriority], 32); ok {
		s.Priority = new(int32(priority))
	}
}

// number parses a property that most messages lack, without the cost of an error for those.
func number(text string, bits int) (int64, bool) {
	if text == "" {
		return 0, false
	}
	n, err := strconv.ParseInt(text, 10, bits)
	return n, err == nil
}

func deadLetterOrigin(properties map[string]string) *pb.DeadLetterQueue {
	topic, id := properties[message.PropertyDLQOriginTopic], properties[message.PropertyDLQOriginMessageID]
	if topic == "" || id == "" {
		return nil
	}
	return &pb.DeadLetterQueue{Topic: ValidText(topic), MessageId: ValidText(id)}
}

// messageType derives the type of a stored message from its properties. Source: GrpcConverter#buildSystemProperties.
func messageType(properties map[string]string) pb.MessageType {
	has := func(names ...string) bool {
		for _, name := range names {
			if properties[name] != "" {
				return true
			}
		}
		return false
	}
	switch {
	case strings.EqualFold(properties[message.PropertyTransaction], "true"):
		return pb.MessageType_TRANSACTION
	case has(message.PropertyDelay, message.PropertyTimerDeliverMillis, message.PropertyTimerDelaySec, message.PropertyTimerDelayMillis,
		message.PropertyStartDeliverTime):
		return pb.MessageType_DELAY
	case has(message.PropertyShardingKey):
		return pb.MessageType_FIFO
	case has(PropertyPriority):
		return pb.MessageType_PRIORITY
	case has(PropertyLiteTopic):
		return pb.MessageType_LITE
	}
	return pb.MessageType_NORMAL
}

func optional(properties map[string]string, name string) *string {
	value, ok := properties[name]
	if !ok {
		return nil
	}
	return new(ValidText(value))
}

// ValidText is s with a replacement character for what is not UTF-8, which clients of RocketMQ 4 may store.
func ValidText(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

// The range of a protobuf timestamp in ms.
var (
	firstTimestamp = time.Date(1, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	lastTimestamp  = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() - 1
)

func setTime(to *timestamppb.Timestamp, millis int64) *timestamppb.Timestamp {
	at := time.UnixMilli(min(max(millis, firstTimestamp), lastTimestamp))
	to.Seconds, to.Nanos = at.Unix(), int32(at.Nanosecond())
	return to
}
