package protocol

// ConsumeQueueUnit is one unit of a consume queue. Source: ConsumeQueueData.
type ConsumeQueueUnit struct {
	Eval         bool  `json:"eval"` // the group would get the message
	PhysicOffset int64 `json:"physicOffset"`
	PhysicSize   int32 `json:"physicSize"`
	TagsCode     int64 `json:"tagsCode"`
}

// ConsumeQueueUnits is the body of the answer to code 321. Source: QueryConsumeQueueResponseBody.
type ConsumeQueueUnits struct {
	FilterData       string             `json:"filterData,omitempty"`
	MaxQueueIndex    int64              `json:"maxQueueIndex"`
	MinQueueIndex    int64              `json:"minQueueIndex"`
	QueueData        []ConsumeQueueUnit `json:"queueData"`
	SubscriptionData *SubscriptionData  `json:"subscriptionData,omitempty"`
}

func (u ConsumeQueueUnits) Encode() []byte {
	u.QueueData = orEmpty(u.QueueData)
	return encode(u)
}
func (u *ConsumeQueueUnits) Decode(b []byte) error { return decode(b, u) }

// BrokerConsumeStats is the body of the answer to code 317: for each group a table of one entry, with the progress in
// each of its topics. Source: ConsumeStatsList.
type BrokerConsumeStats struct {
	BrokerAddr        string                      `json:"brokerAddr"`
	ConsumeStatsList  []map[string][]ConsumeStats `json:"consumeStatsList"`
	TotalDiff         int64                       `json:"totalDiff"`
	TotalInflightDiff int64                       `json:"totalInflightDiff"`
}

// Encode prints the keys of the tables within as objects, as ConsumeStats does.
func (s BrokerConsumeStats) Encode() []byte {
	dst := append(append([]byte(`{"brokerAddr":`), encode(s.BrokerAddr)...), `,"consumeStatsList":[`...)
	for i, table := range s.ConsumeStatsList {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendGroupStats(dst, table)
	}
	dst = append(append(dst, `],"totalDiff":`...), encode(s.TotalDiff)...)
	return append(append(append(dst, `,"totalInflightDiff":`...), encode(s.TotalInflightDiff)...), '}')
}
func (s *BrokerConsumeStats) Decode(b []byte) error { return decode(b, s) }

func appendGroupStats(dst []byte, table map[string][]ConsumeStats) []byte {
	dst = append(dst, '{')
	for i, group := range sortedKeys(table) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(append(dst, encode(group)...), ':', '[')
		for j, stats := range table[group] {
			if j > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, stats.Encode()...)
		}
		dst = append(dst, ']')
	}
	return append(dst, '}')
}

// QueueTimeSpan says from when the messages of a queue are, and from when those that the group gets next. Times are in
// ms; -1 without a message.
type QueueTimeSpan struct {
	ConsumeTimeStamp int64        `json:"consumeTimeStamp"`
	DelayTime        int64        `json:"delayTime"` // how long the next message waits already
	MaxTimeStamp     int64        `json:"maxTimeStamp"`
	MessageQueue     MessageQueue `json:"messageQueue"`
	MinTimeStamp     int64        `json:"minTimeStamp"`
}

// ConsumeTimeSpan is the body of the answer to code 303. Source: QueryConsumeTimeSpanBody.
type ConsumeTimeSpan struct {
	ConsumeTimeSpanSet []QueueTimeSpan `json:"consumeTimeSpanSet"`
}

func (s ConsumeTimeSpan) Encode() []byte {
	s.ConsumeTimeSpanSet = orEmpty(s.ConsumeTimeSpanSet)
	return encode(s)
}
func (s *ConsumeTimeSpan) Decode(b []byte) error { return decode(b, s) }

// GroupSubscription is the body of the answer to code 345. Source: QuerySubscriptionResponseBody.
type GroupSubscription struct {
	Group            string            `json:"group"`
	SubscriptionData *SubscriptionData `json:"subscriptionData,omitempty"` // nil if no live consumer subscribes
	Topic            string            `json:"topic"`
}

func (s GroupSubscription) Encode() []byte         { return encode(s) }
func (s *GroupSubscription) Decode(b []byte) error { return decode(b, s) }

// CorrectionOffsets is the body of the answer to code 308, by queue. Source: QueryCorrectionOffsetBody.
type CorrectionOffsets struct {
	CorrectionOffsets map[int32]int64 `json:"correctionOffsets"`
}

func (o CorrectionOffsets) Encode() []byte {
	o.CorrectionOffsets = orEmptyMap(o.CorrectionOffsets)
	return encode(o)
}
func (o *CorrectionOffsets) Decode(b []byte) error { return decode(b, o) }

// ConsumerStatus is the body of the answers to codes 221, which has the first table, and 223, which has the second.
// Source: GetConsumerStatusBody.
type ConsumerStatus struct {
	MessageQueueTable map[MessageQueue]int64            `json:"messageQueueTable"`
	ConsumerTable     map[string]map[MessageQueue]int64 `json:"consumerTable"` // by client id
}

func (s ConsumerStatus) Encode() []byte {
	dst := []byte(`{"consumerTable":{`)
	for i, client := range sortedKeys(s.ConsumerTable) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendQueueTable(append(append(dst, encode(client)...), ':'), s.ConsumerTable[client])
	}
	return append(appendQueueTable(append(dst, `},"messageQueueTable":`...), s.MessageQueueTable), '}')
}
func (s *ConsumerStatus) Decode(b []byte) error { return decode(b, s) }
