package protocol

// ConsumeQueueHeader is the header of code 321. Source: QueryConsumeQueueRequestHeader.
type ConsumeQueueHeader struct {
	Topic         string
	QueueID       int32
	Index         int64 // the offset of the first unit
	Count         int32
	ConsumerGroup string // whose subscription is shown beside; may be empty
}

func (h *ConsumeQueueHeader) visit(v *visitor) {
	v.needText("topic", &h.Topic)
	v.needInt32("queueId", &h.QueueID)
	v.needInt64("index", &h.Index)
	v.needInt32("count", &h.Count)
	v.text("consumerGroup", &h.ConsumerGroup)
}
func (h *ConsumeQueueHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ConsumeQueueHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// BrokerConsumeStatsHeader is the header of code 317. Source: GetConsumeStatsInBrokerHeader.
type BrokerConsumeStatsHeader struct {
	Order bool // only ordered topics
}

func (h *BrokerConsumeStatsHeader) visit(v *visitor)               { v.alwaysBool("isOrder", &h.Order) }
func (h *BrokerConsumeStatsHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *BrokerConsumeStatsHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// GroupTopicHeader is the header of codes 303 and 345. Source: QueryConsumeTimeSpanRequestHeader,
// QuerySubscriptionByConsumerRequestHeader.
type GroupTopicHeader struct {
	Group string
	Topic string
}

func (h *GroupTopicHeader) visit(v *visitor) {
	v.needText("group", &h.Group)
	v.needText("topic", &h.Topic)
}
func (h *GroupTopicHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *GroupTopicHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// ConsumerStatusHeader is the header of codes 223 and 221. Source: GetConsumerStatusRequestHeader.
type ConsumerStatusHeader struct {
	Topic    string
	Group    string
	ClientID string // all clients if empty
}

func (h *ConsumerStatusHeader) visit(v *visitor) {
	v.needText("topic", &h.Topic)
	v.needText("group", &h.Group)
	v.text("clientAddr", &h.ClientID) // RocketMQ names the field so, and puts a client id into it
}
func (h *ConsumerStatusHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ConsumerStatusHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// CloneOffsetHeader is the header of code 314. Source: CloneGroupOffsetRequestHeader.
type CloneOffsetHeader struct {
	From    string // group
	To      string // group
	Topic   string // all topics of From if empty
	Offline bool   // also topics to which the live consumers of From do not subscribe
}

func (h *CloneOffsetHeader) visit(v *visitor) {
	v.needText("srcGroup", &h.From)
	v.needText("destGroup", &h.To)
	v.text("topic", &h.Topic)
	v.alwaysBool("offline", &h.Offline)
}
func (h *CloneOffsetHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *CloneOffsetHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// CorrectionOffsetHeader is the header of code 308. Source: QueryCorrectionOffsetHeader.
type CorrectionOffsetHeader struct {
	FilterGroups string // groups that do not count, separated by commas
	CompareGroup string
	Topic        string
}

func (h *CorrectionOffsetHeader) visit(v *visitor) {
	v.text("filterGroups", &h.FilterGroups)
	v.needText("compareGroup", &h.CompareGroup)
	v.needText("topic", &h.Topic)
}
func (h *CorrectionOffsetHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *CorrectionOffsetHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// ResumeCheckHeader is the header of code 323. Source: ResumeCheckHalfMessageRequestHeader.
type ResumeCheckHeader struct {
	Topic string
	MsgID string // offset message id of the half message
}

func (h *ResumeCheckHeader) visit(v *visitor) {
	v.text("topic", &h.Topic)
	v.needText("msgId", &h.MsgID)
}
func (h *ResumeCheckHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ResumeCheckHeader) Decode(f Fields) error          { return decodeFields(h, f) }
