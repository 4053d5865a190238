package convert

import (
	"strings"
	"time"
	"unicode"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// Limits of a message. A message beyond one is refused at once, in the words of RocketMQ's proxy, and holds nothing
// else up.
//
// Source: GrpcValidator and SendMessageActivity of RocketMQ's proxy.
const (
	userPropertiesMax    = 128
	userPropertyBytesMax = 16 << 10 // the total size of all user properties, the tag and the keys
	messageGroupMax      = 63       // bytes
	recoveryMax          = time.Hour
)

// CheckTopic refuses names that no client may use.
func CheckTopic(topic *pb.Resource) error {
	name := topic.GetName()
	if err := message.ValidateTopic(name); err != nil {
		return Refuse(pb.Code_ILLEGAL_TOPIC, "topic %q: %s", Clip(name), err)
	}
	if message.IsSystemTopic(name) {
		return Refuse(pb.Code_ILLEGAL_TOPIC, "cannot access system topic %s", name)
	}
	return nil
}

// CheckGroup refuses names that no consumer group may have.
func CheckGroup(group *pb.Resource) error {
	name := group.GetName()
	if err := message.ValidateGroup(name); err != nil {
		return Refuse(pb.Code_ILLEGAL_CONSUMER_GROUP, "consumer group %q: %s", Clip(name), err)
	}
	if message.IsSystemGroup(name) {
		return Refuse(pb.Code_ILLEGAL_CONSUMER_GROUP, "cannot use system consumer group %s", name)
	}
	return nil
}

// Limits are the configured bounds of a message.
type Limits struct {
	BodyBytesMax int
	DelayMax     time.Duration
}

// Check refuses what cannot be stored, or would not come back as it was.
func (l Limits) Check(m *pb.Message) error {
	system := m.GetSystemProperties()
	if err := l.checkBody(m.GetBody()); err != nil {
		return err
	}
	if err := checkProperties(m); err != nil {
		return err
	}
	if err := checkLabels(system); err != nil {
		return err
	}
	switch ahead := time.Until(system.GetDeliveryTimestamp().AsTime()); {
	case strings.TrimSpace(system.GetMessageId()) == "":
		return Refuse(pb.Code_ILLEGAL_MESSAGE_ID, "message id cannot be empty")
	case hasControl(system.GetMessageId()):
		return Refuse(pb.Code_ILLEGAL_MESSAGE_ID, "message id cannot contain control character")
	case strings.ContainsAny(system.GetBornHost()+system.GetTraceContext(), "\x01\x02"): // they separate stored properties
		return Refuse(pb.Code_BAD_REQUEST, "born_host and trace_context cannot contain the control characters 1 and 2")
	case system.DeliveryTimestamp != nil && !system.DeliveryTimestamp.IsValid(), system.DeliveryTimestamp != nil && ahead > l.DelayMax:
		return Refuse(pb.Code_ILLEGAL_DELIVERY_TIME, "the max delay time of message is too large, max is %v: it is due in %v", l.DelayMax, ahead.Round(time.Second))
	case system.GetOrphanedTransactionRecoveryDuration().AsDuration() > recoveryMax:
		return Refuse(pb.Code_BAD_REQUEST, "the max transaction recovery time of message is too large, max is %v: it is %v",
			recoveryMax, system.OrphanedTransactionRecoveryDuration.AsDuration())
	}
	if err := checkLiteMessage(system); err != nil {
		return err
	}
	return checkInstructions(m)
}

func (l Limits) checkBody(body []byte) error {
	switch {
	case len(body) == 0:
		return Refuse(pb.Code_MESSAGE_BODY_EMPTY, "message body cannot be empty")
	case len(body) > l.BodyBytesMax:
		return Refuse(pb.Code_MESSAGE_BODY_TOO_LARGE, "message body cannot exceed the max %d bytes: it has %d", l.BodyBytesMax, len(body))
	}
	return nil
}

// checkProperties validates the user properties.
func checkProperties(m *pb.Message) error {
	size := len(m.GetSystemProperties().GetTag())
	for _, key := range m.GetSystemProperties().GetKeys() {
		size += len(key)
	}
	for name, value := range m.GetUserProperties() {
		size += len(name) + len(value)
		switch {
		case reserved[name]:
			return Refuse(pb.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "property is used by system: %s", name)
		case name == "" || hasControl(name):
			return Refuse(pb.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "the key of property cannot contain control character or be empty: %q", Clip(name))
		case hasControl(value):
			return Refuse(pb.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "the value of property cannot contain control character: property %q", Clip(name))
		}
	}
	switch n := len(m.GetUserProperties()); {
	case n > userPropertiesMax:
		return Refuse(pb.Code_MESSAGE_PROPERTIES_TOO_LARGE, "too many user properties, max is %d: the message has %d", userPropertiesMax, n)
	case size > userPropertyBytesMax:
		return Refuse(pb.Code_MESSAGE_PROPERTIES_TOO_LARGE, "the total size of user property is too large, max is %d bytes: with tag and keys it is %d",
			userPropertyBytesMax, size)
	}
	return nil
}

// checkLabels validates tag, keys and message group.
func checkLabels(system *pb.SystemProperties) error {
	tag, group := system.GetTag(), system.GetMessageGroup()
	if err := checkLabel(pb.Code_ILLEGAL_MESSAGE_TAG, "tag", tag); err != nil {
		return err
	}
	if strings.Contains(tag, "|") {
		return Refuse(pb.Code_ILLEGAL_MESSAGE_TAG, "tag cannot contain '|': %q", Clip(tag))
	}
	for _, key := range system.GetKeys() {
		if err := checkLabel(pb.Code_ILLEGAL_MESSAGE_KEY, "key", key); err != nil {
			return err
		}
	}
	if len(group) > messageGroupMax {
		return Refuse(pb.Code_ILLEGAL_MESSAGE_GROUP, "message group exceed the max size %d: %q has %d bytes", messageGroupMax, Clip(group), len(group))
	}
	return checkLabel(pb.Code_ILLEGAL_MESSAGE_GROUP, "message group", group)
}

// checkLabel refuses a text that is present but blank, or has a control character.
func checkLabel(code pb.Code, what, text string) error {
	switch {
	case text != "" && strings.TrimSpace(text) == "":
		return Refuse(code, "%s cannot be the char sequence of whitespace", what)
	case hasControl(text):
		return Refuse(code, "%s cannot contain control character: %q", what, Clip(text))
	}
	return nil
}

func hasControl(s string) bool { return strings.ContainsFunc(s, unicode.IsControl) }

// Clip shortens what a client sent, for an error.
func Clip(s string) string {
	const most = 64
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}

// CheckLiteTopic refuses names that no lite topic may have. Source: GrpcValidator#validateLiteTopic.
func CheckLiteTopic(name string) error {
	if err := topicattr.CheckLiteName(name); err != nil {
		return Refuse(pb.Code_ILLEGAL_LITE_TOPIC, "lite topic %q: %s", Clip(name), err)
	}
	return nil
}

// checkLiteMessage refuses a message for a lite topic that has an illegal name, or that also asks for another kind of
// delivery.
func checkLiteMessage(system *pb.SystemProperties) error {
	if system.GetLiteTopic() == "" && system.GetMessageType() != pb.MessageType_LITE {
		return nil
	}
	if is := TypeOf(system); is != pb.MessageType_LITE && is != pb.MessageType_NORMAL {
		return Refuse(pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, "a message for a lite topic cannot also be of type %v", is)
	}
	return CheckLiteTopic(system.GetLiteTopic())
}

// TypeOf derives the type of a sent message from its properties.
//
// Source: TopicMessageType#parseFromMessageProperty.
func TypeOf(system *pb.SystemProperties) pb.MessageType {
	switch {
	case system.GetMessageType() == pb.MessageType_TRANSACTION:
		return pb.MessageType_TRANSACTION
	case system.DeliveryTimestamp != nil:
		return pb.MessageType_DELAY
	case system.GetMessageGroup() != "":
		return pb.MessageType_FIFO
	case system.Priority != nil:
		return pb.MessageType_PRIORITY
	case system.GetLiteTopic() != "":
		return pb.MessageType_LITE
	}
	return pb.MessageType_NORMAL
}
