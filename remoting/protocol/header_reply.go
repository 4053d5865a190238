package protocol

// PushReplyHeader is the header of code 326: a broker hands a client the reply to its request. Source:
// ReplyMessageRequestHeader.
type PushReplyHeader struct {
	ProducerGroup         string // the producer group of the client that replies
	Topic                 string
	DefaultTopic          string
	DefaultTopicQueueNums int32
	QueueID               int32
	SysFlag               int32
	BornTimestamp         int64 // ms
	Flag                  int32
	Properties            string
	ReconsumeTimes        int32
	UnitMode              bool
	BornHost              string // ip:port
	StoreHost             string
	StoreTimestamp        int64
}

func (h *PushReplyHeader) visit(v *visitor) {
	v.needText("producerGroup", &h.ProducerGroup)
	v.needText("topic", &h.Topic)
	v.needText("defaultTopic", &h.DefaultTopic)
	v.needInt32("defaultTopicQueueNums", &h.DefaultTopicQueueNums)
	v.needInt32("queueId", &h.QueueID)
	v.needInt32("sysFlag", &h.SysFlag)
	v.needInt64("bornTimestamp", &h.BornTimestamp)
	v.needInt32("flag", &h.Flag)
	v.text("properties", &h.Properties)
	v.int32("reconsumeTimes", &h.ReconsumeTimes, 0)
	v.bool("unitMode", &h.UnitMode, false)
	v.needText("bornHost", &h.BornHost)
	v.needText("storeHost", &h.StoreHost)
	v.needInt64("storeTimestamp", &h.StoreTimestamp)
}
func (h *PushReplyHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PushReplyHeader) Decode(f Fields) error          { return decodeFields(h, f) }
