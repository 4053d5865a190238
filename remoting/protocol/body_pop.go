package protocol

import "encoding/json"

// BatchAck acknowledges messages of one queue that were taken together. Source: BatchAck.
type BatchAck struct {
	Bits          []byte `json:"b"` // little-endian: bit n stands for StartOffset + n
	ConsumerGroup string `json:"c"`
	InvisibleTime int64  `json:"it"`
	PopTime       int64  `json:"pt"`
	QueueID       int32  `json:"q"`
	Mark          string `json:"r"`
	ReviveQueue   int32  `json:"rq"`
	StartOffset   int64  `json:"so"`
	Topic         string `json:"t"`
}

// Set adds a message.
func (a *BatchAck) Set(offset int64) {
	n := int(offset - a.StartOffset)
	for len(a.Bits) <= n/8 {
		a.Bits = append(a.Bits, 0)
	}
	a.Bits[n/8] |= 1 << (n % 8)
}

// longBatchAck is a BatchAck under the names that are also read.
type longBatchAck struct {
	Bits          []byte `json:"bitSet"`
	ConsumerGroup string `json:"consumerGroup"`
	InvisibleTime int64  `json:"invisibleTime"`
	PopTime       int64  `json:"popTime"`
	QueueID       int32  `json:"queueId"`
	Mark          string `json:"retry"`
	ReviveQueue   int32  `json:"reviveQueueId"`
	StartOffset   int64  `json:"startOffset"`
	Topic         string `json:"topic"`
}

type plainBatchAck BatchAck

// UnmarshalJSON reads both sets of names.
func (a *BatchAck) UnmarshalJSON(b []byte) error {
	if err := json.Unmarshal(b, (*longBatchAck)(a)); err != nil {
		return err
	}
	return json.Unmarshal(b, (*plainBatchAck)(a))
}

// BatchAckRequest is the body of code 200151. Source: BatchAckMessageRequestBody.
type BatchAckRequest struct {
	Acks       []BatchAck `json:"acks"`
	BrokerName string     `json:"brokerName"`
}

func (r BatchAckRequest) Encode() []byte {
	r.Acks = orEmpty(r.Acks)
	return encode(r)
}
func (r *BatchAckRequest) Decode(b []byte) error { return decode(b, r) }

// Modes in which a group takes messages of a topic. Source: MessageRequestMode.
const (
	ModePull = "PULL"
	ModePop  = "POP"
)

// QueryAssignmentRequest is the body of code 400. Source: QueryAssignmentRequestBody.
type QueryAssignmentRequest struct {
	ClientID      string `json:"clientId"`
	ConsumerGroup string `json:"consumerGroup"`
	MessageModel  string `json:"messageModel"`
	StrategyName  string `json:"strategyName"` // AVG or AVG_BY_CIRCLE
	Topic         string `json:"topic"`
}

func (r QueryAssignmentRequest) Encode() []byte         { return encode(r) }
func (r *QueryAssignmentRequest) Decode(b []byte) error { return decode(b, r) }

// QueueAssignment is a queue that a client is to consume, and how.
type QueueAssignment struct {
	MessageQueue MessageQueue `json:"messageQueue"` // with AnyQueue: all of the broker
	Mode         string       `json:"mode"`
}

// QueryAssignmentResponse is the body of the answer to code 400. Without assignments a client keeps what it has.
// Source: QueryAssignmentResponseBody.
type QueryAssignmentResponse struct {
	Assignments []QueueAssignment `json:"messageQueueAssignments,omitempty"`
}

func (r QueryAssignmentResponse) Encode() []byte         { return encode(r) }
func (r *QueryAssignmentResponse) Decode(b []byte) error { return decode(b, r) }

// RequestMode is the body of code 401: how a group takes the messages of a topic. Source:
// SetMessageRequestModeRequestBody.
type RequestMode struct {
	ConsumerGroup string `json:"consumerGroup"`
	Mode          string `json:"mode"`
	ShareQueues   int32  `json:"popShareQueueNum"` // clients whose queues one client shares; 0: all
	Topic         string `json:"topic"`
}

func (m RequestMode) Encode() []byte { return encode(m) }
func (m *RequestMode) Decode(b []byte) error {
	m.Mode = ModePull
	return decode(b, m)
}

// RequestModes is the body of the answer to code 402, by topic and group. Source: MessageRequestModeSerializeWrapper.
type RequestModes struct {
	Modes map[string]map[string]RequestMode `json:"messageRequestModeMap"`
}

func (m RequestModes) Encode() []byte {
	m.Modes = orEmptyMap(m.Modes)
	return encode(m)
}
func (m *RequestModes) Decode(b []byte) error { return decode(b, m) }
