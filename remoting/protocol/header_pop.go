package protocol

// AnyQueue is the queueId of a request that may be served from every queue of its topic.
const AnyQueue int32 = -1

// Values of initMode: where a group begins in a queue in which it has no offset.
const (
	InitFromFirst int32 = 0
	InitFromLast  int32 = 1
)

// FieldPrefetch in a pop is a number above its maxMsgNums. It says that the consumer will soon have finished that many
// messages, so a raftmq broker may return as many from a backlog whose order does not matter. A pop that has waited
// gets no more than maxMsgNums. RocketMQ ignores the field.
const FieldPrefetch = "raftmq.prefetch"

// A proxy numbers the pops of a push consumer, so that a raftmq broker gives no message to one that a later pop has
// superseded. RocketMQ ignores the fields.
const (
	// FieldSeries is a random number that stands for one assignment of one client at one proxy, and with lite topics for
	// one attempt.
	FieldSeries = "raftmq.series"
	// FieldSequence is a number that grows with each pop of the series.
	FieldSequence = "raftmq.sequence"
)

// A pop that repeats an attempt frees the messages of that attempt. So does one that only arrives late, when the client
// is working on them. A proxy can therefore have a raftmq broker ask first. RocketMQ ignores the fields.
const (
	// FieldUnconfirmed in a pop keeps it from freeing any message.
	FieldUnconfirmed = "raftmq.unconfirmed"
	// FieldFreeBefore in a pop is a time in Unix milliseconds. The pop frees the messages that were popped until then, and
	// those that a copy of it has got. A broker of 0.12 ignores it.
	FieldFreeBefore = "raftmq.freeBefore"
	// FieldNeedsConfirmation in an empty response says that the pop would free messages without those fields.
	FieldNeedsConfirmation = "raftmq.needsConfirmation"
)

// FieldAttemptID has PopMessageHeader.AttemptID. In a numbered POLLING_INFO, it names the attempt that is given up.
const FieldAttemptID = "attemptId"

// PrefetchMax is the most messages of one response to a pop with FieldPrefetch.
//
// A request for more gets that many.
const PrefetchMax = 256

// PopMessageHeader is the header of code 200050. Source: PopMessageRequestHeader, and a field that is this project's
// own.
type PopMessageHeader struct {
	ConsumerGroup  string
	Topic          string
	QueueID        int32 // AnyQueue: the broker chooses
	MaxMsgNums     int32
	InvisibleTime  int64 // ms
	PollTime       int64 // ms
	BornTime       int64 // ms, the client's clock; 0: the broker's when the request came
	InitMode       int32
	ExpressionType string // TAG if absent
	Expression     string // all messages if absent
	Order          bool
	AttemptID      string

	// OnePerMessageGroup asks for at most one message of each message group if the messages are taken in order. It is for
	// consumers that may process the messages of one answer concurrently.
	OnePerMessageGroup bool
}

