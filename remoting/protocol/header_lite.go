package protocol

// PopLiteMessageHeader is the header of code 200070, which leases messages from the lite topics that a client has
// subscribed to. Source: PopLiteMessageRequestHeader, and a field that is this project's own.
//
// # How a lite consumer is served
//
// Every member serves these requests; followers forward them. All of them need the permission to subscribe to the
// parent topic and to the consumer group. Errors: 17 no such topic; 26 no such consumer group; 29 the topic is not of
// type LITE, the group is not bound to it, or a field is out of range; 16 reading is forbidden; 14 no leader, or a
// member of the broker group is older than 0.7; 215 over quota.
//
//  1. The client's subscriptions go to every broker group of the parent topic with code 200071
//     ([LiteSubscriptionRequest]). They end three minutes after its last such request. A member of a wildcard group
//     needs no subscription.
//  2. Code 200070 answers 0 with messages, 210 if there were none within PollTime, or 209 if too many requests wait.
//     All three have a [PopLiteMessageResponseHeader]. A poll ends early with 210 to report lite topics that the client
//     has lost. A client that holds 100 messages of a broker group gets no more until it acknowledges or suspends one;
//     its polls wait.
//  3. The body is a sequence of stored messages, from one or several lite topics, each in order. They have the parent
//     as their topic, their lite topic in the property __LITE_TOPIC, queue id 0, the offset within the lite topic as
//     their queue offset, and their earlier deliveries in the reconsume count. [PopLiteMessageResponseHeader.Receipt]
//     makes their receipts. A receipt identifies a delivery only together with the name of the lite topic.
//  4. Codes 200051 ([AckMessageHeader]) and 200053 ([ChangeInvisibleTimeHeader]) take that receipt, the parent as
//     Topic, and LiteTopic. Their other fields and their answers are as for other messages: 208 says that the message
//     is somebody else's. Code 200151 does not take lite messages.
//  5. Code 200054 ([NotificationHeader]) with LiteConsumer and ClientID waits until code 200070 would return messages
//     or lost lite topics.
type PopLiteMessageHeader struct {
	ClientID      string
	ConsumerGroup string
	Topic         string // the parent topic
	MaxMsgNum     int32  // 1 to 32
	InvisibleTime int64  // ms
	PollTime      int64  // ms
	BornTime      int64  // ms, the client's clock; ignored
	// AttemptID makes the request repeatable: with the same client and attempt id it returns the messages that an earlier
	// request has leased, as long as they are not acknowledged. Their receipts may be new.
	AttemptID string

	// OnePerLiteTopic asks for at most one message of each lite topic. It is for consumers that may process the messages
	// of one answer concurrently.
	OnePerLiteTopic bool
}

func (h *PopLiteMessageHeader) visit(v *visitor) {
	v.needText("clientId", &h.ClientID)
	v.needText("consumerGroup", &h.ConsumerGroup)
	v.needText("topic", &h.Topic)
	v.needInt32("maxMsgNum", &h.MaxMsgNum)
	v.needInt64("invisibleTime", &h.InvisibleTime)
	v.needInt64("pollTime", &h.PollTime)
	v.needInt64("bornTime", &h.BornTime)
	v.text("attemptId", &h.AttemptID)
	v.bool("onePerLiteTopic", &h.OnePerLiteTopic, false)
}
func (h *PopLiteMessageHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PopLiteMessageHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// PopLiteMessageResponseHeader is the header of every answer to code 200070. Source: PopLiteMessageResponseHeader, and
// a field that is this project's own.
type PopLiteMessageResponseHeader struct {
	PopTime       int64  // ms
	InvisibleTime int64  // ms
	ReviveQueue   int32  // always OrderedReviveQueue
	OrderCounts   string // the number of earlier deliveries of each message, separated by semicolons

	// Unsubscribed lists, separated by commas, lite topics that another client of an exclusive group has taken over. It
	// stands for RocketMQ's code 200073. If the answer is lost, the client's next full sync reports them
	// ([LiteSubscriptionResponse]).
	Unsubscribed string
}

func (h *PopLiteMessageResponseHeader) visit(v *visitor) {
	v.needInt64("popTime", &h.PopTime)
	v.needInt64("invisibleTime", &h.InvisibleTime)
	v.needInt32("reviveQid", &h.ReviveQueue)
	v.text("orderCountInfo", &h.OrderCounts)
	v.text("unsubscribed", &h.Unsubscribed)
}
func (h *PopLiteMessageResponseHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PopLiteMessageResponseHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// Receipt returns the receipt of the message in the answer that has this offset in its lite topic.
func (h *PopLiteMessageResponseHeader) Receipt(brokerName string, offset int64) Receipt {
	return Receipt{
		StartOffset:   offset,
		PopTime:       h.PopTime,
		InvisibleTime: h.InvisibleTime,
		ReviveQueue:   h.ReviveQueue,
		Mark:          MarkTopic,
		BrokerName:    brokerName,
		QueueOffset:   offset,
	}
}

// LiteTopicHeader is the header of code 200076. Source: GetLiteTopicInfoRequestHeader.
type LiteTopicHeader struct {
	ParentTopic string
	LiteTopic   string
}

func (h *LiteTopicHeader) visit(v *visitor) {
	v.needText("parentTopic", &h.ParentTopic)
	v.needText("liteTopic", &h.LiteTopic)
}
func (h *LiteTopicHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *LiteTopicHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// LiteClientHeader is the header of code 200077. Source: GetLiteClientInfoRequestHeader.
type LiteClientHeader struct {
	ParentTopic string
	Group       string
	ClientID    string
	MaxCount    int32 // the largest number of the names in the answer; 1000 if absent
}

func (h *LiteClientHeader) visit(v *visitor) {
	v.needText("parentTopic", &h.ParentTopic)
	v.needText("group", &h.Group)
	v.needText("clientId", &h.ClientID)
	v.int32("maxCount", &h.MaxCount, 1000)
}
func (h *LiteClientHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *LiteClientHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// LiteGroupHeader is the header of codes 200078 and 200079. Source: GetLiteGroupInfoRequestHeader,
// TriggerLiteDispatchRequestHeader.
type LiteGroupHeader struct {
	Group     string
	LiteTopic string // empty: all of them
	TopK      int32  // the length of the lists in the answer
}

func (h *LiteGroupHeader) visit(v *visitor) {
	v.needText("group", &h.Group)
	v.text("liteTopic", &h.LiteTopic)
	v.int32("topK", &h.TopK, 0)
}
func (h *LiteGroupHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *LiteGroupHeader) Decode(f Fields) error          { return decodeFields(h, f) }
