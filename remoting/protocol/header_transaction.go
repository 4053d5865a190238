package protocol

// EndTransactionHeader is the header of code 37. Source: EndTransactionRequestHeader.
type EndTransactionHeader struct {
	Topic         string
	ProducerGroup string
	HalfOffset    int64 // the offset of the half message in the half topic
	Position      int64 // the position of the half message in the log
	Outcome       int32 // message.FlagCommit, FlagRollback, or 0 for unknown
	FromCheck     bool  // it answers code 39
	MsgID         string
	TransactionID string
}

func (h *EndTransactionHeader) visit(v *visitor) {
	v.text("topic", &h.Topic)
	v.needText("producerGroup", &h.ProducerGroup)
	v.needInt64("tranStateTableOffset", &h.HalfOffset)
	v.needInt64("commitLogOffset", &h.Position)
	v.needInt32("commitOrRollback", &h.Outcome)
	v.bool("fromTransactionCheck", &h.FromCheck, false)
	v.text("msgId", &h.MsgID)
	v.text("transactionId", &h.TransactionID)
}
func (h *EndTransactionHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *EndTransactionHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// CheckTransactionHeader is the header of code 39, which a broker sends to a producer. Source:
// CheckTransactionStateRequestHeader.
type CheckTransactionHeader struct {
	Topic         string
	HalfOffset    int64
	Position      int64
	MsgID         string
	TransactionID string
	OffsetMsgID   string
	BrokerName    string
}

func (h *CheckTransactionHeader) visit(v *visitor) {
	v.text("topic", &h.Topic)
	v.needInt64("tranStateTableOffset", &h.HalfOffset)
	v.needInt64("commitLogOffset", &h.Position)
	v.text("msgId", &h.MsgID)
	v.text("transactionId", &h.TransactionID)
	v.text("offsetMsgId", &h.OffsetMsgID)
	v.text("bname", &h.BrokerName)
}
func (h *CheckTransactionHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *CheckTransactionHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// RecallMessageHeader is the header of code 370. Source: RecallMessageRequestHeader.
type RecallMessageHeader struct {
	ProducerGroup string
	Topic         string
	Handle        string
}

func (h *RecallMessageHeader) visit(v *visitor) {
	v.text("producerGroup", &h.ProducerGroup)
	v.needText("topic", &h.Topic)
	v.needText("recallHandle", &h.Handle)
}
func (h *RecallMessageHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *RecallMessageHeader) Decode(f Fields) error          { return decodeFields(h, f) }