func (h *PopMessageHeader) visit(v *visitor) {
	v.needText("consumerGroup", &h.ConsumerGroup)
	v.needText("topic", &h.Topic)
	v.needInt32("queueId", &h.QueueID)
	v.needInt32("maxMsgNums", &h.MaxMsgNums)
	v.needInt64("invisibleTime", &h.InvisibleTime)
	v.needInt64("pollTime", &h.PollTime)
	v.int64("bornTime", &h.BornTime, 0)
	v.int32("initMode", &h.InitMode, InitFromFirst)
	v.text("expType", &h.ExpressionType)
	v.text("exp", &h.Expression)
	v.bool("order", &h.Order, false)
	v.text("attemptId", &h.AttemptID)
	v.bool("onePerMessageGroup", &h.OnePerMessageGroup, false)
}
func (h *PopMessageHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PopMessageHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// PopMessageResponseHeader is the header of every answer to codes 200050 and 200052. Source: PopMessageResponseHeader.
type PopMessageResponseHeader struct {
	PopTime        int64 // ms
	InvisibleTime  int64 // ms
	ReviveQueue    int32 // OrderedReviveQueue if the messages were taken in order
	Rest           int64 // messages that are still to be taken in the queues that were looked at
	StartOffsets   string
	MessageOffsets string
	OrderCounts    string
}

func (h *PopMessageResponseHeader) visit(v *visitor) {
	v.needInt64("popTime", &h.PopTime)
	v.needInt64("invisibleTime", &h.InvisibleTime)
	v.needInt32("reviveQid", &h.ReviveQueue)
	v.needInt64("restNum", &h.Rest)
	v.text("startOffsetInfo", &h.StartOffsets)
	v.text("msgOffsetInfo", &h.MessageOffsets)
	v.text("orderCountInfo", &h.OrderCounts)
}
func (h *PopMessageResponseHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PopMessageResponseHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// AckMessageHeader is the header of code 200051. Source: AckMessageRequestHeader, and a field that is this project's
// own.
type AckMessageHeader struct {
	ConsumerGroup string
	Topic         string
	QueueID       int32
	Receipt       string // Receipt.String
	Offset        int64
	DeadLetter    bool // the message also goes to the dead-letter topic of the group, once

	LiteTopic string // for a message from code 200070
}

func (h *AckMessageHeader) visit(v *visitor) {
	v.needText("consumerGroup", &h.ConsumerGroup)
	v.needText("topic", &h.Topic)
	v.needInt32("queueId", &h.QueueID)
	v.needText("extraInfo", &h.Receipt)
	v.needInt64("offset", &h.Offset)
	v.bool("deadLetter", &h.DeadLetter, false)
	v.text("liteTopic", &h.LiteTopic)
}
func (h *AckMessageHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *AckMessageHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// BatchAckResponseHeader is the header of the answer to code 200151. It is this project's own: the answer is a success
// even if it names messages.
type BatchAckResponseHeader struct {
	Lost string // messages that somebody else has taken since, as in MessageOffsets; empty: none
}

func (h *BatchAckResponseHeader) visit(v *visitor)               { v.text("lost", &h.Lost) }
func (h *BatchAckResponseHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *BatchAckResponseHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// ChangeInvisibleTimeHeader is the header of code 200053. Source: ChangeInvisibleTimeRequestHeader, and three fields
// that are this project's own.
type ChangeInvisibleTimeHeader struct {
	ConsumerGroup string
	Topic         string
	QueueID       int32
	Receipt       string // Receipt.String
	Offset        int64
	InvisibleTime int64 // ms; 0: visible at once
	Renew         bool  // the lease goes on under the same popTime, and so does the receipt
	Suspend       bool  // the delivery does not count as an attempt
	NextPopTime   int64 // the pop time of the new receipt, so that the request can be repeated; 0: the broker chooses

	LiteTopic string // for a message from code 200070
}

func (h *ChangeInvisibleTimeHeader) visit(v *visitor) {
	v.needText("consumerGroup", &h.ConsumerGroup)
	v.needText("topic", &h.Topic)
	v.needInt32("queueId", &h.QueueID)
	v.needText("extraInfo", &h.Receipt)
	v.needInt64("offset", &h.Offset)
	v.needInt64("invisibleTime", &h.InvisibleTime)
	v.bool("renew", &h.Renew, false)
	v.bool("suspend", &h.Suspend, false)
	v.int64("nextPopTime", &h.NextPopTime, 0)
	v.text("liteTopic", &h.LiteTopic)
}
func (h *ChangeInvisibleTimeHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ChangeInvisibleTimeHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// ChangeInvisibleTimeResponseHeader is the header of the answer to code 200053: the new receipt. Source:
// ChangeInvisibleTimeResponseHeader.
type ChangeInvisibleTimeResponseHeader struct {
	PopTime       int64 // ms
	InvisibleTime int64 // ms
	ReviveQueue   int32
}

func (h *ChangeInvisibleTimeResponseHeader) visit(v *visitor) {
	v.needInt64("popTime", &h.PopTime)
	v.needInt64("invisibleTime", &h.InvisibleTime)
	v.needInt32("reviveQid", &h.ReviveQueue)
}
func (h *ChangeInvisibleTimeResponseHeader) AppendFields(dst Fields) Fields {
	return appendFields(h, dst)
}
func (h *ChangeInvisibleTimeResponseHeader) Decode(f Fields) error { return decodeFields(h, f) }

// NotificationHeader is the header of code 200054, which waits for a message without taking it. Source:
// NotificationRequestHeader.
type NotificationHeader struct {
	ConsumerGroup string
	Topic         string
	QueueID       int32
	PollTime      int64 // ms
	BornTime      int64 // ms, as in PopMessageHeader
	Order         bool
	AttemptID     string

	ExpressionType string // TAG if absent
	Expression     string // all messages if absent

	LiteConsumer bool   // it waits for the lite topics of a client, as code 200070 does
	ClientID     string // the id of a lite consumer
}

func (h *NotificationHeader) visit(v *visitor) {
	v.needText("consumerGroup", &h.ConsumerGroup)
	v.needText("topic", &h.Topic)
	v.needInt32("queueId", &h.QueueID)
	v.needInt64("pollTime", &h.PollTime)
	v.int64("bornTime", &h.BornTime, 0)
	v.bool("order", &h.Order, false)
	v.text("attemptId", &h.AttemptID)
	v.text("expType", &h.ExpressionType)
	v.text("exp", &h.Expression)
	v.bool("isLiteConsumer", &h.LiteConsumer, false)
	v.text("clientId", &h.ClientID)
}
func (h *NotificationHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *NotificationHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// NotificationResponseHeader is the header of the answer to code 200054. Source: NotificationResponseHeader.
type NotificationResponseHeader struct {
	HasMessage  bool
	PollingFull bool
}

func (h *NotificationResponseHeader) visit(v *visitor) {
	v.alwaysBool("hasMsg", &h.HasMessage)
	v.alwaysBool("pollingFull", &h.PollingFull)
}
func (h *NotificationResponseHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *NotificationResponseHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// PeekMessageHeader is the header of code 200052, which reads without taking. Source: PeekMessageRequestHeader.
type PeekMessageHeader struct {
	ConsumerGroup string
	Topic         string
	QueueID       int32
	MaxMsgNums    int32
}

func (h *PeekMessageHeader) visit(v *visitor) {
	v.needText("consumerGroup", &h.ConsumerGroup)
	v.needText("topic", &h.Topic)
	v.needInt32("queueId", &h.QueueID)
	v.needInt32("maxMsgNums", &h.MaxMsgNums)
}
func (h *PeekMessageHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PeekMessageHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// PollingInfoHeader is the header of code 200055. Source: PollingInfoRequestHeader.
type PollingInfoHeader struct {
	ConsumerGroup string
	Topic         string
	QueueID       int32
}

func (h *PollingInfoHeader) visit(v *visitor) {
	v.needText("consumerGroup", &h.ConsumerGroup)
	v.needText("topic", &h.Topic)
	v.needInt32("queueId", &h.QueueID)
}
func (h *PollingInfoHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PollingInfoHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// PollingInfoResponseHeader is the header of the answer to code 200055: how many requests wait. Source:
// PollingInfoResponseHeader.
type PollingInfoResponseHeader struct{ Polling int32 }

func (h *PollingInfoResponseHeader) visit(v *visitor)               { v.needInt32("pollingNum", &h.Polling) }
func (h *PollingInfoResponseHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PollingInfoResponseHeader) Decode(f Fields) error          { return decodeFields(h, f) }
