package protocol

// ConsumerOffsetTable is the body of the answer to code 43: offsets by "topic@group" and queue id. Source:
// ConsumerOffsetSerializeWrapper.
type ConsumerOffsetTable struct {
	OffsetTable map[string]map[int32]int64 `json:"offsetTable"`
}

func (t ConsumerOffsetTable) Encode() []byte         { return encode(t) }
func (t *ConsumerOffsetTable) Decode(b []byte) error { return decode(b, t) }

// DelayOffsetTable is the body of the answer to code 45: the next message to be released, by delay level. Source:
// DelayOffsetSerializeWrapper.
type DelayOffsetTable struct {
	OffsetTable map[int32]int64 `json:"offsetTable"`
}

func (t DelayOffsetTable) Encode() []byte         { return encode(t) }
func (t *DelayOffsetTable) Decode(b []byte) error { return decode(b, t) }

// TimerMetric is how many timed messages wait for a topic.
type TimerMetric struct {
	Count     int64 `json:"count"`
	TimeStamp int64 `json:"timeStamp"` // ms, when they were counted
}

// TimerMetrics is the body of the answer to code 61. Source: TimerMetrics.TimerMetricsSerializeWrapper.
type TimerMetrics struct {
	TimingCount map[string]TimerMetric `json:"timingCount"` // by topic
}

func (m TimerMetrics) Encode() []byte {
	m.TimingCount = orEmptyMap(m.TimingCount)
	return encode(m)
}
func (m *TimerMetrics) Decode(b []byte) error { return decode(b, m) }
